/**
 * Compares a partition's objects with its catalog. An upload is added to the catalog before its first byte is sent, and
 * an abandoned upload never gets a manifest. An untracked segment that is incomplete is therefore an orphan. A complete
 * one comes from a cluster with the same IDs, such as a clone, unless the catalog has lost records.
 */
import type { Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { listObjects, type ObjectInfo } from '../../object-store/object-store.ts';
import {
  descriptionName,
  endNotePrefix,
  loadDescription,
  objectName,
  type PartitionDescription,
  parseObjectName,
  partitionPrefix,
  type RemoteSegment,
  type RemoteSegmentName,
  soleSinceMs,
  type TopicIdPartition,
} from '../../storage/remote-objects.ts';
import type { PartitionCatalog } from '../catalog/catalog.ts';
import { readTwice } from './read-twice.ts';
import type { RemovalContext } from './removal-context.ts';

export interface UnknownObject {
  readonly key: string;
  readonly startOffset: Offset;
  /** Whether the object's segment has both a log object and a manifest. */
  readonly isComplete: boolean;
}

export interface Survey {
  readonly objectCount: number;
  /** The first untracked objects, in offset order. */
  readonly unknown: readonly UnknownObject[];
  readonly description: ObjectInfo | undefined;
  readonly hasEndNotes: boolean;
}

type Listed = RemoteSegmentName & ObjectInfo;

export const MAX_UNKNOWN_OBJECTS = 10_000;
const MAX_FOREIGN_CANDIDATES = 100;

/** Notifies `context.kept` if it finds a segment from another cluster, unless `confirm` rejects. */
export async function surveyPartition(
  { store, kept }: RemovalContext,
  partition: TopicIdPartition,
  catalog: PartitionCatalog,
  signal: AbortSignal,
  confirm?: () => Promise<void>,
): Promise<Survey> {
  const suspects: Listed[] = [];
  const complete = new Set<Uuid>();
  const candidates: Listed[] = [];
  let [objectCount, lastLogId] = [0, ''];
  let description: ObjectInfo | undefined;
  let hasEndNotes = false;
  let sinceMs: number | undefined;
  for await (const object of listObjects(store, partitionPrefix(partition), signal)) {
    objectCount++;
    if (object.key === descriptionName(partition)) description = object;
    hasEndNotes ||= object.key.startsWith(endNotePrefix(partition));
    const name = parseObjectName(object.key);
    if (name === undefined || findSegment(catalog, name) !== undefined) continue;
    if (suspects.length < MAX_UNKNOWN_OBJECTS) suspects.push({ ...name, ...object });
    // In a listing, the manifest directly follows the log object.
    if (name.kind === 'log') lastLogId = name.segmentId;
    if (name.kind !== 'rsm-manifest' || name.segmentId !== lastLogId) continue;
    if (suspects.at(-1)?.segmentId === name.segmentId) complete.add(name.segmentId);
    sinceMs ??= await soleSinceMs(store, signal);
    if (object.modifiedMs > sinceMs && candidates.length < MAX_FOREIGN_CANDIDATES)
      candidates.push({ ...name, ...object });
  }
  if (suspects.length > 0) await catalog.catchUp(signal);
  for (const candidate of candidates.toSorted((left, right) => right.modifiedMs - left.modifiedMs)) {
    if (findSegment(catalog, candidate) !== undefined) continue;
    // Another broker may have deleted the segment since it was listed.
    const heads = [candidate.key, objectName(candidate, 'log')].map((key) => store.head(key, signal));
    if ((await Promise.all(heads)).includes(undefined)) continue;
    await confirm?.();
    kept.noteForeign(candidate);
    break;
  }
  const unknown = suspects
    .filter((each) => findSegment(catalog, each) === undefined)
    .map(({ key, startOffset, segmentId }) => ({ key, startOffset, isComplete: complete.has(segmentId) }));
  return { objectCount, unknown, description, hasEndNotes };
}

export function findSegment(catalog: PartitionCatalog, name: RemoteSegmentName): RemoteSegment | undefined {
  for (const segment of catalog.segments(name.startOffset)) {
    if (segment.segmentId === name.segmentId) return segment;
    if (segment.startOffset > name.startOffset) break;
  }
  return undefined;
}

/** Resolves to undefined if the descriptor is missing or corrupt. */
export function readDescription(
  { store }: RemovalContext,
  partition: TopicIdPartition,
  signal: AbortSignal,
): Promise<PartitionDescription | undefined> {
  return readTwice(descriptionName(partition), () => loadDescription(store, partition, signal));
}
