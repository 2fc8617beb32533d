/**
 * Tracks which dead letters in one partition have been redriven or skipped. Progress is stored as a consumer group's committed
 * offset. The offset is where the next full redrive starts, and the metadata lists later dead letters that were
 * handled individually or beyond a pending one, plus the page in progress. The leader epoch detects whether the log has been truncated since.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import { REDRIVE_MARK, REDRIVE_SUFFIX } from '../../../common/config-names/queues.ts';
import {
  countOutside,
  formatRanges,
  mergeRanges,
  parseRanges,
  type Range,
} from '../../../common/records/redrive-ranges.ts';
import { commitGroupOffsets, type GroupOffset, groupOffsets } from '../../admin/groups.ts';
import { allOrThrow } from '../../admin/outcome.ts';
import { offsetsForLeaderEpochs } from '../../admin/partitions.ts';
import type { Cluster } from '../../cluster/cluster.ts';

/** Kafka's default for offset.metadata.max.bytes. */
const MAX_METADATA_LENGTH = 4096;
const CENTURY_MS = 100 * 365 * 86_400_000;

/** A page of dead letters that a redrive has started sending. All of its requeued records carry this timestamp. */
export interface OpenPage {
  readonly first: Offset;
  readonly last: Offset;
  readonly timestamp: Timestamp;
}

/**
 * An open page is encoded with letters instead of digits, because earlier releases parse every number as a sent offset.
 */
const DIGITS = 'abcdefghij';
const OPEN_PAGE = /<([a-j]+ [a-j]+ [a-j]+)>/;
const MAX_OPEN_PAGE_LENGTH = 52;

/** The offsets that a full redrive has passed. `pending` ascends. */
interface HandledPage {
  readonly first: Offset;
  readonly last: Offset;
  readonly pending: readonly Offset[];
}

type Committed = Pick<GroupOffset, 'offset' | 'metadata'>;

/** The consumer group that stores a group's redrive progress. */
export function redriveGroupOf(group: string): string {
  return `${group}${REDRIVE_SUFFIX}`;
}

export interface Bounds extends TopicPartition {
  readonly start: Offset;
  readonly end: Offset;
  /** The epoch of the leader that reported the end offset. */
  readonly leaderEpoch: LeaderEpoch;
}

/** Loads the progress, excluding offsets that were truncated and reused for other dead letters by a later leader. */
export async function validProgress(
  cluster: Cluster,
  stored: GroupOffset | undefined,
  { end, leaderEpoch }: Pick<Bounds, 'end' | 'leaderEpoch'>,
  signal: AbortSignal | undefined,
): Promise<RedriveProgress> {
  if (stored === undefined || stored.leaderEpoch < 0 || stored.leaderEpoch === leaderEpoch)
    return new RedriveProgress(stored, end);
  const [found] = allOrThrow(await offsetsForLeaderEpochs(cluster, [stored], { signal }));
  const epochEnd = Number(found!.endOffset);
  return new RedriveProgress(stored, epochEnd < 0 ? end : Math.min(end, epochEnd));
}

export class RedriveProgress {
  nextOffset: Offset;
  /** Sorted, non-adjacent ranges of handled dead letters beyond `nextOffset`. */
  #handled: Range[];
  openPage: OpenPage | undefined;
  #committed: Committed | undefined;

  /** Progress past the log `end` is discarded: those dead letters were lost, and new ones will reuse their offsets. */
  constructor(committed: Committed | undefined, end: Offset) {
    this.#committed = committed;
    this.openPage = parseOpenPage(committed?.metadata ?? '');
    this.nextOffset = Math.min(Number(committed?.offset ?? 0), end);
    this.#handled = parseRanges(committed?.metadata ?? '', end);
  }

  /** Whether a full redrive would skip this offset. */
  has(offset: Offset): boolean {
    return offset < this.nextOffset || this.#handled.some(([first, last]) => first <= offset && offset <= last);
  }

