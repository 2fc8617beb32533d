/** Finds the starting point of a group that has no job table: its share state, or else `share.auto.offset.reset`. */
import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { NO_START_OFFSET, type ShareStateStore, type StateBatch } from '../../coordinator/share/share-state-store.ts';
import type { Partition } from '../../replication/partition.ts';
import { errorForMember } from '../group-partition/share-state-errors.ts';
import type { SchedulesDependencies } from './schedules.ts';
import type { TablesDependencies } from './tables.ts';

export interface GroupStartDependencies extends TablesDependencies, SchedulesDependencies {
  readonly states: Pick<ShareStateStore, 'read' | 'readSummary' | 'write'>;
  /** Whether the group sets `share.auto.offset.reset`. If not, a group named after the topic receives all jobs. */
  readonly hasOffsetReset?: (groupId: string) => boolean;
}

export interface GroupStart {
  readonly startOffset: Offset;
  readonly stateBatches: readonly StateBatch[];
  /** The group has processed the jobs below its start offset, as opposed to skipping them. */
  readonly hasProgress: boolean;
}

/** Unless `begins` is set, returns undefined for a group that has no share state. */
export async function findGroupStart(
  source: Partition,
  { groupId, begins }: { readonly groupId: string; readonly begins: boolean },
  dependencies: GroupStartDependencies,
): Promise<GroupStart | ErrorCode | undefined> {
  const { states } = dependencies;
  const key = { groupId, topicId: source.topicId, partition: source.partition };
  const { leaderEpoch } = source.state;
  const stored = await states.read(key, leaderEpoch);
  if (!stored.ok) {
    return !begins && stored.errorCode === ErrorCode.INVALID_REQUEST ? undefined : errorForMember(stored).errorCode;
  }
  if (stored.startOffset !== NO_START_OFFSET) return { ...stored, hasProgress: true };
  if (!begins) return undefined;
  const found = await resetOffset(source, groupId, dependencies);
  if (typeof found === 'number') return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const start = { startOffset: found.offset, stateBatches: [], hasProgress: false };
  if (source.log.nextOffset > 0) return start;
  // The `begin` event is not written to an empty log, so persist the start offset here. Otherwise the next leader could
  // skip jobs that arrive in the meantime.
  const written = await states.write(key, {
    ...start,
    stateEpoch: stored.stateEpoch,
    leaderEpoch,
    deliveryCompleteCount: 0,
  });
  return written.ok ? start : errorForMember(written).errorCode;
}

export async function resetOffset(
  source: Partition,
  groupId: string,
  { settingsOf, hasOffsetReset, clock }: GroupStartDependencies,
): Promise<{ readonly offset: Offset } | ErrorCode> {
  const { autoOffsetReset: reset, isReadCommitted } = settingsOf(groupId);
  const takesAll = reset.kind === 'earliest' || (groupId === source.topic && hasOffsetReset?.(groupId) === false);
  if (takesAll) return { offset: source.startOffset };
  const latest = { offset: isReadCommitted ? source.lastStableOffset : source.highWatermark };
  if (reset.kind !== 'by_duration') return latest;
  const found = await source.reader
    .lookUpOffset(
      Math.max(0, clock.wallMs() - reset.durationMs),
      isReadCommitted ? 'read_committed' : 'read_uncommitted',
    )
    .catch(() => ErrorCode.KAFKA_STORAGE_ERROR);
  return typeof found === 'number' || found.offset >= 0 ? found : latest;
}
