/** Entry file for the users of open logs. */
export * from './base/log-config.ts';
export { topicLogConfig } from './base/topic-log-config.ts';
export type { CleanerSettings } from './cleaner/log-cleaner.ts';
export type { ReplicaProgress } from './cleaner/removal-limits.ts';
export { WorkerEngine } from './cleaner/worker-engine.ts';
export { LogManager } from './directories/log-manager.ts';
export type {
  LateOpening,
  LogDirectoryState,
  LogManagerDependencies,
  LogManagerOptions,
} from './directories/log-manager-options.ts';
export type { OpenPurpose } from './directories/log-opener.ts';
export { isPlain, type LogSummary, readIdleLog, type UnopenedLog } from './directories/unopened-log.ts';
export { isOutOfDescriptors } from './files/descriptor-shortage.ts';
export { ATTACHED_EPOCH, type EpochEnd } from './log/leader-epochs.ts';
export type { Log } from './log/log.ts';
export type { LogDependencies } from './log/log-context.ts';
export type { ReadOptions, ReadOutcome } from './log/log-reader.ts';
export type { ArchivedLog, FollowerLog, ReadableLog } from './log/log-roles.ts';
export type { TierStart } from './log/log-trimmer.ts';
export type { WriteListener } from './log/log-writes.ts';
export { type ClosedSegment, retainedSinceMs, type SegmentSummary } from './log/segment-copies.ts';
export type { ActiveProducer } from './producers/producer-state.ts';
export type { VerificationGuard, VerificationRequest } from './producers/transaction-verification.ts';
export { BatchPreparer, type PreparedBatches } from './record-work/batch-preparer.ts';
export * from './record-work/prepare-append.ts';
export { type CostlyBatch, isSurelyQuick } from './record-work/record-cost.ts';
export { ifSmall, type RecordThreads } from './record-work/record-threads.ts';
export { openLog } from './recovery/open-log.ts';
