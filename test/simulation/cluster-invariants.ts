/**
 * Invariants of a cluster, checked inside its brokers after every event: leaders, epochs, in-sync replicas, high
 * watermarks, and the committed part of every log. The first violation ends the simulation.
 */
import type { BrokerServices } from '../../src/server/broker/services.ts';
import type { MetadataImage, PartitionImage } from '../../src/server/metadata/image.ts';
import { MigratingQuorum } from '../../src/server/metadata/quorums/migrating-quorum.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { batchesBetween, type CommittedBatch, CommittedLog } from './committed-log.ts';
import type { SimulatedHost } from './host.ts';
import { imageDigest } from './image-digest.ts';
import { findFalseEnd } from './metric-invariants.ts';
import { ReadProgress } from './read-progress.ts';
import { TransactionInvariants } from './transaction-invariants.ts';

export class InvariantViolation extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'InvariantViolation';
  }
}

/** The last known state of one broker's replica, from when the broker opens it until it closes or loses it. */
interface ReplicaState {
  readonly partition: Partition;
  readonly history: PartitionHistory;
  readonly progress: ReadProgress;
  highWatermark: number;
  leaderEpoch: number;
  partitionEpoch: number;
  /** Below this offset, the log is known to match the committed batches. */
  verifiedEnd: number;
}

/** The `min.insync.replicas` of all topics. */
const MIN_INSYNC_REPLICAS = 2;

/** The known history of one partition of one topic id. */
class PartitionHistory {
  readonly name: string;
  readonly committed: CommittedLog;
  /** The leader of each leader epoch: the broker and how often it had been started. */
  readonly leaders = new Map<number, string>();
  /** The state that the controller decided, by partition epoch. */
  readonly decisions = new Map<number, string>();
  readonly replicas = new Map<number, ReplicaState>();
  /** The number of in-sync replicas, by partition epoch. */
  readonly inSyncCounts = new Map<number, number>();
  /** The partition epoch of the latest decision. */
  partitionEpoch = -1;
  /** Since when each broker has been a replica without interruption. */
  replicasSinceMs = new Map<number, number>();
  isDeleted = false;
  /** No image shows the deletion if all nodes stop before they apply it, and then replay it together with the creation. */
  isDeletionRequested = false;
  leader = -1;
  inSync: readonly number[] = [];
  eligible: readonly number[] = [];

  constructor(name: string) {
    this.name = name;
    this.committed = new CommittedLog(name);
  }
}

/** The controller added a follower to the in-sync replicas. */
export interface IsrExpansion {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly follower: number;
}

export class ClusterInvariants {
  /** A scripted test sets this if its cluster has another value. */
  minInSyncReplicas: number | 'derived' = MIN_INSYNC_REPLICAS;
  /** Called in the same turn as the controller's change, before any other broker knows it. */
  onIsrExpansion: (expansion: IsrExpansion) => void = () => undefined;
  /** Called when the decision to commit or abort a transaction is committed. */
  onDecision: (coordinator: SimulatedHost) => void = () => undefined;
  /** Called once for each batch that is committed. */
  onCommit: (partition: Partition, bytes: Buffer, at: number) => void = () => undefined;
  /** Called after the check of a replica, which follows each event of its broker. */
  onChecked: (host: SimulatedHost, partition: Partition) => void = () => undefined;
  /** Topics that may lose committed records, because they allow unclean elections. Only their epochs are checked. */
  readonly uncleanTopics = new Set<string>();
  readonly transactions = new TransactionInvariants();
  readonly #partitions = new Map<string, PartitionHistory>();
  readonly #replicas = new WeakMap<Partition, ReplicaState>();
  /** Images share their unchanged parts, which need no second check. */
  readonly #checkedDecisions = new WeakSet<PartitionImage>();
  /** The metadata image at each offset of each quorum. */
  readonly #images = new Map<string, { readonly digest: string; readonly reportedBy: string }>();
  readonly #nowMs: () => number;
  readonly #hasLostData: (host: SimulatedHost) => boolean;
  /** The number of leader epochs with a leader. */
  elections = 0;

