/**
 * Invariants of tiered storage. They take the state of a segment from the committed records of `__remote_log_metadata` and its
 * objects from the bucket, and trust no broker's catalog.
 */
import type { Offset } from '../../src/base/units.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../src/config/remote-log-topic.ts';
import * as batch from '../../src/records/batch.ts';
import { openRecords, viewRecord } from '../../src/records/reader.ts';
import type { Partition } from '../../src/replication/partition.ts';
import { decodeEvent, IF_UNFINISHED_MS } from '../../src/replication/tier/metadata/metadata-records.ts';
import { OBJECT_KINDS, objectName } from '../../src/storage/remote/object-names.ts';
import { descriptionName } from '../../src/storage/remote/partition-description.ts';
import { epochInSegment, type RemoteSegment, RemoteSegmentState } from '../../src/storage/remote/remote-segment.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import type { SimulatedHost } from './host.ts';

type PartitionId = Pick<Partition, 'topicId' | 'partition'>;

export class TierInvariants {
  /** The number of copies that were begun and finished, and of times that a replica's local start has risen. */
  readonly counts = { begunCopies: 0, finishedCopies: 0, localDeletions: 0 };
  readonly #run: ClusterRun;
  /** By id, without those whose deletion has finished. */
  readonly #segments = new Map<string, RemoteSegment>();
  /** The offsets below which DeleteRecords or retention may delete. Default: 0. */
  readonly #deletableBelow = new Map<string, Offset>();
  readonly #deletedTopicIds = new Set<string>();
  readonly #checked = new WeakMap<Partition, { readonly localStart: Offset; readonly removals: number }>();
  /** Rises when an object or a finished segment goes. */
  #removals = 0;

  constructor(run: ClusterRun) {
    this.#run = run;
    run.world.bucket.onDelete = () => this.#removals++;
  }

  allowDeletion(partition: PartitionId, below: Offset): void {
    this.#deletableBelow.set(keyOf(partition), Math.max(below, this.deletableBelow(partition)));
  }

  allowTopicDeletion(topicId: string): void {
    this.#deletedTopicIds.add(topicId);
  }

  deletableBelow(partition: PartitionId): Offset {
    if (this.#deletedTopicIds.has(partition.topicId)) return Number.POSITIVE_INFINITY;
    return this.#deletableBelow.get(keyOf(partition)) ?? 0;
  }

  onCommit({ topic }: Partition, bytes: Buffer, at: number): void {
    if (topic !== REMOTE_LOG_METADATA_TOPIC || batch.isControl(batch.attributes(bytes, at))) return;
    for (const cursor = openRecords(bytes, at); cursor.next(); ) this.#apply(viewRecord(cursor).value!);
  }

  #apply(value: Uint8Array): void {
    const record = decodeEvent(Buffer.from(value));
    if (record.kind === 'addition') {
      if (this.#segments.has(record.segment.segmentId)) return;
      this.#segments.set(record.segment.segmentId, record.segment);
      this.counts.begunCopies++;
    }
    if (record.kind !== 'update') return;
    const { segmentId, state, eventTimestampMs } = record.update;
    const segment = this.#segments.get(segmentId);
    if (segment === undefined || state <= segment.state) return;
    if (eventTimestampMs === IF_UNFINISHED_MS && segment.state !== RemoteSegmentState.COPY_SEGMENT_STARTED) return;
    if (state === RemoteSegmentState.COPY_SEGMENT_FINISHED) this.counts.finishedCopies++;
    else this.#removals++;
    if (state === RemoteSegmentState.DELETE_SEGMENT_FINISHED) this.#segments.delete(segmentId);
    else this.#segments.set(segmentId, { ...segment, state });
  }

  /** Called after each event. */
  check(): void {
    for (const host of this.#run.world.brokers) {
      if (!host.hasStarted || host.hasBrokenDisk) continue;
      for (const replica of host.services!.replicas.partitions()) {
        if (replica.log.config.tier !== undefined && !replica.log.offline) this.#checkReplica(host, replica);
      }
    }
  }

  #checkReplica(host: SimulatedHost, replica: Partition): void {
    const { log } = replica;
    const from = this.deletableBelow(replica);
    if (replica.isLeader && log.startOffset > from)
      this.#fail(host, replica, `starts at ${log.startOffset}, but only records below ${from} may be deleted`);
    const checked = this.#checked.get(replica);
    const localStart = log.localStartOffset;
    if (checked?.localStart === localStart && checked.removals === this.#removals) return;
    if (checked !== undefined && localStart > checked.localStart) this.counts.localDeletions++;
    this.#checked.set(replica, { localStart, removals: this.#removals });
    const copies = [...this.#segments.values()].filter((each) => keyOf(each) === keyOf(replica) && this.#isSafe(each));
    for (let offset = Math.max(from, log.startOffset); offset < localStart; offset++) {
      const epoch = log.epochOf(offset);
      if (epoch >= 0 && copies.some((copy) => epochInSegment(copy, offset) === epoch)) continue;
      const what = `has no local record at offset ${offset} of epoch ${epoch}, and the tier has no finished copy of it`;
      this.#fail(host, replica, what);
    }
  }

  #isSafe(segment: RemoteSegment): boolean {
    const { objects } = this.#run.world.bucket;
    return (
      segment.state === RemoteSegmentState.COPY_SEGMENT_FINISHED &&
      OBJECT_KINDS.every((kind) => objects.has(objectName(segment, kind))) &&
      objects.get(objectName(segment, 'log'))!.bytes.length === segment.sizeBytes
    );
  }

  /** Describes something that a calm cluster has yet to remove. `leaders` are those of all tiered partitions. */
  findLeftOver(leaders: readonly Partition[]): string | undefined {
    const needed = new Set(leaders.map((leader) => descriptionName(leader)));
    for (const segment of this.#segments.values()) {
      const name = `the segment ${objectName(segment, 'log')}`;
      const leader = leaders.find((each) => keyOf(each) === keyOf(segment));
      if (leader === undefined) return `${name} belongs to a deleted topic`;
      if (!this.#isSafe(segment)) return `${name} is incomplete, in state ${segment.state}`;
      if (segment.endOffset < leader.log.startOffset) return `${name} ends before the log starts`;
      for (const kind of OBJECT_KINDS) needed.add(objectName(segment, kind));
    }
    const { objects, uploads } = this.#run.world.bucket;
    for (const key of objects.keys()) if (!needed.has(key)) return `the object ${key} belongs to no segment`;
    for (const { key } of uploads.values()) return `the upload of ${key} is unfinished`;
    return undefined;
  }

  #fail(host: SimulatedHost, { topic, partition }: Partition, what: string): never {
    const atMs = this.#run.world.clock.monotonicMs().toFixed(3);
    throw new InvariantViolation(`at ${atMs} ms, ${host.name}: ${topic}-${partition} ${what}`);
  }
}

function keyOf({ topicId, partition }: PartitionId): string {
  return `${topicId}/${partition}`;
}
