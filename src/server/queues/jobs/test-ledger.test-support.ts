/** A ledger over a real log, with a simulated disk and clock, and share state in memory. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { recordingLogger } from '../../../common/network/loopback.test-support.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { batchBytes } from '../../../common/records/batch.ts';
import { type BatchHeader, buildBatch } from '../../../common/records/builder.ts';
import { JOB_ID_HEADER } from '../../../common/records/job-headers.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { StoredShareState } from '../../coordinator/share/share-state-store.ts';
import { Partition } from '../../replication/partition.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import type { LogConfig, QueueConfig } from '../../storage/base/log-config.ts';
import { newLog, testDependencies } from '../../storage/log/log.test-support.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { TestQuota } from '../byte-quota.test-support.ts';
import { visitBatches } from '../delay/visit-batches.ts';
import { addJobs } from './add-jobs.ts';
import type { JobLedger } from './job-ledger.ts';
import { JobLedgers } from './job-ledgers.ts';
import type { JobChange } from './ledger-types.ts';
import { isFinished, type Table } from './table.ts';

type Options = Partial<Omit<LogConfig, 'queue'> & QueueConfig>;

const LIMITS: QueueConfig = { keepIdsMs: 0, keepFinishedMs: 3_600_000, keepFinishedJobs: 100_000, maxJobs: 5_000_000 };
const VALUE = Buffer.alloc(200);

export async function withLedger(options: Options, run: (queue: TestLedger) => Promise<void>): Promise<void> {
  const queue = new TestLedger(options);
  try {
    await queue.reload();
    await run(queue);
  } finally {
    queue.ledgers.close();
    await queue.settle(queue.source.log.close());
  }
}

export class TestLedger {
  readonly clock = new SimulatedClock();
  readonly logger = recordingLogger();
  readonly source: Partition;
  readonly ledgers: JobLedgers;
  readonly disk = {
    isFull: false,
    isAvailable: (): boolean => !this.disk.isFull,
    hasReserveFor: (): boolean => true,
    take: (): boolean => true,
    noteFull: (): void => undefined,
  };
  /** The principals that may not write. */
  readonly denied = new Set<string>();
  /** How long a schedule's owner is throttled after each write. */
  pauseMs = 0;
  ledger!: JobLedger;
  shareState: StoredShareState = { stateEpoch: 1, startOffset: -1, stateBatches: [] };
  /** The epoch of the leader that wrote the share state. */
  shareLeaderEpoch = 0;

  constructor(options: Options) {
    const { clock } = this;
    const config = { ...options, queue: { ...LIMITS, ...options }, policy: { retentionHolds: ['jobs'] } };
    const fileSystem = new SimulatedDisk({ random: seededRandom(1) }).boot();
    const log = newLog('/t-0', config, { ...testDependencies({ fileSystem, clock }), diskSpace: this.disk });
    const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
    this.source = new Partition(
      { topicId: log.topicId!, log, brokerId: 1, state, minInSyncReplicas: 1 },
      { ...SOLE_REPLICA, clock },
    );
    this.ledgers = new JobLedgers({
      logger: this.logger,
      scheduleUserOf: ({ principal }) => ({
        quota: new TestQuota(clock, () => this.pauseMs),
        mayWrite: () => !this.denied.has(principal),
      }),
      clock,
      settingsOf: (groupId) =>
        ({
          isReadCommitted: true,
          autoOffsetReset: { kind: groupId === 'latest' ? 'latest' : 'earliest' },
        }) as ShareGroupSettings,
      states: {
        read: async () => ({ ok: true, ...this.shareState }),
        readSummary: async () => ({
          ok: true,
          ...this.shareState,
          leaderEpoch: this.shareLeaderEpoch,
          deliveryCompleteCount: 0,
        }),
        write: async () => ({ ok: true }),
      },
    });
  }

  /** Runs event loop turns until `work` is done, without advancing simulated time. */
  async settle<T>(work: T | Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => {
      isDone = true;
    });
    while (this.clock.endTurn() || !isDone) await setImmediate();
    return work;
  }

  /** Advances the wall clock and runs maintenance once. */
  async pass(ms: number): Promise<void> {
    await this.settle(undefined);
    this.clock.jumpWall(ms - 1000);
    this.clock.advance(1000);
    await this.settle(undefined);
  }

  /** Reloads the ledger as a new leader would. */
  async reload(): Promise<void> {
    await this.settle(undefined);
    this.ledgers.onPartitionRemoved(this.source);
    const ledger = await this.settle(this.ledgers.of(this.source));
    assert(typeof ledger !== 'number', [...this.ledgers.problems()][0]?.failure.message);
    this.ledger = ledger;
    await this.settle(ledger.index());
  }

  async table(groupId = 't'): Promise<Table> {
    const table = await this.settle(this.ledger.table(groupId, { begins: true }));
    assert(typeof table === 'object');
    return table;
  }

  /** One record for each set of headers. */
  batchOf(jobs: readonly Record<string, unknown>[], header: BatchHeader = {}): Buffer {
    const records = jobs.map((job) => ({
      key: null,
      value: VALUE,
      timestamp: this.clock.wallMs(),
      headers: Object.entries(job).map(([key, value]) => ({ key, value: Buffer.from(String(value)) })),
    }));
    return buildBatch({ ...header, records });
  }

  /** Returns the first offset. */
  async append(batch: Buffer): Promise<number> {
    const outcome = await this.settle(this.source.append(batch, { origin: 'coordinator' }, 1));
    assert(outcome.ok);
    return outcome.firstOffset;
  }

  /** Returns the error code or the offsets. Each duplicate's offset is wrapped in an array. */
  add(ids: readonly string[], retryAgeMs = 0) {
    const records = this.batchOf(ids.map((id) => ({ [JOB_ID_HEADER]: id })));
    const jobs = addJobs(this.ledger, { records, probeIds: [], retryAgeMs });
    return this.settle(
      Array.isArray(jobs) ? jobs.map(({ offset, isDuplicate }) => (isDuplicate ? [offset] : offset)) : jobs.errorCode,
    );
  }

  async finish(offsets: readonly number[], change: Partial<JobChange> = {}): Promise<void> {
    const table = await this.table();
    const done = { state: JobState.done, attempts: 1, losses: 0, timeMs: this.clock.wallMs(), ...change };
    for (const offset of offsets) table.change(offset, done);
    await this.settle(this.ledger.committed());
  }

  async unfinished(groupId = 't'): Promise<number[]> {
    return [...(await this.table(groupId)).rows(0)]
      .filter(({ state }) => !isFinished(state))
      .map(({ offset }) => offset);
  }

  batches(): Buffer[] {
    const all: Buffer[] = [];
    const upTo = this.source.highWatermark;
    for (let from = 0; from < upTo;) {
      from = visitBatches(
        this.source,
        { from, upTo, skipsAborted: false },
        (bytes, at) => all.push(Buffer.from(bytes.subarray(at, at + batchBytes(bytes, at)))) > 0,
      );
    }
    return all;
  }
}
