/** SluiceAddJobs (21345), version 0: like Produce to one queue partition, but skips jobs whose IDs already exist. */
import { MAX_JOB_WAIT_MS, MAX_JOBS_PER_REQUEST } from '../../../../common/protocol/apis/job-limits.ts';
import { type SluiceAddJobsRequest, sluiceAddJobs } from '../../../../common/protocol/apis/sluice-add-jobs.ts';
import { decoderFor, encodeRange } from '../../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Reader } from '../../../../common/protocol/reader.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { Connection } from '../../../connections/connection.ts';
import { type AddedJob, addJobs, readTimestamps } from '../../../queues/jobs/add-jobs.ts';
import type { JobLedger } from '../../../queues/jobs/job-ledger.ts';
import { Deadlines, NO_DEADLINE } from '../../../system/scheduling/deadlines.ts';
import { IdlePoll } from '../../../system/scheduling/idle-poll.ts';
import { throttleResponse } from '../../quotas/throttle-response.ts';
import type { BrokerServices } from '../../services.ts';
import { type FastPathRequest, handler } from '../handler.ts';
import { findLedger, readFailure } from '../job-requests.ts';

interface Response {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  readonly jobs: AddedJob[];
}

/** Called once. */
type Respond = (response: Response | Promise<Response>) => void;

export const handleSluiceAddJobs = (services: BrokerServices) => {
  const adder = new JobAdder(services);
  return handler(
    sluiceAddJobs,
    [{ operation: Operation.write, resourceType: ResourceType.topic, name: 'topic' }],
    (request, { connection }) => adder.handle(request, connection),
    { onlyForSluice: true, fastPath: (body, header) => adder.serveOnFastPath(body, header) },
  );
};

class JobAdder {
  readonly #services: BrokerServices;
  readonly #deadlines: Deadlines;
  /** Reduces latency for a local application that awaits each job before adding the next. */
  readonly #poll: IdlePoll;

  constructor(services: BrokerServices) {
    this.#services = services;
    this.#deadlines = new Deadlines(services.clock);
    this.#poll = new IdlePoll(services.clock);
  }

  async handle(request: SluiceAddJobsRequest, connection: Connection): Promise<Response> {
    const { topicSchemas } = this.#services;
    const { topic, records } = request;
    if (request.probeIds.length > MAX_JOBS_PER_REQUEST) return rejection(ErrorCode.INVALID_REQUEST, 'too many ids');
    // Avoid an await, so that the jobs join the write of the current I/O batch.
    const found = findLedger(this.#services, request);
    const ledger = found instanceof Promise ? await found : found;
    if (typeof ledger === 'number') return rejection(ledger);
    const { source } = ledger;
    if (records !== null) {
      if (!source.log.backpressure.hasCapacity) await source.log.backpressure.untilCapacity(records.length);
      const demand = topicSchemas.demandOf(topic);
      const [invalid] = demand === null ? [] : await topicSchemas.check([{ target: source, demand, records }]);
      if (invalid !== undefined)
        return rejection(invalid.errorCode, invalid.recordErrors?.[0]?.message ?? invalid.message);
    }
    return new Promise((respond) => this.#add(ledger, request, connection, respond));
  }

  /** The fast path, for requests that `handle` would neither reject nor delay before the append. */
  serveOnFastPath(body: Reader, header: FastPathRequest): void {
    if (!header.mayBeKept) return;
    this.#poll.onRequest();
    const { apiKey, apiVersion, correlationId, clientId, errors, failures } = header;
    const request = decoderFor(sluiceAddJobs.request, apiVersion)(body) as SluiceAddJobsRequest;
    const { topic, probeIds } = request;
    if (!header.isAuthorized(request)) return;
    if (probeIds.length > MAX_JOBS_PER_REQUEST || this.#services.topicSchemas.demandOf(topic) !== null) return;
    const ledger = findLedger(this.#services, request);
    if (typeof ledger === 'number' || ledger instanceof Promise || !ledger.source.log.backpressure.hasCapacity) return;
    const slot = header.accept();
    const { connection, usage } = header;
    const send = (response: Response): void => {
      if (response.errorCode !== ErrorCode.NONE) errors?.countIn(sluiceAddJobs, apiVersion, response);
      slot.answer(
        encodeRange(sluiceAddJobs.response, apiVersion, correlationId, throttleResponse(connection, usage, response)),
      );
      this.#poll.onResponse();
    };
    const fail = (error: unknown): void =>
      slot.answer(failures.replyTo(sluiceAddJobs, { apiKey, apiVersion, correlationId, clientId }, request, error));
    this.#add(ledger, request, connection, (response) => {
      if (response instanceof Promise) response.then(send).catch(fail);
      else send(response);
    });
  }

  /** Needs the bytes of the request only until it returns. */
  #add(ledger: JobLedger, request: SluiceAddJobsRequest, connection: Connection, respond: Respond): void {
    const { source } = ledger;
    // A probe with the new partition count thereby fences clients that would still add the ID to its old partition.
    if (request.partitionCount !== this.#services.quorum.image().topics.byId.get(source.topicId)?.partitions.length) {
      respond(rejection(ErrorCode.NOT_LEADER_OR_FOLLOWER, "the queue's partition count has changed"));
      return;
    }
    const jobs = addJobs(ledger, request);
    if (!Array.isArray(jobs)) {
      respond(rejection(jobs.errorCode, jobs.recordErrors?.[0]?.message ?? jobs.message));
      return;
    }
    const pause = source.log.backpressure.pauseAfterAppend();
    if (pause !== undefined) connection.pauseUntil?.(pause);
    const wait = { deadlineIndex: NO_DEADLINE, expire: () => respond(rejection(ErrorCode.REQUEST_TIMED_OUT)) };
    this.#deadlines.addAfter(wait, Math.min(request.timeoutMs, MAX_JOB_WAIT_MS));
    ledger.writer.whenCommitted((errorCode) => {
      if (wait.deadlineIndex === NO_DEADLINE) return;
      this.#deadlines.remove(wait);
      if (errorCode !== ErrorCode.NONE) respond(rejection(errorCode));
      else respond(jobs.some(isDuplicate) ? withTimestamps(ledger, jobs) : success(jobs));
    });
  }
}

async function withTimestamps(ledger: JobLedger, jobs: AddedJob[]): Promise<Response> {
  // Yield first, because the log is still inside its write callback.
  await undefined;
  try {
    await readTimestamps(ledger, jobs.filter(isDuplicate));
    return success(jobs);
  } catch (error) {
    return { ...readFailure(ledger, error), jobs: [] };
  }
}

function isDuplicate(job: AddedJob): boolean {
  return job.isDuplicate;
}

function success(jobs: AddedJob[]): Response {
  return { errorCode: ErrorCode.NONE, errorMessage: null, jobs };
}

function rejection(errorCode: ErrorCode, errorMessage: string | null = null): Response {
  return { errorCode, errorMessage, jobs: [] };
}
