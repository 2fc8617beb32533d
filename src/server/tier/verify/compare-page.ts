/** Compares a partition's objects with its catalog, one page of the store's listing at a time. */
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { TierComparison, TierCursor } from '../../../common/protocol/apis/sluice-query.ts';
import { describeExpiry, type ObjectInfo } from '../../object-store/object-store.ts';
import {
  OBJECT_KINDS,
  objectName,
  parseObjectName,
  partitionPrefix,
  type RemoteSegment,
} from '../../storage/remote-objects.ts';
import { findSegment } from '../removal/survey.ts';
import { copyAt, problemOfCopy, type TieredReplica } from '../tiered-replica.ts';

export const FIRST_PAGE: TierCursor = { offset: 0, page: null };

/** Each lookup takes up to four requests. */
const MAX_LOOKUPS_PER_STEP = 32;
const MAX_LOOKUPS_AT_ONCE = 8;

/** An offset range of the log and its remote segment, which is undefined if the catalog has none. */
interface Span {
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  readonly segment: RemoteSegment | undefined;
}

interface CompareOptions {
  /** Whether to also read the manifests of segments that look complete in the listing. */
  readonly readsManifests: boolean;
  readonly signal: AbortSignal;
}

/** Rejects if the store or the catalog is not available. */
export async function comparePage(
  replica: TieredReplica,
  cursor: TierCursor,
  { readsManifests, signal }: CompareOptions,
): Promise<TierComparison> {
  const { store } = replica.context;
  const listed = await store.list(partitionPrefix(replica.partition), { page: cursor.page ?? undefined, signal });
  const sizes = new Map(listed.objects.map(({ key, size }) => [key, size]));
  const lastListed = listed.objects.flatMap(({ key }) => parseObjectName(key) ?? []).at(-1);
  const pageEnd = listed.next === undefined ? Infinity : (lastListed?.startOffset ?? 0);
  const suspects: Span[] = [];
  const copies: RemoteSegment[] = [];
  let { offset } = cursor;
  for (const span of spansFrom(replica, offset)) {
    if (span.startOffset >= pageEnd || suspects.length === MAX_LOOKUPS_PER_STEP) break;
    if (span.segment !== undefined) copies.push(span.segment);
    if (readsManifests || !isListed(span.segment, sizes)) suspects.push(span);
    offset = span.endOffset;
  }
  const isPageDone = suspects.length < MAX_LOOKUPS_PER_STEP;
  const page = isPageDone ? listed.next : cursor.page;
  const oldest = copies.find((segment) => isListed(segment, sizes));
  const faults = await confirm(replica, suspects, signal);
  return {
    segments: copies.length,
    bytes: copies.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    faults,
    isEmpty: faults.length > 0 && cursor.page === null && listed.next === undefined && lastListed === undefined,
    unknownSegments: isPageDone && readsManifests ? await countUnknown(replica, listed.objects, signal) : 0,
    expiry: describeExpiry(store.location, oldest && (await store.head(objectName(oldest, 'log'), signal))) ?? null,
    next: page === undefined ? null : { offset, page },
  };
}

/** Ends at the last upload, or at the start of the local log if that is later. */
function* spansFrom(replica: TieredReplica, from: Offset): Generator<Span> {
  const { log } = replica.partition;
  for (let startOffset = Math.max(from, log.startOffset); ;) {
    const copy = copyAt(replica, startOffset);
    if (copy === undefined && startOffset >= log.localStartOffset) return;
    const endOffset = copy?.nextOffset ?? endOfGap(replica, startOffset);
    yield { startOffset, endOffset, segment: copy?.segment };
    startOffset = endOffset;
  }
}

function endOfGap(replica: TieredReplica, offset: Offset): Offset {
  const { localStartOffset } = replica.partition.log;
  for (const { startOffset } of replica.catalog.segments(offset)) {
    if (startOffset > offset && copyAt(replica, startOffset)) return Math.min(startOffset, localStartOffset);
  }
  return localStartOffset;
}

function isListed(segment: RemoteSegment | undefined, sizes: ReadonlyMap<string, number>): boolean {
  if (segment === undefined || sizes.get(objectName(segment, 'log')) !== segment.sizeBytes) return false;
  return OBJECT_KINDS.every((kind) => sizes.get(objectName(segment, kind)));
}

/** Uploads and deletions continue during the comparison, so a listing alone proves nothing. */
async function confirm(
  replica: TieredReplica,
  suspects: readonly Span[],
  signal: AbortSignal,
): Promise<TierComparison['faults']> {
  const { partition, catalog, context } = replica;
  const problems = await inParallel(suspects, { limit: MAX_LOOKUPS_AT_ONCE, signal }, async ({ segment }, stop) => {
    if (segment !== undefined) return problemOfCopy(context.store, segment, stop);
    // A follower may not know yet that the log start offset has advanced.
    return partition.isLeader ? 'the remote log metadata has no segment for these offsets' : undefined;
  });
  if (problems.some(Boolean)) await catalog.catchUp(signal);
  return suspects.flatMap(({ segment, endOffset, ...span }, at) => {
    const problem = problems[at];
    const startOffset = Math.max(span.startOffset, partition.log.startOffset);
    if (problem === undefined || startOffset >= endOffset) return [];
    if (copyAt(replica, startOffset)?.segment.segmentId !== segment?.segmentId) return [];
    return [{ startOffset, endOffset, isOnDisk: startOffset >= partition.log.localStartOffset, problem }];
  });
}

async function countUnknown(
  { catalog, partition }: TieredReplica,
  objects: readonly ObjectInfo[],
  signal: AbortSignal,
): Promise<number> {
  await catalog.catchUp(signal);
  const manifests = objects
    .flatMap(({ key }) => parseObjectName(key) ?? [])
    .filter(({ kind }) => kind === 'rsm-manifest');
  return manifests.filter((name) => name.startOffset >= partition.log.startOffset && !findSegment(catalog, name))
    .length;
}
