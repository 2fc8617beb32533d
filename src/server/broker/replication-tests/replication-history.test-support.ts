/**
 * Runs random steps on a cluster: appends, failures and repairs. Checks invariants after every step. At the end it repairs the
 * cluster, and checks that all replicas have the same records and that no acknowledged one is missing.
 */
import assert from 'node:assert/strict';
import type { BrokerId } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Log } from '../../storage/log/log.ts';
import { ReplicationCluster, recordsOf, TOPIC, TOPIC_ID } from './replication-cluster.test-support.ts';

const PARTITIONS = 2;
/** The controller fences a broker that it cannot reach for this time. */
const SESSION_MS = 1500;

export interface HistoryReport {
  readonly acknowledged: number;
  readonly failed: number;
  readonly kills: number;
  readonly elections: number;
}

interface Acknowledged {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

export class ReplicationHistory {
  readonly cluster: ReplicationCluster;
  readonly #acknowledged: Acknowledged[] = [];
  /** For each partition, the committed values by offset. */
  readonly #committed: Map<number, string>[] = Array.from({ length: PARTITIONS }, () => new Map());
  /** The end of the checked offsets. The key changes with every truncation of a log. */
  readonly #checkedEnd = new Map<string, number>();
  readonly #leaders = new Map<string, BrokerId>();
  readonly #unreachableSince = new Map<BrokerId, number>();
  /** The last high watermark of each leader epoch. */
  readonly #highWatermarks = new Map<string, number>();
  #pending = 0;
  #values = 0;
  #failed = 0;
  #kills = 0;

  /** Every third seed flushes every record. Every fourth seed uses two fetchers for each leader. */
  static async create(seed: number): Promise<ReplicationHistory> {
    const flushes = seed % 3 === 0 ? {} : { 'flush.messages': '9223372036854775807' };
    const configs = { 'min.insync.replicas': 2, 'internal.segment.bytes': 1500, ...flushes };
    const overrides = { 'num.replica.fetchers': seed % 4 === 0 ? '2' : '1' };
    const holdsDisks = seed % 3 === 0;
    return new ReplicationHistory(
      await ReplicationCluster.create({ seed, partitions: PARTITIONS, configs, overrides, holdsDisks }),
    );
  }

  constructor(cluster: ReplicationCluster) {
    this.cluster = cluster;
  }

  async run(steps: number): Promise<HistoryReport> {
    for (let step = 0; step < steps; step++) {
      await this.#step();
      await this.#runFor(1 + this.cluster.random.below(120));
      this.#check();
    }
    await this.#healAndCompare();
    return {
      acknowledged: this.#acknowledged.length,
      failed: this.#failed,
      kills: this.#kills,
      elections: this.cluster.state(0).leaderEpoch + this.cluster.state(1).leaderEpoch,
    };
  }

