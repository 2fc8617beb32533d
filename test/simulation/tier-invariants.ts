/**
 * Invariants of tiered storage. They take the state of a segment from the committed records of `__remote_log_metadata` and its
 * objects from the bucket, and trust no broker's catalog.
 */
import type { Offset } from '../../src/common/base/units.ts';
import * as batch from '../../src/common/records/batch.ts';
import { openRecords, viewRecord } from '../../src/common/records/reader.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../src/server/config/remote-log-topic.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import type { Log } from '../../src/server/storage/log/log.ts';
import { OBJECT_KINDS, objectName } from '../../src/server/storage/remote/object-names.ts';
import { descriptionName } from '../../src/server/storage/remote/partition-description.ts';
import {
  epochInSegment,
  type RemoteSegment,
  RemoteSegmentState,
} from '../../src/server/storage/remote/remote-segment.ts';
import { purgeKey } from '../../src/server/storage/remote/store-notes.ts';
import { decodeEvent, IF_UNFINISHED_MS } from '../../src/server/tier/catalog/metadata-records.ts';
import { UNKNOWN_TOPIC } from '../../src/server/tier/tier-problems.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import type { SimulatedHost } from './host.ts';
import type { TierCounts } from './tier-counts.ts';
import { keyOf, type PartitionId, TierHistory } from './tier-history.ts';

export const GRACE_MS = 5000;

/** A replica at its last check. */
interface Checked {
  readonly log: Log;
  readonly config: Log['config'];
  readonly isLeader: boolean;
  readonly start: Offset;
  readonly localStart: Offset;
  readonly removals: number;
  end: Offset;
}

export class TierInvariants {
  readonly history = new TierHistory();
  readonly #counts: TierCounts;
  readonly #run: ClusterRun;
  /** By id, without those whose deletion has finished. */
  readonly #segments = new Map<string, RemoteSegment>();
  /** The offsets below which DeleteRecords or retention may delete. Default: 0. */
  readonly #deletableBelow = new Map<string, Offset>();
  readonly #deletedTopicIds = new Set<string>();
  /** DeleteRecords names the topic, so a late request also applies to a new topic of that name. */
  readonly #requestedStarts = new Map<string, Offset>();
  /** The highest that any replica has had. */
  readonly #localStarts = new Map<string, Offset>();
  readonly #checked = new WeakMap<Partition, Checked>();
  /** Rises when an object or a finished segment goes. */
  #removals = 0;
  #checkedRemovals = 0;

  constructor(run: ClusterRun, counts: TierCounts) {
    this.#run = run;
    this.#counts = counts;
    run.world.bucket.onDelete = () => this.#removals++;
  }

