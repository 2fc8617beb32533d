/** Share partitions over real logs, with a simulated disk and clock, and a share coordinator in memory. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { isFileRegion, type ReplyPart } from '../../common/base/files/file-region.ts';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { seededRandom } from '../../common/base/random.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { batchBytes } from '../../common/records/batch.ts';
import { type BatchHeader, buildBatch } from '../../common/records/builder.ts';
import { readRecords } from '../../common/records/reader.ts';
import type { ShareGroupSettings } from '../config/share-group-settings.ts';
import type { ShareStateStore } from '../coordinator/share/share-state-store.ts';
import { Partition } from '../replication/partition.ts';
import { SOLE_REPLICA } from '../replication/sole-replica.test-support.ts';
import type { LogConfig } from '../storage/base/log-config.ts';
import { newLog, testDependencies } from '../storage/log/log.test-support.ts';
import { SimulatedDisk } from '../system/files/simulated-disk.test-support.ts';
import { Deadlines } from '../system/scheduling/deadlines.ts';
import { StateLimit } from '../system/state-limits.ts';
import type { DeadRange } from './dead-letters/dead-letters.ts';
import { Permits } from './delivery/permits.ts';
import type { AcknowledgementBatch } from './group-partition/acknowledgement-batches.ts';
import type { Demand, GroupPartition, LostJobs, Member } from './group-partition/group-partition.ts';
import { type FetchTarget, ShareFetch } from './group-partition/share-fetch.ts';
import { JobLedgers } from './jobs/job-ledgers.ts';
import { StoredOffsets } from './share/stored-offsets.test-support.ts';
import { SharePartitions } from './share-partitions.ts';

export const LOCK_MS = 30_000;
const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
const NEVER_CANCELLED = { cancelled: false, stopping: false, onCancel: () => () => undefined };
const DEFAULTS: ShareGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5000,
  assignmentIntervalMs: 1000,
  recordLockDurationMs: LOCK_MS,
  deliveryCountLimit: 5,
  maxRecordLocks: 2000,
  autoOffsetReset: { kind: 'earliest' },
  isReadCommitted: false,
  allowsRenewal: true,
  retryBackoffMs: 0,
  retryBackoffMultiplier: 2,
  queueAttempts: 5,
  isPaused: false,
  rateMax: 0,
  rateMs: 1000,
  retryBackoffMaxMs: 3_600_000,
  hasKeyOrder: false,
};

export interface Job {
  readonly partition: number;
  readonly offset: number;
  readonly deliveryCount: number;
  readonly value: string;
}

export type FetchOptions = Partial<Demand> & { readonly minBytes?: number; readonly maxWaitMs?: number };

export class TestQueue {
  readonly clock = new SimulatedClock();
  readonly sources: Partition[];
  readonly stored: StoredOffsets[];
  readonly dead: (DeadRange & { readonly partition: number })[] = [];
  readonly windowLimit = new StateLimit(64 * 2 ** 20, { clock: this.clock, logger: silentLogger });
  settings: ShareGroupSettings;
  stateEpoch = 1;
  /** The epoch of the last leader that read the state. */
  readerEpoch = 0;
  readonly warnings: string[] = [];
  writes = 0;
  /** Applies to all members. */
  keepsLocks = false;
  quota: Member['quota'];
  readonly lost: LostJobs = [];
  fetchedBytes = 0;
  readonly ledgers: JobLedgers;
  /** If set, the share coordinator returns this error. */
  storeError: ErrorCode | undefined;
  readonly #deadlines = new Deadlines(this.clock);
  readonly #partitions: SharePartitions;

  constructor(settings: Partial<ShareGroupSettings>, partitions: number, config: Partial<LogConfig>) {
    const { clock } = this;
    this.settings = { ...DEFAULTS, ...settings };
    const fileSystem = new SimulatedDisk({ random: seededRandom(1) }).boot();
    this.sources = Array.from({ length: partitions }, (_, index) => {
      const log = newLog(`/t-${index}`, config, testDependencies({ fileSystem, clock }));
      const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
      return new Partition(
        { topicId: TOPIC_ID, log, brokerId: 1, state, minInSyncReplicas: 1 },
        { ...SOLE_REPLICA, clock },
      );
    });
    this.stored = this.sources.map(() => new StoredOffsets(-1));
    const shared = {
      clock,
      replicas: { findById: (_: unknown, partition: number) => this.sources[partition]! },
      states: this.#store(),
      settingsOf: () => this.settings,
    };
    const ledgers = new JobLedgers(shared);
    const noCluster = () => assert.fail('there is no other broker');
    this.ledgers = ledgers;
    ledgers.onLoaded = (ledger) => this.#partitions.resumeDeadLetters(ledger);
    this.#partitions = new SharePartitions({
      ...shared,
      ledgers,
      permits: new Permits({
        ...shared,
        ledgers,
        random: seededRandom(1),
        image: noCluster,
        brokers: { request: noCluster },
      }),
      logger: { ...silentLogger, warn: (message) => void this.warnings.push(message) },
      windowLimit: this.windowLimit,
      deadLetters: {
        isEnabled: () => true,
        open: (_, source) => ({
          write: async (range) =>
            this.dead.push({ ...range, partition: this.sources.indexOf(source as Partition) }) > 0,
          problem: undefined,
          writtenCount: 0,
          close: () => undefined,
        }),
      },
    });
  }

  #store(): Omit<ShareStateStore, 'delete'> {
    const failure = (errorCode: ErrorCode) => ({ ok: false, errorCode, message: null }) as const;
    return {
      initialize: async ({ partition }, { startOffset }) => {
        this.stored[partition] = new StoredOffsets(startOffset);
        return { ok: true };
      },
      readSummary: async ({ partition }) =>
        this.sources[partition]!.log.config.queue !== undefined
          ? failure(ErrorCode.COORDINATOR_NOT_AVAILABLE)
          : {
              ok: true,
              stateEpoch: this.stateEpoch,
              leaderEpoch: this.readerEpoch,
              startOffset: this.stored[partition]!.startOffset,
              deliveryCompleteCount: 0,
            },
      read: async ({ partition }, leaderEpoch) => {
        if (this.storeError !== undefined) return failure(this.storeError);
        this.readerEpoch = leaderEpoch;
        const stored = this.stored[partition]!;
        return {
          ok: true,
          stateEpoch: this.stateEpoch,
          startOffset: stored.startOffset,
          stateBatches: stored.batches(),
        };
      },
      write: async ({ partition }, change) => {
        if (this.storeError !== undefined) return failure(this.storeError);
        if (change.stateEpoch < this.stateEpoch) return failure(ErrorCode.FENCED_STATE_EPOCH);
        this.writes++;
        this.stored[partition]!.write(change);
        return { ok: true };
      },
    };
  }

  member(memberId: string): Member {
    return { memberId, principal: 'User:worker', keepsLocks: this.keepsLocks, quota: this.quota };
  }

  shared(partition = 0): GroupPartition {
    const shared = this.#partitions.open('g', TOPIC_ID, partition);
    assert.ok(!('errorCode' in shared));
    return shared;
  }

  /** Appends one batch. A record's key is the part of its value before the colon. */
  add(values: readonly string[], partition = 0, header: BatchHeader = {}): void {
    const records = values.map((value) => ({
      key: value.includes(':') ? Buffer.from(value.split(':')[0]!) : null,
      value: Buffer.from(value),
      timestamp: this.clock.wallMs(),
    }));
    this.append(buildBatch({ ...header, records }), partition);
  }

  /** The batch becomes visible after its fsync, for which `settle` and `fetch` wait. */
  append(batch: Buffer, partition = 0): void {
    const source = this.sources[partition]!;
    assert.ok(source.append(batch, { origin: 'coordinator' }, 1).ok);
    source.log.writes.writeNow();
  }

  /** Runs all pending work without advancing time. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 2; quiet++) {
      await setImmediate();
      if (this.clock.endTurn()) quiet = 0;
    }
  }

  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.settle();
  }

  /** Without `maxWaitMs`, returns the jobs that the member can acquire without advancing time. */
  async fetch(memberId: string, { minBytes = 1, maxWaitMs, ...limits }: FetchOptions = {}): Promise<Job[]> {
    if (this.sources.some(({ log }) => log.committableOffset < log.endOffset)) await this.settle();
    const targets = this.sources.map(
      (_, index): FetchTarget => ({ shared: this.shared(index), acquired: undefined, error: undefined }),
    );
    const demand = {
      member: this.member(memberId),
      holdsSuspect: false,
      maxRecords: 500,
      maxBytes: 2 ** 20,
      isEmpty: true,
      takesSuspect: false,
      isExact: false,
      batchSize: 500,
      ...limits,
    };
    const wait = { minBytes, maxWaitMs: maxWaitMs ?? 1, cancellation: NEVER_CANCELLED, deadlines: this.#deadlines };
    const fetch = new ShareFetch(targets, demand, wait);
    const waiting = fetch.start();
    if (maxWaitMs === undefined) {
      await this.settle();
      fetch.cancel();
    }
    await waiting;
    for (const { acquired } of targets) {
      acquired?.onSent?.();
      this.fetchedBytes += acquired?.records.length ?? 0;
    }
    return targets.flatMap(jobsOf);
  }

  /** Acknowledges each job separately, all in one I/O batch. Returns the errors. */
  async acknowledge(
    memberId: string,
    jobs: readonly Job[],
    type: number,
    extra: Partial<AcknowledgementBatch> = {},
  ): Promise<ErrorCode[]> {
    const outcomes = jobs.map(({ partition, offset }) =>
      this.shared(partition).acknowledge(
        this.member(memberId),
        [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type], ...extra }],
        this.lost,
      ),
    );
    await this.settle();
    return (await Promise.all(outcomes)).flatMap((error) => (error === undefined ? [] : [error.errorCode]));
  }

  async disconnect(memberId: string): Promise<void> {
    for (const partition of this.sources.keys())
      this.shared(partition).releaseAll(this.member(memberId), 'disconnected');
    await this.settle();
  }

  /** A step of 2 simulates another broker having been leader in between. */
  raiseLeaderEpoch(step = 2): void {
    for (const source of this.sources) source.update({ ...source.state, leaderEpoch: source.state.leaderEpoch + step });
  }

  close(): void {
    this.#partitions.close();
    this.ledgers.close();
    for (const { log } of this.sources) log.abandon();
  }
}

function jobsOf({ acquired }: FetchTarget, partition: number): Job[] {
  if (acquired === undefined) return [];
  const bytes = bytesOf(acquired.records);
  const jobs: Job[] = [];
  for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
    for (const { offset, value } of readRecords(bytes, at)) {
      const range = acquired.ranges.find(
        ({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset,
      );
      if (range !== undefined)
        jobs.push({ partition, offset, deliveryCount: range.deliveryCount, value: String(value) });
    }
  }
  assert.equal(
    jobs.length,
    acquired.ranges.reduce((sum, range) => sum + range.lastOffset - range.firstOffset + 1, 0),
  );
  return jobs;
}

function bytesOf(part: ReplyPart): Buffer {
  if (!isFileRegion(part)) return Buffer.from(part);
  const bytes = Buffer.alloc(part.length);
  part.file.readSync(bytes, part.position);
  part.release();
  return bytes;
}
