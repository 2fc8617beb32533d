/**
 * Runs a simulated cluster through a list of steps: starts it, injects faults, heals them, waits until the cluster has
 * recovered, and checks what clients saw. This class keeps track of active faults; cluster-steps.ts defines them.
 */

import type { Cluster } from '../../src/client/cluster/cluster.ts';
import { Admin } from '../../src/client/public/admin/admin.ts';
import { messageOf, SluiceError } from '../../src/common/base/errors.ts';
import type { Random } from '../../src/common/base/random.ts';
import { ZERO_UUID } from '../../src/common/base/uuid.ts';
import { electLeaders } from '../../src/common/protocol/apis/elect-leaders.ts';
import { METADATA_TOPIC } from '../../src/server/metadata/quorums/metadata-log.ts';
import { MigratingQuorum } from '../../src/server/metadata/quorums/migrating-quorum.ts';
import { latestVoters } from '../../src/server/metadata/quorums/raft/quorum-history.ts';
import { describeAnomalies } from '../cluster/checker/anomalies.ts';
import { checkHistory } from '../cluster/checker/checker.ts';
import { ClusterInvariants, InvariantViolation, type IsrExpansion } from './cluster-invariants.ts';
import { ClusterQueue } from './cluster-queue.ts';
import { ClusterWorkload } from './cluster-workload.ts';
import { ClusterWorld, type WorldOptions } from './cluster-world.ts';
import { batchesBetween } from './committed-log.ts';
import type { SimulatedHost } from './host.ts';
import { imageDigest } from './image-digest.ts';
import { NodeInvariants } from './node-invariants.ts';
import { DATA_DIRECTORY, USERS } from './node-properties.ts';
import { ReturningDisks } from './returning-disks.ts';

/** The time in which the cluster must recover after the last fault. */
const RECOVERY_TIMEOUT_MS = 60_000;
/** The operator moves the metadata to the controllers within this time. */
const MAX_CONFIRMATION_MS = 8000;
const DISK_RETURN_CHECK_MS = 20;
const UNLIMITED_BYTES = 2 ** 40;
const DISK_ERROR = /ENOSPC|EIO/;
/** The servers of the simulated ensemble, by number. */
export const ENSEMBLE_SERVERS = [0, 1, 2] as const;

export class ClusterRun {
  readonly world: ClusterWorld;
  readonly invariants: ClusterInvariants;
  readonly workload: ClusterWorkload;
  readonly queue: ClusterQueue | undefined;
  /** The client of the operator. */
  readonly operator: Cluster;
  readonly admin: Admin;
  /** Topics that are created and deleted, and that no client writes to. */
  readonly extraTopics: string[] = [];
  /** Whether an operator changes disks, options and addresses. That is the case if the cluster has a drawn layout. */
  readonly hasOperatorActions: boolean;
  faults = 0;
  /** The broker that lost unsynced data and has not caught up yet. */
  hostWithLostData: SimulatedHost | undefined;
  /** Nodes that run with an older or an empty directory during a mistake of the operator. */
  readonly hostsWithOtherData = new Set<SimulatedHost>();
  readonly #nodeInvariants: NodeInvariants;
  /** Nodes that the operator has stopped or not started yet. Nothing else starts them. */
  readonly #held: Set<SimulatedHost>;
  /** The number of faults whose end or next part is still to come. */
  #pendingFaults = 0;
  readonly #powerLosses = new Map<SimulatedHost, number>();
  readonly #supervision: Random;
  readonly #returningDisks: ReturningDisks;
  /** Called after the next event that adds a follower to an ISR. */
  #onNextIsrExpansion: ((expansion: IsrExpansion) => void) | undefined;
  /** Called after the next event in which a coordinator decides how a transaction ends. */
  #onNextDecision: ((coordinator: SimulatedHost) => void) | undefined;
  #pendingAction: (() => void) | undefined;
  readonly #restarting = new Set<SimulatedHost>();
  readonly #hostsWithDiskFault = new Set<SimulatedHost>();
  #isHealing = false;
  #pendingRequests = 0;

