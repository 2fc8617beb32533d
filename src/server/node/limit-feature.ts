/** Reports rejected clients and records. For limits, it polls counters that exist anyway, so requests do no extra work. */
import { formatBytes } from '../../common/base/text/quantities.ts';
import type { Feature } from '../broker/features/feature.ts';
import type { BrokerServices } from '../broker/services.ts';
import type { Problem, ProblemKind } from '../system/problem.ts';
import { REJECTED_RECORDS, type RecordRejection, type Rejection, type Rejections } from '../system/rejections.ts';
import type { StateLimits } from '../system/state-limits.ts';

type Sources = Pick<BrokerServices, 'brokerId' | 'config' | 'quorum' | 'requestErrors' | 'stateLimits'>;

const LIMIT: ProblemKind = {
  check: 'limit',
  severity: 'warning',
  summary: 'A limit is rejecting clients',
  remedy: 'See docs/reference/limits.md.',
  hasRemedyInMessage: true,
};

/** Null if a shortage only evicts cached state or slows clients down. */
const REJECTED_STATE: Readonly<Record<keyof StateLimits, string | null>> = {
  fetchSessions: null,
  waitingRequests: null,
  shareWindows: null,
  clientMetrics: null,
  shareSessions: 'new share sessions',
  sharePartitions: 'new share partitions',
  // The queue-full check reports it.
  jobTables: null,
  groups: 'new groups and members',
  transactionalIds: 'new transactional ids',
  transactionalOffsets: 'transactional offset commits',
  producers: 'new idempotent producers',
  metadata: 'metadata changes',
  schemas: 'new schemas',
};
const HEAP_REMEDY =
  'Find the clients that create this state, or raise --max-old-space-size in NODE_OPTIONS (docs/reference/limits.md).';

/** The errors that only a limit causes. */
const ERROR_REMEDIES: Readonly<Record<string, string>> = {
  GROUP_MAX_SIZE_REACHED:
    'Run fewer members, or raise group.max.size, group.consumer.max.size, group.share.max.size or group.streams.max.size.',
  SHARE_SESSION_LIMIT_REACHED: 'Run fewer share consumers, or raise group.share.max.share.sessions.',
  MESSAGE_TOO_LARGE: "Send smaller batches, or raise the topic's max.message.bytes.",
  RECORD_LIST_TOO_LARGE: "Send smaller batches, or raise the topic's segment.bytes.",
  OFFSET_METADATA_TOO_LARGE: 'Commit less metadata, or raise offset.metadata.max.bytes.',
  THROTTLING_QUOTA_EXCEEDED:
    'Slow the client down. If it creates or deletes partitions, raise its controller_mutation_rate quota.',
};

export function createLimitFeature(rejections: Rejections, sources: Sources): Feature {
  const counts = new Map<object, number>();
  const hasRisen = (counter: object, count: number): boolean => {
    const previous = counts.get(counter) ?? 0;
    counts.set(counter, count);
    return count > previous;
  };
  const poll = (): void => {
    for (const [kind, limit] of Object.entries(sources.stateLimits)) {
      const subject = REJECTED_STATE[kind as keyof StateLimits];
      if (subject === null || !hasRisen(limit, limit.shortages)) continue;
      const reason = `the ${formatBytes(limit.limitBytes)} heap limit for ${kind} has been reached`;
      rejections.record({ subject, reason, remedy: HEAP_REMEDY });
    }
    for (const counter of sources.requestErrors.counts()) {
      const { request, error, count } = counter;
      const remedy = ERROR_REMEDIES[error];
      // Telemetry uses the quota error for a push that comes early.
      if (remedy === undefined || request.includes('Telemetry') || !hasRisen(counter, count)) continue;
      // Produce reports oversized batches itself, with their topic.
      if (request === 'Produce') continue;
      rejections.record({ subject: `${request} requests`, reason: `they fail with ${error}`, remedy });
    }
  };
  return {
    problems: () => {
      poll();
      const limits = [...rejections.recent(), ...replicaLimit(sources)].map(({ subject, reason, remedy }) => ({
        kind: LIMIT,
        subject,
        failure: { message: reason, remedy },
      }));
      return [...limits, ...rejections.recentInvalid().map(problemOf)];
    },
  };
}

function problemOf({ topic, clientId, reason, remedy }: RecordRejection): Problem {
  const subject = `topic ${topic} from client ID ${JSON.stringify(clientId)}`;
  return { kind: REJECTED_RECORDS, subject, topic, failure: { message: reason, remedy }, fields: { topic, clientId } };
}

/** The controller enforces this limit, and may be another node. */
function replicaLimit({ brokerId, config, quorum }: Sources): Rejection[] {
  const max = config().get('sluice.partitions.per.broker.max');
  if ((quorum.image().replicaCounts.get(brokerId) ?? 0) < max) return [];
  const reason = `the broker has reached sluice.partitions.per.broker.max=${max}`;
  return [{ subject: 'new partitions', reason, remedy: 'Delete topics, add brokers, or raise the limit.' }];
}
