/** Reports backlogs and other risks to unfinished jobs in the queues that this broker leads. */
import type { Clock } from '../../../common/base/clock.ts';
import { partitionName } from '../../../common/base/units.ts';
import { servesQueues } from '../../../common/config-names/queues.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { type LogManager, retainedSinceMs } from '../../storage/logs.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import type { JobTable, Ledger, Ledgers } from '../jobs/ledger-types.ts';

interface Dependencies {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly ledgers: Pick<Ledgers, 'loaded'>;
  readonly logs: Pick<LogManager, 'directoryOf' | 'volume'>;
}

const BACKLOG: ProblemKind = {
  check: 'queue-backlog',
  severity: 'warning',
  summary: 'Unfinished jobs are preventing retention from deleting expired records',
  remedy:
    'Run workers for the group, or delete the group if it is unused. Use "sluice queues jobs" to list the jobs and "sluice queues cancel" to cancel one.',
};
const BACKLOG_ON_FULL_DISK: ProblemKind = {
  ...BACKLOG,
  severity: 'error',
  summary: 'Unfinished jobs are retaining expired records on a nearly full disk',
};
const OLD_REPLICA: ProblemKind = {
  check: 'queue-replicas',
  severity: 'error',
  summary: 'Queues have replicas on brokers without queue support',
  remedy:
    'Upgrade these brokers or reassign the replicas. If such a broker becomes leader, it redelivers finished jobs and deletes unfinished ones.',
};

const NEARLY_FULL = 0.8;
/** Below this fraction of the disk, a delayed job is not reported, and a backlog is not blamed for a full disk. */
const HARMLESS_SHARE = 0.01;

export class QueueFindings {
  readonly #dependencies: Dependencies;
  #found: readonly Problem[] = [];

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  problems(): Iterable<Problem> {
    return this.#found;
  }

  async inspect(): Promise<void> {
    const found: Problem[] = [];
    for (const ledger of [...this.#dependencies.ledgers.loaded()]) {
      const { topic, partition, state } = ledger.source;
      const subject = partitionName(topic, partition);
      for (const id of state.replicas) {
        const broker = this.#dependencies.image().brokers.get(id);
        if (broker === undefined || servesQueues(broker)) continue;
        found.push({
          kind: OLD_REPLICA,
          subject,
          failure: { message: `broker ${id} runs Apache Kafka or an older Sluice release` },
        });
      }
      // An unreadable disk is reported separately.
      const backlog = await this.#backlog(ledger).catch(() => undefined);
      if (backlog !== undefined) found.push({ ...backlog, subject });
    }
    this.#found = found;
  }

  async #backlog(ledger: Ledger): Promise<Omit<Problem, 'subject'> | undefined> {
    const { clock, logs } = this.#dependencies;
    const { source } = ledger;
    const [slowest] = [...ledger.tables()]
      .filter(([, table]) => hasUnfinished(table))
      .sort(([, left], [, right]) => left.startOffset - right.startOffset);
    if (slowest === undefined) return undefined;
    const [groupId, table] = slowest;
    const { startOffset } = table;
    const bytes = expiredBytesFrom(ledger, startOffset, clock.wallMs());
    if (bytes === 0) return undefined;
    const isForLater = (table.row(startOffset)?.timeMs ?? 0) > clock.wallMs();
    const { totalBytes, usableBytes } = await logs.volume(logs.directoryOf(source)!);
    const isMuch = bytes >= totalBytes * HARMLESS_SHARE;
    if (isForLater && !isMuch) return undefined;
    const job = `job ${source.partition}-${startOffset}${groupId === null ? ', which has no group yet,' : ` of group ${groupId}`}`;
    return {
      kind: isMuch && usableBytes <= totalBytes * (1 - NEARLY_FULL) ? BACKLOG_ON_FULL_DISK : BACKLOG,
      failure: { message: `${job} is retaining ${Math.ceil(bytes / 2 ** 20)} MiB` },
    };
  }
}

function hasUnfinished(table: JobTable): boolean {
  return (
    table.isFull || [JobState.waiting, JobState.running, JobState.archiving].some((state) => table.count(state) > 0)
  );
}

/**
 * Returns the size of the local segments, from the one containing `offset` onward, that retention would delete. Tiered
 * logs count as 0, because their segments leave the disk anyway.
 */
function expiredBytesFrom({ source: { log } }: Ledger, offset: number, nowMs: number): number {
  const { retentionMs, retentionBytes, deletePolicy, tier } = log.config;
  if (!deletePolicy || tier !== undefined) return 0;
  let laterBytes = log.size;
  let bytes = 0;
  for (const segment of log.maintenance.segmentSummaries()) {
    laterBytes -= segment.sizeBytes;
    if (segment.nextOffset <= offset) continue;
    const isTooOld = retentionMs >= 0 && nowMs - retainedSinceMs(segment) > retentionMs;
    if (!isTooOld && (retentionBytes < 0 || laterBytes < retentionBytes)) break;
    bytes += segment.sizeBytes;
  }
  return bytes;
}
