/**
 * Ends a backup at a *consistency point*: a consistent set of group offsets and log end offsets, which includes each
 * transaction entirely or not at all. Most records are copied beforehand, so compaction has little time to replace a
 * record from before the consistency point with one from after it. If that happens anyway, or the point is uncertain, a
 * later one is taken.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { ClusterBackup, LogEnds } from '../cluster-backup.ts';
import { nameOf, someOf } from '../job.ts';
import type { SavedGroup } from '../manifest.ts';
import type { SavingJob } from '../parts.ts';
import { saveGroups } from '../save-settings.ts';
import { CommitSorter } from './commit-sorter.ts';
import type { Commit } from './commits.ts';
import { whileCommitsWait } from './hold-commits.ts';
import { MarkerWait, offsetsAt } from './marker-wait.ts';
import { findOffsetsPartitions, readOffsetsCommits, withCommittedOffsets } from './offsets-log.ts';

export interface ConsistencyPoint {
  readonly cutAt: Timestamp;
  readonly groups: readonly SavedGroup[];
  /**
   * The offsets of commit markers that are in the backup but fall after the consistency point, keyed by partition name.
   */
  readonly undone: ReadonlyMap<string, readonly Offset[]>;
}

interface Attempt extends ConsistencyPoint {
  /** Known inconsistencies. */
  readonly faults: readonly string[];
  /** Possible inconsistencies that these brokers do not let this user rule out. */
  readonly warnings?: readonly string[];
}

const MAX_ATTEMPTS = 10;
/** Limited because each attempt may have delayed commits by seconds. */
const MAX_FAILED_HOLDS = 2;
const MAX_UNCERTAIN_ATTEMPTS = 3;
const OLD_PROTOCOL =
  'Some producers use the pre-4.0 Kafka transaction protocol, so the completeness of their last transactions was inferred from marker timestamps.';
const UNREAD_OFFSETS =
  'Group offsets may be older than the last transactions, because __consumer_offsets could not be read.';
const NO_HOLD =
  'To be certain, pause the producers, or run the backup as a user with Alter permission on the cluster, so that Sluice brokers can briefly delay commits.';

export class Cutter {
  readonly #job: SavingJob;
  readonly #backup: ClusterBackup;
  readonly #earlierGroups: readonly SavedGroup[];
  readonly #markers: MarkerWait;

  constructor(job: SavingJob, backup: ClusterBackup, earlierGroups: readonly SavedGroup[]) {
    this.#job = job;
    this.#backup = backup;
    this.#earlierGroups = earlierGroups;
    this.#markers = new MarkerWait(job);
  }

  /** Copies the records that exist now. */
  async approach({ waitsForTransactions }: { readonly waitsForTransactions: boolean }): Promise<void> {
    const ends = await this.#backup.readEnds(waitsForTransactions ? (all) => this.#markers.wait(all) : undefined);
    await this.#copyTo(ends);
  }

  async takeConsistencyPoint(): Promise<ConsistencyPoint> {
    for (let attempts = 1, failedHolds = 0; ; attempts++) {
      await this.#backup.fixJobProgress();
      const held = failedHolds < MAX_FAILED_HOLDS ? await this.#pointWithHold() : undefined;
      if (held === undefined) failedHolds++;
      const { faults, warnings = [], ...point } = held ?? (await this.#pointByMarkers());
      // Retrying is pointless during an outage, because a transaction cannot complete while one of its partitions has
      // no leader.
      const { outages } = this.#job;
      const isFinal = outages !== undefined && outages.size > 0;
      if (
        !isFinal &&
        ((faults.length > 0 && attempts < MAX_ATTEMPTS) || (warnings.length > 0 && attempts < MAX_UNCERTAIN_ATTEMPTS))
      )
        continue;
      for (const fault of faults) {
        if (isFinal) outages.add(fault);
        else this.#job.missing('inconsistent-cut', fault);
      }
      for (const warning of warnings) this.#job.note(`${warning} ${NO_HOLD}`);
      return point;
    }
  }

  /** Reads the groups first, so that none is ahead of the backed-up records. */
  async #pointWithHold(): Promise<Attempt | undefined> {
    const read = await whileCommitsWait(this.#job, async () => ({
      groups: await saveGroups(this.#job, this.#earlierGroups),
      ends: await this.#backup.readEnds(),
    }));
    return (
      read && { cutAt: read.ends.readAt, groups: read.groups, undone: new Map(), faults: await this.#copyTo(read.ends) }
    );
  }

  /** Copies past the consistency point, until every included transaction has all of its markers. */
  async #pointByMarkers(): Promise<Attempt> {
    const job = this.#job;
    const ofGroups = await findOffsetsPartitions(job);
    let hasAllMarkers = true;
    const readEnds = async ({ waits }: { waits: boolean }): Promise<LogEnds> => {
      const { readAt, offsets } = await this.#backup.readEnds(async (all) => {
        if (waits && !(await this.#markers.wait([...all, ...ofGroups]))) hasAllMarkers = false;
      });
      const more = (await offsetsAt(job, ofGroups, 'latest')).map((end) => [nameOf(end), end] as const);
      return { readAt, offsets: new Map([...offsets, ...more]) };
    };
    const before = await readEnds({ waits: false });
    const groups = await saveGroups(job, this.#earlierGroups);
    const [point, after] = [await readEnds({ waits: true }), await readEnds({ waits: false })];
    // After the first wait, each transaction that was open has at least one marker. After the second, it has all of
    // them.
    await readEnds({ waits: true });
    const last = await readEnds({ waits: true });
    const commits = await readOffsetsCommits(job, ofGroups, last.offsets);
    const mayLackOffsets =
      commits === undefined && !isDeepStrictEqual(groups, await saveGroups(job, this.#earlierGroups));
    const sorter = new CommitSorter(before.offsets, point.offsets, after.offsets);
    for (const commit of commits ?? []) sorter.add(commit.name, commit);
    const faults = await this.#copyTo(last, (name, commit) => sorter.add(name, commit));
    if (!hasAllMarkers)
      faults.push('A committed transaction is missing its markers in some partitions, or has no coordinator.');
    const { undone, isCertain } = sorter.sort();
    const warnings = isCertain ? [] : [OLD_PROTOCOL];
    if (mayLackOffsets && sorter.hasCommits) warnings.push(UNREAD_OFFSETS);
    const counted = (commits ?? []).filter(({ name, offset }) => !undone.get(name)?.includes(offset));
    return { cutAt: point.readAt, groups: withCommittedOffsets(groups, counted), undone, faults, warnings };
  }

  async #copyTo(ends: LogEnds, onCommit = (_name: string, _commit: Commit): void => undefined): Promise<string[]> {
    const changed = await this.#backup.copyTo(ends, onCommit);
    if (changed.length === 0) return [];
    return [
      `Keys may be missing, because these logs are compacted or truncated faster than they are copied: ${someOf(changed)}`,
    ];
  }
}
