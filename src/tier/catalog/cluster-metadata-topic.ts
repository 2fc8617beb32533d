/**
 * Reads and writes `__remote_log_metadata` at its leaders. Other brokers get the requests of an ordinary client, so they may run
 * Apache Kafka. This broker's own partitions are used directly, because it may be unable to reach its advertised address.
 */
import type { Clock } from '../../base/clock.ts';
import { type SluiceError, systemErrorCode } from '../../base/errors.ts';
import type { FileRegion } from '../../base/files/file-region.ts';
import { Deadlines } from '../../base/scheduling/deadlines.ts';
import { onAbort } from '../../base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../base/units.ts';
import type { Uuid } from '../../base/uuid.ts';
import { REMOTE_LOG_METADATA_TOPIC as TOPIC } from '../../config/remote-log-topic.ts';
import type { Nodes } from '../../network/nodes/node-client.ts';
import { fetch } from '../../protocol/apis/fetch.ts';
import { listOffsets } from '../../protocol/apis/list-offsets.ts';
import { produce } from '../../protocol/apis/produce.ts';
import { sluiceQuery } from '../../protocol/apis/sluice-query.ts';
import { ErrorCode, errorName } from '../../protocol/error-codes.ts';
import { Acknowledgements, ALL_REPLICAS } from '../../replication/acknowledgements.ts';
import type { ServedPartition, ServedPartitions } from '../../replication/served-partition.ts';
import { LeaderWatch } from './leader-watch.ts';
import { type MetadataTopic, type ReadPosition, unavailable } from './metadata-topic.ts';

export interface ClusterTopicDependencies {
  readonly brokerId: BrokerId;
  readonly clock: Clock;
  readonly replicas: ServedPartitions;
  readonly brokers: Pick<Nodes<BrokerId>, 'request' | 'connect'>;
  /** The topic in the current metadata of the cluster. */
  readonly findTopic: () => { readonly id: Uuid; readonly partitions: readonly Replicas[] } | undefined;
  readonly createTopic: () => Promise<void>;
}

interface Leader {
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

interface Replicas extends Leader {
  readonly isr: readonly BrokerId[];
}

interface Route extends Leader {
  readonly topicId: Uuid;
  /** Undefined if another broker leads the partition. */
  readonly local: ServedPartition | undefined;
}

/** A response is applied in one turn of the event loop. This many bytes take a few milliseconds. */
const CHUNK_BYTES = 32 * 1024;
const COMMIT_TIMEOUT_MS = 15_000;
const READS = { lane: 'tierReads', timeoutMs: 5000 } as const;
const WRITES = { lane: 'tierWrites', timeoutMs: COMMIT_TIMEOUT_MS + 3000 } as const;
const LATEST = -1;
const EARLIEST = -2;
const NO_BATCHES = Buffer.alloc(0);

export class ClusterMetadataTopic implements MetadataTopic {
  readonly #dependencies: ClusterTopicDependencies;
  readonly #deadlines: Deadlines;
  readonly #watches = new Map<BrokerId, LeaderWatch>();
  readonly #waits = new Set<{ readonly partition: number; readonly route: Route; end(): void }>();

  constructor(dependencies: ClusterTopicDependencies) {
    this.#dependencies = dependencies;
    this.#deadlines = new Deadlines(dependencies.clock);
  }

  describe(): ReturnType<MetadataTopic['describe']> {
    const topic = this.#dependencies.findTopic();
    return topic && { topicId: topic.id, partitionCount: topic.partitions.length };
  }

  create(): Promise<void> {
    return this.#dependencies.createTopic();
  }

  isLeader(partition: number): boolean {
    return this.#dependencies.findTopic()?.partitions[partition]?.leader === this.#dependencies.brokerId;
  }

  startOffset(partition: number): Promise<Offset> {
    return this.#lookUpOffset(partition, EARLIEST);
  }

  /** A new leader refuses ListOffsets until its high watermark is current (KIP-207), which it does not do for a fetch. */
  committedOffset(partition: number): Promise<Offset> {
    return this.#lookUpOffset(partition, LATEST);
  }

