/**
 * This broker's connections to one mirror's source. Verifies the cluster and topic IDs, and assigns each partition to a
 * `FetchLoop`.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MirrorLogin } from '../../../client/admin/mirror-types.ts';
import { brokerError } from '../../../client/base/errors.ts';
import type { BrokerConnection } from '../../../client/cluster/broker-connection.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import { type TopicInfo, topicInfo } from '../../../client/cluster/metadata-cache.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { metadata } from '../../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { MirrorDefinition } from '../../config/mirrors.ts';
import { ByteRate } from '../../system/scheduling/byte-rate.ts';
import type { MirrorContext } from '../parts.ts';
import { FetchLoop, type LoopContext } from './fetch-loop.ts';
import type { MirroredPartition } from './mirrored-partition.ts';

const REFRESH_MS = 4000;
const MAX_RESPONSE_BYTES = 8 * 2 ** 20;
/** The total response size across all fetch loops on a broker. */
const MAX_BYTES_IN_FLIGHT = 64 * 2 ** 20;
const THROTTLED_FOR_MS = 1000;

export interface LinkContext extends MirrorContext {
  /** The number of fetch loops across all mirrors. */
  loopCount(): number;
  /** How many brokers share the mirror's throttle. */
  rateShares(mirror: MirrorDefinition): number;
}

export class SourceLink implements LoopContext {
  readonly clock: MirrorContext['clock'];
  mirror: MirrorDefinition;
  readonly #login: MirrorLogin;
  readonly #context: LinkContext;
  readonly #mirroredPartitions = new Map<MirroredPartition, FetchLoop | undefined>();
  readonly #loops = new Map<BrokerId, FetchLoop>();
  readonly #confirmed = new WeakSet<BrokerConnection>();
  readonly #stop = new AbortController();
  readonly #rate: ByteRate;
  #cluster: Cluster | undefined;
  #isRefreshing = false;
  #isMeasuring = false;
  #refreshedMs = -Infinity;
  #throttledLoops = 0;
  #throttledMs = -Infinity;

  constructor(mirror: MirrorDefinition, context: LinkContext) {
    this.clock = context.clock;
    this.mirror = mirror;
    this.#login = context.store.login(mirror.name);
    this.#context = context;
    this.#rate = new ByteRate(context.clock, () => this.#bytesPerSecond);
  }

