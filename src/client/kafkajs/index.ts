/** The entry point `sluice/kafkajs`: the API of kafkajs on top of this client. docs/guides/kafkajs.md lists the differences. */
import '../../common/base/process/require-node.ts';
import { recognizeCopies } from '../../common/base/recognize-copies.ts';
import { Kafka } from './kafka.ts';
import { AssignerProtocol, PartitionAssigners } from './kafkajs-assigners.ts';
import { CompressionCodecs } from './kafkajs-codecs.ts';
import * as enums from './kafkajs-enums.ts';
import * as errors from './kafkajs-errors.ts';
import { Partitioners } from './kafkajs-partitioners.ts';

export type { ConsumerEventPayloads } from './consumer-event-payloads.ts';
export { Kafka } from './kafka.ts';
export type * from './kafkajs-admin-types.ts';
export { AssignerProtocol, PartitionAssigners } from './kafkajs-assigners.ts';
export type { Admin, Consumer, Producer, Sender, Transaction } from './kafkajs-client-types.ts';
export type * from './kafkajs-cluster-types.ts';
export { CompressionCodecs } from './kafkajs-codecs.ts';
export * from './kafkajs-enums.ts';
export * from './kafkajs-errors.ts';
export type * from './kafkajs-event-types.ts';
export type { LogEntry, Logger, LoggerEntryContent, logCreator } from './kafkajs-logger.ts';
export { Partitioners } from './kafkajs-partitioners.ts';
export type * from './kafkajs-types.ts';

for (const [name, type] of Object.entries(errors)) recognizeCopies(type, name);

/** For programs that use the default import of kafkajs. */
export default { ...errors, ...enums, Kafka, Partitioners, PartitionAssigners, AssignerProtocol, CompressionCodecs };
