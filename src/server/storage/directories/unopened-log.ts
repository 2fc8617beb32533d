/**
 * A log that has not changed since a clean shutdown and has not been needed since. Its files and checkpoint entries are
 * left as they are. It has no `Log`, so nothing can read or write it before `openLog` has validated it.
 */

import { readPart } from '../../../common/base/files/file-region.ts';
import type { Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { LogConfig } from '../base/log-config.ts';
import type { Log } from '../log/log.ts';
import { retainedSinceMs } from '../log/segment-copies.ts';
import type { OpenLogOptions } from '../recovery/open-log.ts';
import type { AbortedTransaction } from '../segment/transaction-index.ts';

export type StoredOffsets = Pick<OpenLogOptions, 'recoveryPoint' | 'startOffset' | 'cleanedTo' | 'abortMarkers'>;

export interface UnopenedLog extends TopicPartition, StoredOffsets {
  /** The topic id in the metadata at startup. The check compares it with the id on disk. */
  readonly topicId: Uuid;
  /** The config used to load it, the same as for logs opened at startup. */
  readonly configAtStart: LogConfig;
  /** The current config, for retention. */
  config: LogConfig;
  /** Undefined until the log has passed its check. */
  summary: LogSummary | undefined;
  /** Once its topic id is known, a suspect may be set aside as a stray, and an obsolete log is deleted. */
  isSuspect?: true;
  isObsolete?: true;
}

/** What metrics, offset lookups and retention need. All records are committed, and no transaction is open. */
export interface LogSummary {
  readonly size: number;
  readonly startOffset: Offset;
  readonly startEpoch: number;
  readonly endOffset: Offset;
  readonly oldestSegmentBytes: number;
  /** The timestamp that retention uses for the oldest segment. Undefined if the log is empty. */
  readonly oldestSegmentMs: Timestamp | undefined;
}

/** Whether only requests and retention ever touch the log. Compaction and other features need it to be open. */
export function isPlain({ compactPolicy, tier, attachment, queue, delaysDelivery, policy }: LogConfig): boolean {
  if (compactPolicy || delaysDelivery || (tier ?? attachment ?? queue) !== undefined) return false;
  return Object.values(policy).every((value) => !value || (Array.isArray(value) && value.length === 0));
}

/**
 * Undefined if a log that was just loaded must stay open, because it has something to report, to write or to finish, or because
 * loading it again would delay its first request.
 */
export function summaryIfIdle(log: Log, expected: UnopenedLog): LogSummary | undefined {
  const { size, startOffset, endOffset } = log;
  const isAsLeft = log.topicId === expected.topicId && endOffset === expected.recoveryPoint;
  const hasFindings = log.offline || log.reader.lostRecords.length > 0 || log.marks.names.length > 0;
  if (!isAsLeft || hasFindings || log.flushes.isUnsynced || log.hosting.shouldStayOpen) return undefined;
  const [oldest, second] = log.maintenance.segmentSummaries();
  return {
    size,
    startOffset,
    startEpoch: log.epochs.epochOf(startOffset),
    endOffset,
    oldestSegmentBytes: oldest!.sizeBytes,
    oldestSegmentMs: size === 0 && second === undefined ? undefined : retainedSinceMs(oldest!),
  };
}

/** Whether retention would delete the oldest segment. */
export function isRetentionDue({ summary, config }: UnopenedLog, nowMs: Timestamp): boolean {
  if (summary?.oldestSegmentMs === undefined || !config.deletePolicy) return false;
  const { retentionMs, retentionBytes } = config;
  if (retentionMs >= 0 && nowMs - summary.oldestSegmentMs > retentionMs) return true;
  return retentionBytes >= 0 && summary.size - retentionBytes >= summary.oldestSegmentBytes;
}

/**
 * Reads from a log during a peek. The first batch may exceed `maxBytes`. Undefined if there is no batch at the offset.
 */
export async function readIdleLog(
  { reader, endOffset }: Log,
  { offset, maxBytes }: { readonly offset: Offset; readonly maxBytes: number },
): Promise<{ readonly batches: Buffer; readonly aborted: readonly AbortedTransaction[] } | undefined> {
  await reader.warm(offset);
  const read = reader.read(offset, { maxBytes, minOneBatch: true, upTo: endOffset, collectAborted: true });
  if (!read.ok || read.region === undefined) return undefined;
  return { batches: await readPart(read.region), aborted: read.aborted ?? [] };
}