  /** `hasLostData` tells whether a broker lost unsynced data and has not caught up yet. */
  constructor(options: { readonly nowMs: () => number; readonly hasLostData: (host: SimulatedHost) => boolean }) {
    this.#nowMs = options.nowMs;
    this.#hasLostData = options.hasLostData;
  }

  /** The number of committed batches of all partitions. */
  get committedBatches(): number {
    let sum = 0;
    for (const { committed } of this.#partitions.values()) sum += committed.length;
    return sum;
  }

  #fail(host: SimulatedHost, what: string): never {
    throw new InvariantViolation(`at ${this.#nowMs().toFixed(3)} ms, ${host.name}: ${what}`);
  }

  /** Checks every metadata image of a new broker. */
  watch(host: SimulatedHost, { quorum }: BrokerServices): void {
    // The offsets begin again when the metadata moves to another quorum.
    const source = (): string => (quorum instanceof MigratingQuorum && !quorum.hasMigrated ? 'ZooKeeper' : 'log');
    this.#checkImage(host, quorum.image(), source());
    let previous = quorum.image();
    quorum.subscribe((_delta, image) => {
      this.#checkImage(host, image, source());
      for (const { id, name, partitions } of previous.topics.byName.values()) {
        if (image.topics.byId.has(id)) continue;
        for (const index of partitions.keys()) this.#historyOf(id, name, index).isDeleted = true;
      }
      previous = image;
    });
  }

