/** SluiceJobs (21346), version 0: the jobs and schedules of one partition of a queue. A response shows only what is committed. */
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import {
  MAX_JOB_WAIT_MS,
  MAX_JOBS_PER_REQUEST,
  MAX_SHOWN_FAILURES,
} from '../../../../common/protocol/apis/job-limits.ts';
import {
  JOB_LOOKUPS,
  JobAction,
  type SluiceJobsRequest,
  sluiceJobs,
} from '../../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Encodable } from '../../../../common/protocol/schema.ts';
import { storedCrc } from '../../../../common/records/batch.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { JobLedger } from '../../../queues/jobs/job-ledger.ts';
import { JobQueries } from '../../../queues/jobs/job-queries.ts';
import { retryJob } from '../../../queues/jobs/retry-job.ts';
import type { Partition } from '../../../replication/partition.ts';
import { WAITING_REQUEST_BYTES } from '../../admission/waiting-memory.ts';
import { throttleOnArrival } from '../../quotas/throttle-response.ts';
import { scheduleOwnerOf } from '../../schedule-users.ts';
import type { BrokerServices } from '../../services.ts';
import { handler, type RequestContext } from '../handler.ts';
import { findLedger, readFailure } from '../job-requests.ts';
import { serveQueueOffsets } from '../queue-offsets.ts';
import { onCluster, type RequiredPermission } from '../required-permissions.ts';

type Result = Partial<Encodable<typeof sluiceJobs.response>>;

interface Call {
  readonly services: BrokerServices;
  readonly request: SluiceJobsRequest;
  readonly context: RequestContext;
  readonly ledger: JobLedger;
  readonly queries: JobQueries;
}

const READS: unknown[] = [
  JobAction.get,
  JobAction.list,
  JobAction.wait,
  JobAction.schedules,
  JobAction.rewind,
  JobAction.counts,
];
const WRITES: unknown[] = [JobAction.cancel, JobAction.schedule, JobAction.unschedule, JobAction.retry];
const OF_OFFSETS: unknown[] = [JobAction.summary, JobAction.reset, JobAction.forget];
const ON_TOPIC = { resourceType: ResourceType.topic, name: 'topic' };
const PERMISSIONS: RequiredPermission[] = [
  { operation: Operation.read, ...ON_TOPIC, appliesTo: ({ action }) => READS.includes(action) },
  { operation: Operation.write, ...ON_TOPIC, appliesTo: ({ action }) => WRITES.includes(action) },
  onCluster(Operation.alter, { appliesTo: ({ action }) => action === JobAction.rewind }),
  onCluster(Operation.clusterAction, {
    appliesTo: ({ action }) => !READS.includes(action) && !WRITES.includes(action),
  }),
];

const EMPTY = { jobs: [], schedules: [] };
const MAX_COMMIT_WAIT_MS = 10_000;
/** How long a lookup waits for a commit while the partition is under min ISR. */
const MAX_STALLED_WAIT_MS = 100;
const WAITING_ID_BYTES = 600;

