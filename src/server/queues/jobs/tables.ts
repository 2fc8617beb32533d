/** Creates, drops and indexes the job tables of one partition. Normal operation and replay use the same steps. */
import type { Clock } from '../../../common/base/clock.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { type Seed, type TableEntry, TableEvent } from '../../../common/protocol/state/job-state-record.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { Partition } from '../../replication/partition.ts';
import type { QueueConfig } from '../../storage/logs.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import type { InflationBudget } from '../delay/inflation-budget.ts';
import { visitBatches } from '../delay/visit-batches.ts';
import { indexBatch } from './index-batch.ts';
import { isFinished, Table, type TableOwner } from './table.ts';

export interface TablesDependencies {
  readonly clock: Clock;
  readonly settingsOf: (groupId: string) => ShareGroupSettings;
  readonly memory?: StateLimit;
}

/** The memory used per row, including the ID and delivery indexes. */
export const ROW_BYTES = 100;
/**
 * Each table may hold this many rows regardless of memory pressure, so that one large queue cannot stall the others.
 */
const GUARANTEED_ROWS = 10_000;
/** A table at its limit evicts this fraction of its capacity at once, if it has enough finished rows. */
const EVICTED_SHARE = 0.01;

export class Tables {
  /** Keyed by the group name used in job state records. */
  readonly all = new Map<string | null, Table>();
  /** The total size of indexed jobs and of written or replayed state records, excluding snapshots. */
  seenBytes = 0;
  readonly #source: Partition;
  readonly #owner: TableOwner;
  readonly #dependencies: TablesDependencies;
  #limits: QueueConfig;

  constructor(source: Partition, owner: TableOwner, dependencies: TablesDependencies) {
    this.#source = source;
    this.#owner = owner;
    this.#dependencies = dependencies;
    this.#limits = source.log.config.queue!;
    this.create(null, seedAt(source.startOffset));
  }

  get limits(): QueueConfig {
    this.#limits = this.#source.log.config.queue ?? this.#limits;
    return this.#limits;
  }

  nameOf(groupId: string): string {
    return groupId === this.#source.topic && !this.all.has(groupId) ? '' : groupId;
  }

  groupIdOf({ group }: Table): string | null {
    return group === '' ? this.#source.topic : group;
  }

  lowest(field: 'indexedTo' | 'startOffset' | 'resultsFrom'): Offset {
    let lowest = Infinity;
    for (const table of this.all.values()) lowest = Math.min(lowest, table[field]);
    return lowest;
  }

