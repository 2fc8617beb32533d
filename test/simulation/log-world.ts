/**
 * The logs of a broker on a simulated disk and clock, with a model for each partition. It starts, stops and crashes the
 * log manager, and compares the readable records with the model. log-steps.ts defines the operations in between.
 */

import assert from 'node:assert/strict';
import { silentLogger } from '../../src/common/base/logging/logger.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import * as batch from '../../src/common/records/batch.ts';
import { ControlType, controlTypeAt } from '../../src/common/records/control.ts';
import { crc32c } from '../../src/common/records/crc32c.ts';
import { openRecords } from '../../src/common/records/reader.ts';
import { testLogConfig } from '../../src/server/storage/base/log-config.test-support.ts';
import type { LogConfig } from '../../src/server/storage/base/log-config.ts';
import { defaultCleanerSettings } from '../../src/server/storage/cleaner/log-cleaner.ts';
import { LogManager } from '../../src/server/storage/directories/log-manager.ts';
import { Log } from '../../src/server/storage/log/log.ts';
import { withSchedulers } from '../../src/server/storage/schedulers.ts';
import { simulatedWriteThreads } from '../../src/server/system/file-threads/simulated-write-thread.test-support.ts';
import { type CrashMode, SimulatedDisk } from '../../src/server/system/files/simulated-disk.test-support.ts';
import { type LogState, type ModelBatch, PartitionModel } from './partition-model.ts';
import { SimulatedProcess } from './process.ts';

export const DIRECTORIES = ['/a', '/b'] as const;
const TOPIC_IDS = ['ckhF3xLEQsqTd6aJf9KTaQ', 'dkhF3xLEQsqTd6aJf9KTaQ', 'ekhF3xLEQsqTd6aJf9KTaQ'];
/** Longer than any simulation, so that producers expire only by deletion of their batches. */
const NEVER_MS = 2 ** 50;
/** The capacity of a disk that is not full. */
export const UNLIMITED_BYTES = 2 ** 40;
/** An operation that needs more turns never finishes. */
const MAX_TURNS = 10_000;
const MAX_SETTLING_TURNS = 200;

export interface WorldOptions {
  readonly seed: number;
  readonly mode: CrashMode;
  readonly partitions: number;
}

export interface WorldPartition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: string;
  config: LogConfig;
  model: PartitionModel;
}

export class LogWorld {
  readonly disk: SimulatedDisk;
  readonly clock = new SimulatedClock();
  readonly partitions: WorldPartition[];
  manager!: LogManager;
  /** Directories that fail until the next restart. */
  readonly failingDirectories = new Set<string>();
  #starts = 1;
  /** The directory of each partition at the last start. */
  readonly #directories = new Map<WorldPartition, string>();
  /** The number of crashes, for the report. */
  crashes = 0;

  constructor(options: WorldOptions) {
    this.disk = new SimulatedDisk({
      random: seededRandom(options.seed),
      mode: options.mode,
      nowMs: () => this.clock.wallMs(),
      delaysAsync: true,
    });
    this.partitions = Array.from({ length: options.partitions }, (_, index) => newPartition(index));
  }