  async #lookUpOffset(partitionIndex: number, timestamp: number): Promise<Offset> {
    const { local, leader, leaderEpoch } = this.#route(partitionIndex);
    if (local !== undefined) {
      const found = await local.lookUpOffset(timestamp, 'read_uncommitted');
      if (typeof found === 'number') throw leaderError(leader, found);
      return found.offset;
    }
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp }] }];
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: READS.timeoutMs };
    const response = await this.#dependencies.brokers.request(leader, listOffsets, request, READS);
    const found = response.topics[0]?.partitions[0];
    if (found?.errorCode !== ErrorCode.NONE) throw leaderError(leader, found?.errorCode);
    return found.offset;
  }

  async read(partition: number, position: ReadPosition): Promise<Buffer | undefined> {
    const route = this.#route(partition);
    if (route.topicId !== position.topicId) throw unavailable('its topic was deleted');
    const { errorCode, hasDiverged, batches } = await (route.local === undefined
      ? this.#fetch(route, partition, position)
      : readLocally(route.local, route.leaderEpoch, position));
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || hasDiverged) return undefined;
    if (errorCode !== ErrorCode.NONE) throw leaderError(route.leader, errorCode);
    return batches;
  }

  async #fetch({ leader, leaderEpoch, topicId }: Route, partition: number, position: ReadPosition): Promise<Chunk> {
    const wanted = {
      partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: position.offset,
      lastFetchedEpoch: position.lastEpoch,
      partitionMaxBytes: CHUNK_BYTES,
    };
    const topics = [{ topic: TOPIC, topicId, partitions: [wanted] }];
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 0, sessionId: 0, topics, forgottenTopicsData: [] };
    const response = await this.#dependencies.brokers.request(leader, fetch, request, READS);
    const found = response.responses[0]?.partitions[0];
    if (found === undefined) throw leaderError(leader, response.errorCode);
    const hasDiverged = found.divergingEpoch.endOffset >= 0;
    return { errorCode: found.errorCode, hasDiverged, batches: found.records ?? NO_BATCHES };
  }

  async append(partition: number, records: Buffer): Promise<void> {
    const { local, leader, topicId } = this.#route(partition);
    let errorCode: number | undefined;
    if (local !== undefined) errorCode = await this.#appendLocally(local, records);
    else {
      const topicData = [{ name: TOPIC, topicId, partitionData: [{ index: partition, records }] }];
      const request = { transactionalId: null, acks: ALL_REPLICAS, timeoutMs: COMMIT_TIMEOUT_MS, topicData };
      const { responses } = await this.#dependencies.brokers.request(leader, produce, request, WRITES);
      errorCode = responses[0]?.partitionResponses[0]?.errorCode;
    }
    if (errorCode !== ErrorCode.NONE) throw leaderError(leader, errorCode);
  }

  async #appendLocally(local: ServedPartition, records: Buffer): Promise<ErrorCode> {
    const appended = local.append(records, { origin: 'client' }, ALL_REPLICAS);
    if (!appended.ok) return appended.errorCode;
    const result: { errorCode: ErrorCode } = { errorCode: ErrorCode.NONE };
    const pending = new Acknowledgements(ALL_REPLICAS);
    pending.add(local, appended, result);
    await pending.settled(this.#deadlines, COMMIT_TIMEOUT_MS);
    return result.errorCode;
  }

  async untilNews(partition: number, position: ReadPosition, signal: AbortSignal): Promise<void> {
    const route = this.#route(partition);
    const { local, leader, leaderEpoch, topicId } = route;
    if (topicId !== position.topicId || (local !== undefined && local.highWatermark > position.offset)) return;
    const stops: (() => void)[] = [];
    await new Promise<void>((end) => {
      const wait = { partition, route, end };
      const watched = { topicId, partition, leaderEpoch, offset: position.offset, onNews: end };
      this.#waits.add(wait);
      stops.push(
        () => this.#waits.delete(wait),
        onAbort(signal, () => end()),
        local?.onReadable(() => end()) ?? this.#watchOf(leader).add(watched),
      );
    });
    for (const stop of stops) stop();
  }

  otherReaders(partition: number): BrokerId[] {
    const { findTopic, brokerId } = this.#dependencies;
    const { leader = -1, isr = [] } = findTopic()?.partitions[partition] ?? {};
    return [...new Set([leader, ...isr])].filter((id) => id >= 0 && id !== brokerId);
  }

  async readCatalogFile(broker: BrokerId, partition: number, position: number): Promise<Buffer> {
    const body = (version: number) => ({ catalogFile: version >= 3 ? { partition, position } : null });
    const { errorCode, catalogChunk } = await this.#dependencies.brokers.request(broker, sluiceQuery, body, READS);
    if (errorCode !== ErrorCode.NONE) throw leaderError(broker, errorCode);
    return catalogChunk ?? NO_BATCHES;
  }

  async deleteBefore(partition: number, offset: Offset): Promise<void> {
    const { local, leader } = this.#route(partition);
    if (local === undefined || offset <= local.startOffset) return;
    const { errorCode } = await local.deleteRecords(offset, COMMIT_TIMEOUT_MS);
    if (errorCode !== ErrorCode.NONE) throw leaderError(leader, errorCode);
  }

  onMetadataChange(): void {
    const topic = this.#dependencies.findTopic();
    for (const { partition, route, end } of this.#waits) {
      const now = topic?.partitions[partition];
      if (topic?.id !== route.topicId || now?.leader !== route.leader || now.leaderEpoch !== route.leaderEpoch) end();
    }
  }

  #watchOf(leader: BrokerId): LeaderWatch {
    const { clock, brokers } = this.#dependencies;
    const watch = this.#watches.get(leader) ?? new LeaderWatch(clock, () => brokers.connect(leader));
    this.#watches.set(leader, watch);
    return watch;
  }

  #route(partition: number): Route {
    const { findTopic, brokerId, replicas } = this.#dependencies;
    const topic = findTopic();
    const { leader = -1, leaderEpoch = -1 } = topic?.partitions[partition] ?? {};
    if (topic === undefined || leader < 0) throw unavailable(`partition ${partition} of its topic has no leader`);
    if (leader !== brokerId) return { topicId: topic.id, leader, leaderEpoch, local: undefined };
    const local = replicas.findById(topic.id, partition);
    if (typeof local === 'number') throw leaderError(leader, local);
    const errorCode = local.checkLeaderEpoch(leaderEpoch);
    if (errorCode !== ErrorCode.NONE) throw leaderError(leader, errorCode);
    return { topicId: topic.id, leader, leaderEpoch, local };
  }
}