  async #runFor(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 5) {
      await this.cluster.run(5);
      this.#killWithoutDirectory();
      this.#watchSessions();
    }
  }

  #pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.cluster.random.below(Math.max(1, items.length))];
  }

  async #step(): Promise<void> {
    const { cluster } = this;
    const up = [...cluster.nodes.keys()];
    const down = cluster.brokerIds.filter((id) => !cluster.nodes.has(id));
    const kind = cluster.random.below(100);
    if (kind < 52) this.#produce();
    else if (kind < 54) this.#deleteRecords();
    else if (kind < 57) this.#reassign();
    else if (kind < 60) this.#fillDisk();
    else if (kind < 64) this.#kill(this.#pick(up));
    else if (kind < 75) await this.#start(this.#pick(down));
    else if (kind < 79) this.#pause(this.#pick(up));
    else if (kind < 84) for (const node of cluster.nodes.values()) node.clock.resume();
    else if (kind < 88) this.#cut();
    else if (kind < 93) cluster.heal();
    else if (kind < 96) this.#elect();
    else if (kind < 98) cluster.metadataDelayMs = [0, 5, 50, 600][cluster.random.below(4)]!;
    else cluster.delayMs = [1, 2, 20, 100][cluster.random.below(4)]!;
  }

  #produce(): void {
    const { cluster } = this;
    const partition = cluster.random.below(PARTITIONS);
    const { leader } = cluster.state(partition);
    // A client may not know the new leader.
    const to = cluster.random.below(5) === 0 ? this.#pick(cluster.brokerIds)! : leader;
    if (to < 0) return;
    const count = 1 + cluster.random.below(3);
    const values = Array.from({ length: count }, () => `v${++this.#values}:${'x'.repeat(cluster.random.below(200))}`);
    const acks = cluster.random.below(5) === 0 ? 1 : -1;
    this.#pending++;
    void cluster
      .produce(to, values, { acks, partition, timeoutMs: 200 + cluster.random.below(3000) })
      .then(({ errorCode, baseOffset }) => {
        if (errorCode !== ErrorCode.NONE) this.#failed++;
        if (errorCode !== ErrorCode.NONE || acks === 1) return;
        let offset = baseOffset;
        for (const value of values) this.#acknowledged.push({ partition, offset: offset++, value });
      })
      .catch(() => {
        this.#failed++;
      })
      .finally(() => {
        this.#pending--;
      });
  }

  #kill(id: BrokerId | undefined): void {
    if (id === undefined) return;
    const { cluster } = this;
    this.#kills++;
    // If the last in-sync replica loses power, records can be lost. Replication does not protect against that.
    const others = [0, 1].every((index) => cluster.state(index).isr.some((member) => member !== id));
    const losesPower = others && cluster.random.below(3) === 0;
    cluster.kill(id, { losesPower });
    // Fence the broker at once. Otherwise it could become the last in-sync replica without its records.
    if (losesPower) cluster.controller.fence(id);
    const detectedMs = 10 + cluster.random.below(1000);
    const { epoch } = cluster.controller.image.brokers.get(id)!;
    cluster.clock.after(detectedMs, () => {
      if (cluster.controller.image.brokers.get(id)?.epoch === epoch) cluster.controller.fence(id);
    });
  }

  async #start(id: BrokerId | undefined): Promise<void> {
    if (id === undefined || this.cluster.nodes.has(id)) return;
    // A broker does not start with a full disk.
    this.cluster.disks.get(id)!.capacityBytes = 2 ** 40;
    await this.cluster.start(id);
    this.#unreachableSince.delete(id);
  }

  #pause(id: BrokerId | undefined): void {
    if (id !== undefined) this.cluster.nodes.get(id)!.clock.pause();
  }

  #cut(): void {
    const { cluster } = this;
    const id = this.#pick(cluster.brokerIds)!;
    const other = this.#pick(cluster.brokerIds.filter((one) => one !== id))!;
    switch (cluster.random.below(3)) {
      case 0:
        cluster.isolate(id);
        break;
      case 1:
        cluster.cut(id, other);
        cluster.cut(other, id);
        break;
      default:
        cluster.cut(id, other);
    }
  }

  #deleteRecords(): void {
    const index = this.cluster.random.below(PARTITIONS);
    const { leader } = this.cluster.state(index);
    if (!this.cluster.nodes.has(leader)) return;
    const partition = this.cluster.partition(leader, index);
    if (partition.log.failure !== undefined) return;
    partition.log.maintenance.advanceStartOffset(this.cluster.random.below(partition.highWatermark + 1));
    partition.log.maintenance.applyRetention(this.cluster.clock.wallMs());
  }

  /** Removes one of three in-sync replicas, or adds a missing one. */
  #reassign(): void {
    const { cluster } = this;
    const index = cluster.random.below(PARTITIONS);
    const { replicas, isr, leader } = cluster.state(index);
    const missing = cluster.brokerIds.filter((id) => !replicas.includes(id));
    if (missing.length > 0) cluster.controller.change(TOPIC_ID, index, { replicas: [...replicas, ...missing] });
    else if (isr.length === cluster.brokerIds.length) {
      const removed = this.#pick(replicas.filter((id) => id !== leader));
      const stays = (id: BrokerId): boolean => id !== removed;
      cluster.controller.change(TOPIC_ID, index, { replicas: replicas.filter(stays), isr: isr.filter(stays) });
    }
  }

  /** Fills one disk, or makes space on all of them. */
  #fillDisk(): void {
    const full = this.cluster.random.below(2) === 0 ? this.#pick(this.cluster.brokerIds) : undefined;
    for (const [id, disk] of this.cluster.disks) {
      disk.capacityBytes = id === full ? disk.usedBytes + this.cluster.random.below(2000) : 2 ** 40;
    }
  }

  #elect(): void {
    const partition = this.cluster.random.below(PARTITIONS);
    const { isr, leader } = this.cluster.state(partition);
    const next = this.#pick(isr.filter((id) => id !== leader));
    const active = next !== undefined && this.cluster.controller.image.brokers.get(next)?.fenced === false;
    if (leader >= 0 && active) this.cluster.controller.elect(TOPIC_ID, partition, next);
  }

  /** A broker stops when all its log directories have failed. */
  #killWithoutDirectory(): void {
    for (const [id, node] of this.cluster.nodes) {
      if (node.logs.directories().some(({ online }) => online)) continue;
      this.cluster.kill(id);
      this.cluster.controller.fence(id);
    }
  }

  /** Fences brokers that the controller cannot reach, and unfences the others. */
  #watchSessions(): void {
    const { cluster } = this;
    const nowMs = cluster.clock.monotonicMs();
    for (const node of cluster.nodes.values()) {
      const id = node.brokerId;
      const { fenced } = cluster.controller.image.brokers.get(id)!;
      const reachable = !node.clock.isPaused && !cluster.isCut(id);
      if (reachable) {
        this.#unreachableSince.delete(id);
        if (fenced) cluster.controller.unfence(id);
        continue;
      }
      const since = this.#unreachableSince.get(id) ?? nowMs;
      this.#unreachableSince.set(id, since);
      if (!fenced && nowMs - since > SESSION_MS) cluster.controller.fence(id);
    }
  }

  /** Checks the invariants of all partitions. */
  #check(): void {
    for (const [id, node] of this.cluster.nodes) {
      for (let index = 0; index < PARTITIONS; index++) {
        const partition = node.replication.replicas.find(TOPIC, index);
        if (typeof partition === 'number') continue;
        const { highWatermark, log, isLeader } = partition;
        assert.ok(highWatermark <= log.endOffset, `broker ${id}: high watermark ${highWatermark} of ${log.endOffset}`);
        const key = `${node.brokerEpoch}/${index}`;
        this.#checkCommitted(id, index, `${key}#${log.directory}`);
        if (!isLeader) continue;
        const { leaderEpoch } = partition.state;
        const known = this.#leaders.get(`${index}/${leaderEpoch}`);
        assert.ok(known === undefined || known === id, `two leaders of ${index} in epoch ${leaderEpoch}`);
        this.#leaders.set(`${index}/${leaderEpoch}`, id);
        const leadership = `${key}/${leaderEpoch}`;
        const before = this.#highWatermarks.get(leadership) ?? 0;
        assert.ok(highWatermark >= before, `the high watermark of a leader fell from ${before} to ${highWatermark}`);
        this.#highWatermarks.set(leadership, highWatermark);
      }
    }
  }

  /** Consumers must never see two different records with the same offset. */
  #checkCommitted(id: BrokerId, index: number, key: string): void {
    const { log, highWatermark } = this.cluster.partition(id, index);
    const checkedKey = `${key}#${Log.partsOf(log).offsets.truncations}`;
    const from = Math.max(this.#checkedEnd.get(checkedKey) ?? 0, log.startOffset);
    if (from >= highWatermark) return;
    const committed = this.#committed[index]!;
    for (const { offset, value } of recordsOf(log, from, highWatermark)) {
      const known = committed.get(offset);
      assert.ok(
        known === undefined || known === value,
        `broker ${id}, ${index}@${offset}: ${value}, but it was ${known}`,
      );
      committed.set(offset, value);
    }
    this.#checkedEnd.set(checkedKey, highWatermark);
  }

  async #healAndCompare(): Promise<void> {
    const { cluster } = this;
    cluster.heal();
    for (const disk of cluster.disks.values()) disk.capacityBytes = 2 ** 40;
    for (let index = 0; index < PARTITIONS; index++) {
      const { replicas } = cluster.state(index);
      const missing = cluster.brokerIds.filter((id) => !replicas.includes(id));
      if (missing.length > 0) cluster.controller.change(TOPIC_ID, index, { replicas: [...replicas, ...missing] });
    }
    cluster.delayMs = 2;
    cluster.metadataDelayMs = 5;
    for (const node of cluster.nodes.values()) node.clock.resume();
    this.#killWithoutDirectory();
    for (const id of cluster.brokerIds) await this.#start(cluster.nodes.has(id) ? undefined : id);
    this.#watchSessions();
    const healed = (): boolean => {
      this.#watchSessions();
      return [0, 1].every((index) => cluster.state(index).isr.length === cluster.brokerIds.length);
    };
    await cluster.until(healed, 'all replicas are in sync again', 30_000);
    await cluster.run(1000);
    for (let index = 0; index < PARTITIONS; index++) {
      const response = await cluster.finish(
        cluster.produce(cluster.state(index).leader, [`last${index}`], { partition: index }),
      );
      assert.equal(response.errorCode, ErrorCode.NONE);
    }
    await cluster.until(() => this.#pending === 0, 'every producer has its response');
    await cluster.run(1000);
    this.#check();
    for (let index = 0; index < PARTITIONS; index++) this.#compare(index);
  }

  #compare(index: number): void {
    const { cluster } = this;
    const { leader } = cluster.state(index);
    // Replicas may have followed the log start offset of a previous leader, which the current leader does not know.
    const startOffset = Math.max(...cluster.brokerIds.map((id) => cluster.log(id, index).startOffset));
    const records = recordsOf(cluster.log(leader, index), startOffset);
    for (const id of cluster.brokerIds) {
      const log = cluster.log(id, index);
      assert.deepEqual(
        recordsOf(log, startOffset),
        records,
        `partition ${index}: broker ${id} has the records of leader ${leader}`,
      );
      assert.equal(log.highWatermark, cluster.log(leader, index).endOffset);
    }
    const byOffset = new Map(records.map(({ offset, value }) => [offset, value]));
    for (const { partition, offset, value } of this.#acknowledged) {
      if (partition === index && offset >= startOffset)
        assert.equal(byOffset.get(offset), value, `${index}@${offset} was acknowledged`);
    }
    for (const [offset, value] of this.#committed[index]!) {
      if (offset >= startOffset) assert.equal(byOffset.get(offset), value, `${index}@${offset} was committed`);
    }
    assert.equal(new Set(records.map(({ value }) => value)).size, records.length, 'no value is duplicated');
  }
}
