/**
 * A share group's offsets in a queue live in the leader's job table, so the group coordinator asks the leader for them.
 */
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../../common/base/units.ts';
import { isQueue } from '../../../common/config-names/queues.ts';
import type { NamedSharePartition } from '../../../common/protocol/apis/sluice-describe-queues.ts';
import { JobAction, JobState, sluiceJobs } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode, isRetriable } from '../../../common/protocol/error-codes.ts';
import { ShareGroupService } from '../../coordinator/group/modern/share/share-group-service.ts';
import {
  NO_START_OFFSET,
  type SharePartitionKey,
  type ShareStateResult,
} from '../../coordinator/share/share-state-store.ts';
import { NO_LEADER, topicConfigsOf } from '../../metadata/image.ts';
import type { JobLedger } from '../../queues/jobs/job-ledger.ts';
import type { BrokerServices } from '../services.ts';
import { findLedger } from './job-requests.ts';
import { readLeaderCounts } from './leader-counts.ts';

interface OffsetRequest extends NamedSharePartition {
  /** summary, reset or forget. */
  readonly action: number;
  /** For a reset. NO_START_OFFSET only makes sure that the group has a table, as the first fetch of a worker does. */
  readonly offset: Offset;
}

interface OffsetResponse {
  readonly errorCode: ErrorCode;
  /** For a summary: the start offset and the lag. */
  readonly offset?: Offset;
  readonly count?: number;
}

const REQUEST = { connectionClass: 'queueOffsets', timeoutMs: 10_000 } as const;
/** Long enough for a change to survive a leader election. */
const RETRY_FOR_MS = 10_000;
const RETRY_MS = 100;

/**
 * For requests that alter or delete offsets. The share state changes first, because a group without a job table starts
 * from it.
 */
export function shareGroupsWithQueues(services: BrokerServices): ShareGroupService {
  const { groups, shareStates } = services;
  const thenOnLeader = (key: SharePartitionKey, action: JobAction, offset: Offset) => (stored: ShareStateResult) =>
    stored.ok ? changeTable(services, key, action, offset) : stored;
  return new ShareGroupService({
    groups,
    shareStates: {
      initialize: (key, start) =>
        shareStates.initialize(key, start).then(thenOnLeader(key, JobAction.reset, start.startOffset)),
      delete: (key) => shareStates.delete(key).then(thenOnLeader(key, JobAction.forget, NO_START_OFFSET)),
    },
  });
}

async function changeTable(
  services: BrokerServices,
  { groupId, topicId, partition }: SharePartitionKey,
  action: JobAction,
  offset: Offset,
): Promise<ShareStateResult> {
  const { clock, quorum } = services;
  for (const deadlineMs = clock.monotonicMs() + RETRY_FOR_MS; ; await sleep(clock, RETRY_MS)) {
    const topic = quorum.image().topics.byId.get(topicId)?.name;
    if (topic === undefined || !isQueue(topicConfigsOf(quorum.image(), topic))) return { ok: true };
    const { errorCode } = await askQueueLeader(services, { groupId, topic, partition, action, offset });
    if (errorCode === ErrorCode.NONE) return { ok: true };
    if (!isRetriable(errorCode) || clock.monotonicMs() >= deadlineMs) return { ok: false, errorCode, message: null };
  }
}

export function beginTable(services: BrokerServices, partition: NamedSharePartition): Promise<OffsetResponse> {
  return askQueueLeader(services, { ...partition, action: JobAction.reset, offset: NO_START_OFFSET });
}

/** Makes one attempt, and never rejects. */
export async function askQueueLeader(services: BrokerServices, request: OffsetRequest): Promise<OffsetResponse> {
  const leader =
    services.quorum.image().topics.byName.get(request.topic)?.partitions[request.partition]?.leader ?? NO_LEADER;
  if (leader === NO_LEADER) return { errorCode: ErrorCode.LEADER_NOT_AVAILABLE };
  if (leader === services.brokerId) return serveQueueOffsets(services, request);
  return services.nodes.brokers.request(leader, sluiceJobs, { ...request, ids: [] }, REQUEST).then(
    (response) => ({ ...response, errorCode: response.errorCode as ErrorCode }),
    () => ({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }),
  );
}

/** On the leader. */
export async function serveQueueOffsets(services: BrokerServices, request: OffsetRequest): Promise<OffsetResponse> {
  const { groupId, action, offset } = request;
  const ledger = await findLedger(services, request);
  // This broker has yet to learn that the topic is a queue.
  if (ledger === ErrorCode.INVALID_TOPIC_EXCEPTION) return { errorCode: ErrorCode.LEADER_NOT_AVAILABLE };
  if (typeof ledger === 'number') return { errorCode: ledger };
  if (action === JobAction.forget) return { errorCode: await ledger.forget(groupId) };
  const isReset = action === JobAction.reset;
  if (isReset && offset !== NO_START_OFFSET) return { errorCode: await ledger.reset(groupId, offset) };
  const table = await ledger.table(groupId, { begins: isReset });
  if (typeof table === 'number') return { errorCode: table };
  if (isReset) return { errorCode: ErrorCode.NONE };
  if (table === undefined) return summaryBeforeBegin(ledger, groupId);
  const counts = await readLeaderCounts(services, request, REQUEST.timeoutMs);
  if (typeof counts === 'number') return { errorCode: counts };
  const count = counts.waiting + counts.blocked + counts.inProgress + counts.paused + counts.archiving;
  return { errorCode: ErrorCode.NONE, offset: counts.startOffset, count };
}

/** A client that finds no offset for the queue's own group may reset it to the earliest, and so bring cancelled jobs back. */
function summaryBeforeBegin(ledger: JobLedger, groupId: string): OffsetResponse {
  const table = groupId === ledger.source.topic ? new Map(ledger.tables()).get(null) : undefined;
  return {
    errorCode: ErrorCode.NONE,
    offset: table?.startOffset ?? NO_START_OFFSET,
    count: table?.count(JobState.waiting) ?? -1,
  };
}