  /** Starts a process with the data on the disk. The power fails after `maxOperations` disk operations. */
  async start({ maxOperations = Number.POSITIVE_INFINITY } = {}): Promise<void> {
    this.clock.clear();
    // Each process has its own wake-ups, which belong to its clock.
    const { clock } = new SimulatedProcess('world', this.clock);
    const fileSystem = this.disk.boot();
    this.disk.capacityBytes = UNLIMITED_BYTES;
    this.disk.crashAt = this.disk.operations + maxOperations;
    this.manager = new LogManager(
      {
        directories: DIRECTORIES,
        nodeId: 1,
        clusterId: 'world',
        configOf: (topic) => this.partitions.find((each) => each.topic === topic)!.config,
        producerIdExpirationMs: NEVER_MS,
        maxOpenFiles: 16,
        // Half of the starts use the code for many logs, the others that for few logs.
        minLogsInBulk: this.#starts % 2 === 0 ? 1 : undefined,
        // The logs are small. With these limits, two of three processes write snapshots at which recovery resumes.
        flushLimits: this.#starts % 3 === 0 ? undefined : { maxRescanBytes: 200, minSnapshotBytes: 64, maxAgeMs: 2000 },
        // A file holds a few commits, and some steps let it grow old.
        journalLimits: { maxFileBytes: 5 * 4096, maxAgeMs: 30_000 },
        maxIndexBytes: 512,
        writerThread: this.#starts % 4 < 2 ? 'always' : 'never',
        // The model knows every batch. compaction-model.integration.test.ts covers the cleaner.
        cleaner: () => ({ ...defaultCleanerSettings, enabled: false }),
        flushCheckMs: 1000,
        retentionCheckMs: NEVER_MS,
        firstRetentionMs: NEVER_MS,
      },
      withSchedulers({
        fileSystem,
        clock,
        logger: silentLogger,
        random: seededRandom(this.#starts++),
        startWriteThread: simulatedWriteThreads(clock, { durationMs: () => 0 }),
      }),
    );
    await this.run(this.manager.open());
  }

  /** Opens the logs of all partitions, and creates missing ones. */
  createLogs(): void {
    for (const { topic, partition, topicId, config } of this.partitions) {
      this.manager.getOrCreate({ topic, partition }, topicId, config);
    }
    for (const each of this.partitions) this.#directories.set(each, this.manager.directoryOf(each)!);
  }

  logOf({ topic, partition }: WorldPartition): Log {
    const log = this.manager.get({ topic, partition });
    assert.ok(log !== undefined, `${topic}-${partition} exists`);
    return log;
  }

  get isFull(): boolean {
    return this.disk.capacityBytes < UNLIMITED_BYTES;
  }

  isOffline(partition: WorldPartition): boolean {
    const home = this.manager.directoryOf(partition) ?? this.#directories.get(partition) ?? '';
    return this.manager.get(partition)?.offline === true || this.failingDirectories.has(home);
  }

  /** Runs all events until the promise settles. */
  async run<Result>(promise: Promise<Result>): Promise<Result> {
    let settled = false;
    const done = (): void => {
      settled = true;
    };
    promise.then(done, done);
    for (let turn = 0; ; turn++) {
      await microtasks();
      if (settled) return promise;
      assert.ok(turn < MAX_TURNS, 'an operation never finishes');
      this.clock.endTurn();
      this.clock.advance(0);
      this.disk.completePending();
    }
  }

  /** Runs events until none is pending. */
  async settle(): Promise<void> {
    for (let turn = 0, isBusy = true; isBusy && turn < MAX_SETTLING_TURNS; turn++) {
      await microtasks();
      isBusy = this.clock.endTurn() || this.disk.pending > 0;
      this.disk.completePending();
    }
  }

  /** Kills the process and starts a new one. */
  async killAndRestart(): Promise<void> {
    // The outcome of the last operations on a failed disk is unknown, as it is after a power loss.
    if (this.#failedDirectories().size > 0) return this.losePowerAndRestart();
    await this.#kill();
  }

  /** Replay may undo a truncation that was not durable yet, as a power loss may. */
  async #kill(): Promise<void> {
    const mayUndo = [...this.manager.all()].some((log) => Log.partsOf(log).journal.cancelledToken !== undefined);
    this.disk.kill();
    await this.#restart(mayUndo);
  }

  /** Fails an fsync of the log, and restarts the broker but not the machine, whose page cache still has the lost pages. */
  async failSyncAndRestart(partition: WorldPartition, suffix: string): Promise<void> {
    if (this.#failedDirectories().size > 0) return;
    const log = this.logOf(partition);
    const isAffected = (path: string): boolean => path.startsWith(`${log.directory}/`) && path.endsWith(suffix);
    this.disk.fault = (operation, path) => (operation === 'sync' && isAffected(path) ? { code: 'EIO' } : undefined);
    await this.run(log.flush()).catch(() => undefined);
    this.disk.fault = undefined;
    if (this.disk.isUp) await this.#kill();
  }

  async losePowerAndRestart(): Promise<void> {
    this.disk.losePower();
    await this.#restart(true);
  }

  async stopAndRestart(): Promise<void> {
    const full = this.isFull;
    await this.run(this.manager.close());
    if (!this.disk.isUp) return;
    const failed = this.#failedDirectories();
    for (const partition of this.partitions) {
      if (!full && failed.size === 0) partition.model.stoppedCleanly();
    }
    if (failed.size > 0) return this.losePowerAndRestart();
    await this.#restart(false);
  }

  /** Returns the directories whose disk fails. The result of their last operations is unknown. */
  #failedDirectories(): Set<string> {
    const failed = new Set(this.failingDirectories);
    for (const { path, online } of this.manager.directories()) if (!online) failed.add(path);
    return failed;
  }

  /** Starts a new process. After a power loss, unsynced data may be lost. */
  async #restart(powerFailed: boolean): Promise<void> {
    this.crashes++;
    await microtasks();
    for (const directory of this.failingDirectories) this.disk.heal(directory);
    this.failingDirectories.clear();
    let hasLostData = powerFailed;
    // The power can also fail during recovery, and again in the next one.
    while (this.disk.random.below(3) === 0) {
      const hasCrashed = await this.#crashDuringRecovery();
      if (!hasCrashed) break;
      hasLostData = true;
    }
    await this.start();
    for (const { path, failure } of this.manager.directories()) {
      assert.equal(failure, undefined, `${path} works after a crash: ${failure?.message}`);
    }
    this.createLogs();
    for (const partition of this.partitions) {
      const log = this.logOf(partition);
      const found = readLogState(log);
      if (hasLostData) partition.model.recoveredFromPowerLoss(found);
      else partition.model.recoveredWithoutLoss(found);
      if (!partition.model.startMovedBack) checkEpochs(log, found);
      checkAborts(log, found.batches);
    }
    for (const partition of this.partitions) this.startLeaderEpoch(partition);
  }

