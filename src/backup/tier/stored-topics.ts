/** Finds the tiered topics in a store, by the names of their objects and their manifests. */
import { SluiceError } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import { listFolders, listObjects, type ObjectStore } from '../../object-store/object-store.ts';
import type { EpochStart } from '../../storage/directories/checkpoint-file.ts';
import type { Manifest } from '../../storage/remote/manifest.ts';
import { objectName, parseObjectName, partitionPrefix, topicPrefix } from '../../storage/remote/object-names.ts';
import {
  loadDescription,
  MAX_PARTITIONS,
  type PartitionDescription,
} from '../../storage/remote/partition-description.ts';
import type { TopicIdPartition } from '../../storage/remote/remote-segment.ts';
import { loadIndex, loadManifest } from '../../storage/remote/segment-objects.ts';
import { inParallel } from '../job.ts';
import { newestSegment, type ResolvedLog, resolveSegments } from './resolve-segments.ts';

export interface TopicName {
  readonly topic: string;
  readonly topicId: Uuid;
}

export interface StoredTopic extends TopicName {
  /** Undefined if only Kafka has uploaded the topic. */
  readonly description: PartitionDescription | undefined;
  readonly partitions: readonly ResolvedLog[];
  /** Gaps, and objects that cannot be used. */
  readonly problems: readonly string[];
}

interface Scan {
  readonly store: ObjectStore;
  readonly signal: AbortSignal;
  readonly problems: string[];
}

const TOPIC_FOLDER = /^([\w.-]{1,249})-([\w-]{22})\/$/;
const OF_ONE_OBJECT = new Set<string>(['OBJECT_DAMAGED', 'OBJECT_NOT_FOUND', 'UNSUPPORTED_REMOTE_SEGMENT']);

export async function listTopicNames(store: ObjectStore, signal: AbortSignal): Promise<TopicName[]> {
  const names: TopicName[] = [];
  for await (const folder of listFolders(store, '', signal)) {
    const match = TOPIC_FOLDER.exec(folder);
    if (match !== null) names.push({ topic: match[1]!, topicId: match[2]! });
  }
  return names;
}

export async function readStoredTopic(store: ObjectStore, name: TopicName, signal: AbortSignal): Promise<StoredTopic> {
  const scan: Scan = { store, signal, problems: [] };
  const found = new Map<number, ResolvedLog>();
  let description: PartitionDescription | undefined;
  let count = 0;
  for await (const folder of listFolders(store, topicPrefix(name), signal)) {
    const number = /\/(0|[1-9]\d*)\/$/.exec(folder)?.[1];
    if (number === undefined || Number(number) >= MAX_PARTITIONS) continue;
    const partition = { ...name, partition: Number(number) };
    const described = await unlessUnusable(scan, loadDescription(store, partition, signal));
    if (described !== undefined && described.partitions > (description?.partitions ?? 0)) description = described;
    found.set(partition.partition, await readPartition(scan, partition, described));
    count = Math.max(count, partition.partition + 1, described?.partitions ?? 0);
  }
  const partitions = Array.from({ length: count }, (_, at) => found.get(at) ?? resolveSegments([], [], undefined));
  for (const [at, { gaps }] of partitions.entries()) {
    for (const gap of gaps)
      scan.problems.push(`${name.topic}-${at} lacks the offsets ${gap.baseOffset} to ${gap.endOffset - 1}`);
  }
  return { ...name, description, partitions, problems: scan.problems };
}

async function readPartition(
  scan: Scan,
  partition: TopicIdPartition,
  description: PartitionDescription | undefined,
): Promise<ResolvedLog> {
  const { store, signal } = scan;
  const sizes = new Map<string, number>();
  for await (const { key, size } of listObjects(store, partitionPrefix(partition), signal)) sizes.set(key, size);
  const names = [...sizes.keys()]
    .flatMap((key) => parseObjectName(key) ?? [])
    .filter(({ kind }) => kind === 'rsm-manifest');
  const manifests = new Map<Uuid, Manifest>();
  await inParallel(names, signal, async (name, stop) => {
    const manifest = await unlessUnusable(scan, loadManifest(store, name, stop));
    if (manifest === undefined) return;
    const key = objectName(name, 'log');
    if (sizes.get(key) === manifest.segment.sizeBytes) manifests.set(name.segmentId, manifest);
    else scan.problems.push(`The object ${key} is missing or has the wrong size`);
  });
  const segments = names.flatMap(({ segmentId }) => manifests.get(segmentId)?.segment ?? []);
  const newest = newestSegment(segments);
  const index =
    newest && (await unlessUnusable(scan, loadIndex(store, manifests.get(newest.segmentId)!, 'leaderEpoch', signal)));
  return resolveSegments(segments, epochsIn(index), description?.startOffset);
}

/** The lines of a checkpoint file, of which only the entries have two numbers. */
function epochsIn(index: Buffer | undefined): EpochStart[] {
  const entries = (index?.toString('latin1') ?? '').matchAll(/^(\d+) (\d+)$/gm);
  return Array.from(entries, (match) => ({ epoch: Number(match[1]), startOffset: Number(match[2]) }));
}

/** A store that does not answer is no problem of one object, and must not look like a gap. */
function unlessUnusable<T>({ problems }: Scan, loading: Promise<T>): Promise<T | undefined> {
  return loading.catch((error: unknown) => {
    if (!(error instanceof SluiceError) || !OF_ONE_OBJECT.has(error.code)) throw error;
    problems.push(error.message);
    return undefined;
  });
}
