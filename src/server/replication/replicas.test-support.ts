/** The replicas of broker 1, with real logs on a simulated disk and no other brokers. */

import assert from 'node:assert/strict';
import type { LogFields, Logger } from '../../common/base/logging/logger.ts';
import { seededRandom } from '../../common/base/random.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { testLogConfig } from '../storage/base/log-config.test-support.ts';
import { LogManager } from '../storage/directories/log-manager.ts';
import type { LogManagerOptions } from '../storage/directories/log-manager-options.ts';
import { buildRecords, finishCommit } from '../storage/log/log.test-support.ts';
import { withSchedulers } from '../storage/schedulers.ts';
import { SimulatedDisk } from '../system/files/simulated-disk.test-support.ts';
import type { IsrProposal } from './leader/isr-proposals.ts';
import type { Partition } from './partition.ts';
import type { PartitionState } from './partition-state.ts';
import { type ReplicaConfig, Replicas } from './replicas.ts';
import { SOLE_REPLICA } from './sole-replica.test-support.ts';
import { ReplicaStatistics } from './statistics.ts';
import { NO_THROTTLE } from './throttle.ts';

export const TOPIC_ID = '75rX1EzDRSu9_lw7dS6ASg';
export const OTHER_TOPIC_ID = 'qqqqqqqqSqqqqqqqqqqqqg';
export const CONFIG: ReplicaConfig = {
  log: testLogConfig,
  minInSyncReplicas: 1,
  throttledLeaders: [],
  throttledFollowers: [],
};

export const SOLE: PartitionState = {
  leader: 1,
  leaderEpoch: 3,
  partitionEpoch: 7,
  replicas: [1],
  inSyncReplicas: [1],
};
export const LEADER: PartitionState = { ...SOLE, replicas: [1, 2], inSyncReplicas: [1, 2] };
export const FOLLOWER: PartitionState = { ...LEADER, leader: 2, leaderEpoch: 4, partitionEpoch: 8 };

export function idOf(partition: number, topicId = TOPIC_ID) {
  return { topic: 't', partition, topicId };
}

export function recordingLogger() {
  const lines: LogFields[] = [];
  const at = (level: string) => (message: string, fields?: LogFields) => void lines.push({ level, message, ...fields });
  const logger: Logger = {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    with: () => logger,
  };
  return { logger, lines, logged: (pattern: RegExp) => lines.filter(({ message }) => pattern.test(String(message))) };
}

/** Advances the time, then runs until nothing more can happen. */
export async function run(clock: SimulatedClock, ms = 0): Promise<void> {
  clock.advance(ms);
  do await new Promise(setImmediate);
  while (clock.endTurn());
}

/** `isDone` becomes true when the promise resolves. */
export function track<Value>(promise: Promise<Value> | undefined) {
  assert.ok(promise, 'the caller has to wait');
  const tracked: { isDone: boolean; value?: Value } = { isDone: false };
  void promise.then((value) => Object.assign(tracked, { isDone: true, value }));
  return tracked;
}

/** Appends a batch, and waits for its write and its fsync. */
export async function append(partition: Partition, ...values: string[]): Promise<void> {
  assert.ok(partition.append(buildRecords({ values }), { origin: 'client' }, 1).ok);
  await finishCommit(partition.log);
}

export interface LogsOptions extends Partial<LogManagerOptions> {
  readonly disk?: SimulatedDisk;
}

/** After a clean shutdown, these options leave all logs unopened. */
export const LATE_OPENING: LogsOptions = {
  lateOpening: () => ({ topicIdOf: () => TOPIC_ID, mustStayOpen: () => false }),
};

export async function openLogs({ disk = new SimulatedDisk({ random: seededRandom(1) }), ...options }: LogsOptions) {
  const clock = new SimulatedClock();
  const { logger, logged } = recordingLogger();
  const logs = new LogManager(
    { directories: ['/data'], nodeId: 1, configOf: () => testLogConfig, ...options },
    withSchedulers({ fileSystem: disk.boot(), clock, logger, random: seededRandom(1) }),
  );
  await logs.open();
  return { disk, clock, logger, logged, logs };
}

export async function startReplicas(options: LogsOptions = {}, dependencies: object = {}) {
  const storage = await openLogs(options);
  const { clock, logger, logs } = storage;
  const followed = new Set<Partition>();
  const proposals: IsrProposal[] = [];
  const replicas = new Replicas({ brokerId: 1 }, {
    logs,
    clock,
    logger,
    topicLookup: {
      hasPartition: (topic: string) => topic === 't',
      topicName: (id: string) => (id === TOPIC_ID ? 't' : undefined),
    },
    environment: { ...SOLE_REPLICA, clock, proposals: { submit: (each: IsrProposal) => proposals.push(each) } },
    fetchers: { follow: (each: Partition) => followed.add(each), unfollow: (each: Partition) => followed.delete(each) },
    throttle: NO_THROTTLE,
    statistics: new ReplicaStatistics(),
    ...dependencies,
  } as never);
  /** What a listener has heard since the last `splice`. */
  const events: string[] = [];
  replicas.addListener({});
  replicas.addListener({
    onPartitionChanged: ({ partition }) => events.push(`changed ${partition}`),
    onPartitionRemoved: ({ partition }) => events.push(`removed ${partition}`),
  });
  /** The results of `logOpened`. */
  const opened: boolean[] = [];
  logs.openListeners.push((id) => opened.push(replicas.logOpened(id)));
  const updateLogs = (): void => replicas.updateLogs(() => undefined);
  return {
    ...storage,
    replicas,
    followed,
    proposals,
    events,
    opened,
    updateLogs,
    /** Hosts a partition that the controller has just assigned, without creating its log. */
    assign: (partition: number, state = SOLE) => replicas.host(idOf(partition), state, CONFIG, { isNew: true }),
    /** Hosts a partition that this broker has had before. */
    host: (partition: number, state = SOLE, config = CONFIG) =>
      replicas.host(idOf(partition), state, config, { isNew: false }),
    /** Hosts a new partition, and creates its log. */
    create(partition: number, state = SOLE, config = CONFIG): Partition {
      replicas.host(idOf(partition), state, config, { isNew: true });
      updateLogs();
      return replicas.findOpen('t', partition)!;
    },
  };
}

/** A disk after a clean shutdown. Each partition has two committed records; the logs of `lost` were removed afterwards. */
export async function diskWithLogs(count: number, { lost = [] as number[] } = {}): Promise<SimulatedDisk> {
  const { disk, clock, logs, create } = await startReplicas();
  for (let partition = 0; partition < count; partition++) await append(create(partition), 'a', 'b');
  await Promise.all([logs.close({ brokerEpoch: 5 }), run(clock)]);
  for (const partition of lost) logs.fileSystem.rename(`/data/t-${partition}`, `/t-${partition}`);
  return disk;
}
