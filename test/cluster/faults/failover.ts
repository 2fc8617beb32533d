/**
 * Injects a single fault into a healthy cluster and measures the longest gap in acknowledged writes that follows. Each
 * function heals the cluster before it returns.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Broker } from '../../harness/cluster/broker.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { PartitionInfo } from '../../harness/cluster/cluster-view.ts';
import { monotonicMicroseconds } from '../workload/recorder.ts';
import type { Workload } from '../workload/workload.ts';

const WRITES_TIMEOUT_MS = 60_000;
const IN_SYNC_TIMEOUT_MS = 90_000;
/** A gap can start a little later than the fault. */
const SETTLE_MS = 1000;
const SUSPEND_MS = 5000;

export interface FailoverMeasurement {
  readonly gapMs: number;
  /** The longest gap of partitions that the broker did not lead. */
  readonly othersGapMs: number;
  /** The broker that got the fault. */
  readonly broker: number;
}

interface LoadedCluster {
  readonly cluster: Cluster;
  readonly workload: Workload;
}

/** Kills the leader of `partition` with SIGKILL. */
export async function killLeader(fixture: LoadedCluster, partition: number): Promise<FailoverMeasurement> {
  const victim = await leaderOf(fixture, partition);
  return measureFailover(fixture, victim, async () => {
    await victim.kill();
    return () => fixture.cluster.startBroker(victim);
  });
}

export async function killController(fixture: LoadedCluster): Promise<FailoverMeasurement> {
  const victim = await controllerOf(fixture);
  return measureFailover(fixture, victim, async () => {
    await victim.kill();
    return () => fixture.cluster.startBroker(victim);
  });
}

/** Stops the leader with SIGTERM. `stopMs` is the time until the process exits. */
export async function terminateLeader(
  fixture: LoadedCluster,
  partition: number,
): Promise<FailoverMeasurement & { readonly stopMs: number }> {
  const victim = await leaderOf(fixture, partition);
  let stopMs = 0;
  const measurement = await measureFailover(fixture, victim, async () => {
    const { tookMs, wasKilled } = await victim.stop();
    if (wasKilled) throw new Error(`broker ${victim.id} did not exit after SIGTERM:\n${victim.outputTail()}`);
    stopMs = tookMs;
    return () => fixture.cluster.startBroker(victim);
  });
  return { ...measurement, stopMs };
}

/** Suspends a follower that is not the controller. Its leaders have to wait until they remove it from the ISR. */
export async function suspendFollower(fixture: LoadedCluster, partition: number): Promise<FailoverMeasurement> {
  const { leader, replicas } = await partitionOf(fixture, partition);
  const controller = await controllerOf(fixture);
  const follower = replicas.find((replica) => replica !== leader && replica !== controller.id);
  return suspend(fixture, fixture.cluster.broker(follower!));
}

/** Suspends the controller. Another broker takes over when the session of the suspended one expires. */
export async function suspendController(fixture: LoadedCluster): Promise<FailoverMeasurement> {
  return suspend(fixture, await controllerOf(fixture));
}

async function suspend(fixture: LoadedCluster, victim: Broker): Promise<FailoverMeasurement> {
  return measureFailover(fixture, victim, async () => {
    victim.suspend();
    await sleep(SUSPEND_MS);
    return async () => victim.resume();
  });
}

/** `injectFault` returns the function that heals the fault. */
async function measureFailover(
  { cluster, workload }: LoadedCluster,
  victim: Broker,
  injectFault: () => Promise<() => Promise<void>>,
): Promise<FailoverMeasurement> {
  const { topic } = workload.options;
  const view = await cluster.view(topic);
  const led = (view?.partitions ?? []).filter(({ leader }) => leader === victim.id).map(({ partition }) => partition);
  const others = workload.partitions.filter((partition) => !led.includes(partition));
  workload.recorder.note('measureFailover fault', { broker: victim.id });
  const from = monotonicMicroseconds();
  const heal = await injectFault();
  await workload.waitForWrites(WRITES_TIMEOUT_MS);
  await sleep(SETTLE_MS);
  const to = monotonicMicroseconds();
  const gapMs = workload.progress.longestGapMs(from, to, led);
  const othersGapMs = workload.progress.longestGapMs(from, to, others);
  await heal();
  await cluster.waitUntilInSync(topic, IN_SYNC_TIMEOUT_MS);
  await workload.waitForWrites(WRITES_TIMEOUT_MS);
  return { gapMs, othersGapMs, broker: victim.id };
}

async function partitionOf({ cluster, workload }: LoadedCluster, partition: number): Promise<PartitionInfo> {
  const view = await cluster.view(workload.options.topic);
  const found = view?.partitions.find((each) => each.partition === partition && each.leader >= 0);
  if (found === undefined) throw new Error(`partition ${partition} has no leader`);
  return found;
}

async function leaderOf(fixture: LoadedCluster, partition: number): Promise<Broker> {
  return fixture.cluster.broker((await partitionOf(fixture, partition)).leader);
}

async function controllerOf({ cluster, workload }: LoadedCluster): Promise<Broker> {
  // Writes do not wait for a dedicated controller, so the election after the last fault may not be over.
  await cluster.waitUntilVoting();
  const view = await cluster.view(workload.options.topic);
  if (view === undefined) throw new Error('no broker answers');
  return cluster.broker(view.controller);
}

/** Describes durations in ms. */
export function distribution(durations: readonly number[]): string {
  const sorted = durations.toSorted((left, right) => left - right);
  const at = (share: number): string =>
    (sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0).toFixed(0);
  return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, of ${sorted.length}`;
}
