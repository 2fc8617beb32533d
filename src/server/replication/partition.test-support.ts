/** A partition of broker 1 on a simulated disk. Tests play the controller, the followers and the clients. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { seededRandom } from '../../common/base/random.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { buildMarker } from '../../common/records/transaction-marker.ts';
import type { LogConfig } from '../storage/base/log-config.ts';
import { buildRecords, FIRST_TIMESTAMP, newLog, preload, testDependencies } from '../storage/log/log.test-support.ts';
import { Log } from '../storage/log/log.ts';
import { SimulatedDisk } from '../system/files/simulated-disk.test-support.ts';
import { BusyFollowers } from './leader/busy-followers.ts';
import type { IsrProposal } from './leader/isr-proposals.ts';
import type { LeaderEnvironment } from './leader/leadership.ts';
import { Partition, type PartitionOptions } from './partition.ts';
import type { PartitionState } from './partition-state.ts';
import { releaseAll } from './reads/fetch-partitions.ts';
import type { FetchParams, PartitionFetch, ReadLimits } from './reads/partition-fetch.ts';

export const LAG_TIME_MAX_MS = 10_000;
export const SILENCE_MAX_MS = 2000;
export const ONE_RECORD_BYTES = buildRecords({ values: ['v'] }).length;
export const SOLE_LEADER = { replicas: [1], inSyncReplicas: [1] };
const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';

export const oneRecord = (spec = {}): Buffer => buildRecords({ values: ['v'], ...spec });
export const marker = (producerId: number, committed = true): Buffer =>
  buildMarker({ producerId, producerEpoch: 0, committed, coordinatorEpoch: 0 }, FIRST_TIMESTAMP);
export const errorOf = (outcome): ErrorCode => outcome.errorCode ?? ErrorCode.NONE;

export function fetchAt(offset: number, fields: Partial<PartitionFetch> = {}): PartitionFetch {
  const ids = { topic: 't', topicId: TOPIC_ID, partition: 0 };
  return {
    ...ids,
    offset,
    maxBytes: 10_000,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: 0,
    ...fields,
  };
}

interface ReplicaSetup extends Partial<Omit<PartitionOptions, 'state'>> {
  /** By default, broker 1 leads in epoch 3 and broker 2 is an in-sync follower. */
  readonly state?: Partial<PartitionState>;
  readonly config?: Partial<LogConfig>;
  /** The leader epoch of each record that is already in the log. */
  readonly recordEpochs?: readonly number[];
  readonly prepareLog?: (log: Log) => void;
  readonly environment?: Partial<LeaderEnvironment>;
}

interface ReadSetup extends Partial<PartitionFetch> {
  readonly params?: Partial<FetchParams>;
  readonly limits?: Partial<ReadLimits>;
}

export class TestReplica {
  readonly clock = new SimulatedClock();
  readonly disk = new SimulatedDisk({ random: seededRandom(1) });
  readonly busyFollowers = new BusyFollowers();
  readonly proposals: IsrProposal[] = [];
  readonly fencedBrokers = new Set<number>();
  readonly partition: Partition;
  readonly #fileSystem = this.disk.boot();

  constructor({ state, config, recordEpochs = [], prepareLog, environment, ...options }: ReplicaSetup = {}) {
    const log = this.createLog('/t-0', recordEpochs, config);
    prepareLog?.(log);
    const initial = {
      leader: 1,
      leaderEpoch: 3,
      partitionEpoch: 7,
      replicas: [1, 2],
      inSyncReplicas: [1, 2],
      ...state,
    };
    this.partition = new Partition(
      { topicId: TOPIC_ID, log, brokerId: 1, state: initial, minInSyncReplicas: 1, ...options },
      {
        clock: this.clock,
        logger: silentLogger,
        lagTimeMaxMs: () => LAG_TIME_MAX_MS,
        silenceMaxMs: () => SILENCE_MAX_MS,
        busyFollowers: this.busyFollowers,
        proposals: { submit: (proposal) => void this.proposals.push(proposal) },
        brokers: {
          localBrokerEpoch: () => 10,
          epochOf: (id) => 10 * id,
          isActive: (id) => !this.fencedBrokers.has(id),
        },
        ...environment,
      },
    );
  }