export const handleSluiceJobs = (services: BrokerServices) =>
  handler(
    sluiceJobs,
    PERMISSIONS,
    async (request, context) => {
      if (request.ids.length > MAX_JOBS_PER_REQUEST) return { ...EMPTY, ...invalid('too many ids') };
      if (OF_OFFSETS.includes(request.action)) return { ...EMPTY, ...(await serveQueueOffsets(services, request)) };
      const ledger = await findLedger(services, request);
      const source = services.replicas.findOpen(request.topic, request.partition);
      const isStalled = source !== undefined && JOB_LOOKUPS.includes(request.action) && isUnderMinIsr(source);
      // A ledger loads only once everything in the log is committed.
      if (ledger === ErrorCode.LEADER_NOT_AVAILABLE && isStalled) return { ...EMPTY, ...commitTimeout(source) };
      if (typeof ledger === 'number') return { ...EMPTY, errorCode: ledger };
      // Rate limit permits are not persisted, so there is no commit to wait for.
      if (request.action === JobAction.permits) {
        return {
          ...EMPTY,
          ...services.queues.permits.take(ledger.source.topicId, request.groupId, request.limit, request.maxWaitMs),
        };
      }
      try {
        await ledger.prepareQuery(request.groupId);
        if (ledger.isClosed) return { ...EMPTY, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
        const result = await act({
          services,
          request,
          context,
          ledger,
          queries: new JobQueries(ledger, request.groupId),
        });
        const waitMs = isStalled ? MAX_STALLED_WAIT_MS : MAX_COMMIT_WAIT_MS;
        const errorCode = await withTimeout(services.clock, waitMs, ledger.committed());
        // The CLI shows the list along with the error.
        if (errorCode === undefined)
          return { ...EMPTY, ...(request.action === JobAction.list && result), ...commitTimeout(ledger.source) };
        return errorCode === ErrorCode.NONE ? { ...EMPTY, ...result } : { ...EMPTY, errorCode };
      } catch (error) {
        return { ...EMPTY, ...readFailure(ledger, error) };
      }
    },
    { onlyForSluice: true },
  );

async function act(call: Call): Promise<Result> {
  const { ledger, queries } = call;
  const { action, groupId, ids, state, offset, limit } = call.request;
  switch (action) {
    case JobAction.get: {
      const found = queries.find(ids);
      const jobs = await queries.describe(found, { withRecords: true, maxFailures: MAX_SHOWN_FAILURES });
      return jobs.length < found.length ? invalid('these jobs are too large for one response') : { jobs };
    }
    case JobAction.list:
      return queries.list(state, offset, Math.min(Math.max(1, limit), MAX_JOBS_PER_REQUEST));
    case JobAction.wait:
      await waitForJobs(call);
      return { jobs: await queries.describe(queries.find(ids), { withRecords: false }) };
    case JobAction.schedules:
      return { schedules: ledger.schedules.list().map((each) => ({ ...each, jobCrc: storedCrc(each.record!, 0) })) };
    case JobAction.cancel: {
      const cancelled = charged(call, () => queries.cancel(ids));
      const errorMessage = 'the job waits behind a full queue or an open transaction';
      return cancelled ?? { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, errorMessage };
    }
    case JobAction.retry: {
      const outcome = await retryJob(ledger, queries, ids[0] ?? '', offset);
      if ('ok' in outcome) return { errorCode: outcome.errorCode, errorMessage: outcome.message };
      charge(call, outcome.bytes);
      return { count: outcome.count };
    }
    case JobAction.counts:
      return { counts: await queries.counts() };
    case JobAction.schedule:
      return declare(call);
    case JobAction.unschedule:
      return { count: charged(call, () => ids.filter((name) => ledger.schedules.remove(name))).length };
    case JobAction.rewind:
      return { errorCode: await ledger.rewind(groupId, offset) };
    default:
      return invalid(`the action ${action} is unknown`);
  }
}

/** Charges the job state records that `change` writes to the produce quota, because a small request can write many. */
function charged<Outcome>(call: Call, change: () => Outcome): Outcome {
  const before = call.ledger.stateRecordBytes;
  const outcome = change();
  charge(call, call.ledger.stateRecordBytes - before);
  return outcome;
}

function charge({ context: { connection, usage } }: Call, bytes: number): void {
  if (usage !== undefined && bytes > 0) throttleOnArrival(connection, usage, usage.countProduced(bytes));
}

async function waitForJobs({ services, request, context, ledger, queries }: Call): Promise<void> {
  const { cancellation, connection } = context;
  const offsets = queries.unfinishedOffsets(request.ids);
  if (offsets === undefined || request.maxWaitMs <= 0 || cancellation.cancelled || cancellation.stopping) return;
  const memory = services.stateLimits.waitingRequests;
  const bytes = WAITING_REQUEST_BYTES + offsets.length * WAITING_ID_BYTES;
  if (!memory.tryTake(bytes, 'low')) return;
  let stops: ((() => void) | undefined)[] = [];
  const woken = new Promise<void>((wake) => {
    stops = [ledger.watch(offsets, wake), cancellation.onCancel(wake), connection.onBlocked?.(wake)];
  });
  await withTimeout(services.clock, Math.min(request.maxWaitMs, MAX_JOB_WAIT_MS), woken);
  for (const stop of stops) stop?.();
  memory.release(bytes);
}

async function declare(call: Call): Promise<Result> {
  const { request, context, ledger } = call;
  const { topicSchemas } = call.services;
  const { schedule, partition, topic } = request;
  if (schedule === null || partition !== 0)
    return invalid('a schedule is required and must be sent to partition 0 of the queue');
  const demand = topicSchemas.demandOf(topic);
  const [rejected] =
    demand === null ? [] : await topicSchemas.check([{ target: ledger.source, demand, records: schedule.record }]);
  if (rejected !== undefined) return { errorCode: rejected.errorCode, errorMessage: rejected.message };
  if (ledger.isClosed) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
  const problem = charged(call, () => ledger.schedules.declare({ ...schedule, owner: scheduleOwnerOf(context) }));
  return problem === undefined
    ? { count: Number(schedule.skipIfUnfinished) }
    : invalid(`the schedule is invalid: ${problem}`);
}

function isUnderMinIsr({ state, commits }: Partition): boolean {
  return state.inSyncReplicas.length < commits.effectiveMinIsr;
}

function commitTimeout({ partition, state }: Partition): Result {
  const inSync = `${state.inSyncReplicas.length} of ${state.replicas.length} replicas in sync`;
  return {
    errorCode: ErrorCode.REQUEST_TIMED_OUT,
    errorMessage: `the latest changes in partition ${partition} are not committed yet, with ${inSync}`,
  };
}

function invalid(errorMessage: string): Result {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}
