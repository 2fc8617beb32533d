/** Copies all partitions of a backup. They advance together, to end offsets that the caller has read. */

import { listTopics } from '../../client/admin/topics.ts';
import { isUnknownTopic } from '../../client/base/errors.ts';
import type { TopicInfo } from '../../client/cluster/metadata-cache.ts';
import type { FoundOffset } from '../../client/cluster/offset-request.ts';
import { retry } from '../../common/base/scheduling/retry.ts';
import { inParallel } from '../../common/base/scheduling/semaphore.ts';
import { partitionName, type Timestamp, type TopicPartition } from '../../common/base/units.ts';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import { ATTACHMENT_CONFIG } from '../config/attachment.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import { RESTORE_ID_CONFIG } from '../state/config-policies.ts';
import { memoryLimits } from '../system/process/memory-limits.ts';
import type { Commit } from './consistency/commits.ts';
import { offsetsAt } from './consistency/marker-wait.ts';
import { type Job, nameOf, someOf } from './job.ts';
import { EFFECTIVE_CONFIGS, isJobQueue, type Manifest, type SavedPartition, type SavedTopic } from './manifest.ts';
import { PartitionBackup, type PartitionBackupPlan } from './partition-backup.ts';
import type { SavingJob } from './parts.ts';
import { describeAll, explicitConfigs } from './save-settings.ts';
import { isInternal, isSelected, type Selection } from './select-topics.ts';

export interface LogEnds {
  readonly readAt: Timestamp;
  /** Keyed by partition name. */
  readonly offsets: ReadonlyMap<string, FoundOffset>;
}

export interface CopyOptions extends Selection {
  /** A topic with a maximum compaction lag is copied in full only once per lag, and not by every backup. */
  readonly defersErasure?: boolean;
}

type Topic = Omit<SavedTopic, 'partitions'>;
/** A partition that had no leader keeps its previously saved state. */
type TopicBackup = Topic & { readonly partitions: (PartitionBackup | { readonly saved: SavedPartition })[] };

const NOTHING_SAVED: SavedPartition = { startOffset: 0, endOffset: 0, completeAt: 0, files: [] };

/** The checkpoint interval. A killed backup loses at most this much work. */
const CHECKPOINT_MS = 30_000;
/** How many times to list the topics if some are being deleted concurrently. */
const MAX_PLANS = 3;

export class ClusterBackup {
  readonly #job: Job & SavingJob;
  /** The topics in the last backup, keyed by ID. `#earlier` also includes those of an interrupted backup. */
  readonly #last: ReadonlyMap<string, SavedTopic>;
  readonly #options: CopyOptions;
  readonly #earlier: ReadonlyMap<string, SavedTopic>;
  readonly #checkpoint: (topics: SavedTopic[]) => Promise<void>;
  readonly #topics = new Map<string, TopicBackup>();
  /**
   * How often each topic that erases data by compaction is copied in full, or 0 for every time. Nothing tells a client which records
   * the cleaner has removed.
   */
  readonly #fullCopyPeriodsMs = new Map<string, number>();
  readonly #leftOut = new Set<string>();
  readonly #progress = { step: 'saving' as const, done: 0, total: 0, bytes: 0 };
  #written = Promise.resolve();

  constructor(
    job: Job & SavingJob,
    options: CopyOptions,
    { earlier, last }: { earlier: ReadonlyMap<string, SavedTopic>; last: Manifest | undefined },
    checkpoint: (topics: SavedTopic[]) => Promise<void>,
  ) {
    this.#job = job;
    this.#options = options;
    this.#earlier = earlier;
    this.#last = new Map(last?.topics.map((topic) => [topic.id, topic]));
    this.#checkpoint = checkpoint;
  }

