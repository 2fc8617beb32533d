/**
 * Ends a backup at a cut: group offsets and ends of logs that have all of a transaction or nothing of it. Most records are
 * copied before, so compaction has little time to replace a record before the cut by one after it. If it does, or the cut
 * is in doubt, a later one is taken.
 */
import { isDeepStrictEqual } from 'node:util';
import { BoundedMap } from '../../base/collections/bounded-map.ts';
import { getOrCreate } from '../../base/collections/maps.ts';
import type { Offset, ProducerId, Timestamp } from '../../base/units.ts';
import type { ClusterCopy, LogEnds } from '../cluster-copy.ts';
import { someOf } from '../job.ts';
import type { SavedGroup } from '../manifest.ts';
import type { SavingJob } from '../parts.ts';
import { saveGroups } from '../save-settings.ts';
import type { Commit } from './commits.ts';
import { whileCommitsWait } from './hold-commits.ts';
import { MarkerWait } from './marker-wait.ts';

export interface Cut {
  readonly cutAt: Timestamp;
  readonly groups: readonly SavedGroup[];
  /** The offsets of commit markers that are saved but lie after the cut, by the name of their partition. */
  readonly undone: ReadonlyMap<string, readonly Offset[]>;
}

type Attempt = Cut & { readonly doubts: readonly string[] };

const MAX_CUTS = 10;
/** Each may have delayed commits by seconds. */
const MAX_FAILED_HOLDS = 2;
const MAX_PRODUCERS = 100_000;
const NO_HOLD =
  'Pause the producers, or use a user with Alter on the cluster, for whom brokers of Sluice hold commits back.';

export class Cutter {
  readonly #job: SavingJob;
  readonly #copy: ClusterCopy;
  readonly #earlierGroups: readonly SavedGroup[];
  readonly #markers: MarkerWait;
  /** The highest epoch with which each producer has a commit in the copy. */
  readonly #epochs = new BoundedMap<ProducerId, number>(MAX_PRODUCERS);

  constructor(job: SavingJob, copy: ClusterCopy, earlierGroups: readonly SavedGroup[]) {
    this.#job = job;
    this.#copy = copy;
    this.#earlierGroups = earlierGroups;
    this.#markers = new MarkerWait(job);
  }

  /** Copies the records that exist now. */
  async approach({ waitsForTransactions }: { readonly waitsForTransactions: boolean }): Promise<void> {
    const ends = await this.#copy.readEnds(waitsForTransactions ? (all) => this.#markers.wait(all) : undefined);
    await this.#copyTo(ends);
  }

  async cut(): Promise<Cut> {
    for (let cuts = 1, failedHolds = 0; ; cuts++) {
      const held = failedHolds < MAX_FAILED_HOLDS ? await this.#cutWithHold() : undefined;
      if (held === undefined) failedHolds++;
      const { doubts, ...cut } = held ?? (await this.#cutByMarkers());
      if (doubts.length > 0 && cuts < MAX_CUTS) continue;
      for (const doubt of doubts) this.#job.missing(doubt);
      return cut;
    }
  }

  /** Groups come first, so that none is ahead of the saved records. */
  async #cutWithHold(): Promise<Attempt | undefined> {
    const read = await whileCommitsWait(this.#job, async () => ({
      groups: await saveGroups(this.#job, this.#earlierGroups),
      ends: await this.#copy.readEnds(),
    }));
    return (
      read && { cutAt: read.ends.readAt, groups: read.groups, undone: new Map(), doubts: await this.#copyTo(read.ends) }
    );
  }

  /** A transaction counts if it has a marker before the first ends. The copy goes on to second ends, before which it has all. */
  async #cutByMarkers(): Promise<Attempt> {
    let hasAllMarkers = true;
    const readEnds = () =>
      this.#copy.readEnds(async (all) => {
        if (!(await this.#markers.wait(all))) hasAllMarkers = false;
      });
    const groups = await saveGroups(this.#job, this.#earlierGroups);
    const [first, second] = [await readEnds(), await readEnds()];
    const haveGroupsMoved = !isDeepStrictEqual(groups, await saveGroups(this.#job, this.#earlierGroups));
    const late: (Commit & { name: string })[] = [];
    let hasCommits = false;
    const doubts = await this.#copyTo(second, (name, commit) => {
      hasCommits = true;
      if (commit.offset < (first.offsets.get(name)?.offset ?? 0)) this.#count(commit);
      else late.push({ ...commit, name });
    });
    const undone = new Map<string, Offset[]>();
    for (const { name, producerId, epoch, offset } of late)
      if (epoch > (this.#epochs.get(producerId) ?? -1)) getOrCreate(undone, name, () => []).push(offset);
    for (const commit of late) this.#count(commit);
    if (!hasAllMarkers || late.some(({ hasOwnEpoch }) => !hasOwnEpoch))
      doubts.push(`A transaction may be saved in only some of its partitions. ${NO_HOLD}`);
    else if (hasCommits && haveGroupsMoved)
      doubts.push(`Group offsets may be older than the transactions that have committed them. ${NO_HOLD}`);
    return { cutAt: first.readAt, groups, undone, doubts };
  }

  async #copyTo(ends: LogEnds, onCommit = (_name: string, commit: Commit) => this.#count(commit)): Promise<string[]> {
    const changed = await this.#copy.copyTo(ends, onCommit);
    if (changed.length === 0) return [];
    return [
      `Keys may be missing, because these logs are compacted or truncated faster than they are copied: ${someOf(changed)}`,
    ];
  }

  #count({ producerId, epoch }: Commit): void {
    this.#epochs.set(producerId, Math.max(epoch, this.#epochs.get(producerId) ?? -1));
  }
}
