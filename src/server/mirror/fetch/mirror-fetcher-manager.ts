/** The per-broker entry point for mirroring records. */
import type { Timer } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import type { MirrorDefinition } from '../../config/mirrors.ts';
import { whyNoMirrors } from '../../metadata/mirrors.ts';
import type { Partition } from '../../replication/partition.ts';
import { abandonedTransactions } from '../../replication/restored-batches.ts';
import type { Problem } from '../../system/problem.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { MirrorContext, PartitionReport } from '../parts.ts';
import { sealAgain } from './local-log.ts';
import { MirroredPartition, type MirroredPartitionContext, type StateChange } from './mirrored-partition.ts';
import { type LinkContext, SourceLink } from './source-link.ts';

const MAINTAIN_MS = 200;

/**
 * Keeps a `MirroredPartition` for each mirrored partition that this broker leads, and a `SourceLink` for each mirror
 * that those partitions belong to. Its role resembles that of Kafka's `ReplicaFetcherManager`, except that leaders
 * fetch, and they fetch from another cluster as consumers.
 */
export class MirrorFetcherManager {
  readonly #context: LinkContext & MirroredPartitionContext;
  readonly #led = new Set<Partition>();
  readonly #mirroredPartitions = new Map<Partition, MirroredPartition>();
  /** Keyed by mirror ID. */
  readonly #links = new Map<string, SourceLink>();
  readonly #closing = new Set<Promise<void>>();
  /** Partitions of formerly mirrored topics that still need abort markers. */
  readonly #unsealed = new Set<Partition>();
  /** How many brokers share the throttle, keyed by mirror name. */
  readonly #shares = new Map<string, number>();
  readonly #stateChanges = new Semaphore(1);
  #timer: Timer | undefined;
  /** True if the cluster has a broker that would accept writes to mirrored topics. The coordinator reports this. */
  #isBlocked: boolean;
  #isClosed = false;

