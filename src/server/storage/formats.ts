/** Entry file for code that reads or writes the files of a log directory itself. It loads no log. */
export { type EpochStart, encodeEpochs, encodeOffsets, readEpochs, readOffsets } from './base/checkpoint-file.ts';
export { readCleanShutdown, takeCleanShutdown } from './base/clean-shutdown.ts';
export { lacksKafkaFiles } from './base/foreign-folders.ts';
export * from './base/log-files.ts';
export * from './base/meta-properties.ts';
export { readPartitionMetadata } from './base/partition-metadata.ts';
export { foreignDirectory } from './base/storage-errors.ts';
export { formerLogKind } from './directories/former-logs.ts';
export { INCARNATIONS_FILE, newestBrokerEpoch, newIncarnationId } from './directories/incarnations.ts';
export { partitionsToReplay } from './journal/read-journal.ts';
export { decodeSnapshot } from './producers/producer-snapshot.ts';
export { BatchCursor, nextBatchAsync } from './segment/batch-cursor.ts';
export { OFFSET_ENTRY_BYTES } from './segment/offset-index.ts';
export { TIME_ENTRY_BYTES } from './segment/time-index.ts';
export * from './segment/transaction-index.ts';