  constructor(options: WorldOptions) {
    this.world = new ClusterWorld(options);
    this.invariants = new ClusterInvariants({
      nowMs: () => this.world.clock.monotonicMs(),
      hasLostData: (host) => this.hostWithLostData === host || this.hostsWithOtherData.has(host),
    });
    if (options.derivesMinIsr === true) this.invariants.minInSyncReplicas = 'derived';
    this.hasOperatorActions = 'layout' in options;
    this.#nodeInvariants = new NodeInvariants(this.world, this.invariants);
    this.#held = new Set(this.world.hosts);
    this.workload = new ClusterWorkload(this.world);
    this.operator = this.world.client('op', USERS.operator);
    this.#returningDisks = new ReturningDisks(this.world);
    this.admin = new Admin(this.operator);
    this.queue = options.hasQueue === true ? new ClusterQueue(this.world, this.operator) : undefined;
    this.#supervision = this.world.randomFor('supervision');
    this.world.onServices = (host, services) => this.invariants.watch(host, services);
    this.world.afterEvent = () => this.#afterEvent();
    this.invariants.onIsrExpansion = (expansion) => {
      const callback = this.#onNextIsrExpansion;
      this.#onNextIsrExpansion = undefined;
      if (callback !== undefined && !this.#isHealing) this.#pendingAction = () => callback(expansion);
    };
    this.invariants.onDecision = (coordinator) => {
      const callback = this.#onNextDecision;
      this.#onNextDecision = undefined;
      if (callback !== undefined && !this.#isHealing) this.#pendingAction = () => callback(coordinator);
    };
  }

  #afterEvent(): void {
    const { world } = this;
    this.#nodeInvariants.check();
    this.invariants.check(world.hosts);
    this.queue?.observe();
    const pendingAction = this.#pendingAction;
    this.#pendingAction = undefined;
    pendingAction?.();
    const bug = world.trace.reportedBugs.shift();
    if (bug !== undefined && !this.#hostsWithDiskFault.has(world.hosts.find(({ name }) => name === bug.host)!)) {
      throw new InvariantViolation(`${bug.host}: ${bug.text}`);
    }
    for (const host of world.hosts) {
      this.#returningDisks.observe(host);
      if (host.isUp) continue;
      if (host.powerLosses !== (this.#powerLosses.get(host) ?? 0)) this.hostWithLostData = host;
      this.#powerLosses.set(host, host.powerLosses);
      this.#restartAfterExit(host);
    }
    const { hostWithLostData } = this;
    if (hostWithLostData?.hasStarted === true && !hostWithLostData.hasBrokenDisk && this.#isInSync(hostWithLostData)) {
      // The replaced disk has all the data by now.
      hostWithLostData.keepReplacedDisk();
      this.hostWithLostData = undefined;
    }
  }

  /** Restarts a broker that exited by itself. Fails if there was no good reason. */
  #restartAfterExit(host: SimulatedHost): void {
    if (this.#restarting.has(host) || this.#held.has(host)) return;
    if (host.failure !== undefined) {
      this.world.trace.note(host.name, `exited: ${host.failure.message}`);
      if (!this.#hostsWithDiskFault.has(host) && !isExpectedExit(host.failure) && !rejectsDisk(host))
        throw new InvariantViolation(`${host.name} exited: ${host.failure.stack}`);
    }
    this.restartLater(host, 100 + this.#supervision.below(2000));
  }

  /** Calls back after the next follower joins an ISR. A new callback replaces the previous one. */
  afterNextIsrExpansion(callback: (expansion: IsrExpansion) => void): void {
    this.#onNextIsrExpansion = callback;
  }

  /** Calls back after the next decision to commit or abort a transaction. A new callback replaces the previous one. */
  afterNextDecision(callback: (coordinator: SimulatedHost) => void): void {
    this.#onNextDecision = callback;
  }

  /** Whether the node votes if it is a controller, and is in sync in all of its partitions if it is a broker. */
  #isInSync(host: SimulatedHost): boolean {
    const { brokerId } = host;
    const image = this.#controllerImage();
    if (image === undefined || this.#lacksVote(host)) return false;
    if (!this.world.brokers.includes(host)) return true;
    for (const topic of image.topics.byName.values()) {
      for (const { replicas, isr } of topic.partitions) {
        if (replicas.includes(brokerId) && !isr.includes(brokerId)) return false;
      }
    }
    return image.brokers.get(brokerId)?.fenced === false;
  }

  /** Whether the node should be a voter of the active Raft quorum, but is none or may not vote yet. */
  #lacksVote(host: SimulatedHost): boolean {
    const leader = this.controller?.raftState;
    if (leader?.role.kind !== 'leader' || !this.world.controllers.includes(host)) return false;
    const voter = latestVoters(leader.history).find(({ id }) => id === host.brokerId);
    if (voter === undefined || host.raftState?.mayVote !== true) return true;
    if (voter.directoryId === ZERO_UUID || host === this.controller) return false;
    const replica = leader.role.replicas.get(voter.id);
    return replica?.key.directoryId !== voter.directoryId || replica.fetchedMs < host.startedMs;
  }

  #controllerImage() {
    return this.controller?.services?.quorum.image();
  }

  /** Several brokers can believe that they are the active controller. The one with the highest epoch is. */
  get controller(): SimulatedHost | undefined {
    let newest: { readonly host: SimulatedHost; readonly epoch: number } | undefined;
    for (const host of this.world.hosts) {
      const { services } = host;
      if (services?.quorum.isActiveController() !== true) continue;
      const epoch = services.quorum.controllerEpoch();
      if (newest === undefined || epoch > newest.epoch) newest = { host, epoch };
    }
    return newest?.host;
  }

  /** Runs an action after some simulated time, unless all faults are being healed by then. */
  runLater(ms: number, action: () => void): void {
    this.#pendingFaults++;
    this.world.clock.after(ms, () => {
      this.#pendingFaults--;
      if (!this.#isHealing) action();
    });
  }

  restartLater(host: SimulatedHost, ms: number): void {
    this.#restarting.add(host);
    this.world.clock.after(this.#isHealing ? 100 : ms, () => {
      if (!this.#restarting.delete(host)) return;
      this.world.trace.note('--', `start ${host.name}`);
      host.start();
    });
  }

  /** Restarts a broker with its own disk instead of the current one, as soon as the quorum survives that. */
  returnOwnDisk(host: SimulatedHost, downMs: number): void {
    if (!host.hasReplacedDisk) return;
    const { disk } = host;
    if (!this.#returningDisks.mayReturn(host)) {
      this.world.clock.after(DISK_RETURN_CHECK_MS, () => host.disk === disk && this.returnOwnDisk(host, downMs));
      return;
    }
    this.world.trace.note('--', `${host.name} gets its own disk back`);
    host.restoreOwnDisk();
    this.restartLater(host, downMs);
  }

  pick(random: Random, condition: (host: SimulatedHost) => boolean): SimulatedHost | undefined {
    const fitting = this.world.hosts.filter(condition);
    return fitting[random.below(fitting.length)];
  }

  /**
   * While one broker has lost data, the others must keep theirs: Kafka does not promise to survive the loss of two of
   * three replicas.
   */
  mayKill(host: SimulatedHost): boolean {
    return this.hostWithLostData === undefined || this.hostWithLostData === host;
  }

  /** Whether the disk can be replaced: not if it is full or broken, or the only one with the metadata. */
  mayReplaceDisk(host: SimulatedHost): boolean {
    // With ZooKeeper, the steps begin while a controller may still lack the metadata log. Two such controllers are a majority.
    const { layout, controllers } = this.world;
    const isForming = layout.nodes === 'migrating' && controllers.some((each) => each.raftState?.mayVote !== true);
    if (isForming && controllers.includes(host)) return false;
    return (
      !this.world.isSoleVoter(host) &&
      !this.#hostsWithDiskFault.has(host) &&
      !host.hasBrokenDisk &&
      !host.hasReplacedDisk
    );
  }

  /**
   * Whether the broker may lose its unsynced data: only if at least two other in-sync replicas of each partition are
   * alive.
   */
  mayLoseData(host: SimulatedHost): boolean {
    if (this.hostWithLostData !== undefined || this.world.hosts.some((each) => !each.hasStarted)) return false;
    const image = this.#controllerImage();
    if (image === undefined) return false;
    for (const topic of image.topics.byName.values()) {
      for (const { isr, replicas } of topic.partitions) {
        if (replicas.includes(host.brokerId) && isr.filter((id) => id !== host.brokerId).length < 2) return false;
      }
    }
    return true;
  }

  othersOf(host: SimulatedHost): readonly string[] {
    return this.world.hosts.filter((other) => other !== host).map(({ name }) => name);
  }

  block(from: string, to: string, forMs: number): void {
    const { network } = this.world;
    network.block(from, to);
    this.runLater(forMs, () => network.unblock(from, to));
  }

  /** The name of the active controller. */
  get controllerName(): string | undefined {
    return this.controller?.name;
  }

  /** Every operation on the disk fails, or the writes of its threads hang. Later the disk is replaced by one with only the synced data. */
  breakDisk(host: SimulatedHost, forMs: number): void {
    this.#hostsWithDiskFault.add(host);
    host.hasHangingWrites = this.world.seed % 6 === 0;
    if (!host.hasHangingWrites) host.disk.failBelow(DATA_DIRECTORY, 'EIO');
    host.hasBrokenDisk = true;
    this.world.clock.after(forMs, () => {
      host.disk.heal(DATA_DIRECTORY);
      host.hasBrokenDisk = host.hasHangingWrites = false;
      host.losePower();
      this.world.clock.after(5000, () => this.#hostsWithDiskFault.delete(host));
    });
  }

  hasDiskFault(host: SimulatedHost): boolean {
    return this.#hostsWithDiskFault.has(host);
  }

  fillDisk(host: SimulatedHost, leaveBytes: number, forMs: number): void {
    this.#hostsWithDiskFault.add(host);
    host.disk.capacityBytes = host.disk.usedBytes + leaveBytes;
    this.runLater(forMs, () => this.#freeDisk(host));
  }

  /** Only the metadata log finds no space. */
  fillMetadataDisk(host: SimulatedHost, forMs: number): void {
    const { disk } = host;
    this.#hostsWithDiskFault.add(host);
    disk.fault = (operation, path) =>
      (operation === 'write' || operation === 'create') && path.includes(METADATA_TOPIC)
        ? { code: 'ENOSPC' }
        : undefined;
    this.world.clock.after(forMs, () => {
      disk.fault = undefined;
      this.#freeDisk(host);
    });
  }

  #freeDisk(host: SimulatedHost): void {
    host.disk.capacityBytes = UNLIMITED_BYTES;
    // Operations that started while the disk was full may still fail.
    this.world.clock.after(5000, () => this.#hostsWithDiskFault.delete(host));
  }

  /** Sends a request of the operator and ignores its result. */
  sendAdminRequest(what: string, request: () => Promise<unknown>): void {
    this.#pendingRequests++;
    request().then(
      () => this.#pendingRequests--,
      (error: unknown) => {
        this.#pendingRequests--;
        this.world.trace.note('op', `${what} failed: ${describeFailure(error)}`);
      },
    );
  }

  /** Starts a node that the operator has held. From then on it is restarted if it exits. */
  startNode(host: SimulatedHost): void {
    this.#held.delete(host);
    host.start();
  }

  /** Stops nodes, and holds them until `startNode`. Those for which `isKilled` is true get SIGKILL. */
  async stopNodes(hosts: readonly SimulatedHost[], isKilled = (): boolean => false): Promise<void> {
    for (const host of hosts) {
      this.#held.add(host);
      this.#restarting.delete(host);
      if (host.hasStarted && !isKilled()) host.stop();
      else host.kill();
    }
    await this.expectSoon(`${hosts.map(({ name }) => name)} stop`, () => hosts.every(({ isUp }) => !isUp));
  }

  async expectSoon(what: string, condition: () => boolean): Promise<void> {
    if (await this.world.runUntil(condition, RECOVERY_TIMEOUT_MS)) return;
    throw new InvariantViolation(`not within ${RECOVERY_TIMEOUT_MS} ms: ${what}`);
  }

  /** Waits until all nodes run, have the same metadata and are in sync. */
  async expectRecovery({ awaitsMove = true } = {}): Promise<void> {
    const isRecovered = (): boolean => this.findUnrecovered({ awaitsMove }) === undefined;
    if (await this.world.runUntil(isRecovered, RECOVERY_TIMEOUT_MS)) return;
    if (this.#electLeadersForEmptyPartitions() && (await this.world.runUntil(isRecovered, RECOVERY_TIMEOUT_MS))) return;
    throw new InvariantViolation(
      `not recovered ${RECOVERY_TIMEOUT_MS} ms after the last fault: ${this.findUnrecovered({ awaitsMove })}`,
    );
  }

  /** Waits until all faults have ended and the cluster has recovered from them. */
  async expectCalm(): Promise<void> {
    this.#onNextDecision = undefined;
    this.#onNextIsrExpansion = undefined;
    await this.expectSoon('all faults end', () => this.#pendingFaults === 0 && this.#hostsWithDiskFault.size === 0);
    await this.expectRecovery({ awaitsMove: false });
  }

  /** Starts the clients that run all the time, and plans the move from ZooKeeper. */
  startWorkload({ hasGroup = true } = {}): void {
    const { world } = this;
    if (world.layout.nodes === 'migrating')
      world.clock.after(this.#supervision.below(MAX_CONFIRMATION_MS), () => this.#confirmMove());
    for (const host of world.hosts) host.hasWriteFaults = true;
    this.workload.startReading();
    if (hasGroup) this.workload.transactions.startProcessing();
  }

  /** Moves the metadata from ZooKeeper to the controllers. */
  #confirmMove(): void {
    const entries = { 'sluice.zookeeper.migration.confirm': 'true' };
    this.world.trace.note('--', 'confirm the move to the controllers');
    this.admin.alterConfigs([{ type: 'broker', name: '', set: entries }]).then(
      ([outcome]) => {
        if (outcome?.ok !== true) this.world.clock.after(500, () => this.#confirmMove());
      },
      () => this.world.clock.after(500, () => this.#confirmMove()),
    );
  }

  /** Heals all faults. The cluster must recover, and every acknowledged record must exist. */
  async finish(): Promise<void> {
    const { world, workload } = this;
    world.trace.note('--', 'heal');
    this.#isHealing = true;
    world.network.heal();
    for (const server of ENSEMBLE_SERVERS) {
      world.ensemble?.startServer(server);
      world.ensemble?.resumeServer(server);
    }
    for (const host of world.hosts) {
      this.returnOwnDisk(host, 0);
      host.hasWriteFaults = false;
      host.disk.capacityBytes = UNLIMITED_BYTES;
      host.disk.crashAt = Number.POSITIVE_INFINITY;
      host.resume();
      world.ensemble?.heal(host.name);
      this.#restarting.delete(host);
    }
    await this.expectRecovery();
    world.trace.note('--', 'recovered');
    await this.queue?.finish();
    const before = workload.acknowledged;
    const lines = workload.history.length;
    for (let index = 0; index < 10; index++) workload.produce();
    // Only writes with acks=all are recorded and counted, and the random producers may have sent none.
    if (workload.history.length === lines) workload.produceTo(workload.topics[0]!.name, 0);
    for (let index = 0; index < 2; index++) workload.transactions.write();
    workload.commits.commit(workload.topics[0]!.name);
    const settled = await world.runUntil(
      () =>
        workload.inFlight === 0 &&
        !workload.transactions.isBusy &&
        !workload.commits.inFlight &&
        this.#pendingRequests === 0,
      RECOVERY_TIMEOUT_MS,
    );
    if (!settled) throw new InvariantViolation('some requests never finish');
    const unprocessedInputs = await this.#finishTransactions();
    if (workload.acknowledged === before) throw new InvariantViolation('no write was acknowledged after the recovery');
    await world.runUntilSettled(workload.readAll(), RECOVERY_TIMEOUT_MS);
    const violation = await world.runUntilSettled(workload.commits.findError(), RECOVERY_TIMEOUT_MS);
    if (violation !== undefined) throw new InvariantViolation(violation);
    const isStable = await world.runUntil(() => this.findUnrecovered() === undefined, RECOVERY_TIMEOUT_MS);
    if (!isStable)
      throw new InvariantViolation(`the cluster is not stable after the recovery: ${this.findUnrecovered()}`);
    this.#checkHistory();
    // An anomaly in the history explains more.
    if (unprocessedInputs > 0)
      throw new InvariantViolation(`${unprocessedInputs} committed records are never processed`);
  }

  /** Every transaction must end. Returns the number of committed records that the group did not process in time. */
  async #finishTransactions(): Promise<number> {
    const { world, workload, invariants } = this;
    const { transactions } = workload;
    const isProcessed = await world.runUntil(() => transactions.unprocessedInputs === 0, RECOVERY_TIMEOUT_MS);
    await world.runUntilSettled(transactions.finish(), RECOVERY_TIMEOUT_MS).catch((error: unknown) => {
      if (isProcessed) throw error;
    });
    await world.runUntil(() => this.findOpenTransaction() === undefined, RECOVERY_TIMEOUT_MS);
    const violation = invariants.transactions.findMissingMarker() ?? this.findOpenTransaction();
    if (violation !== undefined) throw new InvariantViolation(violation);
    return transactions.unprocessedInputs;
  }

  findOpenTransaction(): string | undefined {
    const incomplete = this.invariants.transactions.findIncomplete();
    if (incomplete !== undefined) return incomplete;
    for (const { services } of this.world.hosts) {
      // Followers count too, because no replica leads for a moment when a preferred leader is elected.
      for (const { topic, partition, lastStableOffset, highWatermark } of services?.replicas.partitions() ?? []) {
        if (lastStableOffset < highWatermark)
          return `a transaction in ${topic}-${partition} never ends: its last stable offset is ${lastStableOffset}, its high watermark ${highWatermark}`;
      }
    }
    return undefined;
  }

  /**
   * Elects any replica for partitions that have neither a leader nor committed records. They were created while only
   * one broker ran, whose disk was then replaced, so only an operator can help. Returns false if there are none.
   */
  #electLeadersForEmptyPartitions(): boolean {
    const topicPartitions = [...(this.#controllerImage()?.topics.byName.values() ?? [])].flatMap((topic) => {
      const partitions = [...topic.partitions.keys()].filter(
        (partition) =>
          topic.partitions[partition]!.leader < 0 &&
          this.invariants.committedBatchesOf(topic.id, partition).length === 0,
      );
      return partitions.length === 0 ? [] : [{ topic: topic.name, partitions }];
    });
    if (topicPartitions.length === 0) return false;
    this.world.trace.note('--', `elect any leader for ${topicPartitions.map(({ topic }) => topic)}`);
    const body = { electionType: 1, topicPartitions, timeoutMs: 3000 };
    this.sendAdminRequest('elect', () => this.operator.call('controller', electLeaders, body));
    return true;
  }

  /** Returns what has not recovered yet, or undefined. `awaitsMove` concerns a cluster that moves from ZooKeeper. */
  findUnrecovered({ awaitsMove = true } = {}): string | undefined {
    for (const host of this.world.hosts) if (!host.hasStarted) return `${host.name} has not started`;
    for (const host of this.world.hosts) if (host.hasReplacedDisk) return `${host.name} waits for its own disk`;
    const image = this.#controllerImage();
    if (image === undefined) return 'there is no controller';
    for (const host of this.world.hosts) if (this.#lacksVote(host)) return `${host.name} is no voter`;
    for (const { name, services } of this.world.hosts) {
      const { quorum } = services!;
      if (awaitsMove && quorum instanceof MigratingQuorum && !quorum.hasMigrated) return `${name} still uses ZooKeeper`;
    }
    for (const host of this.world.hosts) {
      const { offset } = host.services!.quorum.image();
      if (offset !== image.offset) return `the metadata of ${host.name} are at ${offset}, not ${image.offset}`;
    }
    for (const topic of image.topics.byName.values()) {
      for (const [partition, state] of topic.partitions.entries()) {
        const name = `${topic.name}-${partition}`;
        if (state.leader < 0) return `${name} has no leader`;
        if (state.isr.length < state.replicas.length)
          return `${name} has replicas ${state.replicas}, but the ISR is ${state.isr}`;
        if (state.addingReplicas.length + state.removingReplicas.length > 0) return `${name} is being reassigned`;
        const ends = state.replicas.map((id) => {
          const found = this.world.host(id).replica(topic.name, partition);
          return found === undefined ? 'nothing' : `${found.log.endOffset}/${found.highWatermark}`;
        });
        if (new Set(ends).size > 1) return `${name} ends at ${ends} on ${state.replicas}`;
      }
    }
    const digest = imageDigest(image);
    const different = this.world.hosts.find(({ services }) => imageDigest(services!.quorum.image()) !== digest);
    return different === undefined ? undefined : `the metadata of ${different.name} differ`;
  }

  #checkHistory(): void {
    const { history } = this.workload;
    const at = Math.round(this.world.clock.monotonicMs() * 1000);
    for (const topic of this.workload.topics) {
      for (const host of this.world.hosts) {
        for (const partition of host.services!.replicas.partitions()) {
          if (partition.topic !== topic.name) continue;
          const { highWatermark, log } = partition;
          const batches = batchesBetween(log, log.localStartOffset, highWatermark);
          history.push({
            type: 'replica',
            at,
            partition: `${topic.name}/${partition.partition}`,
            broker: host.brokerId,
            startOffset: log.localStartOffset,
            highWatermark,
            batches: batches.map(({ base, last, epoch, crc }) => [base, last, `${epoch}/${crc}`]),
          });
        }
      }
    }
    const report = checkHistory(history);
    if (report.anomalies.length > 0)
      throw new InvariantViolation(`anomalies in the history of the clients:\n${describeAnomalies(report)}`);
  }

  close(): void {
    this.world.close();
  }
}

/** A broker must refuse to start with the disk of another broker. */
function rejectsDisk({ failure, hasReplacedDisk }: SimulatedHost): boolean {
  return hasReplacedDisk && failure instanceof SluiceError && failure.code === 'FOREIGN_LOG_DIRECTORY';
}

/** A broker exits if no ZooKeeper server answers for a long time, or if its disk fails. */
function isExpectedExit(failure: Error): boolean {
  return (
    (failure instanceof SluiceError && failure.code === 'ZOOKEEPER_UNREACHABLE') || DISK_ERROR.test(failure.message)
  );
}

/** Describes why a request of the operator failed. Only errors of the client are expected. */
function describeFailure(error: unknown): string {
  if (!(error instanceof SluiceError)) throw error;
  return messageOf(error);
}