  get log(): Log {
    return this.partition.log;
  }

  get commits() {
    return this.partition.commits;
  }

  get reader() {
    return this.partition.reader;
  }

  get proposedIsrs(): number[][] {
    return this.proposals.map(({ members }) => members.map(({ brokerId }) => brokerId));
  }

  createLog(directory: string, recordEpochs: readonly number[], config: Partial<LogConfig> = {}): Log {
    const log = newLog(directory, config, testDependencies({ fileSystem: this.#fileSystem, clock: this.clock }));
    const batches = recordEpochs.map((leaderEpoch, baseOffset) => oneRecord({ baseOffset, leaderEpoch }));
    preload(log, batches);
    log.hosting.listeners.writeStartOffset = async () => true;
    return log;
  }

  /** The controller changes the partition. */
  update(change: Partial<PartitionState>): void {
    const { state } = this.partition;
    this.partition.update({ ...state, partitionEpoch: state.partitionEpoch + 1, ...change });
  }

  elect(leader: number, change: Partial<PartitionState> = {}): void {
    this.update({ leader, leaderEpoch: this.partition.state.leaderEpoch + 1, ...change });
  }

  /** The controller accepts the latest proposal. */
  commitProposal(): void {
    const { leaderEpoch, partitionEpoch, settle } = this.proposals.at(-1)!;
    const inSyncReplicas = this.proposedIsrs.at(-1)!;
    settle({ errorCode: ErrorCode.NONE, leaderEpoch, partitionEpoch: partitionEpoch + 1, inSyncReplicas });
  }

  /** Appends a batch, whose write is then pending. */
  stage(batch = oneRecord(), { acks = -1, origin = 'client' } = {}) {
    return this.partition.append(batch, { origin }, acks);
  }

  /** Appends a batch, and waits for its write and its fsync. */
  async produce(batch = oneRecord(), options = {}) {
    const outcome = this.stage(batch, options);
    this.log.writes.writeNow();
    await this.settle();
    return outcome;
  }

  consume(offset: number, { params, limits, ...fetch }: ReadSetup = {}) {
    const result = this.partition.read(
      fetchAt(offset, fetch),
      { minBytes: 1, maxBytes: 10_000, maxWaitMs: 0, isolation: 'read_uncommitted', ...params },
      { maxBytes: 10_000, minOneBatch: true, isRetry: false, allowsCopy: false, ...limits },
    );
    releaseAll([result]);
    return result;
  }

  followerFetch(offset: number, { brokerId = 2, brokerEpoch = 10 * brokerId, ...setup } = {}) {
    return this.consume(offset, { ...setup, params: { follower: { brokerId, brokerEpoch } } });
  }

  /** Lets pending writes, flushes and promises finish. */
  async settle(): Promise<void> {
    do await nextTurn();
    while (this.clock.endTurn());
  }

  failLog(): void {
    Log.partsOf(this.log).health.fail(new Error('the disk is broken'), 'append');
  }

  fillDisk(): void {
    this.disk.capacityBytes = this.disk.usedBytes;
  }

  /** Collects the byte counts that a waiting fetch is notified of. */
  wakeUps(options?: { readonly uncommitted: boolean }): number[] {
    const seen: number[] = [];
    this.reader.onReadable((bytes) => seen.push(bytes), options);
    return seen;
  }

  /** Whether `action` brings the partition back to the periodic tasks that let it rest. */
  reportsChange(action: () => unknown): boolean {
    let hasChanged = false;
    this.reader.onNextChange(() => {
      hasChanged = true;
    });
    action();
    return hasChanged;
  }

  /** Starts a wait like that of a producer, and collects its outcomes. */
  waitFor(event: 'awaitWrite' | 'awaitCommit', requiredOffset: number): ErrorCode[] {
    const outcomes: ErrorCode[] = [];
    this.commits[event]({ requiredOffset, settle: (errorCode) => outcomes.push(errorCode) });
    return outcomes;
  }
}