  /** Returns false if the recovery ended before the power failed. Then the process was only killed. */
  async #crashDuringRecovery(): Promise<boolean> {
    try {
      await this.start({ maxOperations: 1 + this.disk.random.below(40) });
    } catch (error) {
      if (this.disk.isUp) throw error;
    }
    const hasCrashed = !this.disk.isUp;
    if (hasCrashed) this.disk.losePower();
    else this.disk.kill();
    await microtasks();
    return hasCrashed;
  }

  /** Starts a new leader epoch, as after every restart. */
  startLeaderEpoch({ model, ...partition }: WorldPartition): void {
    model.epoch++;
    const log = this.manager.get(partition)!;
    Log.partsOf(log).epochs.assign(model.epoch, model.end);
    // After a crash inside a truncation, the checkpoints can still show the removed records as durable.
    if (Log.partsOf(log).gaps.endBeforeLoss <= log.endOffset) return;
    log.appender.skipLostOffsets(model.epoch);
    log.writes.writeNow();
    model.appended(readLogState(log).batches.at(-1)!);
  }

  /** Compares everything that can be read with the model. */
  check(partition: WorldPartition, maxBytes: number): void {
    const log = this.logOf(partition);
    const { model } = partition;
    assert.equal(log.endOffset, model.end, 'end offset');
    assert.equal(log.startOffset, model.start, 'start offset');
    assert.ok(log.recoveryPoint <= model.end, 'the recovery point is within the log');
    const expected = model.readableBatches();
    const actual = readBatches(log, maxBytes);
    assert.equal(actual.length, expected.length, 'number of batches');
    for (const [index, { bytes, base }] of expected.entries()) {
      assert.ok(actual[index]!.bytes.equals(bytes), `the batch at ${base} has the appended bytes`);
    }
  }
}

/** Checks that a `read_committed` consumer skips exactly the aborted batches, wherever it starts. */
function checkAborts(log: Log, batches: readonly ModelBatch[]): void {
  const nextMarkers = new Map<number, { readonly isAbort: boolean }>();
  for (const { bytes, base, last, producerId } of batches.toReversed()) {
    const attributes = batch.attributes(bytes, 0);
    if (batch.isControl(attributes)) nextMarkers.set(producerId, { isAbort: isAbortMarker(bytes) });
    const marker = nextMarkers.get(producerId);
    if (batch.isControl(attributes) || marker === undefined) continue;
    const isSkipped = Log.partsOf(log)
      .segments.abortedTransactions(base, last + 1)
      .some((each) => each.producerId === producerId && each.firstOffset <= base && base < each.lastOffset);
    assert.equal(isSkipped, marker.isAbort, `the transaction index agrees with the marker: batch at ${base}`);
  }
}