  #checkImage(host: SimulatedHost, image: MetadataImage, source: string): void {
    const digest = imageDigest(image);
    const position = `${source} ${image.offset}`;
    const known = this.#images.get(position);
    if (known === undefined) this.#images.set(position, { digest, reportedBy: host.name });
    else if (known.digest !== digest) {
      this.#fail(
        host,
        `its metadata at offset ${image.offset} differ from those of ${known.reportedBy}:\n${digest}\n${known.digest}`,
      );
    }
    for (const topic of image.topics.byName.values()) {
      for (const [index, partition] of topic.partitions.entries()) {
        if (this.#checkedDecisions.has(partition)) continue;
        this.#checkedDecisions.add(partition);
        const history = this.#historyOf(topic.id, topic.name, index);
        const { leader, leaderEpoch, partitionEpoch, isr, replicas } = partition;
        this.#checkDecision(host, history, partitionEpoch, describeState({ leader, leaderEpoch, isr, replicas }), true);
        history.inSyncCounts.set(partitionEpoch, isr.length);
        if (partitionEpoch <= history.partitionEpoch) continue;
        const joined = isr.find((id) => !history.inSync.includes(id));
        const isExpansion = leader === history.leader && joined !== undefined && history.inSync.length > 0;
        if (isExpansion) this.onIsrExpansion({ topic: topic.name, partition: index, leader, follower: joined });
        history.partitionEpoch = partitionEpoch;
        history.replicasSinceMs = new Map(replicas.map((id) => [id, history.replicasSinceMs.get(id) ?? this.#nowMs()]));
        history.leader = leader;
        history.inSync = isr;
        history.eligible = partition.eligibleLeaderReplicas;
      }
    }
  }

  #checkDecision(
    host: SimulatedHost,
    history: PartitionHistory,
    epoch: number,
    decision: string,
    fromController: boolean,
  ): void {
    const known = history.decisions.get(epoch);
    if (known === decision) return;
    if (known !== undefined) {
      this.#fail(host, `${history.name} is ${decision} in partition epoch ${epoch}, which was ${known}`);
    }
    // An image that applies several decisions at once shows only the last one, or none if it also deletes the topic.
    if (!fromController && !history.isDeleted && epoch >= history.partitionEpoch) {
      this.#fail(host, `${history.name} is ${decision} in partition epoch ${epoch}, which no controller decided`);
    }
    history.decisions.set(epoch, decision);
  }

  #historyOf(topicId: string, topic: string, partition: number): PartitionHistory {
    const key = `${topicId}/${partition}`;
    let history = this.#partitions.get(key);
    if (history === undefined) {
      history = new PartitionHistory(`${topic}-${partition}`);
      this.#partitions.set(key, history);
    }
    return history;
  }

  /** Checks all replicas of the running brokers that had an event since the last call. */
  check(hosts: readonly SimulatedHost[]): void {
    for (const host of hosts) {
      const { services } = host;
      if (services === undefined || host.hasBrokenDisk || !host.takeActivity()) continue;
      for (const partition of services.replicas.partitions()) {
        this.#checkReplica(host, partition, hosts);
        this.onChecked(host, partition);
      }
    }
  }

  #checkReplica(host: SimulatedHost, partition: Partition, hosts: readonly SimulatedHost[]): void {
    const replica = this.#replicas.get(partition) ?? this.#addReplica(host, partition);
    const { history } = replica;
    if (partition.log.failure !== undefined || partition.log.offline) return;
    const before = replica.partitionEpoch;
    this.#checkEpochs(host, history, replica, partition);
    if (this.uncleanTopics.has(partition.topic)) return;
    const stall = replica.progress.check(history.committed.endOffset, this.#nowMs(), hosts);
    if (stall !== undefined) this.#fail(host, stall);
    const { highWatermark } = partition;
    // After a power loss, the high watermark can be above the end of the log. Nobody reads there before the leader has
    // truncated the log.
    if (!partition.isLeader && this.#hasLostData(host)) {
      replica.highWatermark = highWatermark;
      replica.verifiedEnd = 0;
      return;
    }
    if (highWatermark < replica.highWatermark) {
      this.#fail(host, `the high watermark of ${history.name} fell from ${replica.highWatermark} to ${highWatermark}`);
    }
    if (highWatermark > partition.log.endOffset) {
      this.#fail(
        host,
        `the high watermark of ${history.name}, ${highWatermark}, is above the log's end, ${partition.log.endOffset}`,
      );
    }
    const rose = highWatermark > replica.highWatermark;
    replica.highWatermark = highWatermark;
    if (partition.isLeader && rose) {
      this.#checkMinInsyncReplicas(host, history, partition, before);
      this.#checkInSyncReplicas(host, history, partition, hosts);
      this.#checkEligibleReplicas(host, history, partition, hosts);
    }
    if (partition.isLeader && highWatermark > history.committed.endOffset) this.#commit(host, history, partition);
    this.#checkCommittedBatches(host, history, replica, partition);
    const falseEnd = host.hasStarted ? findFalseEnd(partition, history.committed) : undefined;
    if (falseEnd !== undefined) this.#fail(host, falseEnd);
  }

  #addReplica(host: SimulatedHost, partition: Partition): ReplicaState {
    const history = this.#historyOf(partition.topicId, partition.topic, partition.partition);
    const { leaderEpoch = -1, partitionEpoch = -1 } = history.replicas.get(host.brokerId) ?? {};
    const { highWatermark } = partition;
    const progress = new ReadProgress(host, partition);
    const replica = { partition, history, progress, highWatermark, leaderEpoch, partitionEpoch, verifiedEnd: 0 };
    history.replicas.set(host.brokerId, replica);
    this.#replicas.set(partition, replica);
    return replica;
  }

  #checkEpochs(host: SimulatedHost, history: PartitionHistory, replica: ReplicaState, partition: Partition): void {
    const { leader, leaderEpoch, partitionEpoch, inSyncReplicas, replicas } = partition.state;
    if (partitionEpoch !== replica.partitionEpoch || leaderEpoch !== replica.leaderEpoch) {
      if (partitionEpoch < replica.partitionEpoch || leaderEpoch < replica.leaderEpoch) {
        this.#fail(
          host,
          `${history.name} went from epochs ${replica.leaderEpoch}/${replica.partitionEpoch} back to ${leaderEpoch}/${partitionEpoch}`,
        );
      }
      const decision = describeState({ leader, leaderEpoch, isr: inSyncReplicas, replicas });
      this.#checkDecision(host, history, partitionEpoch, decision, false);
      history.inSyncCounts.set(partitionEpoch, inSyncReplicas.length);
      replica.leaderEpoch = leaderEpoch;
      replica.partitionEpoch = partitionEpoch;
    }
    // Nobody can write to a broker before it has started.
    if (!partition.isLeader || !host.hasStarted) return;
    const self = `${host.name} (start ${host.startCount})`;
    const known = history.leaders.get(leaderEpoch);
    if (known === undefined) {
      this.elections++;
      history.leaders.set(leaderEpoch, self);
    } else if (known !== self) {
      this.#fail(
        host,
        `${history.name} has leader ${self} in epoch ${leaderEpoch}, but ${known} led it in the same epoch`,
      );
    }
  }

  /** Checks that a leader commits none of its own records while fewer than `min.insync.replicas` are in sync. */
  #checkMinInsyncReplicas(host: SimulatedHost, history: PartitionHistory, partition: Partition, before: number): void {
    // A new leader finds batches in its log that earlier leaders committed.
    if (partition.highWatermark <= history.committed.endOffset) return;
    const required = this.#requiredInSync(host, partition);
    // Several decisions can arrive between two checks, so the largest set counts.
    let maxInSync = 0;
    for (let epoch = Math.max(0, before); epoch <= partition.state.partitionEpoch; epoch++) {
      maxInSync = Math.max(maxInSync, history.inSyncCounts.get(epoch) ?? 0);
    }
    // For records of earlier epochs, a replica that has left counts too. `#checkCommittedBatches` shows if a later leader lacks them.
    const isInherited = partition.highWatermark <= partition.leadership!.epochStartOffset;
    if (maxInSync + (isInherited ? 1 : 0) >= required) return;
    this.#fail(host, `${history.name} commits up to ${partition.highWatermark} with only ${maxInSync} in sync`);
  }

  /** A replica that is being added counts once the controller may elect it. */
  #requiredInSync(host: SimulatedHost, { state }: Partition): number {
    const electable = [...state.inSyncReplicas, ...(state.eligibleLeaderReplicas ?? [])];
    const { length } = state.replicas.filter((id) => !state.addingReplicas?.includes(id) || electable.includes(id));
    if (this.minInSyncReplicas !== 'derived') return Math.min(this.minInSyncReplicas, length);
    return length >= 3 && !host.services!.config().given.has('min.insync.replicas') ? 2 : 1;
  }

  /**
   * Checks that a leader commits nothing that an eligible leader replica lacks, even before it has heard of that replica. It would
   * if the controller assumed a higher minimum ISR than the leader enforces.
   */
  #checkEligibleReplicas(
    host: SimulatedHost,
    history: PartitionHistory,
    { highWatermark, leadership }: Partition,
    hosts: readonly SimulatedHost[],
  ): void {
    // `#checkCommittedBatches` covers the records of earlier epochs.
    if (highWatermark <= Math.max(history.committed.endOffset, leadership!.epochStartOffset)) return;
    for (const brokerId of history.eligible) {
      const other = hosts[brokerId - 1]!;
      // A stopped broker's last replica still tells where its log ends.
      const end = history.replicas.get(brokerId)?.partition.log.endOffset;
      if (end === undefined || end >= highWatermark || this.#hasLostData(other)) continue;
      this.#fail(host, `${history.name} commits up to ${highWatermark}, but eligible ${other.name} ends at ${end}`);
    }
  }

  /** Checks that every in-sync replica has all committed records. */
  #checkInSyncReplicas(
    host: SimulatedHost,
    history: PartitionHistory,
    partition: Partition,
    hosts: readonly SimulatedHost[],
  ): void {
    const { leadership } = partition;
    const members = leadership?.inSync.committed ?? [];
    for (const brokerId of members) {
      if (brokerId === host.brokerId) continue;
      const other = hosts[brokerId - 1]!;
      const found = other.hasStarted ? other.replica(partition.topic, partition.partition) : undefined;
      if (found?.topicId !== partition.topicId) continue;
      // A broker that restarted is a different replica until the leader and the controller know its new epoch.
      const known = leadership?.follower(brokerId)?.brokerEpoch;
      if (known === undefined || known !== other.services?.quorum.image().brokers.get(brokerId)?.epoch) continue;
      if (found.log.endOffset >= partition.highWatermark) continue;
      this.#fail(
        host,
        `${history.name} has the high watermark ${partition.highWatermark}, but the log of in-sync ${other.name} ends at ${found.log.endOffset}`,
      );
    }
  }

  #commit(host: SimulatedHost, history: PartitionHistory, partition: Partition): void {
    const { log, highWatermark } = partition;
    const from = Math.max(history.committed.endOffset, log.localStartOffset);
    const contents: (() => string | undefined)[] = [];
    const batches = batchesBetween(log, from, highWatermark, (bytes, at) => {
      contents.push(() => {
        this.onCommit(partition, bytes, at);
        return this.transactions.add(partition.topic, partition.partition, bytes, at);
      });
    });
    // The log of a stopping broker may be closed already, although it still raises its high watermark. Another leader
    // then commits these batches.
    if ((batches.at(-1)?.last ?? from - 1) < highWatermark - 1) return;
    const { endOffset, unobserved } = history.committed;
    if (from > endOffset && partition.topic === '__share_group_state') unobserved.push({ from: endOffset, to: from });
    const violation = history.committed.append(batches, partition.state.leaderEpoch, highWatermark);
    if (violation !== undefined) this.#fail(host, violation);
    const { decisions } = this.transactions;
    for (const checkContent of contents) {
      const found = checkContent();
      if (found !== undefined) this.#fail(host, found);
    }
    if (this.transactions.decisions > decisions) this.onDecision(host);
  }

  /** Checks that a leader has all committed batches, and any other replica those below its own high watermark. */
  #checkCommittedBatches(
    host: SimulatedHost,
    history: PartitionHistory,
    replica: ReplicaState,
    partition: Partition,
  ): void {
    const { committed } = history;
    const { log } = partition;
    const isComplete = partition.isLeader && host.hasStarted && partition.state.leaderEpoch >= committed.leaderEpoch;
    const upTo = isComplete ? committed.endOffset : Math.min(partition.highWatermark, committed.endOffset);
    if (replica.verifiedEnd > log.endOffset) {
      this.#fail(host, `${history.name} was truncated to ${log.endOffset}, but ${replica.verifiedEnd} was committed`);
    }
    if (upTo <= replica.verifiedEnd) return;
    if (log.endOffset < upTo) {
      this.#fail(
        host,
        `${history.name} ends at ${log.endOffset} on its leader of epoch ${partition.state.leaderEpoch}, but is committed up to ${upTo}`,
      );
    }
    const violation = committed.findDifference(
      batchesBetween(log, Math.max(replica.verifiedEnd, log.localStartOffset), upTo),
    );
    if (violation !== undefined) this.#fail(host, violation);
    replica.verifiedEnd = upTo;
  }

  /** Applies to the topics that have had this name so far. */
  noteDeletionRequest(topic: string): void {
    for (const history of this.#partitions.values())
      history.isDeletionRequested ||= history.name.startsWith(`${topic}-`);
  }

  /** Since when a broker has been a replica of a partition. Undefined if it is none, or if the topic is deleted. */
  replicaSinceMs(topicId: string, partition: number, brokerId: number): number | undefined {
    const history = this.#partitions.get(`${topicId}/${partition}`);
    return history?.isDeleted === false && !history.isDeletionRequested
      ? history.replicasSinceMs.get(brokerId)
      : undefined;
  }

  /** Returns the committed batches of a partition. */
  committedBatchesOf(topicId: string, partition: number): readonly CommittedBatch[] {
    return this.#partitions.get(`${topicId}/${partition}`)?.committed.batches ?? [];
  }
}

function describeState(state: {
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly isr: readonly number[];
  readonly replicas: readonly number[];
}): string {
  const { leader, leaderEpoch, isr, replicas } = state;
  return `leader ${leader}, epoch ${leaderEpoch}, in sync ${isr.toSorted()}, replicas ${replicas}`;
}