  /** Counts the offsets in [start, end) that a full redrive would read. */
  countOthers(start: Offset, end: Offset): number {
    return countOutside(this.#handled, Math.max(start, this.nextOffset), end);
  }

  /** Changes whenever the handled offsets do. */
  get version(): string {
    return `${this.nextOffset} ${formatRanges(this.#handled)}`;
  }

  hasRoomFor(offsets: readonly Offset[]): boolean {
    return fits(this.#with(offsets));
  }

  /** Throws if these offsets do not fit in the stored progress, because a later redrive would then send them again. */
  checkRoomFor(offsets: readonly Offset[]): void {
    if (this.hasRoomFor(offsets)) return;
    throw new SluiceError('OFFSET_METADATA_TOO_LARGE', 'too many individually selected dead letters to track', {
      remedy: 'Select fewer dead letters, redrive all of them, or delete old ones with "sluice topics delete-records".',
    });
  }

  add(offsets: readonly Offset[]): void {
    this.#handled = this.#with(offsets);
  }

  /** Throws if the pending dead letters would split the progress into too many ranges to store. */
  checkRoomForPage(page: HandledPage): void {
    const { ranges } = advanced(this.nextOffset, [...this.#handled, ...rangesOf(page)]);
    if (fits(ranges) || formatRanges(ranges).length <= formatRanges(this.#handled).length) return;
    throw new SluiceError(
      'OFFSET_METADATA_TOO_LARGE',
      'redrive stopped because too many refused dead letters are pending',
      {
        remedy:
          'A dry run shows why they are refused. Allow their topic with --to, or give them up with --skip, and then redrive again.',
      },
    );
  }

  addPage(page: HandledPage): void {
    this.#handled = mergeRanges([...this.#handled, ...rangesOf(page)]);
  }

  #with(offsets: readonly Offset[]): Range[] {
    const all = [...this.#handled, ...offsets.map((offset): Range => [offset, offset])];
    return mergeRanges(all).filter(([, last]) => last >= this.nextOffset);
  }

  /**
   * Rejects if a concurrent redrive has saved its progress in the meantime, because both would send the same records.
   */
  async save(cluster: Cluster, group: string, { topic, partition, start, leaderEpoch }: Bounds): Promise<void> {
    const offsets = await groupOffsets(cluster, redriveGroupOf(group));
    const stored = offsets.find((each) => each.topic === topic && each.partition === partition);
    // A consumer may have registered the partition meanwhile. Its bare mark is no progress.
    const known = this.#committed;
    const isUnchanged =
      stored?.metadata === REDRIVE_MARK && !known?.metadata
        ? stored.offset === known?.offset || (known === undefined && stored.offset <= start)
        : stored?.offset === known?.offset && stored?.metadata === known?.metadata;
    if (!isUnchanged) {
      throw new SluiceError('INVALID_REQUEST', `redrive stopped because another redrive of group ${group} is running`, {
        remedy: 'Run only one redrive at a time. The last page of up to 200 dead letters may have been sent twice.',
      });
    }
    ({ nextOffset: this.nextOffset, ranges: this.#handled } = advanced(this.nextOffset, this.#handled));
    const openPage = this.openPage && this.hasRoomFor([]) ? formatOpenPage(this.openPage) : '';
    const committed = {
      topic,
      partition,
      committedLeaderEpoch: leaderEpoch,
      offset: this.nextOffset,
      metadata: REDRIVE_MARK + formatRanges(this.#handled) + openPage,
    };
    allOrThrow(await commitGroupOffsets(cluster, redriveGroupOf(group), [committed], { kafkaRetentionMs: CENTURY_MS }));
    this.#committed = { offset: BigInt(committed.offset), metadata: committed.metadata };
  }
}

function fits(ranges: readonly Range[]): boolean {
  return REDRIVE_MARK.length + formatRanges(ranges).length + MAX_OPEN_PAGE_LENGTH <= MAX_METADATA_LENGTH;
}

/** Moves `offset` past the ranges that adjoin it, and returns the others. */
function advanced(offset: Offset, all: readonly Range[]): { nextOffset: Offset; ranges: Range[] } {
  let nextOffset = offset;
  const ranges: Range[] = [];
  for (const range of mergeRanges(all)) {
    if (range[0] > nextOffset) ranges.push(range);
    else nextOffset = Math.max(nextOffset, range[1] + 1);
  }
  return { nextOffset, ranges };
}

function rangesOf({ first, last, pending }: HandledPage): Range[] {
  const starts = [first, ...pending.map((offset) => offset + 1)];
  return starts
    .map((start, at): Range => [start, (pending[at] ?? last + 1) - 1])
    .filter(([start, end]) => start <= end);
}

function formatOpenPage({ first, last, timestamp }: OpenPage): string {
  return `<${first} ${last} ${timestamp}>`.replace(/\d/g, (digit) => DIGITS[Number(digit)]!);
}

function parseOpenPage(metadata: string): OpenPage | undefined {
  const text = OPEN_PAGE.exec(metadata)?.[1]?.replace(/\w/g, (deadLetter) => String(DIGITS.indexOf(deadLetter)));
  if (text === undefined) return undefined;
  const [first, last, timestamp] = text.split(' ').map(Number);
  return { first: first!, last: last!, timestamp: timestamp! };
}
