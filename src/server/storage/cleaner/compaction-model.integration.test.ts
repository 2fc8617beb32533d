import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { forEachSeed } from '../../../common/base/random-tests.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type CrashMode, SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { JumpingClock, testDependencies } from '../log/log.test-support.ts';
import type { Log } from '../log/log.ts';
import type { ActiveProducer } from '../producers/producer-state.ts';
import { createLog, openLog } from '../recovery/open-log.ts';
import { compactOnce } from './compaction.test-support.ts';
import { ModelledLog } from './compaction-model.test-support.ts';

const SEEDS = { quick: 1, thorough: 15 };
const ROUNDS = 8;
const DIRECTORY = '/data/t-0';

/** A log on a simulated disk that is closed and opened repeatedly. */
class Life {
  readonly clock = new JumpingClock();
  readonly random: Random;
  readonly disk: SimulatedDisk;
  readonly model: ModelledLog;
  readonly config: LogConfig;
  #log: Log;

  constructor(seed: number, mode: CrashMode) {
    this.random = seededRandom(seed);
    this.disk = new SimulatedDisk({ random: this.random, mode, nowMs: () => this.clock.wall });
    this.model = new ModelledLog(this.random);
    this.config = {
      ...testLogConfig,
      compactPolicy: true,
      deletePolicy: false,
      minCleanableRatio: 0,
      deleteRetentionMs: 800,
      fileDeleteDelayMs: this.random.below(2) * 50,
      segmentBytes: 1500 + this.random.below(6000),
      indexIntervalBytes: [0, 512, 4096][this.random.below(3)]!,
    };
    const identity = { directory: DIRECTORY, topic: 't', partition: 0, config: this.config };
    const dependencies = this.#dependencies();
    dependencies.fileSystem.makeDirectory('/data');
    dependencies.fileSystem.syncDirectory('/');
    this.#log = createLog(identity, dependencies);
  }

  get log(): Log {
    return this.#log;
  }

