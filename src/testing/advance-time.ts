/** Advances a test cluster's clock and makes its brokers immediately do what they would have done in that time. */

import { checked, must } from '../client/base/arguments.ts';
import { partitionName, type Timestamp } from '../common/base/units.ts';
import type { BrokerServices } from '../server/broker/services.ts';
import { expireOffsets } from '../server/coordinator/group/offsets/expiry.ts';
import { isPrepared, type Transaction } from '../server/coordinator/transaction/transaction.ts';
import type { JobLedger } from '../server/queues/jobs/job-ledger.ts';
import { timesOf } from '../server/queues/jobs/schedule-times.ts';
import type { Partition } from '../server/replication/partition.ts';
import { retainedSinceMs } from '../server/storage/logs.ts';
import { leaderOf } from './partition-bounds.ts';
import type { RecordAges } from './record-ages.ts';
import type { RunningCluster } from './running-cluster.ts';
import { until } from './until.ts';

const MAX_ADVANCE_MS = 100 * 366 * 86_400_000;
/** The limit per schedule and call. The schedule treats later times as missed during an outage. */
const MAX_SCHEDULED_JOBS = 1000;
const MAX_CATCH_UP_MS = 30_000;

const duration = must(
  'milliseconds from 0 up to 100 years',
  (value) => typeof value === 'number' && value >= 0 && value <= MAX_ADVANCE_MS,
);

export async function advanceTime(cluster: RunningCluster, ms: number): Promise<void> {
  checked('ms', ms, duration);
  cluster.checkOpen();
  await cluster.change(async () => {
    const { clock, recordAges: ages } = cluster;
    const brokers = cluster.brokers.flatMap(({ services }) => services ?? []);
    const catchUp = (problem: (broker: BrokerServices) => string | undefined | Promise<string | undefined>) =>
      until(
        async () => {
          clock.runWallTimers();
          return (await Promise.all(brokers.map(problem))).find((found) => found !== undefined);
        },
        { timeoutMs: MAX_CATCH_UP_MS, remedy: 'Start the brokers that are stopped.' },
      );
    await catchUp(loadingQueue);
    const compacted = brokers.flatMap(replicasOf).filter(isCompacted);
    const committed = new Map(
      compacted.map((each) => [each, leaderOf(cluster, each.topic, each.partition)?.highWatermark ?? 0]),
    );
    await catchUp((broker) => laggingFollower(broker, committed));

    const noteJobs = () => {
      const queues = brokers.flatMap(replicasOf).filter(({ isLeader, log }) => isLeader && log.config.queue);
      return Promise.all(queues.map((leader) => cluster.seenJobs.hasHadJob(leader)));
    };
    await noteJobs();

    // Nothing else runs until the schedules have caught up, because their timers would skip the missed times.
    const replicas = brokers.flatMap(replicasOf);
    const endMs = clock.wallMs();
    ages.endPeriod({ endMs, aheadMs: endMs - clock.unmoved.wallMs() }, replicas);
    clock.advance(Math.ceil(ms));
    const nowMs = clock.wallMs();
    // One compaction marks a tombstone, and another one removes it after delete.retention.ms.
    const markedMs = ({ log }: Partition) => Math.max(endMs, nowMs - log.config.deleteRetentionMs);
    for (const replica of replicas) rollIfOld(replica, ages, isCompacted(replica) ? markedMs(replica) : nowMs);
    const ledgers = brokers.flatMap(({ queues }) => [...queues.ledgers.loaded()]);
    for (const ledger of ledgers) addScheduledJobs(ledger, nowMs);

    await catchUp((broker) => timedOutTransaction(broker, nowMs));
    await Promise.all(ledgers.map((ledger) => ledger.committed()));
    // Retention keeps delayed records until the leader has read their copies, which takes a second round.
    for (let round = 0; round < 2; round++) {
      const ends = new Map(replicas.map((replica) => [replica, replica.highWatermark]));
      await catchUp((broker) => lateDelivery(broker, ends, nowMs));
    }
    await Promise.all(ledgers.map((ledger) => forgetOldJobs(ledger, ages, nowMs)));
    await noteJobs();
    await Promise.all(brokers.map((broker) => compact(broker, markedMs)));
    for (const replica of replicas) {
      if (isCompacted(replica)) rollIfOld(replica, ages, nowMs);
      replica.log.maintenance.applyRetention(clock.unmoved.wallMs());
      if (replica.log.config.tier !== undefined) continue;
      replica.log.maintenance.applyRetention(Infinity, expiredTo(replica, ages, nowMs));
    }
    await Promise.all(brokers.map((broker) => compact(broker, () => nowMs)));
    await Promise.all(brokers.map(expireGroups));
  });
}

function isCompacted({ log }: Partition): boolean {
  return log.config.compactPolicy;
}

/** A follower compacts only up to the high watermark that it knows, and the leader keeps its tombstones for it. */
function laggingFollower(broker: BrokerServices, committed: ReadonlyMap<Partition, number>): string | undefined {
  const lagging = replicasOf(broker).find((each) => each.highWatermark < (committed.get(each) ?? 0));
  return lagging && `a follower of ${partitionName(lagging.topic, lagging.partition)} has not caught up`;
}

