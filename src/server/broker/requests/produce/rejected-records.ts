/** Tells operators about records that a producer must fix. Many clients drop the batch, and show only the error code. */
import { clipText } from '../../../../common/base/text/clip-text.ts';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';
import type { PartitionWrite, ProduceOperation } from './produce-operation.ts';

/** Each names the topic, because rejections with the same remedy are reported together. */
const REMEDIES: Readonly<Partial<Record<ErrorCode, (topic: string) => string>>> = {
  [ErrorCode.INVALID_TIMESTAMP]: (topic) =>
    `Fix the producer's clock or timestamps, or raise message.timestamp.after.max.ms or message.timestamp.before.max.ms of ${topic}.`,
  [ErrorCode.INVALID_RECORD]: (topic) => `Fix the producer, so that it sends only records that ${topic} accepts.`,
  [ErrorCode.CORRUPT_MESSAGE]: (topic) =>
    `Check the client library and the network of the producer that writes to ${topic}.`,
  [ErrorCode.MESSAGE_TOO_LARGE]: (topic) => `Send smaller batches, or raise max.message.bytes of ${topic}.`,
  [ErrorCode.RECORD_LIST_TOO_LARGE]: (topic) => `Send smaller batches, or raise segment.bytes of ${topic}.`,
};

/** Call after the write was rejected, with any error. */
export function reportRejectedRecords(operation: ProduceOperation, write: PartitionWrite): void {
  const { topic, response, rejection } = write;
  const errorCode = response.errorCode as ErrorCode;
  const remedy = REMEDIES[errorCode]?.(topic);
  if (remedy === undefined) return;
  // Schema validation may quote the record.
  const cause = rejection?.recordErrors === undefined ? response.errorMessage : 'a record failed schema validation';
  const clientId = clipText(operation.clientId ?? '');
  const reason = `${errorName(errorCode)}: ${cause}`;
  operation.dependencies.services.rejections.recordInvalid({ topic, clientId, reason, remedy });
}