  #dependencies() {
    return testDependencies({ clock: this.clock, fileSystem: this.disk.boot() });
  }

  append(count: number): void {
    for (let index = 0; index < count; index++) {
      this.model.append(this.#log, this.clock.wall);
      this.clock.advance(this.random.below(10));
    }
  }

  /** Compacts once. The key map is sometimes too small. */
  async compact(): Promise<'all' | 'some' | 'none'> {
    const range = await this.#log.compaction.findDirtyRange(this.clock.wall);
    if (range === undefined) return 'none';
    const slots = this.random.below(3) === 0 ? 5 + this.random.below(20) : 1000;
    const compaction = await compactOnce(this.#log, this.clock, { slots });
    if (compaction === undefined) return 'none';
    return compaction.upTo === range.upTo ? 'all' : 'some';
  }

  /** Deletes some of the oldest records, also those of open transactions. */
  deleteRecords(): void {
    const { startOffset, highWatermark } = this.#log;
    const count = this.random.below(Math.ceil((highWatermark - startOffset) / 2) + 1);
    assert.equal(this.#log.maintenance.advanceStartOffset(startOffset + count), ErrorCode.NONE);
    this.#log.maintenance.applyRetention(this.clock.wall);
  }

  /** Sometimes the topic has cleanup.policy=delete at the start, and the cleaner's checkpoint is lost. */
  async reopen(options: { readonly cleanShutdown: boolean; readonly recoveryPoint?: number }): Promise<void> {
    const config = { ...this.config, compactPolicy: this.random.below(2) === 0 };
    const identity = { directory: DIRECTORY, topic: 't', partition: 0, config };
    const { startOffset } = this.#log;
    const cleanedTo = this.random.below(3) === 0 ? undefined : this.#log.hosting.cleanedTo;
    this.#log = await openLog({ ...identity, ...options, startOffset, cleanedTo }, this.#dependencies());
    this.#log.setConfig(this.config);
  }
}

test('a consumer of a compacted log gets the latest value of every key after each compaction and restart', () =>
  forEachSeed(SEEDS, async (seed) => {
    const life = new Life(seed, 'journal');
    for (let round = 0; round < ROUNDS; round++) {
      const why = `seed ${seed}, round ${round}`;
      life.append(20 + life.random.below(60));
      if (life.random.below(2) === 0) life.log.maintenance.roll();
      life.clock.advance(life.random.below(1000));
      const producers = life.log.producers.active();
      const endOffset = life.log.endOffset;
      const outcome = await life.compact();
      life.model.check(life.log, why);
      if (outcome === 'all') life.model.checkCompacted(life.log, life.log.hosting.cleanedTo!, why);
      await life.log.close();
      const cleanShutdown = life.random.below(2) === 0;
      await life.reopen({ cleanShutdown, recoveryPoint: cleanShutdown ? endOffset : 0 });
      assert.equal(life.log.endOffset, endOffset, why);
      assert.deepEqual(sequencesOf(life.log.producers.active()), sequencesOf(producers), why);
      life.model.check(life.log, `${why}, opened again`);
    }
  }));

test('a consumer gets the latest remaining value of every key when records of open transactions are deleted between compactions', () =>
  forEachSeed(SEEDS, async (seed) => {
    const life = new Life(seed, 'journal');
    for (let round = 0; round < ROUNDS; round++) {
      const why = `seed ${seed}, round ${round}`;
      life.append(20 + life.random.below(60));
      life.clock.advance(life.random.below(1000));
      if (life.random.below(2) === 0) life.deleteRecords();
      if (life.random.below(2) === 0) life.log.maintenance.roll();
      const outcome = await life.compact();
      life.model.check(life.log, why);
      if (outcome === 'all') life.model.checkCompacted(life.log, life.log.hosting.cleanedTo!, why);
      if (life.random.below(2) === 0) life.deleteRecords();
      life.model.check(life.log, `${why}, after the compaction`);
      await life.log.close();
      await life.reopen({ cleanShutdown: life.random.below(2) === 0, recoveryPoint: 0 });
      life.model.check(life.log, `${why}, opened again`);
    }
  }));

for (const mode of ['journal', 'any', 'unordered'] as const satisfies readonly CrashMode[]) {
  test(`a crash at any step of a compaction loses nothing on a disk of kind "${mode}"`, () =>
    forEachSeed(SEEDS, async (seed) => {
      const life = new Life(seed, mode);
      for (let crashes = 0; crashes < 12; crashes++) {
        life.append(10 + life.random.below(30));
        if (life.random.below(3) === 0) life.log.maintenance.roll();
        life.clock.advance(life.random.below(1000));
        await life.log.flush();
        const { endOffset, recoveryPoint } = life.log;
        const producers = life.log.producers.active();
        life.disk.crashAt = life.disk.operations + 1 + life.random.below(60);
        await life.compact();
        const why = `seed ${seed}, crash ${crashes}`;
        if (life.random.below(2) === 0) life.disk.losePower();
        else life.disk.kill();
        await life.reopen({ cleanShutdown: false, recoveryPoint: life.random.below(2) === 0 ? recoveryPoint : 0 });
        assert.equal(life.log.endOffset, endOffset, why);
        assert.deepEqual(sequencesOf(life.log.producers.active()), sequencesOf(producers), why);
        life.model.check(life.log, why);
      }
      while ((await life.compact()) !== 'none') life.model.check(life.log, `seed ${seed}, at the end`);
    }));
}

/** Producers without their last timestamp, which compaction may lower. */
function sequencesOf(producers: ActiveProducer[]) {
  return producers
    .map(({ producerId, producerEpoch, lastSequence, transactionStartOffset }) => ({
      producerId,
      producerEpoch,
      lastSequence,
      transactionStartOffset,
    }))
    .toSorted((left, right) => left.producerId - right.producerId);
}