async function compact(broker: BrokerServices, timeOf: (replica: Partition) => Timestamp): Promise<void> {
  const compacted = replicasOf(broker).filter(isCompacted);
  await broker.logs.cleaner?.cleanNow(new Map(compacted.map((replica) => [replica.log, timeOf(replica)])));
}

async function expireGroups({ groups }: BrokerServices): Promise<void> {
  for (const { context } of groups.states()) {
    // Any group in the shard serves as the key for writing to it.
    const [group] = context.groups.values();
    if (group === undefined) continue;
    await groups.write(
      group.groupId,
      (shard) => ({ records: expireOffsets(shard.context), reply: undefined }),
      () => undefined,
    );
  }
}

/** The internal topics need no retention or compaction in a test, and both take time. */
function replicasOf({ replicas }: BrokerServices): Partition[] {
  return [...replicas.partitions()].filter(({ topic, log }) => !topic.startsWith('__') && !log.offline);
}

function loadingQueue(broker: BrokerServices): string | undefined {
  const loaded = new Set([...broker.queues.ledgers.loaded()].map(({ source }) => source));
  const loading = replicasOf(broker).find(
    (each) => each.isLeader && each.log.config.queue && !each.policy.writeRejection && !loaded.has(each),
  );
  return loading && `queue ${partitionName(loading.topic, loading.partition)} is not loaded`;
}

/** Brokers roll an old segment on the next append, based on timestamps, but producers' clocks have not advanced. */
function rollIfOld(replica: Partition, ages: RecordAges, nowMs: Timestamp): void {
  const { log } = replica;
  const active = log.maintenance.segmentSummaries().at(-1)!;
  if (active.sizeBytes === 0) return;
  const { compactPolicy, segmentMs, minCompactionLagMs, maxCompactionLagMs } = log.config;
  const firstAgeMs = nowMs - ages.timeOf(replica, active.baseOffset, log.maintenance.firstActiveTimestamp());
  const lastAgeMs = nowMs - ages.timeOf(replica, log.endOffset - 1, active.maxTimestamp);
  // The cleaner also checks the minimum compaction lag by timestamp, so it must not see newer records.
  const isOld = compactPolicy
    ? firstAgeMs >= Math.min(segmentMs, maxCompactionLagMs) && lastAgeMs >= minCompactionLagMs
    : firstAgeMs >= segmentMs;
  if (isOld || expiredTo(replica, ages, nowMs) >= log.endOffset) log.maintenance.roll();
}

/** The end of the segments that are older than `retention.ms`. */
function expiredTo(replica: Partition, ages: RecordAges, nowMs: Timestamp): number {
  const { config, maintenance, endOffset } = replica.log;
  if (!config.deletePolicy || config.retentionMs < 0) return 0;
  const kept = maintenance
    .segmentSummaries()
    .find((each) => nowMs - ages.timeOf(replica, each.nextOffset - 1, retainedSinceMs(each)) < config.retentionMs);
  return kept?.baseOffset ?? endOffset;
}

function addScheduledJobs({ schedules }: JobLedger, nowMs: Timestamp): void {
  const due: { readonly name: string; readonly atMs: Timestamp }[] = [];
  for (const schedule of schedules.list()) {
    const next = timesOf(schedule);
    let atMs = schedule.nextMs;
    for (let count = 0; count < MAX_SCHEDULED_JOBS && atMs >= 0 && atMs <= nowMs; count++, atMs = next(atMs)) {
      due.push({ name: schedule.name, atMs });
    }
  }
  for (const { name, atMs } of due.sort((one, other) => one.atMs - other.atMs)) schedules.runAt(name, atMs);
  schedules.run();
}

async function timedOutTransaction({ transactions }: BrokerServices, nowMs: Timestamp): Promise<string | undefined> {
  const isOverdue = (each: Transaction): boolean =>
    (each.status === 'Ongoing' || isPrepared(each)) && each.startMs + each.timeoutMs < nowMs;
  const found = await transactions.list(isOverdue);
  if (typeof found === 'number') return 'the transactions are not loaded';
  return found[0] && `the transaction of ${found[0].transactionalId} is not aborted`;
}

function lateDelivery(broker: BrokerServices, ends: ReadonlyMap<Partition, number>, nowMs: Timestamp) {
  const late = replicasOf(broker).find((each) => {
    if (!each.isLeader || !each.log.config.delaysDelivery || each.policy.writeRejection !== undefined) return false;
    const { nextDueMs = Infinity, indexedTo, problem } = broker.queues.delays.waiting(each);
    // With too few replicas or behind an open transaction, the records would not have been delivered in real time
    // either.
    if (problem !== undefined) return false;
    return indexedTo < (ends.get(each) ?? 0) || (nextDueMs <= nowMs && each.lastStableOffset === each.highWatermark);
  });
  return late && `the delayed records of ${partitionName(late.topic, late.partition)} are not delivered`;
}

/** Retention keeps everything from the last job snapshot onward, so write a new snapshot if needed. */
async function forgetOldJobs(ledger: JobLedger, ages: RecordAges, nowMs: Timestamp): Promise<void> {
  const { source } = ledger;
  await ledger.index();
  ledger.maintain();
  if (!ledger.isClosed && expiredTo(source, ages, nowMs) > source.log.maintenance.retainedFrom)
    await ledger.snapshots.write();
}
