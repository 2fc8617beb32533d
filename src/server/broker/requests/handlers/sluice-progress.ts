/** SluiceExportProgress (21336) and SluiceImportProgress (21337), version 0: copy the stored state of a share group. */
import type { LeaderEpoch, TopicPartition } from '../../../../common/base/units.ts';
import {
  MAX_PROGRESS_PARTITIONS,
  type ShareProgress,
  sluiceExportProgress,
} from '../../../../common/protocol/apis/sluice-export-progress.ts';
import { sluiceImportProgress } from '../../../../common/protocol/apis/sluice-import-progress.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { isRequestError } from '../../../coordinator/group/modern/request-error.ts';
import {
  firstFailure,
  type ShareGroupDependencies,
  ShareGroupService,
} from '../../../coordinator/group/modern/share/share-group-service.ts';
import type { StartOffsets } from '../../../coordinator/group/modern/share/share-groups.ts';
import { failure, MAX_BATCHES_PER_RECORD } from '../../../coordinator/share/share-calls.ts';
import {
  type InitialShareState,
  NO_START_OFFSET,
  type SharePartitionKey,
  type ShareStateFailure,
  type ShareStateResult,
  type ShareStateStore,
  type StoredShareState,
} from '../../../coordinator/share/share-state-store.ts';
import type { BrokerServices } from '../../services.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { onCluster, onGroup, onTopics } from '../required-permissions.ts';

interface Place {
  readonly key: SharePartitionKey;
  readonly leaderEpoch: LeaderEpoch;
}

/** Acknowledged and archived. */
const FINISHED_STATES = [2, 4];
/** The finished states, plus available and archiving. */
const STORED_STATES = [0, 3, ...FINISHED_STATES];
const MAX_COMPLETE_COUNT = 2 ** 31 - 1;

export const handleSluiceExportProgress = (services: BrokerServices) =>
  handler(
    sluiceExportProgress,
    [onGroup(Operation.describe), onTopics(Operation.describe, 'partitions', 'topic', { all: true })],
    async ({ groupId, partitions }) => {
      const rejection = rejectionOf(services, groupId, partitions);
      if (rejection !== undefined) return { ...errorOf(rejection), progress: [] };
      const places = partitions.map((each) => placeOf(services, groupId, each));
      const states = await Promise.all(places.map((place) => place && read(services.shareStates, place)));
      const progress = states.flatMap((state, at) => (state?.ok ? [{ ...partitions[at]!, ...state }] : []));
      return { ...errorOf(states.find((state) => state?.ok === false)), progress };
    },
    { onlyForSluice: true },
  );

