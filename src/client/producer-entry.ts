/**
 * `sluice-client/producer`: a smaller bundle for applications that only produce. Bundlers cannot tree-shake unused
 * methods, so the full `Client` always includes consumers, queues and the admin client.
 */
import '../common/base/process/require-node.ts';

export { SluiceError } from '../common/base/errors.ts';
export type { ClientLogger } from './base/client-log.ts';
export { buffer, json, type Serializer, string } from './base/serializers.ts';
export type { ProducerOptions } from './producer/options.ts';
export type { ClientCloseOptions, ClientOptions } from './public/client.ts';
export { ProducingClient as Client } from './public/producing-client.ts';
export type { ConnectOptions } from './public/startup-check.ts';
export type { OutgoingRecord, Producer, Receipt } from './typed/producer.ts';