function isAbortMarker(bytes: Buffer): boolean {
  const records = openRecords(bytes, 0, { maxUncompressedBytes: 1024 });
  return records.next() && controlTypeAt(records.bytes, records.keyAt, records.keyLength) === ControlType.ABORT;
}

function newPartition(index: number): WorldPartition {
  return {
    topic: `t${index}`,
    partition: index % 2,
    topicId: TOPIC_IDS[index % TOPIC_IDS.length]!,
    config: {
      ...testLogConfig,
      segmentBytes: [700, 1500, 4000][index % 3]!,
      indexIntervalBytes: [1, 200, 400][index % 3]!,
      retentionBytes: 4000,
      retentionMs: -1,
      segmentMs: NEVER_MS,
      fileDeleteDelayMs: 1000,
      maxMessageBytes: 100_000,
      flushMs: index === 1 ? 3000 : NEVER_MS,
      flushMessages: [1, NEVER_MS * 8, 10][index % 3]!,
    },
    model: new PartitionModel(),
  };
}

/** Runs all microtasks. Nothing else can be pending, because time and disks are simulated. */
function microtasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function readLogState(log: Log): LogState {
  return { start: log.startOffset, end: log.endOffset, batches: readBatches(log, 2 ** 20) };
}

/** Returns every batch from the start offset to the end. Fails if one is invalid. */
export function readBatches(log: Log, maxBytes: number): ModelBatch[] {
  const batches: ModelBatch[] = [];
  for (let offset = log.startOffset; offset < log.endOffset;) {
    const outcome = log.reader.read(offset, { maxBytes, minOneBatch: true, upTo: log.endOffset });
    assert.ok(outcome.ok, `a read at ${offset} succeeds: ${outcome.ok ? '' : outcome.message}`);
    assert.ok(outcome.region !== undefined, `nothing to read at ${offset}, although the log ends at ${log.endOffset}`);
    const bytes = Buffer.alloc(outcome.region.length);
    assert.equal(outcome.region.file.readSync(bytes, outcome.region.position), bytes.length);
    outcome.region.release();
    const before = offset;
    for (let at = 0; at + batch.LOG_OVERHEAD <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length;) {
      const one = bytes.subarray(at, at + batch.batchBytes(bytes, at));
      batches.push(modelBatchOf(one));
      offset = batch.lastOffset(one, 0) + 1;
      at += one.length;
    }
    assert.ok(offset > before, 'a read returns at least one complete batch');
  }
  return batches;
}

export function modelBatchOf(bytes: Buffer): ModelBatch {
  assert.equal(
    crc32c(bytes, batch.CRC_START, bytes.length),
    batch.storedCrc(bytes, 0),
    'checksum of a batch that was read',
  );
  const firstSequence = batch.baseSequence(bytes, 0);
  return {
    base: batch.baseOffset(bytes, 0),
    last: batch.lastOffset(bytes, 0),
    epoch: batch.leaderEpoch(bytes, 0),
    bytes,
    producerId: batch.producerId(bytes, 0),
    producerEpoch: batch.producerEpoch(bytes, 0),
    firstSequence,
    lastSequence: firstSequence + batch.lastOffsetDelta(bytes, 0),
  };
}

/** Checks that the leader epochs of the log match its batches. */
function checkEpochs(log: Log, { start, batches, end }: LogState): void {
  for (const [index, { epoch, base }] of batches.entries()) {
    const before = batches[index - 1];
    if (before === undefined || before.epoch === epoch) continue;
    assert.ok(before.epoch < epoch, 'leader epochs never fall');
    assert.deepEqual(log.endOffsetForEpoch(before.epoch), { epoch: before.epoch, endOffset: Math.max(base, start) });
  }
  const last = batches.at(-1);
  if (last === undefined) return;
  assert.equal(log.epochs.latest, last.epoch, 'the newest epoch is that of the last batch');
  assert.deepEqual(log.endOffsetForEpoch(last.epoch), { epoch: last.epoch, endOffset: end });
}
