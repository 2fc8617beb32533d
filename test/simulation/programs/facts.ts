/** What several invariants derive from the evidence. */

import { InvariantViolation } from '../cluster-invariants.ts';
import { CONDITION_RULES } from './conditions.ts';
import type { Evidence, StoredRecord } from './evidence.ts';
import type { Delivery, Entry, Place } from './history.ts';
import { type Action, buffersRecords, hasResults, isFilteredOut, isKafkaJS, isRun, type Timed } from './program.ts';
import { isRejection } from './untidy-handlers.ts';

/** One call of the handler. */
export interface Attempt extends Delivery {
  readonly member: number;
  readonly startMs: number;
  readonly action: Action | undefined;
  /** Infinity while it runs. */
  endMs: number;
  outcome: 'succeeded' | 'failed' | undefined;
}

/** A time in which a member, or each one, may lose its commits and its partitions. */
interface Harm {
  readonly member: number | undefined;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A member needs up to this long to find out that it has missed a deadline. */
const AFTERMATH_MS = 10_000;
export const TRANSACTION_TIMEOUT_MS = 60_000;
/** The longest call of a handler that commits ahead of its work. */
const MAX_CALL_MS = 30_000;
const SKIPPED_WORK = /the group stays past offset (\d+) of \w+-(\d+)/;
const MAX_OFFSET = 100_000;

export function violation(invariant: string, text: string): InvariantViolation {
  return new InvariantViolation(`${invariant}: ${text}`);
}

export function nameOf({ partition, offset }: Place): string {
  return `offset ${offset} of partition ${partition}`;
}

export class Facts {
  readonly evidence: Evidence;
  readonly attempts: Attempt[] = [];
  /** By the entries of its start and its end. */
  readonly attemptOf = new Map<Entry, Attempt>();
  readonly #logs: StoredRecord[][] = [];
  readonly #finishedMs = new Map<number, number>();
  readonly #entries = new Map<string, Timed<Entry>[]>();
  readonly #harms: Harm[];
  readonly #cutOff = new Set<number>();
  /** The attempts that have an action. */
  readonly #actions: Attempt[];

  constructor(evidence: Evidence) {
    this.evidence = evidence;
    for (const record of evidence.log) {
      this.#logs[record.partition] ??= [];
      this.#logs[record.partition]!.push(record);
    }
    this.#findAttempts();
    this.#actions = this.attempts.filter(({ action }) => action !== undefined);
    this.#harms = [...this.#conditions(), ...this.#lateHandlers(), ...this.#lateCloses()];
    this.#findFinished();
  }

  logOf(partition: number): readonly StoredRecord[] {
    return this.#logs[partition] ?? [];
  }

  entries<Type extends Entry['type']>(type: Type): readonly (Timed<Entry> & { type: Type })[] {
    if (!this.#entries.has(type))
      this.#entries.set(
        type,
        this.evidence.history.filter((entry) => entry.type === type),
      );
    return this.#entries.get(type) as (Timed<Entry> & { type: Type })[];
  }

  /** When the record was first handled, became a dead letter, or was skipped by the program. */
  finishedMs({ id, offset }: Delivery): number {
    return this.#finishedMs.get(id * MAX_OFFSET + offset) ?? Infinity;
  }

  /** Whether a fault or an expired deadline has hit the member in this time. Without a member: whether one has hit all. */
  isHarmed(member: number | undefined, fromMs: number, untilMs = fromMs): boolean {
    return this.#harms.some(
      (harm) => (harm.member ?? member) === member && harm.fromMs <= untilMs && harm.untilMs >= fromMs,
    );
  }

  /** Whether the record must have one result or be a dead letter. A program that seeks or commits by itself gives that up. */
  needsResult({ id, partition, offset }: Delivery): boolean {
    if (isFilteredOut(this.evidence.program, id) || this.#awaitsFlush({ partition, offset })) return false;
    const movesOffsets = ({ action, ...place }: Attempt): boolean =>
      action?.kind === 'commit' || (action?.kind === 'seek' && place.partition === partition);
    return hasResults(this.evidence.program) && !this.#actions.some(movesOffsets);
  }

  /** The last records of a buffer stay uncommitted, unless their member has been rejected or runs the fixed program. */
  #awaitsFlush({ partition, offset }: Place): boolean {
    const { program, commits } = this.evidence;
    if (!buffersRecords(program)) return false;
    const rejections = this.entries('crashed').filter(({ error }) => isRejection(program, error));
    const last = this.attempts.findLast((each) => each.partition === partition && each.offset === offset);
    const joined = this.entries('joined').find(({ member }) => member === last?.member);
    if (rejections.some(({ member, atMs }) => member === last?.member || atMs < (joined?.atMs ?? 0))) return false;
    return !commits.some((each) => each.partition === partition && each.offset > offset);
  }