  /**
   * Returns Infinity for an unfinished job and 0 for an evicted one. As with ID deduplication, the queue's default
   * group decides if it exists, and otherwise all groups do.
   */
  finishedAtMs(offset: Offset): Timestamp {
    const own = this.all.get(this.nameOf(this.#source.topic));
    let atMs = 0;
    for (const table of own === undefined ? this.all.values() : [own]) {
      const row = table.row(offset);
      if (offset >= table.indexedTo || (row !== undefined && !isFinished(row.state))) return Infinity;
      atMs = Math.max(atMs, row?.timeMs ?? 0);
    }
    return atMs;
  }

  create(group: string | null, seed: Seed): Table {
    const table = new Table(group, seed, this.#owner);
    this.all.set(group, table);
    return table;
  }

  applyEvent({ group, event, seed }: Pick<TableEntry, 'group' | 'event' | 'seed'>): void {
    const table = this.all.get(group);
    const unnamed = this.all.get(null);
    if (event === TableEvent.forget) {
      table?.release();
      if (table !== undefined && this.all.size === 1) this.#rename(table, null);
      else this.all.delete(group);
    } else if (seed === null) throw new CorruptRecords('a job table event is missing its initial state');
    else if (event === TableEvent.catchUp) table?.catchUp(seed);
    else if (table !== undefined) table.reset(seed);
    else if (event === TableEvent.begin || unnamed === undefined) this.create(group, seed);
    else {
      this.#rename(unnamed, group);
      if (seed.startOffset <= seed.scanFrom && seed.stateBatches.length === 0) return;
      unnamed.catchUp(seed);
    }
  }

  /**
   * Whether the unnamed table can be dropped: a group started by skipping jobs, and none of those remain in this table.
   */
  get isUnnamedNeedless(): boolean {
    const unnamed = this.all.get(null);
    if (unnamed === undefined || this.all.size === 1) return false;
    const [first] = unnamed.rows(0);
    const firstOffset = first?.offset ?? unnamed.indexedTo;
    return this.all.values().some((table) => table !== unnamed && table.seed.startOffset <= firstOffset);
  }

  #rename(table: Table, group: string | null): void {
    this.all.delete(table.group);
    table.group = group;
    table.isAbandoned = group === null && table.indexedTo > 0;
    this.all.set(group, table);
  }

  /** The unnamed table uses read_committed, because it must be valid for any group that may adopt it. */
  #isReadCommitted(table: Table): boolean {
    const groupId = this.groupIdOf(table);
    return groupId === null || this.#dependencies.settingsOf(groupId).isReadCommitted;
  }

  readableEnd(table: Table): Offset {
    const { highWatermark, lastStableOffset } = this.#source;
    return lastStableOffset < highWatermark && this.#isReadCommitted(table) ? lastStableOffset : highWatermark;
  }

  /** Whether there are records to index, and capacity for them. */
  canIndex(table: Table): boolean {
    return (
      table.indexedTo < this.readableEnd(table) && (this.hasCapacity(table) || table.indexedTo < table.seedAppliedAt)
    );
  }

  /** Evicts finished rows if necessary to make room. */
  hasCapacity(table: Table, rows = 1): boolean {
    const { memory, clock } = this.#dependencies;
    let maxRows = this.limits.maxJobs;
    if (memory !== undefined && table.size + rows > GUARANTEED_ROWS) {
      maxRows = Math.min(maxRows, Math.max(GUARANTEED_ROWS, table.size + memory.freeBytes('high') / ROW_BYTES));
    }
    if (table.size + rows > maxRows) {
      const { size } = table;
      table.evict(clock.wallMs(), this.limits, Math.ceil(maxRows * (1 - EVICTED_SHARE)) - rows);
      memory?.release((size - table.size) * ROW_BYTES);
    }
    table.isFull = table.size + 1 > maxRows;
    return table.size + rows <= maxRows;
  }

  /** Indexes the batches of one read, ignoring capacity limits below `requiredTo`. Throws if the log cannot be read. */
  indexNext(table: Table, upTo: Offset, requiredTo: Offset = 0): void {
    table.indexedTo = Math.max(table.indexedTo, this.#source.startOffset);
    const range = { from: table.indexedTo, upTo, skipsAborted: this.#isReadCommitted(table), allowsCopy: true };
    table.indexedTo = visitBatches(this.#source, range, (bytes, at, budget) => {
      this.indexBatch(table, bytes, at, budget);
      return this.canIndex(table) || table.indexedTo < requiredTo;
    });
  }

  indexBatch(table: Table, bytes: Buffer, at: number, budget: InflationBudget): void {
    const { size } = table;
    indexBatch(table, bytes, at, budget);
    this.#dependencies.memory?.take((table.size - size) * ROW_BYTES);
    if (!batch.isControl(batch.attributes(bytes, at))) this.seenBytes += batch.batchBytes(bytes, at);
  }

  evict(): void {
    for (const table of this.all.values()) {
      table.evict(this.#dependencies.clock.wallMs(), this.limits);
      this.hasCapacity(table);
    }
  }
}

/** Returns a seed in which every record from `offset` onward is an unfinished job. */
export function seedAt(offset: Offset): Seed {
  return {
    scanFrom: offset,
    startOffset: offset,
    endOffset: offset,
    atMs: 0,
    followsCopies: false,
    stateBatches: [],
    cancelled: [],
  };
}
