/**
 * If all replicas of a metadata partition lose records, the catalog is missing segments that are the only copy of their
 * offsets. The manifests hold the same information as the lost records, so the leader re-adds those segments before it
 * deletes any object.
 */
import { type Offset, partitionName } from '../../../common/base/units.ts';
import { listObjects } from '../../object-store/object-store.ts';
import {
  hasSegmentObjects,
  loadManifest,
  parseObjectName,
  partitionPrefix,
  type RemoteSegment,
  type RemoteSegmentName,
  RemoteSegmentState,
  type TopicIdPartition,
} from '../../storage/remote-objects.ts';
import type { PartitionCatalog } from '../catalog/catalog.ts';
import { sharedEndOffset } from '../catalog/lineage.ts';
import type { TieredLog } from './decisions.ts';
import { unlessDamaged } from './read-twice.ts';
import { MAX_SEGMENTS_PER_ROUND, type RemovalContext } from './removal-context.ts';
import { findSegment } from './survey.ts';

const { COPY_SEGMENT_STARTED, COPY_SEGMENT_FINISHED } = RemoteSegmentState;

/** Listing objects costs money. With the default interval, this is one hour. */
const ROUNDS_PER_SEARCH = 120;
/** Until then, the sweep may advance the log start offset past records that an earlier leader deleted. */
const ROUNDS_BEFORE_REPORT = 5;

interface LedPartition {
  readonly partition: TopicIdPartition;
  readonly catalog: PartitionCatalog;
  readonly log: TieredLog;
  readonly signal: AbortSignal;
}

export class CatalogGaps {
  readonly #context: RemovalContext;
  readonly #led: () => LedPartition;
  /** A gap that no segment in the store could fill. */
  #lasting: { readonly offset: Offset; readonly rounds: number } | undefined;

  constructor(context: RemovalContext, led: () => LedPartition) {
    this.#context = context;
    this.#led = led;
  }

  /**
   * Runs one round. Resolves to true if it re-added segments, in which case deletion must wait, because there may be
   * more.
   */
  async fill(): Promise<boolean> {
    const { catalog, partition, signal } = this.#led();
    if (this.#find() === undefined) return false;
    await catalog.catchUp(signal);
    const offset = this.#find();
    if (offset === undefined) return false;
    const { logger, counters, clock } = this.#context;
    const name = partitionName(partition.topic, partition.partition);
    const rounds = this.#lasting?.offset === offset ? this.#lasting.rounds + 1 : 0;
    const count = rounds % ROUNDS_PER_SEARCH === 0 ? await listLostSegments(this.#context, this.#led()) : 0;
    this.#lasting = count > 0 ? undefined : { offset, rounds };
    if (count > 0)
      logger.warn(`Recovered ${count} remote segments of ${name} that were missing from the remote log metadata`);
    else if (rounds >= ROUNDS_BEFORE_REPORT) {
      counters.foundCorrupt(`${partitionPrefix(partition)} (from offset ${offset})`, clock.wallMs());
      const remedy =
        'Restore the missing objects, or delete the records up to the end of the gap. Consumers are blocked at the gap.';
      if (rounds % ROUNDS_PER_SEARCH === ROUNDS_BEFORE_REPORT)
        logger.error(`No remote segment of ${name} contains offset ${offset}`, { remedy });
    }
    return count > 0;
  }

  #find(): Offset | undefined {
    const led = this.#led();
    return firstGap(led, led.log.startOffset);
  }
}

/** The first offset at or after `from` that is neither in a finished upload nor on local disk. */
function firstGap({ catalog, log }: LedPartition, from: Offset): Offset | undefined {
  for (let offset = from; offset < log.localStartOffset;) {
    const ends = catalog.covering(offset).map((segment) => sharedEndOffset(segment, log.lineage));
    const next = Math.max(offset, ...ends);
    if (next === offset) return offset;
    offset = catalog.skip(next, () => false);
  }
  return undefined;
}

/** Returns the number of segments re-added. Starts with the newest, so that it never splits a gap. */
async function listLostSegments(context: RemovalContext, led: LedPartition): Promise<number> {
  const { store } = context;
  const { catalog, signal } = led;
  let count = 0;
  for (const name of (await unlistedSegments(context, led)).reverse()) {
    const segment = await loadManifest(store, name, signal).then((manifest) => manifest.segment, unlessDamaged);
    if (segment === undefined || !endsGap(led, segment) || !(await hasSegmentObjects(store, segment, signal))) continue;
    await catalog.add({ ...segment, state: COPY_SEGMENT_STARTED }, signal);
    await catalog.update(segment, COPY_SEGMENT_FINISHED, signal);
    count++;
  }
  return count;
}

/** The last of the segments that are missing from the catalog, sorted by start offset. */
async function unlistedSegments({ store }: RemovalContext, led: LedPartition): Promise<RemoteSegmentName[]> {
  const names: RemoteSegmentName[] = [];
  for await (const { key } of listObjects(store, partitionPrefix(led.partition), led.signal)) {
    const name = parseObjectName(key);
    if (name?.kind !== 'rsm-manifest') continue;
    if (name.startOffset >= led.log.localStartOffset) break;
    const state = findSegment(led.catalog, name)?.state ?? COPY_SEGMENT_STARTED;
    if (state === COPY_SEGMENT_STARTED && names.push(name) > MAX_SEGMENTS_PER_ROUND) names.shift();
  }
  return names;
}

function endsGap(led: LedPartition, segment: RemoteSegment): boolean {
  const { lineage, startOffset } = led.log;
  // A replica needs the corresponding leader epochs to verify that the records belong to its log.
  if (segment.endOffset < (lineage.epochs[0]?.startOffset ?? Number.POSITIVE_INFINITY)) return false;
  const end = sharedEndOffset(segment, lineage);
  const gap = firstGap(led, Math.max(segment.startOffset, startOffset));
  return gap !== undefined && gap < end && firstGap(led, end) !== end;
}