  /**
   * Moves to a new revision. Returns false if the address, credentials or throttle changed, which requires a new link
   * and a new check of every partition.
   */
  adopt(mirror: MirrorDefinition): boolean {
    const { revision, from, maxBytesPerSecond } = this.mirror;
    if (mirror.revision === revision) return true;
    if (mirror.from !== from || mirror.maxBytesPerSecond !== maxBytesPerSecond) return false;
    if (!isDeepStrictEqual(this.#context.store.login(mirror.name), this.#login)) return false;
    this.mirror = mirror;
    this.#refreshedMs = -Infinity;
    return true;
  }

  get isEmpty(): boolean {
    return this.#mirroredPartitions.size === 0;
  }

  get loopCount(): number {
    return this.#loops.size;
  }

  get isThrottled(): boolean {
    return this.#throttledLoops > 0 || this.clock.monotonicMs() - this.#throttledMs < THROTTLED_FOR_MS;
  }

  add(mirrored: MirroredPartition): void {
    if (this.#mirroredPartitions.has(mirrored)) this.#mirroredPartitions.get(mirrored)?.wake();
    else this.#mirroredPartitions.set(mirrored, undefined);
  }

  remove(mirrored: MirroredPartition): void {
    this.#mirroredPartitions.get(mirrored)?.mirroredPartitions.delete(mirrored);
    this.#mirroredPartitions.delete(mirrored);
    mirrored.source = undefined;
    mirrored.requireCheck();
  }

  async close(): Promise<void> {
    this.#stop.abort();
    for (const mirrored of this.#mirroredPartitions.keys()) this.remove(mirrored);
    await Promise.allSettled([...[...this.#loops.values()].map((loop) => loop.close()), this.#cluster?.close(0)]);
  }

  /** Must be called periodically. */
  maintain(): void {
    if (this.#isRefreshing) return;
    const isDue = this.clock.monotonicMs() - this.#refreshedMs >= REFRESH_MS;
    if (isDue) this.#refreshedMs = this.clock.monotonicMs();
    const mirroredPartitions = [...this.#mirroredPartitions.keys()].filter((mirrored) =>
      isDue ? mirrored.usesSource : mirrored.needsMetadata,
    );
    if (mirroredPartitions.length > 0) void this.#refresh(mirroredPartitions);
  }

  get #source(): Cluster {
    this.#stop.signal.throwIfAborted();
    this.#cluster ??= this.#context.openSource(this.mirror.from, this.#login);
    return this.#cluster;
  }

  async #refresh(mirroredPartitions: readonly MirroredPartition[]): Promise<void> {
    this.#isRefreshing = true;
    try {
      const response = await this.#source.fetchMetadata([
        ...new Set(mirroredPartitions.map(({ partition }) => partition.topic)),
      ]);
      this.#requireCluster(response.clusterId);
      const topics = new Map(
        response.topics.map((each) => [
          each.name,
          each.errorCode === ErrorCode.NONE ? topicInfo(each, each.name ?? '') : each.errorCode,
        ]),
      );
      for (const mirrored of mirroredPartitions)
        if (this.#mirroredPartitions.has(mirrored)) this.#assign(mirrored, topics.get(mirrored.partition.topic));
      if (!this.#isMeasuring) void this.#measureQuiet();
    } catch (error) {
      // Fail only unassigned partitions. The fetch loops detect unreachable brokers for the others.
      for (const mirrored of mirroredPartitions)
        if (this.#mirroredPartitions.has(mirrored) && mirrored.source === undefined) mirrored.fail(error);
    }
    this.#isRefreshing = false;
  }

  #assign(mirrored: MirroredPartition, topic: TopicInfo | number = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION): void {
    const { sourceTopicId } = mirrored.state;
    const leader = typeof topic === 'number' ? undefined : topic.partitions[mirrored.partition.partition]?.leader;
    if (typeof topic === 'number' && topic !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      mirrored.fail(brokerError(topic, 'the source'));
    } else if (typeof topic !== 'number' && sourceTopicId !== ZERO_UUID && topic.id !== sourceTopicId) {
      mirrored.fail(
        new SluiceError('INCONSISTENT_TOPIC_ID', 'the topic was deleted and recreated on the source'),
        true,
        'recreated',
      );
    } else if (typeof topic === 'number' || leader === undefined) {
      // A broker that has just started may not know the topic yet, so this is fatal only if it persists.
      const message =
        typeof topic === 'number'
          ? 'the topic was deleted on the source'
          : 'the partition does not exist on the source';
      mirrored.fail(
        new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', message),
        mirrored.hasWaitedLong,
        typeof topic === 'number' ? 'deleted' : 'recreated',
      );
    } else if (leader < 0) {
      mirrored.fail(brokerError(ErrorCode.LEADER_NOT_AVAILABLE, 'the source'));
    } else {
      const loop = this.#loops.getOrInsertComputed(leader, () => new FetchLoop(leader, this));
      if (!loop.mirroredPartitions.has(mirrored))
        this.#mirroredPartitions.get(mirrored)?.mirroredPartitions.delete(mirrored);
      this.#mirroredPartitions.set(mirrored, loop);
      mirrored.assign(topic);
      loop.mirroredPartitions.add(mirrored);
      loop.wake();
    }
  }

  /** Keeps the lag up to date for partitions that are not being fetched, for example while the mirror is paused. */
  async #measureQuiet(): Promise<void> {
    const at = this.clock.wallMs();
    const quiet = [...this.#mirroredPartitions.keys()].filter(
      ({ usesSource, source, lag: { latest } }) =>
        usesSource && source !== undefined && (this.mirror.isPaused || at - (latest?.at ?? at) >= REFRESH_MS / 2),
    );
    if (quiet.length === 0) return;
    this.#isMeasuring = true;
    try {
      const ends = await listOffsetsAt(
        this.#source,
        quiet.map(({ partition }) => partition),
        'latest',
        { timeoutMs: REFRESH_MS },
      );
      this.#requireCluster(this.#source.clusterId);
      for (const [index, { lag }] of quiet.entries()) {
        if (at >= (lag.latest?.at ?? at)) lag.latest = { at, start: -1, stable: -1, end: ends[index]!.offset };
      }
    } catch {
      // The lag is reported as unknown.
    }
    this.#isMeasuring = false;
  }

  async connect(broker: BrokerId, name: string): Promise<BrokerConnection> {
    const connection = await this.#source.connection(broker, name);
    if (!this.#confirmed.has(connection)) {
      this.#requireCluster(
        (await connection.request(metadata, { topics: [], allowAutoTopicCreation: false })).clusterId,
      );
      this.#confirmed.add(connection);
    }
    return connection;
  }

  #requireCluster(clusterId: string | null): void {
    const { from, name, sourceClusterId } = this.mirror;
    if ((clusterId ?? '') === sourceClusterId) return;
    throw new SluiceError(
      'INCONSISTENT_CLUSTER_ID',
      `${from} belongs to a different cluster: its cluster ID is ${clusterId}, but the source's is ${sourceClusterId}`,
      {
        remedy: `Fix the address with: sluice mirrors alter ${name} --from HOST:PORT. Fail over only if the source is lost.`,
      },
    );
  }

  get #bytesPerSecond(): number {
    const limit = this.mirror.maxBytesPerSecond;
    return limit === null ? Infinity : limit / this.#context.rateShares(this.mirror);
  }

  maxResponseBytes(): number {
    const share = MAX_BYTES_IN_FLIGHT / this.#context.loopCount();
    return Math.ceil(Math.min(MAX_RESPONSE_BYTES, share, this.#bytesPerSecond / this.#loops.size));
  }

  throttle(bytes: number): Promise<void> | undefined {
    if (this.mirror.maxBytesPerSecond === null) return undefined;
    // The size is known only after the fetch, so charge the bytes and then wait until that debt is paid off.
    void this.#rate.throttle(bytes, this.#stop.signal);
    const paid = this.#rate.throttle(0, this.#stop.signal);
    if (paid === undefined) return undefined;
    this.#throttledLoops++;
    return paid.then(() => {
      this.#throttledLoops--;
      this.#throttledMs = this.clock.monotonicMs();
    });
  }
}