  /** The data written to files so far. */
  get saved(): SavedTopic[] {
    return Array.from(this.#topics.values(), (topic) => ({
      ...topic,
      partitions: topic.partitions.map((each) => each.saved),
    }));
  }

  get copiedBytes(): number {
    return this.#progress.bytes;
  }

  /**
   * Reads the end offsets, including those of topics and partitions created since the last call, because a transaction
   * may have written to them.
   */
  readEnds(before?: (partitions: readonly TopicPartition[]) => Promise<unknown>): Promise<LogEnds> {
    const job = this.#job;
    const { clock } = job.cluster.dependencies;
    return retry({ clock, backoff: 0, maxAttempts: MAX_PLANS, shouldRetry: isUnknownTopic }, async () => {
      const all = this.#partitionsToCopy(await this.#updateTopics());
      await before?.(all);
      const readAt = clock.wallMs();
      const added = all.filter(({ topic, partition }) => this.#topics.get(topic)!.partitions[partition] === undefined);
      for (const start of await offsetsAt(job, added, 'earliest')) this.#addPartition(start, readAt);
      // Reread dead-letter topics and then schemas, so that every dead job has its dead-letter record and every record
      // has its schema.
      const deadLetters = all.filter(({ topic }) =>
        isOn(this.#topics.get(topic)!, 'errors.deadletterqueue.group.enable'),
      );
      const schemas = all.filter(({ topic }) => topic === SCHEMAS_TOPIC);
      const ends: FoundOffset[][] = [];
      for (const some of [all, deadLetters, schemas]) ends.push(await offsetsAt(job, some, 'latest'));
      return { readAt, offsets: new Map(ends.flat().map((end) => [nameOf(end), end])) };
    });
  }

  /**
   * Pins the progress of job queues before the consistency point. Leaders report their end offsets at different
   * moments, so a single set of end offsets could show a job as done while missing the records and jobs that its
   * handler wrote.
   */
  async fixJobProgress(): Promise<void> {
    if (![...this.#topics.values()].some(isJobQueue)) return;
    const { offsets } = await this.readEnds();
    for (const { name, partitions } of [...this.#topics.values()].filter(isJobQueue)) {
      for (const [partition, backup] of partitions.entries())
        if (backup instanceof PartitionBackup)
          backup.factsEndOffset = offsets.get(partitionName(name, partition))?.offset;
    }
  }

  /** Resolves to the partitions that compaction or truncation has changed since `ends` was read. */
  async copyTo(ends: LogEnds, onCommit: (partition: string, commit: Commit) => void): Promise<string[]> {
    const job = this.#job;
    const { clock } = job.cluster.dependencies;
    const progress = this.#progress;
    const all = [...this.#topics.values()].flatMap((topic) =>
      topic.partitions.flatMap((copy, partition) =>
        copy instanceof PartitionBackup ? [{ topic, copy, name: partitionName(topic.name, partition) }] : [],
      ),
    );
    for (const { copy, name } of all) copy.aimAt(ends.offsets.get(name), ends.readAt);
    progress.total = all.reduce((sum, { copy }) => sum + copy.remainingOffsets, progress.done);
    let checkpointMs = clock.monotonicMs();
    const onFetched = (offsets: number, bytes: number): void => {
      progress.done = Math.min(progress.done + offsets, progress.total);
      progress.bytes += bytes;
      job.onProgress(progress);
      if (clock.monotonicMs() - checkpointMs < CHECKPOINT_MS) return;
      checkpointMs = clock.monotonicMs();
      void this.writeCheckpoint();
    };
    const changed: string[] = [];
    const limit = memoryLimits().backupCopies;
    await inParallel(all, { limit, signal: job.signal }, async ({ topic, copy, name }, signal) => {
      if (this.#leftOut.has(topic.name)) return;
      try {
        if (!(await copy.run({ signal, onFetched, onCommit: (commit) => onCommit(name, commit) }))) changed.push(name);
      } catch (error) {
        if (isUnknownTopic(error)) this.#dropDeleted(await listTopics(job.cluster, { signal }));
        if (!this.#leftOut.has(topic.name)) throw error;
      }
    });
    await this.#written;
    return changed;
  }

  /**
   * Ignores errors. A checkpoint only saves time, and a failing store is reported by the next write of a file or the
   * manifest.
   */
  writeCheckpoint(): Promise<void> {
    if (this.copiedBytes > 0)
      this.#written = this.#written.then(() => this.#checkpoint(this.saved)).catch(() => undefined);
    return this.#written;
  }

  async #updateTopics(): Promise<TopicInfo[]> {
    const job = this.#job;
    const listed = await listTopics(job.cluster, { signal: job.signal });
    this.#dropDeleted(listed);
    const isNew = (name: string): boolean => !this.#topics.has(name) && !this.#leftOut.has(name);
    const added = listed.filter(
      (topic) => isNew(topic.name) && !isInternal(topic) && isSelected(topic.name, this.#options),
    );
    for (const [at, described] of (await describeAll(job, 'topic', added)).entries()) {
      const { name, id, partitions } = added[at]!;
      const values = new Map(
        described.entries.flatMap((entry) => (entry.value === null ? [] : [[entry.name, entry.value]])),
      );
      if (values.get(RESTORE_ID_CONFIG)) this.#leaveOut(name, 'it is being restored');
      else if (values.get(ATTACHMENT_CONFIG) && job.store.tier)
        this.#leaveOut(name, 'it is attached from an object store');
      else {
        const effectiveConfigs = Object.fromEntries([...values].filter(([key]) => EFFECTIVE_CONFIGS.includes(key)));
        // The default depends on the replica count, so a restore must not store it with the topic.
        if (described.entries.some((entry) => entry.name === MIN_IN_SYNC && entry.source === 'default'))
          delete effectiveConfigs[MIN_IN_SYNC];
        // Use the smallest count, because a partition has extra replicas during a reassignment.
        const replicationFactor = partitions.reduce(
          (least, { replicas }) => Math.min(least, replicas.length),
          Infinity,
        );
        const configs = explicitConfigs(job, described, 'topic');
        if (isCompacted({ effectiveConfigs }) && limitsCompactionLag(values))
          this.#fullCopyPeriodsMs.set(name, this.#options.defersErasure ? erasurePeriodMs(values) : 0);
        this.#topics.set(name, { name, id, replicationFactor, configs, effectiveConfigs, partitions: [] });
      }
    }
    return listed.filter(({ name }) => this.#topics.has(name));
  }

  #partitionsToCopy(topics: readonly TopicInfo[]): TopicPartition[] {
    const { outages } = this.#job;
    const [wanted, leaderless]: [TopicPartition[], string[]] = [[], []];
    for (const { name: topic, id, partitions } of topics) {
      const backups = this.#topics.get(topic)!.partitions;
      for (const { partition, leader } of partitions) {
        const backup = backups[partition];
        if (backup !== undefined && !(backup instanceof PartitionBackup)) continue;
        if (leader >= 0 || outages === undefined) wanted.push({ topic, partition });
        else {
          backups[partition] = { saved: backup?.saved ?? this.#last.get(id)?.partitions[partition] ?? NOTHING_SAVED };
          leaderless.push(partitionName(topic, partition));
        }
      }
    }
    if (leaderless.length > 0)
      outages?.add(
        `These partitions have no leader, so their data from the previous backup is reused: ${someOf(leaderless)}`,
      );
    return wanted;
  }

  #dropDeleted(listed: readonly TopicInfo[]): void {
    const ids = new Map(listed.map(({ name, id }) => [name, id]));
    for (const { name, id } of this.#topics.values())
      if (ids.get(name) !== id) this.#leaveOut(name, 'it was deleted during the backup');
  }

  #leaveOut(name: string, reason: string): void {
    this.#job.note(`Topic ${name} was not backed up, because ${reason}.`);
    this.#leftOut.add(name);
    this.#topics.delete(name);
  }

  #addPartition({ topic: name, partition, offset: startOffset }: FoundOffset, plannedAt: Timestamp): void {
    const topic = this.#topics.get(name)!;
    const usable = usablePart(this.#job, topic, partition, this.#earlier.get(name), this.#fullCopyPeriodsMs.get(name));
    topic.partitions[partition] = new PartitionBackup(this.#job, {
      topic: name,
      topicId: topic.id,
      partition,
      startOffset,
      plannedAt,
      isInLastBackup: this.#last.has(topic.id),
      isCompacted: isCompacted(topic),
      isTiered: isOn(topic, 'remote.storage.enable'),
      ...usable,
    });
  }
}

function usablePart(
  job: Job,
  topic: Topic,
  partition: number,
  earlier: SavedTopic | undefined,
  fullCopyPeriodMs = Number.POSITIVE_INFINITY,
): Pick<PartitionBackupPlan, 'earlier' | 'earlierUsableUntil'> {
  // Without an ID, a topic cannot be distinguished from an earlier topic with the same name.
  if (earlier === undefined || topic.id === ZERO_UUID) return {};
  if (earlier.id !== topic.id) {
    job.note(`Topic ${topic.name} was deleted and recreated. This backup contains only the new topic.`);
    return {};
  }
  const compacted = [earlier, topic].filter(isCompacted).map((each) => each.effectiveConfigs);
  // After this long, compaction removes tombstones and transaction markers. Without them, deleted keys and aborted
  // records would reappear.
  const maxAgeMs = Math.min(...compacted.map((each) => Number(each['delete.retention.ms'] ?? 0)));
  const saved = earlier.partitions[partition];
  if (saved === undefined || fullCopyPeriodMs === 0) return {};
  // Periods count from the epoch, so a manifest need not record when its files were last copied in full.
  const periodEnd = (Math.floor(saved.completeAt / fullCopyPeriodMs) + 1) * fullCopyPeriodMs;
  const earlierUsableUntil = Math.min(saved.completeAt + maxAgeMs, periodEnd);
  return job.cluster.dependencies.clock.wallMs() < earlierUsableUntil ? { earlier: saved, earlierUsableUntil } : {};
}

function isOn({ configs }: Topic, name: string): boolean {
  return configs[name]?.toLowerCase() === 'true';
}

function isCompacted({ effectiveConfigs }: Pick<SavedTopic, 'effectiveConfigs'>): boolean {
  return effectiveConfigs['cleanup.policy']?.includes('compact') === true;
}

/** The default is the largest 64-bit integer. */
function limitsCompactionLag(configs: ReadonlyMap<string, string>): boolean {
  return Number(configs.get('max.compaction.lag.ms')) <= Number.MAX_SAFE_INTEGER;
}

function erasurePeriodMs(configs: ReadonlyMap<string, string>): number {
  return Math.min(Number(configs.get('max.compaction.lag.ms')), Number(configs.get('delete.retention.ms') ?? 0));
}