/** Read permission on the group is not enough, because imported ranges bypass the leader's limits on state size. */
export const handleSluiceImportProgress = (services: BrokerServices) =>
  handler(
    sluiceImportProgress,
    [onCluster(Operation.alter), onGroup(Operation.read), onTopics(Operation.read, 'progress', 'topic', { all: true })],
    async ({ groupId, progress }) => {
      const rejection = rejectionOf(services, groupId, progress);
      if (rejection !== undefined) return errorOf(rejection);
      if (!progress.every(isValid)) return errorOf(failure(ErrorCode.INVALID_REQUEST, 'The ranges are invalid.'));
      const places = progress.flatMap((each) => placeOf(services, groupId, each) ?? []);
      if (places.length < progress.length) return errorOf(failure(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
      const unstarted: StartOffsets = new Map();
      for (const { key } of places)
        unstarted.set(key.topicId, new Map(unstarted.get(key.topicId)).set(key.partition, NO_START_OFFSET));
      const shareStates: ShareGroupDependencies['shareStates'] = {
        delete: (key) => services.shareStates.delete(key),
        initialize: ({ topicId, partition }, start) => {
          const at = places.findLastIndex(({ key }) => key.topicId === topicId && key.partition === partition);
          return replace(services.shareStates, places[at]!, start, progress[at]!);
        },
      };
      const outcome = await new ShareGroupService({ groups: services.groups, shareStates }).alterOffsets(
        groupId,
        unstarted,
      );
      if (isRequestError(outcome)) return outcome;
      return errorOf(firstFailure(outcome.values()));
    },
    { onlyForSluice: true },
  );

function rejectionOf(services: BrokerServices, groupId: string, partitions: readonly TopicPartition[]) {
  const disabled = whyNoShareGroups(services);
  if (disabled !== undefined) return failure(ErrorCode.UNSUPPORTED_VERSION, disabled);
  if (groupId === '') return failure(ErrorCode.INVALID_GROUP_ID);
  if (partitions.length <= MAX_PROGRESS_PARTITIONS) return undefined;
  return failure(ErrorCode.INVALID_REQUEST, `A request can have at most ${MAX_PROGRESS_PARTITIONS} partitions.`);
}

function placeOf({ quorum }: BrokerServices, groupId: string, { topic, partition }: TopicPartition): Place | undefined {
  const found = quorum.image().topics.byName.get(topic);
  const state = found?.partitions[partition];
  return state && { key: { groupId, topicId: found.id, partition }, leaderEpoch: state.leaderEpoch };
}

/** A read with the stored leader epoch fences no leader. After a reset of the offsets, the summary no longer has that epoch. */
async function read(states: ShareStateStore, { key, leaderEpoch }: Place): Promise<ShareStateResult<StoredShareState>> {
  const summary = await states.readSummary(key);
  if (!summary.ok) return summary;
  if (summary.startOffset === NO_START_OFFSET) return { ...summary, stateBatches: [] };
  const state = await states.read(key, Math.max(summary.leaderEpoch, 0));
  return state.ok || state.errorCode !== ErrorCode.FENCED_LEADER_EPOCH ? state : states.read(key, leaderEpoch);
}

/**
 * Replaces the state with a single record, because a group that a crash left without a start offset would start at the
 * end of the log.
 */
async function replace(
  states: ShareStateStore,
  { key, leaderEpoch }: Place,
  unstarted: InitialShareState,
  { startOffset, stateBatches }: ShareProgress,
): Promise<ShareStateResult> {
  if (startOffset === NO_START_OFFSET) return states.initialize(key, unstarted);
  const finished = stateBatches
    .filter(({ deliveryState }) => FINISHED_STATES.includes(deliveryState))
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0);
  const imported = { startOffset, deliveryCompleteCount: Math.min(finished, MAX_COMPLETE_COUNT), stateBatches };
  const result = await states.initialize(key, { ...unstarted, imported });
  if (!result.ok || ('isImported' in result && result.isImported)) return result;
  // The coordinator is Kafka or an older Sluice. A leader that counts jobs does not load a state without a start
  // offset, so it never sees the offset without the ranges.
  const summary = await states.readSummary(key);
  if (!summary.ok) return summary;
  if (summary.startOffset !== NO_START_OFFSET)
    return failure(ErrorCode.NON_EMPTY_GROUP, `A worker has joined group ${key.groupId}. Stop it first.`);
  return states.write(key, { ...imported, stateEpoch: summary.stateEpoch, leaderEpoch });
}

function isValid({ startOffset, stateBatches }: ShareProgress): boolean {
  if (startOffset < NO_START_OFFSET || stateBatches.length > MAX_BATCHES_PER_RECORD) return false;
  return stateBatches.every(
    ({ firstOffset, lastOffset, deliveryState, deliveryCount }, at) =>
      firstOffset > (stateBatches[at - 1]?.lastOffset ?? startOffset - 1) &&
      lastOffset >= firstOffset &&
      STORED_STATES.includes(deliveryState) &&
      deliveryCount >= 0,
  );
}

function errorOf(failed: ShareStateFailure | undefined) {
  return { errorCode: failed?.errorCode ?? ErrorCode.NONE, errorMessage: failed?.message ?? null };
}
