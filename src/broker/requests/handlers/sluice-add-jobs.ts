/** SluiceAddJobs (21345), version 0: like Produce to one partition of a queue, but without the jobs whose ids exist. */
import { Deadlines } from '../../../base/scheduling/deadlines.ts';
import { MAX_JOB_WAIT_MS, MAX_JOBS_PER_REQUEST } from '../../../protocol/apis/job-limits.ts';
import { sluiceAddJobs } from '../../../protocol/apis/sluice-add-jobs.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import { addJobs, readTimestamps } from '../../../queues/jobs/add-jobs.ts';
import { ResourceType } from '../../../security/acl-types.ts';
import { Operation } from '../../../security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { findLedger, readFailure } from '../job-requests.ts';

export const handleSluiceAddJobs = (services: BrokerServices) => {
  const deadlines = new Deadlines(services.clock);
  return handler(
    sluiceAddJobs,
    [{ operation: Operation.write, resourceType: ResourceType.topic, name: 'topic' }],
    async (request, { connection }) => {
      const { topic, records } = request;
      if (request.probeIds.length > MAX_JOBS_PER_REQUEST) return refusal(ErrorCode.INVALID_REQUEST, 'too many ids');
      // Without an await, the jobs share the write of their wake-up.
      const found = findLedger(services, request);
      const ledger = found instanceof Promise ? await found : found;
      if (typeof ledger === 'number') return refusal(ledger);
      const { source } = ledger;
      if (records !== null) {
        if (!source.pressure.hasRoom) await source.pressure.untilRoom(records.length);
        const demand = services.topicSchemas.demandOf(topic);
        const [invalid] =
          demand === null ? [] : await services.topicSchemas.check([{ target: source, demand, records }]);
        if (invalid !== undefined)
          return refusal(invalid.errorCode, invalid.recordErrors?.[0]?.message ?? invalid.message);
      }
      // A probe with a new count thus shuts out the clients that would still add the id to its old partition.
      if (request.partitionCount !== services.quorum.image().topics.byId.get(source.topicId)?.partitions.length) {
        return refusal(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the queue has another number of partitions');
      }
      const jobs = addJobs(ledger, request);
      if (!Array.isArray(jobs)) return refusal(jobs.errorCode, jobs.recordErrors?.[0]?.message ?? jobs.message);
      const pause = source.pressure.backpressure();
      if (pause !== undefined) connection.pauseUntil?.(pause);
      const errorCode = await deadlines.limit(ledger.committed(), Math.min(request.timeoutMs, MAX_JOB_WAIT_MS));
      if (errorCode !== ErrorCode.NONE) return refusal(errorCode ?? ErrorCode.REQUEST_TIMED_OUT);
      const duplicates = jobs.filter(({ isDuplicate }) => isDuplicate);
      try {
        if (duplicates.length > 0) await readTimestamps(ledger, duplicates);
        return { jobs };
      } catch (error) {
        return { ...readFailure(ledger, error), jobs: [] };
      }
    },
    { onlyForSluice: true },
  );
};

function refusal(errorCode: ErrorCode, errorMessage: string | null = null) {
  return { errorCode, errorMessage, jobs: [] };
}
