/** An API that Kafka does not have: appends the jobs whose ids are new. See docs/internals/job-ledger.md. */
import { api, array, bool, type Decoded, int16, int32, int64, message, records, string } from '../schema.ts';

const request = message('SluiceAddJobsRequest', '0', '0+', {
  topic: string('0+'),
  partition: int32('0+'),
  /** What the client knows. If the leader knows another number, the error is NOT_LEADER_OR_FOLLOWER. */
  partitionCount: int32('0+'),
  timeoutMs: int32('0+'),
  /** In a repeated request, the time since the first. Jobs that have finished since then are duplicates too. */
  retryAgeMs: int32('0+', { default: 0 }),
  /** One batch without a producer id, or null in a probe. */
  records: records('0+', { nullable: '0+', default: null }),
  /** Asks which of these ids would be duplicates. */
  probeIds: array('0+', string('0+')),
});

const response = message('SluiceAddJobsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  /** One for each record or probed id, in their order. A duplicate describes the job that exists. */
  jobs: array('0+', {
    /** -1 if a probe finds no job. */
    offset: int64('0+'),
    /** The job's delivery time if it has one, and otherwise the timestamp of its record. */
    timestamp: int64('0+'),
    isDuplicate: bool('0+'),
  }),
});

export const sluiceAddJobs = api({ key: 0x5361, name: 'SluiceAddJobs', request, response });

export type SluiceAddJobsRequest = Decoded<typeof request>;
export type SluiceAddJobsResponse = Decoded<typeof response>;
