/**
 * Which dead letters of one partition were sent again. It is stored as a committed offset of a consumer group: the offset is
 * where the next call for all dead letters begins, and the metadata lists later ones that were sent alone.
 */
import type { Offset, TopicPartition } from '../../base/units.ts';
import type { Cluster } from '../cluster.ts';
import { commitGroupOffsets, type GroupOffset } from './groups.ts';
import { allOrThrow } from './outcome.ts';

/** Kafka's default of offset.metadata.max.bytes. Offsets that do not fit are forgotten. */
const MAX_METADATA_LENGTH = 4096;

/** The consumer group that stores the progress for a share group. */
export function redriveGroupOf(group: string): string {
  return `${group}.redrive`;
}

export class RedriveProgress {
  nextOffset: Offset;
  readonly #sentAlone: Set<Offset>;

  constructor(committed: Pick<GroupOffset, 'offset' | 'metadata'> | undefined) {
    this.nextOffset = Number(committed?.offset ?? 0);
    this.#sentAlone = new Set(committed?.metadata.match(/\d+/g)?.map(Number));
  }

  /** Whether a call for all dead letters leaves this one out. */
  has(offset: Offset): boolean {
    return offset < this.nextOffset || this.#sentAlone.has(offset);
  }

  /** How many offsets from `start` to before `end` a call for all dead letters would read. */
  countOthers(start: Offset, end: Offset): number {
    const from = Math.max(start, this.nextOffset);
    return Math.max(0, end - from) - [...this.#sentAlone].filter((offset) => offset >= from && offset < end).length;
  }

  addSentAlone(offset: Offset): void {
    this.#sentAlone.add(offset);
  }

  async save(cluster: Cluster, group: string, { topic, partition }: TopicPartition): Promise<void> {
    while (this.#sentAlone.has(this.nextOffset)) this.nextOffset++;
    let metadata = '';
    for (const offset of this.#sentAlone) {
      if (offset >= this.nextOffset && `${metadata}${offset},`.length <= MAX_METADATA_LENGTH) metadata += `${offset},`;
      else this.#sentAlone.delete(offset);
    }
    const committed = { topic, partition, offset: this.nextOffset, metadata };
    allOrThrow(await commitGroupOffsets(cluster, redriveGroupOf(group), [committed]));
  }
}
