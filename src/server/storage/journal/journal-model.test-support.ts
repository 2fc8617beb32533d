/**
 * Runs random operations, faults and crashes on logs that share a journal, and checks the journal's invariants against a model of what
 * was acknowledged. Power failures tear and reorder blocks, and some hit the recovery from an earlier one.
 */
import assert from 'node:assert/strict';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import type { CrashMode } from '../../system/files/simulated-disk.test-support.ts';
import { CLEAN_SHUTDOWN_FILE } from '../base/clean-shutdown.ts';
import { TruncationPending } from '../base/storage-errors.ts';
import { compactOnce, readBatches } from '../cleaner/compaction.test-support.ts';
import type { Log } from '../log/log.ts';
import { JournalWorld, MAX_AGE_MS } from './journal-world.test-support.ts';

const TOPICS = ['t0', 't1', 't2'];
const KEYS = 4;
const STEPS = 120;
const UNLIMITED_BYTES = 2 ** 40;

/** Every value is unique. */
interface SentRecord {
  readonly offset: number;
  readonly key: string;
  readonly value: string;
  isAcknowledged: boolean;
}

class ModelLog {
  records: SentRecord[] = [];
  /** Truncated or deleted records that a crash may still bring back. */
  readonly mayReturn = new Set<string>();
  /** Retention may have deleted the records below this offset. */
  start = 0;
  isCompacted = false;

  remove(from: number): void {
    for (const { offset, value } of this.records) if (offset >= from) this.mayReturn.add(value);
    this.records = this.records.filter(({ offset }) => offset < from);
  }

  /** Compares a recovered log with the model, and continues with its records. */
  recover(log: Log): void {
    const batches = readBatches(log);
    const found = batches.flatMap(({ records }) => records);
    const valueAt = new Map(found.map(({ offset, value }) => [offset, value]));
    for (const { offset, key, value, isAcknowledged } of this.records) {
      const isReplaced = this.isCompacted && found.some((other) => other.key === key && other.offset > offset);
      if (isAcknowledged && offset >= this.start && !isReplaced)
        assert.equal(valueAt.get(offset), value, `${log.name} has lost an acknowledged record`);
    }
    const known = new Set(this.records.map(({ offset, value }) => `${offset} ${value}`));
    for (const { offset, value } of found) {
      const isExpected = known.has(`${offset} ${value}`) || this.mayReturn.has(value!);
      assert.ok(isExpected, `${log.name} has a record that was removed or belongs to another log: ${value}`);
    }
    // An empty batch takes the place of truncated records that the checkpoints still show as durable.
    const hasGap = batches.some(
      ({ baseOffset }, index) => baseOffset > (batches[index - 1]?.lastOffset ?? Infinity) + 1,
    );
    assert.ok(this.isCompacted || !hasGap, `${log.name} has a gap`);
    // Startup has made these durable.
    this.records = found.map(({ offset, key, value }) => ({ offset, key: key!, value: value!, isAcknowledged: true }));
    this.start = log.startOffset;
    this.mayReturn.clear();
  }
}

class Simulation {
  readonly #random: Random;
  readonly #world: JournalWorld;
  readonly #models = new Map(TOPICS.map((topic) => [topic, new ModelLog()]));
  readonly #mode: CrashMode;
  readonly #hasThreads: boolean;
  #sequence = 0;
  #hasFaults = false;