interface Chunk {
  readonly errorCode: number;
  readonly hasDiverged: boolean;
  readonly batches: Buffer;
}

async function readLocally(
  local: ServedPartition,
  currentLeaderEpoch: LeaderEpoch,
  from: ReadPosition,
): Promise<Chunk> {
  const { topicId, offset, lastEpoch: lastFetchedEpoch } = from;
  const { topic, partition } = local;
  const maxBytes = CHUNK_BYTES;
  await local.warm(offset);
  const { errorCode, divergingEpoch, records } = local.read(
    { topic, topicId, partition, offset, maxBytes, currentLeaderEpoch, lastFetchedEpoch, logStartOffset: -1 },
    { minBytes: 0, maxBytes, maxWaitMs: 0, isolation: 'read_uncommitted' },
    { maxBytes, minOneBatch: true, isRetry: true, allowsCopy: false },
  );
  const batches = records === undefined ? NO_BATCHES : await readRegion(records as FileRegion);
  return { errorCode, hasDiverged: divergingEpoch !== undefined, batches };
}

async function readRegion(region: FileRegion): Promise<Buffer> {
  try {
    const bytes = Buffer.allocUnsafe(region.length);
    return bytes.subarray(0, await region.file.read(bytes, region.position));
  } catch (error) {
    throw unavailable(`its log cannot be read (${systemErrorCode(error)})`);
  } finally {
    region.release();
  }
}

function leaderError(leader: BrokerId, errorCode: number = ErrorCode.UNKNOWN_SERVER_ERROR): SluiceError {
  const isDenied = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const remedy = isDenied ? `Allow the brokers' principal Read and Write on the topic ${TOPIC}.` : undefined;
  return unavailable(`broker ${leader} responds with ${errorName(errorCode)}`, remedy);
}