  /** Whether a crash or a lost partition may have cut off the work on a record that was already committed. */
  mayBeCutOff({ id }: Pick<Delivery, 'id'>): boolean {
    return this.#cutOff.has(id);
  }

  isDisturbed(fromMs: number, untilMs = fromMs): boolean {
    return this.entries('condition').some((each) => each.untilMs > Math.max(fromMs, each.atMs) && each.atMs <= untilMs);
  }

  #findAttempts(): void {
    const { history, program } = this.evidence;
    const seen = new Set<number>();
    for (const entry of history) {
      if (entry.type === 'started') {
        const { id, partition, offset, member, atMs: startMs } = entry;
        const action = seen.has(id) ? undefined : program.actions[id];
        seen.add(id);
        this.attempts.push({ id, partition, offset, member, startMs, action, endMs: Infinity, outcome: undefined });
        this.attemptOf.set(entry, this.attempts.at(-1)!);
      } else if (entry.type === 'succeeded' || entry.type === 'failed') {
        const { id, offset, member } = entry;
        const attempt = this.attempts.findLast(
          (each) => each.id === id && each.offset === offset && each.member === member && each.outcome === undefined,
        )!;
        this.attemptOf.set(entry, Object.assign(attempt, { endMs: entry.atMs, outcome: entry.type }));
      }
    }
  }

  #findFinished(): void {
    const finish = (record: Delivery, atMs: number): void =>
      void this.#finishedMs.set(record.id * MAX_OFFSET + record.offset, Math.min(atMs, this.finishedMs(record)));
    for (const entry of this.entries('succeeded')) finish(entry, entry.atMs);
    for (const { id, atMs } of this.evidence.deadLetters) {
      const failures = this.entries('failed').filter((each) => each.id === id);
      const last = failures.findLast((each) => each.atMs <= atMs + 1) ?? failures.at(-1);
      if (last !== undefined) finish(last, last.atMs);
    }
    for (const { member, records, atMs } of this.entries('committingAhead')) {
      if (!this.isHarmed(member, atMs, atMs + MAX_CALL_MS)) continue;
      for (const record of records) {
        this.#cutOff.add(record.id);
        finish(record, atMs);
      }
    }
    for (const warning of this.evidence.warnings) {
      const [, offset, partition] = SKIPPED_WORK.exec(warning)?.map(Number) ?? [];
      const last = this.entries('failed').findLast((each) => each.offset === offset && each.partition === partition);
      if (last !== undefined) finish(last, last.atMs);
    }
    for (const { partition, offset, atMs } of [...this.entries('sought'), ...this.entries('named')]) {
      for (const record of this.logOf(partition)) if (record.offset < offset) finish(record, atMs);
    }
  }

  #conditions(): Harm[] {
    // The locks of jobs are in the memory of the leader.
    const losesLocks = (kind: string): boolean => kind === 'moveLeader' && this.evidence.program.api === 'worker';
    return this.entries('condition')
      .filter(({ kind }) => CONDITION_RULES[kind].harms !== 'nobody' || losesLocks(kind))
      .map(({ victim, atMs, untilMs }) => {
        // A member that has failed waits for its running handlers before it tells the program.
        const running = this.attempts.filter(
          (each) => each.member === victim && each.startMs < untilMs && each.endMs > untilMs,
        );
        return {
          member: victim,
          fromMs: atMs,
          untilMs: Math.max(untilMs, ...running.map(({ endMs }) => endMs + AFTERMATH_MS)),
        };
      });
  }

  #lateHandlers(): Harm[] {
    const { api } = this.evidence.program;
    return this.attempts.flatMap(({ member, startMs, endMs, action }) => {
      if (action?.kind !== 'slow' && action?.kind !== 'hang') return [];
      const timesOut = this.evidence.program.transaction !== undefined && endMs - startMs > TRANSACTION_TIMEOUT_MS;
      if (isKafkaJS(api) && action.kind === 'slow' && action.heartbeats && !timesOut) return [];
      // The session less a heartbeat; a transaction less the rest of its batch; the time of a job; `maxPollIntervalMs`.
      const limitMs = isKafkaJS(api)
        ? 27_000
        : hasResults(this.evidence.program)
          ? 40_000
          : api === 'worker'
            ? 150_000
            : 280_000;
      return endMs - startMs > limitMs ? [{ member, fromMs: startMs + limitMs, untilMs: endMs + AFTERMATH_MS }] : [];
    });
  }

  /** `close` gives up on handlers after its default time. */
  #lateCloses(): Harm[] {
    const { api } = this.evidence.program;
    if (isKafkaJS(api) || api === 'worker') return [];
    return this.entries('closing').flatMap(({ member, atMs }) => {
      const fromMs = atMs + (isRun(api) || api === 'process' ? 30_000 : 5000);
      const isLate = this.attempts.some((each) => each.member === member && each.endMs >= fromMs);
      return isLate ? [{ member, fromMs, untilMs: Infinity }] : [];
    });
  }
}