  constructor(seed: number) {
    const random = seededRandom(seed);
    this.#random = random;
    this.#mode = (['journal', 'any', 'unordered'] as const)[seed % 3]!;
    this.#hasThreads = seed % 5 < 2;
    this.#world = new JournalWorld({
      seed,
      mode: this.#mode,
      directories: seed % 2 === 0 ? ['/a'] : ['/a', '/b'],
      config: { segmentBytes: 6000, minCleanableRatio: 0 },
      // Some changes take longer than the event loop waits for them.
      threadMs: this.#hasThreads ? () => [0, 0, 1, 15][random.below(4)]! : undefined,
    });
  }

  /** Weights and steps. */
  readonly #steps: readonly (readonly [number, (log: Log, model: ModelLog) => unknown])[] = [
    [30, (log, model) => this.#world.run(this.#send(log, model))],
    [20, (log, model) => void this.#send(log, model)],
    [10, () => this.#world.turn()],
    [4, () => this.#world.settle(1000)],
    [2, (log) => void log.flush()],
    [2, (log) => log.maintenance.roll()],
    [4, (log, model) => this.#truncate(log, model)],
    [2, (log, model) => this.#compact(log, model)],
    [1, (log, model) => this.#deleteOldest(log, model)],
    [1, (log, model) => this.#recreate(log, model)],
    [2, (log) => this.#world.manager.move(log, this.#pick(this.#world.directories))],
    [1, () => this.#failOnce(/sluice-journal-[ab]$/)],
    [1, () => this.#failOnce(/\.log$/, 'sync')],
    [0.5, (log) => this.#failAlone(log)],
    [0.5, () => this.#fillDisk()],
    [0.5, () => this.#age()],
    [1.5, () => Object.assign(this.#world.disk, { crashAt: this.#world.disk.operations + 1 + this.#random.below(15) })],
    [1, () => this.#restart({ losesPower: false })],
    [2, () => this.#restart({ losesPower: true })],
    [1, () => this.#stopCleanly()],
  ];

  async run(): Promise<void> {
    const world = this.#world;
    const steps = this.#steps.flatMap(([weight, step]) => Array(2 * weight).fill(step));
    await world.start();
    for (let count = 0; count < STEPS; count++) {
      const step = this.#pick(steps);
      const topic = this.#pick(TOPICS);
      try {
        await step(world.log(topic), this.#models.get(topic)!);
      } catch (error) {
        // A roll cannot wait for the fsync of a truncation. Its caller tries again later.
        if (error instanceof TruncationPending) continue;
        const waitsForSpace =
          this.#hasThreads && world.disk.capacityBytes < UNLIMITED_BYTES && /never finishes/.test(String(error));
        if (error instanceof assert.AssertionError ? !waitsForSpace : world.disk.isUp && !this.#hasFaults) throw error;
      }
      if (!world.disk.isUp) await this.#restart({ losesPower: true });
    }
    await this.#restart({ losesPower: true });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }

  #send(log: Log, model: ModelLog): Promise<void> {
    // Some commits have several blocks, and some batches are too large for the journal.
    const value = `#${this.#sequence++}#`.padEnd(this.#pick([10, 10, 10, 700, 700, 4500]), '.');
    const record = { offset: log.nextOffset, key: `k${this.#random.below(KEYS)}`, value, isAcknowledged: false };
    const { fileSystem } = this.#world;
    // The record that had this offset was not written.
    model.remove(record.offset);
    model.records.push(record);
    const acknowledged = this.#world.send(log, value, record.key).then(() => {
      if (this.#world.fileSystem !== fileSystem || !model.records.includes(record)) return;
      record.isAcknowledged = true;
      // Whatever had this offset or a lower one before must not come back.
      for (const removed of model.mayReturn)
        if (sequenceOf(removed) < sequenceOf(value)) model.mayReturn.delete(removed);
    });
    acknowledged.catch(() => undefined);
    return acknowledged;
  }

  async #truncate(log: Log, model: ModelLog): Promise<void> {
    log.writes.writeNow();
    const offset = Math.max(log.endOffset - 1 - this.#random.below(4), log.startOffset, log.compactedTo);
    if (offset >= log.endOffset) return;
    log.updateHighWatermark(log.startOffset);
    const { records } = model;
    model.remove(offset);
    try {
      log.truncateTo(offset);
    } finally {
      // It is unknown whether these are still there.
      if (log.endOffset > offset)
        model.records = records.map((each) => (each.offset < offset ? each : { ...each, isAcknowledged: false }));
    }
    if (this.#random.below(2) === 0) return;
    await this.#world.run(log.flush());
    model.mayReturn.clear();
  }

  async #compact(log: Log, model: ModelLog): Promise<void> {
    model.isCompacted = true;
    log.setConfig({ ...log.config, compactPolicy: true });
    log.maintenance.roll();
    log.updateHighWatermark(log.endOffset);
    if (log.handover.blocked === undefined) await this.#world.run(compactOnce(log, this.#world.clock));
  }

  #deleteOldest(log: Log, model: ModelLog): void {
    // Retention relies on the renames within one directory becoming durable in order.
    if (this.#mode === 'unordered') return;
    log.updateHighWatermark(log.endOffset);
    model.start = Math.max(model.start, log.endOffset - this.#random.below(5));
    log.maintenance.advanceStartOffset(Math.min(model.start, log.endOffset));
    log.maintenance.applyRetention(0);
  }

  #recreate(log: Log, model: ModelLog): void {
    // An offline directory may keep its log, and the cluster would then tell the two apart by their topic IDs.
    if (this.#hasFaults || this.#world.directories.length > 1) return;
    model.remove(0);
    model.start = 0;
    this.#world.manager.delete(log);
  }

  #failOnce(path: RegExp, only = this.#pick(['write', 'sync'])): void {
    const { disk } = this.#world;
    this.#hasFaults = true;
    disk.fault = (operation, each) => {
      if (operation !== only || !path.test(each)) return undefined;
      disk.fault = undefined;
      return {
        code: this.#pick(['EIO', 'ENOSPC']),
        shortBytes: only === 'write' ? this.#random.below(5000) : undefined,
      };
    };
  }

  /** Unlike EIO, this error leaves the other logs and the journal online. */
  async #failAlone(log: Log): Promise<void> {
    const world = this.#world;
    this.#hasFaults = true;
    // A failed fsync of partition.metadata can lose that file, and startup then asks the operator for the topic ID.
    const fails = (path: string) => path.startsWith(`${log.directory}/`) && !path.endsWith('partition.metadata');
    world.disk.fault = (operation, path) => (operation === 'sync' && fails(path) ? { code: 'EACCES' } : undefined);
    await world.run(log.flush()).catch(() => this.#age());
    world.disk.fault = undefined;
  }

  async #fillDisk(): Promise<void> {
    const { disk } = this.#world;
    disk.capacityBytes =
      disk.capacityBytes === UNLIMITED_BYTES ? disk.usedBytes + this.#random.below(3000) : UNLIMITED_BYTES;
    // In a file thread, a write that lacks space waits for it, and keeps its file open.
    const isChecked = !this.#hasFaults && !this.#hasThreads;
    this.#hasFaults = true;
    await this.#world.settle(3000);
    for (const { path, isFull } of isChecked && disk.isUp ? this.#world.manager.directories() : []) {
      const unused = this.#world
        .journalPaths()
        .filter((each) => each.startsWith(path) && !disk.find(each).content().includes('#'));
      assert.ok(!isFull || unused.length === 0, 'an unused journal file stays on a full disk');
    }
  }

  async #age(): Promise<void> {
    const world = this.#world;
    await world.settle(MAX_AGE_MS + 3000);
    if (world.disk.isUp && !this.#hasFaults) assert.ok(!world.journalHas('#....'), 'old entries stay in the journal');
  }

  async #stopCleanly(): Promise<void> {
    const world = this.#world;
    await world.run(world.manager.close());
    if (!world.disk.isUp) return;
    for (const directory of world.directories) {
      const isClean = world.fileSystem.exists(`${directory}/${CLEAN_SHUTDOWN_FILE}`);
      assert.ok(isClean || this.#hasFaults, 'a shutdown without faults is not clean');
      const hasJournal = world.journalPaths().some((path) => path.startsWith(directory));
      assert.ok(!isClean || !hasJournal, 'a clean shutdown leaves a journal');
    }
    await this.#restart({ losesPower: this.#random.below(2) === 0 });
  }

  async #restart({ losesPower }: { readonly losesPower: boolean }): Promise<void> {
    const world = this.#world;
    const { disk } = world;
    Object.assign(disk, { fault: undefined, capacityBytes: UNLIMITED_BYTES });
    if (losesPower) disk.losePower();
    while (this.#random.below(3) === 0) {
      await world.start(1 + this.#random.below(30)).catch((error) => assert.ok(!disk.isUp, error));
      if (!disk.isUp) disk.losePower();
    }
    await world.start();
    this.#hasFaults = false;
    assert.deepEqual(
      world.problems.filter(({ message }) => /journal|offline/.test(message)),
      [],
      'recovery reports a problem',
    );
    for (const [topic, model] of this.#models) {
      model.recover(world.log(topic));
      world.log(topic).appender.skipLostOffsets(0);
    }
  }
}

const sequenceOf = (value: string): number => Number.parseInt(value.slice(1), 10);

/** Throws if an invariant is broken. */
export function simulateJournal(seed: number): Promise<void> {
  return new Simulation(seed).run();
}