  allowDeleteRecords({ topic, partition }: Partition, below: Offset): void {
    raise(this.#requestedStarts, `${topic}-${partition}`, below);
  }

  allowTopicDeletion(topicId: string): void {
    this.#deletedTopicIds.add(topicId);
  }

  deletableBelow(partition: PartitionId): Offset {
    if (this.#deletedTopicIds.has(partition.topicId)) return Number.POSITIVE_INFINITY;
    return this.#deletableBelow.get(keyOf(partition)) ?? 0;
  }

  onCommit(partition: Partition, bytes: Buffer, at: number): void {
    this.history.onCommit(partition, bytes, at);
    if (partition.topic !== REMOTE_LOG_METADATA_TOPIC || batch.isControl(batch.attributes(bytes, at))) return;
    for (const cursor = openRecords(bytes, at); cursor.next();) this.#apply(viewRecord(cursor).value!);
  }

  #apply(value: Uint8Array): void {
    const record = decodeEvent(Buffer.from(value));
    if (record.kind === 'addition') {
      if (this.#segments.has(record.segment.segmentId)) return;
      this.#segments.set(record.segment.segmentId, record.segment);
      this.#counts.begunCopies++;
    }
    if (record.kind !== 'update') return;
    const { segmentId, state, eventTimestampMs } = record.update;
    const segment = this.#segments.get(segmentId);
    if (segment === undefined || state <= segment.state) return;
    if (eventTimestampMs === IF_UNFINISHED_MS && segment.state !== RemoteSegmentState.COPY_SEGMENT_STARTED) return;
    if (state === RemoteSegmentState.COPY_SEGMENT_FINISHED) this.#counts.finishedCopies++;
    else this.#removals++;
    if (state === RemoteSegmentState.DELETE_SEGMENT_FINISHED) this.#segments.delete(segmentId);
    else this.#segments.set(segmentId, { ...segment, state });
  }

  /** Called after each event, because a removal concerns the replicas of all brokers. */
  checkRemovals(): void {
    if (this.#checkedRemovals === this.#removals) return;
    this.#checkedRemovals = this.#removals;
    for (const host of this.#run.world.brokers) {
      for (const replica of host.services?.replicas.partitions() ?? []) this.checkReplica(host, replica);
    }
  }

  /** Called after each event of the broker. */
  checkReplica(host: SimulatedHost, replica: Partition): void {
    const { log, isLeader } = replica;
    if (!host.hasStarted || host.hasBrokenDisk || log.offline) return;
    const { config, startOffset: start, localStartOffset: localStart, endOffset: end } = log;
    const before = this.#checked.get(replica);
    const removals = this.#removals;
    const isSame = before?.log === log && before.config === config && before.isLeader === isLeader;
    if (isSame && before.start === start && before.localStart === localStart && before.removals === removals) {
      before.end = end;
      return;
    }
    const now = { log, config, isLeader, start, localStart, removals, end };
    this.#checked.set(replica, now);
    if (before !== undefined) this.#count(before, now);
    if (before?.log !== log) this.#watchConfig(replica);
    this.#allowDeletions(host, replica);
    const from = this.deletableBelow(replica);
    if (isLeader && start > from)
      this.#fail(host, replica, `starts at ${start}, but only records below ${from} may be deleted`);
    if (config.tier !== undefined) this.#checkCopies(host, replica, from);
  }

  /** No other cluster writes to the bucket. A broker that believes otherwise removes nothing any more. */
  checkOwnership(): void {
    for (const { name, hasStarted, services } of this.#run.world.brokers) {
      const key = hasStarted ? services?.tier?.stats().foreignObject : undefined;
      if (typeof key === 'string') throw new InvariantViolation(`${name} takes ${key} for another cluster's object`);
    }
  }

  /** If all brokers that saw a deletion failed before they recorded it, the objects stay until an operator follows the finding. */
  purgeReportedTopics(): void {
    for (const { services } of this.#run.world.brokers) {
      for (const { kind, failure } of services?.tier?.problems() ?? []) {
        if (kind !== UNKNOWN_TOPIC) continue;
        const topicId = [...this.#deletedTopicIds].find((id) => failure.remedy!.includes(id));
        if (topicId === undefined) throw new InvariantViolation(`a topic that exists is reported: ${failure.remedy}`);
        services!
          .tier!.context.store.put(purgeKey(topicId, { isForced: false }), Buffer.alloc(0))
          .catch(() => undefined);
      }
    }
  }

  /** A broker that catches up can turn tiering off and on again within one event, between two checks. */
  #watchConfig(replica: Partition): void {
    const { log } = replica;
    const setConfig = log.setConfig.bind(log);
    log.setConfig = (config) => {
      if (config.tier === undefined) this.#allowTieringOff(keyOf(replica));
      setConfig(config);
    };
  }

  /** Turning tiering off gives up what any replica has only in the tier. */
  #allowTieringOff(key: string): void {
    raise(this.#deletableBelow, key, this.#localStarts.get(key) ?? 0);
  }

  #allowDeletions(host: SimulatedHost, replica: Partition): void {
    const { log, topic, partition } = replica;
    const key = keyOf(replica);
    if (log.config.tier !== undefined) raise(this.#localStarts, key, log.localStartOffset);
    else this.#allowTieringOff(key);
    raise(
      this.#deletableBelow,
      key,
      Math.min(log.startOffset, this.#requestedStarts.get(`${topic}-${partition}`) ?? 0),
    );
    const from = this.deletableBelow(replica);
    const nowMs = this.#run.world.clock.wallMs() + host.clockAheadMs;
    if (log.startOffset <= from || !this.history.hasExpired(replica, from, nowMs)) return;
    if (log.config.tier !== undefined && !replica.isLeader) return;
    this.#counts.expirations++;
    raise(this.#deletableBelow, key, log.startOffset);
  }

  #count(before: Checked, now: Checked): void {
    const counts = this.#counts;
    const [was, is] = [before.config, now.config];
    if (now.localStart > before.end) counts.startsFromTier += Number(now.localStart > now.start);
    else if (now.localStart > before.localStart) counts.localDeletions += Number(now.localStart > now.start);
    if (now.log !== before.log && now.localStart > now.start) counts.directoryMoves++;
    if (!now.isLeader) return;
    if (now.start > before.start && now.start < now.localStart) counts.startsInTier++;
    if (was.tier === undefined) counts.lateTierings += Number(is.tier !== undefined && now.end > 0);
    else if (is.tier === undefined) counts.tieringsOff++;
    else if (is.tier.isCopyDisabled && !was.tier.isCopyDisabled) counts.copyPauses++;
    else if (is.retentionBytes !== was.retentionBytes || is.retentionMs !== was.retentionMs) counts.retentionChanges++;
  }

  #checkCopies(host: SimulatedHost, replica: Partition, from: Offset): void {
    const { log, topicId, partition } = replica;
    const localStart = log.localStartOffset;
    const copies = [...this.#segments.values()].filter(
      (each) => each.topicId === topicId && each.partition === partition && this.#isSafe(each),
    );
    for (let offset = Math.max(from, log.startOffset); offset < localStart; offset++) {
      const epoch = log.epochs.epochOf(offset);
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

  /** Describes a segment that a calm cluster has yet to remove. `leaders` are those of all tiered partitions. */
  findLeftOver(leaders: readonly Partition[]): string | undefined {
    for (const segment of this.#segments.values()) {
      const name = `the segment ${objectName(segment, 'log')}`;
      const leader = leaders.find((each) => keyOf(each) === keyOf(segment));
      if (leader === undefined) return `${name} belongs to a deleted topic`;
      if (!this.#isSafe(segment)) return `${name} is incomplete, in state ${segment.state}`;
      if (segment.endOffset < leader.log.startOffset) return `${name} ends before the log starts`;
    }
    return undefined;
  }

  /** Describes something in the store that the catalog lacks, so that only a sweep finds it. */
  findUnswept(leaders: readonly Partition[]): string | undefined {
    const needed = new Set(leaders.map((leader) => descriptionName(leader)));
    for (const segment of this.#segments.values())
      for (const kind of OBJECT_KINDS) needed.add(objectName(segment, kind));
    const { objects, uploads } = this.#run.world.bucket;
    for (const key of objects.keys())
      if (!needed.has(key) && !key.startsWith('sluice-')) return `the object ${key} belongs to no segment`;
    for (const { key } of uploads.values()) return `the upload of ${key} is unfinished`;
    return undefined;
  }

  #fail(host: SimulatedHost, { topic, partition }: Partition, what: string): never {
    const atMs = this.#run.world.clock.monotonicMs().toFixed(3);
    throw new InvariantViolation(`at ${atMs} ms, ${host.name}: ${topic}-${partition} ${what}`);
  }
}

function raise(offsets: Map<string, Offset>, key: string, offset: Offset): void {
  offsets.set(key, Math.max(offset, offsets.get(key) ?? 0));
}
