/**
 * Marks pending dead letters as handled without sending them. The committed offset also moves past other groups' records up to
 * the first dead letter that stays pending, so that skipping from the oldest onward leaves no gaps to track.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import type { RecordView } from '../../../common/records/reader.ts';
import { aborted } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { type Extent, extentsToChange, pagesOf, readAt, readRange } from './dead-letter-log.ts';
import { type FoundDeadLetter, readDeadLetter, returningTo } from './found-dead-letter.ts';
import { RedriveDestinations } from './redrive-destinations.ts';
import {
  type DeadLetterPosition,
  MAX_SKIPPED_DETAILS,
  offsetsIn,
  type RedriveRequest,
  type RedriveResult,
} from './redrive-request.ts';

const ON_REQUEST = 'it was selected';

/** Rejects without a change if one of `request.records` is not a dead letter of the group. */
export async function skipDeadLetters(
  cluster: Cluster,
  request: RedriveRequest & { readonly topic: string },
  endOf: (partition: TopicPartition) => Offset = () => Infinity,
): Promise<RedriveResult> {
  const { group, from: owner = group, topic, records, signal } = request;
  const skip = new Skip(cluster, request);
  const extents = await extentsToChange(cluster, { group: owner, topic }, signal);
  if (records === undefined) {
    const destinations = await RedriveDestinations.of(cluster, request);
    for (const extent of extents) await skip.refused(extent, destinations, endOf(extent));
  } else {
    await skip.check(extents, records);
    for (const extent of extents) await skip.chosen(extent, offsetsIn(records, extent));
  }
  return skip.result;
}

class Skip {
  readonly #cluster: Cluster;
  readonly #request: RedriveRequest;
  readonly #owner: string;
  readonly #skipped: RedriveResult['skipped'][number][] = [];
  #skippedCount = 0;

  constructor(cluster: Cluster, request: RedriveRequest) {
    this.#cluster = cluster;
    this.#request = request;
    this.#owner = request.from ?? request.group;
  }

  get result(): RedriveResult {
    return { sent: 0, skippedCount: this.#skippedCount, skipped: [...this.#skipped] };
  }

  async check(extents: readonly Extent[], records: readonly DeadLetterPosition[]): Promise<void> {
    const missing = new Set(records.map(({ partition, offset }) => `${partition}:${offset}`));
    for (const extent of extents) {
      for await (const record of readAt(this.#cluster, extent, offsetsIn(records, extent)))
        if (this.#ownDeadLetter(record) !== undefined) missing.delete(`${extent.partition}:${record.offset}`);
    }
    const [id] = missing;
    if (id === undefined) return;
    throw new SluiceError(
      'INVALID_ARGUMENT',
      `group ${this.#owner} has no dead letter at ${id}, so nothing was skipped`,
    );
  }

  async chosen(extent: Extent, offsets: readonly Offset[]): Promise<void> {
    const { progress } = extent;
    const pending = new Set(offsets.filter((offset) => !progress.has(offset)));
    if (pending.size === 0) return;
    let firstKept = extent.end;
    for await (const record of this.#readUnhandled(extent, extent.end)) {
      if (pending.has(record.offset) || progress.has(record.offset) || !this.#ownDeadLetter(record)) continue;
      firstKept = record.offset;
      break;
    }
    progress.nextOffset = firstKept;
    progress.checkRoomFor([...pending]);
    await this.#save(extent, new Map([...pending].map((offset) => [offset, ON_REQUEST])));
  }

  async refused(extent: Extent, destinations: RedriveDestinations, end: Offset): Promise<void> {
    const { progress } = extent;
    let firstKept: Offset | undefined;
    for await (const page of pagesOf(this.#readUnhandled(extent, end))) {
      const reasons = new Map<Offset, string>();
      for (const record of page) {
        const found = progress.has(record.offset) ? undefined : this.#ownDeadLetter(record);
        if (found === undefined) continue;
        const refusal = await destinations.refusalOf(found.letter);
        if (refusal === undefined) firstKept ??= record.offset;
        else reasons.set(record.offset, refusal);
      }
      if (reasons.size === 0) continue;
      progress.nextOffset = Math.max(progress.nextOffset, firstKept ?? page.at(-1)!.offset + 1);
      if (!progress.hasRoomFor([...reasons.keys()])) throw tooManyGaps(this.#skippedCount);
      await this.#save(extent, reasons);
    }
  }

  #readUnhandled(extent: Extent, end: Offset): AsyncIterable<RecordView> {
    const range = { start: Math.max(extent.start, extent.progress.nextOffset), end: Math.min(extent.end, end) };
    return readRange(this.#cluster, { ...extent, ...range }, this.#request.signal);
  }

  #ownDeadLetter(record: RecordView): FoundDeadLetter | undefined {
    const found = readDeadLetter(record, this.#owner);
    return found?.letter.group === this.#owner ? returningTo(this.#request.group, found) : undefined;
  }

  async #save(extent: Extent, reasons: ReadonlyMap<Offset, string>): Promise<void> {
    const { signal, onProgress } = this.#request;
    extent.progress.add([...reasons.keys()]);
    await extent.progress.save(this.#cluster, this.#owner, extent);
    for (const [offset, reason] of reasons) {
      if (this.#skippedCount++ < MAX_SKIPPED_DETAILS)
        this.#skipped.push({ partition: extent.partition, offset, reason });
    }
    onProgress?.(this.result);
    if (signal?.aborted) throw aborted(signal);
  }
}

function tooManyGaps(skippedCount: number): SluiceError {
  return new SluiceError(
    'OFFSET_METADATA_TOO_LARGE',
    `skipping stopped after ${skippedCount} refused dead letters, because too many others are pending between them`,
    { remedy: 'Redrive the others, and then skip again.' },
  );
}