  constructor(context: MirrorContext) {
    this.#context = {
      ...context,
      changeState: (partition, change) => this.#stateChanges.run(() => this.#changeState(partition, change)),
      loopCount: () => this.#links.values().reduce((sum, link) => sum + link.loopCount, 0),
      rateShares: (mirror) => this.#shares.getOrInsertComputed(mirror.name, () => this.#countLeaders(mirror)),
    };
    this.#isBlocked = whyNoMirrors(context.image()) !== undefined;
  }

  onPartitionChanged(partition: Partition): void {
    if (this.#isClosed) return;
    if (!partition.isLeader) {
      this.onPartitionRemoved(partition);
      return;
    }
    this.#led.add(partition);
    this.#reconcile(partition);
    if (abandonedTransactions(partition).length === 0) return;
    this.#unsealed.add(partition);
    this.#schedule(0);
  }

  onPartitionRemoved(partition: Partition): void {
    this.#led.delete(partition);
    this.#unsealed.delete(partition);
    this.#drop(partition);
  }

  onMetadataUpdate(): void {
    this.#isBlocked = whyNoMirrors(this.#context.image()) !== undefined;
    this.#shares.clear();
    for (const partition of this.#led) this.#reconcile(partition);
  }

  *reports(mirror: string): Iterable<PartitionReport> {
    for (const mirrored of this.#mirroredPartitions.values()) {
      if (mirrored.state.mirror === mirror && mirrored.partition.isLeader)
        yield mirrored.report(this.#links.get(mirrored.state.mirrorId)?.isThrottled ?? false);
    }
  }

  setRateShares(mirror: string, shares: number): void {
    this.#shares.set(mirror, Math.max(1, shares));
  }

  *problems(): Iterable<Problem> {
    for (const mirrored of this.#mirroredPartitions.values()) yield* mirrored.problems();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const partition of this.#led) this.onPartitionRemoved(partition);
    await Promise.all(this.#closing);
  }

  #mirrorOf(partition: Partition) {
    const { store } = this.#context;
    const topic = store.topic(partition.topic);
    if (topic?.state === undefined || topic.id !== partition.topicId || !partition.isLeader) return undefined;
    const mirror = store.definition(topic.state.mirror);
    return mirror?.id === topic.state.mirrorId ? { topic, state: topic.state, mirror } : undefined;
  }

  #reconcile(partition: Partition): void {
    const found = this.#mirrorOf(partition);
    const known = this.#mirroredPartitions.get(partition);
    // If this broker missed an epoch, another broker may have been the leader, so the in-memory state is stale.
    if (known && (known.state.mirrorId !== found?.mirror.id || partition.state.leaderEpoch > known.leaderEpoch + 1))
      this.#drop(partition);
    if (found === undefined) return;
    const { state, mirror } = found;
    this.#unsealed.delete(partition);
    const mirrored = this.#mirroredPartitions.getOrInsertComputed(
      partition,
      () => new MirroredPartition(partition, state, this.#context),
    );
    mirrored.update(state, mirror.isPaused || this.#isBlocked);
    this.#linkOf(mirror).add(mirrored);
    this.#schedule(0);
  }

  #linkOf(mirror: MirrorDefinition): SourceLink {
    const known = this.#links.get(mirror.id);
    if (known?.adopt(mirror) === true) return known;
    if (known !== undefined) this.#closeLink(known);
    const link = new SourceLink(mirror, this.#context);
    this.#links.set(mirror.id, link);
    for (const mirrored of this.#mirroredPartitions.values())
      if (mirrored.state.mirrorId === mirror.id) link.add(mirrored);
    return link;
  }

  #drop(partition: Partition): void {
    const mirrored = this.#mirroredPartitions.get(partition);
    if (mirrored === undefined) return;
    this.#mirroredPartitions.delete(partition);
    mirrored.close();
    const link = this.#links.get(mirrored.state.mirrorId);
    link?.remove(mirrored);
    if (link?.isEmpty === true) this.#closeLink(link);
  }

  #closeLink(link: SourceLink): void {
    this.#links.delete(link.mirror.id);
    const closing: Promise<void> = link.close().finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }

  #schedule(delayMs: number): void {
    this.#timer ??= this.#context.clock.after(delayMs, () => void this.#maintain(), { keepsProcessAlive: false });
  }

  async #maintain(): Promise<void> {
    const budget = TurnBudget.of(this.#context.clock);
    for (const link of this.#links.values()) link.maintain();
    await budget.map('maintaining mirrored partitions', this.#mirroredPartitions.keys(), (partition) => {
      if (partition.isLeader) this.#mirroredPartitions.get(partition)?.maintain();
      else this.#drop(partition);
    });
    await budget.map('ending mirrored transactions', this.#unsealed, (partition) => {
      if (!partition.isLeader || sealAgain(partition)) this.#unsealed.delete(partition);
    });
    this.#timer = undefined;
    if (this.#mirroredPartitions.size + this.#unsealed.size > 0) this.#schedule(MAINTAIN_MS);
  }

  async #changeState(partition: Partition, change: StateChange): Promise<void> {
    const found = this.#mirroredPartitions.has(partition) ? this.#mirrorOf(partition) : undefined;
    if (found === undefined)
      throw new SluiceError('NOT_LEADER_OR_FOLLOWER', 'this broker is no longer mirroring the partition');
    const state = change(found.state);
    if (JSON.stringify(state) !== JSON.stringify(found.state))
      await this.#context.store.changeTopics(found.mirror, [{ topic: found.topic, state }]);
    if (this.#led.has(partition)) this.#reconcile(partition);
  }

  #countLeaders(mirror: MirrorDefinition): number {
    const { store, image } = this.#context;
    const partitions = store
      .topicsOf(mirror)
      .flatMap(({ name }) => [...(image().topics.byName.get(name)?.partitions.values() ?? [])]);
    return Math.max(1, new Set(partitions.map(({ leader }) => leader).filter((leader) => leader >= 0)).size);
  }
}
