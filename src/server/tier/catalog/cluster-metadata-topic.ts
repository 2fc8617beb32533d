import type { SluiceError } from '../../../common/base/errors.ts';
import { onAbort } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { REMOTE_LOG_METADATA_TOPIC as TOPIC } from '../../config/remote-log-topic.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import { Leaders, type LeadersDependencies, type Route } from '../../replication/routing/leaders.ts';
import { LeaderWatch } from './leader-watch.ts';
import { type MetadataTopic, type ReadPosition, unavailable } from './metadata-topic.ts';

export interface ClusterTopicDependencies extends LeadersDependencies {
  readonly brokers: Pick<Nodes<BrokerId>, 'request' | 'connect'>;
  readonly createTopic: () => Promise<void>;
}

/** A response is applied in one turn of the event loop, and this many bytes take a few milliseconds. */
const CHUNK_BYTES = 32 * 1024;
const COMMIT_TIMEOUT_MS = 15_000;
const READS = { connectionClass: 'tierReads', timeoutMs: 5000 } as const;
const NO_BATCHES = Buffer.alloc(0);

export class ClusterMetadataTopic implements MetadataTopic {
  readonly #dependencies: ClusterTopicDependencies;
  readonly #reads: Leaders;
  readonly #writes: Leaders;
  readonly #watches = new Map<BrokerId, LeaderWatch>();
  readonly #waits = new Set<{ readonly partition: number; readonly route: Route; end(): void }>();

  constructor(dependencies: ClusterTopicDependencies) {
    this.#dependencies = dependencies;
    this.#reads = new Leaders(dependencies, READS);
    this.#writes = new Leaders(dependencies, { connectionClass: 'tierWrites', timeoutMs: COMMIT_TIMEOUT_MS });
  }

  describe(): ReturnType<MetadataTopic['describe']> {
    const topic = this.#findTopic();
    return topic && { topicId: topic.id, partitionCount: topic.partitions.length };
  }

  create(): Promise<void> {
    return this.#dependencies.createTopic();
  }

  isLeader(partition: number): boolean {
    return this.#findTopic()?.partitions[partition]?.leader === this.#dependencies.brokerId;
  }

  startOffset(partition: number): Promise<Offset> {
    return this.#lookUpOffset(partition, 'earliest');
  }

  committedOffset(partition: number): Promise<Offset> {
    return this.#lookUpOffset(partition, 'latest');
  }

  async #lookUpOffset(partition: number, at: 'earliest' | 'latest'): Promise<Offset> {
    return orThrow(partition, await this.#reads.offset({ topic: TOPIC, partition }, at)).offset;
  }

  async read(partition: number, { topicId, ...from }: ReadPosition): Promise<Buffer | undefined> {
    const batches = await this.#reads.read({ topic: TOPIC, topicId, partition }, { ...from, maxBytes: CHUNK_BYTES });
    return batches === ErrorCode.OFFSET_OUT_OF_RANGE ? undefined : orThrow(partition, batches);
  }

  async append(partition: number, records: Buffer): Promise<void> {
    const errorCode = await this.#writes.append({ topic: TOPIC, partition }, records);
    if (errorCode !== ErrorCode.NONE) throw partitionError(partition, errorCode);
  }

  async untilNews(partition: number, position: ReadPosition, signal: AbortSignal): Promise<void> {
    const route = this.#route(partition);
    const { local, broker: leader, currentLeaderEpoch: leaderEpoch, topicId } = route;
    if (topicId !== position.topicId || (local !== undefined && local.highWatermark > position.offset)) return;
    const stops: (() => void)[] = [];
    await new Promise<void>((end) => {
      const wait = { partition, route, end };
      const watched = { topicId, partition, leaderEpoch, offset: position.offset, onNews: end };
      this.#waits.add(wait);
      stops.push(
        () => this.#waits.delete(wait),
        onAbort(signal, () => end()),
        local?.reader.onReadable(() => end()) ?? this.#watchOf(leader).add(watched),
      );
    });
    for (const stop of stops) stop();
  }

  otherReaders(partition: number): BrokerId[] {
    const { brokerId } = this.#dependencies;
    const { leader = -1, isr = [] } = this.#findTopic()?.partitions[partition] ?? {};
    return [...new Set([leader, ...isr])].filter((id) => id >= 0 && id !== brokerId);
  }

  async readCatalogFile(broker: BrokerId, partition: number, position: number): Promise<Buffer> {
    const body = (version: number) => ({ catalogFile: version >= 3 ? { partition, position } : null });
    const { errorCode, catalogChunk } = await this.#dependencies.brokers.request(broker, sluiceQuery, body, READS);
    if (errorCode !== ErrorCode.NONE) throw partitionError(partition, errorCode);
    return catalogChunk ?? NO_BATCHES;
  }

  async deleteBefore(partition: number, offset: Offset): Promise<void> {
    const { local } = this.#route(partition);
    if (local === undefined || offset <= local.startOffset) return;
    const { errorCode } = await local.commits.deleteRecords(offset, COMMIT_TIMEOUT_MS);
    if (errorCode !== ErrorCode.NONE) throw partitionError(partition, errorCode);
  }

  onMetadataChange(): void {
    const topic = this.#findTopic();
    for (const { partition, route, end } of this.#waits) {
      const now = topic?.partitions[partition];
      if (topic?.id !== route.topicId || now?.leaderEpoch !== route.currentLeaderEpoch) end();
    }
  }

  #watchOf(leader: BrokerId): LeaderWatch {
    const { clock, brokers } = this.#dependencies;
    return this.#watches.getOrInsertComputed(leader, () => new LeaderWatch(clock, () => brokers.connect(leader)));
  }

  #route(partition: number): Route {
    return orThrow(partition, this.#reads.route({ topic: TOPIC, partition }));
  }

  #findTopic() {
    return this.#dependencies.image().topics.byName.get(TOPIC);
  }
}

function orThrow<T extends object>(partition: number, outcome: T | ErrorCode): T {
  if (typeof outcome === 'number') throw partitionError(partition, outcome);
  return outcome;
}

function partitionError(partition: number, errorCode: number): SluiceError {
  if (errorCode === ErrorCode.LEADER_NOT_AVAILABLE) return unavailable(`metadata partition ${partition} has no leader`);
  const isDenied = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const remedy = isDenied ? `Grant the brokers' principal Read and Write permission on the topic ${TOPIC}.` : undefined;
  return unavailable(`metadata partition ${partition} returned ${errorName(errorCode)}`, remedy);
}
