/**
 * Adds a job for each run of a schedule. The job records its scheduled time, so a new leader neither duplicates nor
 * skips a run.
 *
 * Jobs are written on behalf of the schedule's owner. A schedule is suspended while its owner lacks Write permission or
 * is throttled. When it resumes, only the latest missed run gets a job, so no backlog builds up.
 */
import { unpooled } from '../../../common/base/bytes/unpooled.ts';
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { MAX_JOB_ID_BYTES, MAX_SCHEDULE_BYTES, MAX_SCHEDULES } from '../../../common/protocol/apis/job-limits.ts';
import { errorName } from '../../../common/protocol/error-codes.ts';
import type { ScheduleEntry, ScheduleOwner, SnapshotItem } from '../../../common/protocol/state/job-state-record.ts';
import { BatchWriter, buildBatch } from '../../../common/records/builder.ts';
import { DELIVER_AT_HEADER, SCHEDULED_SEQUENCE } from '../../../common/records/delivery-time.ts';
import {
  JOB_ID_HEADER,
  JOB_SCHEDULED_HEADER,
  type JobHeaders,
  jobHeadersOf,
} from '../../../common/records/job-headers.ts';
import { openRecords, readRecords } from '../../../common/records/reader.ts';
import { ALL_REPLICAS } from '../../replication/leader/acknowledgements.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ByteQuota } from '../byte-quota.ts';
import type { JobStateWriter } from './job-state-writer.ts';
import { checkNewTimes, latestTime, type NextTime, skipMissed, timesOf } from './schedule-times.ts';
import type { Tables } from './tables.ts';

export type ScheduledTime = NonNullable<JobHeaders['scheduled']> & { readonly offset: Offset };
export type Declaration = Omit<ScheduleEntry, 'lastMs' | 'lastOffset'>;

export interface SchedulesDependencies {
  readonly logger?: Logger;
  /** Default: every owner may write, and has no quota. */
  readonly scheduleUserOf?: (owner: ScheduleOwner, topic: string) => ScheduleUser;
}

export interface ScheduleUser {
  readonly quota: ByteQuota;
  mayWrite(): boolean;
}

export interface Hindrance {
  readonly cause: 'rights' | 'quota';
  readonly message: string;
}

interface Schedule extends ScheduleEntry {
  /** Shared by all schedules with the same owner, so that they are throttled together like a single producer. */
  readonly user: ScheduleUser | undefined;
  /** The schedule was due, but its owner's permissions or quota prevented it from adding the job. */
  isBlocked?: boolean | undefined;
  /** Both are computed on first use. */
  next?: NextTime;
  nextMs?: Timestamp | undefined;
  /** The run after `nextMs`, computed lazily because time zone calculations are expensive. */
  secondMs?: Timestamp | undefined;
}

/** Bounds how long it takes to notice a clock jump or to retry a rejected job. */
const MAX_SLEEP_MS = 1000;
const MAX_JOBS_IN_TURN = 200;
const MAX_BATCH_BYTES = 32 * 1024;
const DROPPED_HEADERS = new Set([JOB_ID_HEADER, JOB_SCHEDULED_HEADER, DELIVER_AT_HEADER]);

export class Schedules {
  /** Why a job that is due could not be added. */
  problem: string | undefined;
  readonly #source: Partition;
  readonly #clock: Clock;
  readonly #writer: JobStateWriter;
  readonly #tables: Tables;
  readonly #dependencies: SchedulesDependencies;
  readonly #byName = new Map<string, Schedule>();
  #timer: Timer | undefined;

  constructor(
    { source, clock, writer, state }: { source: Partition; clock: Clock; writer: JobStateWriter; state: Tables },
    dependencies: SchedulesDependencies,
  ) {
    this.#tables = state;
    this.#source = source;
    this.#clock = clock;
    this.#writer = writer;
    this.#dependencies = dependencies;
  }

  get isEmpty(): boolean {
    return this.#byName.size === 0;
  }

  /**
   * Returns an error message if the declaration is invalid. Redeclaring an identical schedule changes only its owner.
   * If the timing changes, runs are counted from now.
   */
  declare(declaration: Declaration): string | undefined {
    const { name, cron, timeZone, everyMs, owner, skipIfUnfinished } = declaration;
    if (name === '' || Buffer.byteLength(name) > MAX_JOB_ID_BYTES)
      return `its name must be 1 to ${MAX_JOB_ID_BYTES} bytes long`;
    const known = this.#byName.get(name);
    if (known === undefined && this.#byName.size >= MAX_SCHEDULES)
      return `a queue can have at most ${MAX_SCHEDULES} schedules`;
    const hasSameTimes = known?.cron === cron && known.timeZone === timeZone && known.everyMs === everyMs;
    const lastMs = hasSameTimes ? known.lastMs : Math.max(this.#clock.wallMs(), known?.lastMs ?? 0);
    let record: Buffer;
    try {
      record = templateOf(declaration.record);
      if (!hasSameTimes) checkNewTimes(declaration, lastMs);
    } catch (error) {
      return messageOf(error);
    }
    const hasSameJobs = hasSameTimes && record.equals(known.record!) && skipIfUnfinished === known.skipIfUnfinished;
    if (!hasSameJobs || !isSameOwner(owner, known.owner))
      this.#store({
        name,
        cron,
        timeZone,
        everyMs,
        lastMs,
        record,
        owner,
        skipIfUnfinished,
        lastOffset: known?.lastOffset ?? -1,
      });
    return undefined;
  }

  remove(name: string): boolean {
    const known = this.#byName.get(name);
    if (known !== undefined) this.#store({ ...known, record: null });
    return known !== undefined;
  }

  #store(entry: ScheduleEntry): void {
    this.apply(entry);
    this.#writer.append({ schedules: [entry] });
    this.run();
  }

  /** `nextMs` is -1 if there is no next time. */
  list(): (Declaration & { readonly nextMs: Timestamp; readonly problem: string | null })[] {
    return [...this.#byName.values()].map((each) => ({
      ...each,
      nextMs: nextMsOf(each) < Infinity ? nextMsOf(each) : -1,
      problem: this.#hindranceOf(each)?.message ?? null,
    }));
  }

  *hindrances(): Generator<readonly [name: string, Hindrance]> {
    for (const schedule of this.#byName.values()) {
      const hindrance = this.#hindranceOf(schedule);
      if (hindrance !== undefined) yield [schedule.name, hindrance];
    }
  }

  /**
   * A missing permission is reported even before the next run is due. Throttling is reported only if it causes a run to
   * be skipped, not merely delayed.
   */
  #hindranceOf(schedule: Schedule): Hindrance | undefined {
    const { owner, user, isBlocked } = schedule;
    if (owner === null || user === undefined) return undefined;
    const { principal, host } = owner;
    if (!user.mayWrite())
      return {
        cause: 'rights',
        message: `${principal} from ${host} does not have Write permission on topic ${this.#source.topic}`,
      };
    const { pauseMs } = user.quota;
    if (!isBlocked || pauseMs === 0) return undefined;
    schedule.secondMs ??= timesOfSchedule(schedule)(nextMsOf(schedule));
    const skips = schedule.secondMs <= this.#clock.wallMs() + pauseMs;
    return skips ? { cause: 'quota', message: `${principal} exceeds its producer_byte_rate quota` } : undefined;
  }

  apply(entry: ScheduleEntry): void {
    if (entry.record === null) this.#byName.delete(entry.name);
    else {
      const [user, isBlocked] = [this.#userOf(entry.owner), this.#byName.get(entry.name)?.isBlocked];
      this.#byName.set(entry.name, { ...entry, record: unpooled(entry.record), user, isBlocked });
    }
  }

  #userOf(owner: ScheduleOwner | null): ScheduleUser | undefined {
    if (owner === null) return undefined;
    for (const other of this.#byName.values()) if (isSameOwner(other.owner, owner)) return other.user;
    return this.#dependencies.scheduleUserOf?.(owner, this.#source.topic);
  }

  noteJob({ name, atMs, offset }: ScheduledTime): void {
    const schedule = this.#byName.get(name);
    if (schedule === undefined) return;
    schedule.lastMs = Math.max(schedule.lastMs, atMs);
    schedule.lastOffset = offset;
    schedule.nextMs = undefined;
  }

  *save(): Generator<SnapshotItem> {
    for (const schedule of this.#byName.values()) yield { schedule: { ...schedule } };
  }

  /** Adds the jobs that are due, now and until `close`. */
  readonly run = (): void => {
    this.#timer?.cancel();
    this.problem = undefined;
    const nowMs = this.#clock.wallMs();
    let sleepMs = MAX_SLEEP_MS;
    let jobs = 0;
    for (const schedule of this.#inOrderOfTurn()) {
      try {
        const isDue = nextMsOf(schedule) <= nowMs && !this.#skips(schedule, nowMs);
        const heldMs = isDue ? blockedMs(schedule) : 0;
        if (heldMs > 0) schedule.isBlocked = true;
        else if (isDue && jobs < MAX_JOBS_IN_TURN) jobs += this.#addJobs(schedule, nowMs);
        sleepMs = Math.min(sleepMs, heldMs || nextMsOf(schedule) - nowMs);
      } catch (error) {
        this.problem = `schedule ${schedule.name}: ${messageOf(error)}`;
        // The partition would reject the other schedules' jobs too, and their missed runs are expensive to compute.
        if (error instanceof SluiceError) break;
      }
    }
    if (this.#byName.size > 0)
      this.#timer = this.#clock.after(Math.max(1, sleepMs), this.run, { keepsProcessAlive: false });
  };

  /**
   * Adds the job for a past run as if it were that time now. Test clusters use this for runs that a clock jump skips.
   */
  runAt(name: string, atMs: Timestamp): void {
    const schedule = this.#byName.get(name);
    if (schedule === undefined || nextMsOf(schedule) > atMs || blockedMs(schedule) > 0) return;
    if (!this.#skips(schedule, atMs)) this.#addJobs(schedule, atMs);
  }

  /**
   * Suspended schedules that have waited longest go first. Otherwise an owner's first schedule could always exhaust the
   * quota.
   */
  #inOrderOfTurn(): Schedule[] {
    const all = [...this.#byName.values()];
    const blocked = all.filter(({ isBlocked }) => isBlocked).sort((a, b) => a.lastMs - b.lastMs);
    return blocked.length === 0 ? all : blocked.concat(all.filter(({ isBlocked }) => !isBlocked));
  }

  /**
   * Skips the runs during which the previous job was unfinished. Skips are not persisted, because the next leader
   * reaches the same decision.
   */
  #skips(schedule: Schedule, nowMs: Timestamp): boolean {
    if (!schedule.skipIfUnfinished) return false;
    const latestMs = latestTime(timesOfSchedule(schedule), nextMsOf(schedule), nowMs);
    if (Math.min(this.#tables.finishedAtMs(schedule.lastOffset), nowMs + 1) <= latestMs) return false;
    schedule.lastMs = latestMs;
    schedule.nextMs = schedule.secondMs = undefined;
    return true;
  }

  #addJobs(schedule: Schedule, nowMs: Timestamp): number {
    const { key, value, headers } = [...readRecords(schedule.record!, 0)][0]!;
    const jobs = new BatchWriter();
    let { lastMs } = schedule;
    const dueMs = nextMsOf(schedule);
    const { isBlocked, user, skipIfUnfinished } = schedule;
    const firstMs = (isBlocked || skipIfUnfinished ? latestTime : skipMissed)(schedule.next!, dueMs, nowMs);
    let atMs = firstMs;
    for (
      ;
      atMs <= nowMs && jobs.count < MAX_JOBS_IN_TURN && jobs.bytes < MAX_BATCH_BYTES;
      atMs = schedule.next!(atMs)
    ) {
      jobs.append(nowMs, key, value, [
        ...headers,
        { key: JOB_SCHEDULED_HEADER, value: Buffer.from(`${atMs}:${schedule.name}`) },
      ]);
      lastMs = atMs;
    }
    const bytes = jobs.finish({ baseSequence: SCHEDULED_SEQUENCE });
    const outcome = this.#source.append(bytes, { origin: 'coordinator' }, ALL_REPLICAS);
    if (!outcome.ok) throw new SluiceError(errorName(outcome.errorCode), outcome.message);
    // A failed write or flush closes the ledger.
    outcome.durable?.catch(() => undefined);
    user?.quota.charge(bytes.length);
    schedule.isBlocked = false;
    // Runs skipped by a suspended schedule are reported by `hindrances` instead of being logged individually.
    if (firstMs > dueMs && !isBlocked && !skipIfUnfinished) {
      this.#dependencies.logger?.warn('Skipped missed runs of a schedule because they are too old to catch up on', {
        topic: this.#source.log.topic,
        schedule: schedule.name,
        from: new Date(dueMs).toISOString(),
        before: new Date(firstMs).toISOString(),
      });
    }
    schedule.lastMs = lastMs;
    schedule.lastOffset = outcome.lastOffset;
    schedule.nextMs = atMs;
    schedule.secondMs = undefined;
    return jobs.count;
  }

  close(): void {
    this.#timer?.cancel();
    this.#byName.clear();
  }
}

function timesOfSchedule(schedule: Schedule): NextTime {
  schedule.next ??= timesOf(schedule);
  return schedule.next;
}

function nextMsOf(schedule: Schedule): Timestamp {
  schedule.nextMs ??= timesOfSchedule(schedule)(schedule.lastMs);
  return schedule.nextMs;
}

/** Returns 0 if the schedule may add a job now, and otherwise how long to wait before checking again. */
function blockedMs({ user }: Schedule): number {
  if (user === undefined) return 0;
  return user.mayWrite() ? user.quota.pauseMs : MAX_SLEEP_MS;
}

function isSameOwner(a: ScheduleOwner | null, b: ScheduleOwner | null): boolean {
  return a?.principal === b?.principal && a?.host === b?.host && a?.clientId === b?.clientId;
}

/** Normalizes the job, so that identical jobs have identical bytes regardless of when they were declared. */
function templateOf(sent: Buffer | null): Buffer {
  if (sent === null || sent.length > MAX_SCHEDULE_BYTES)
    throw new Error(`its job must not exceed ${MAX_SCHEDULE_BYTES} bytes`);
  const [record, another] = readRecords(sent, 0, { maxUncompressedBytes: MAX_SCHEDULE_BYTES });
  if (record === undefined || another !== undefined) throw new Error('it must contain exactly one job');
  const headers = record.headers.filter(({ key }) => !DROPPED_HEADERS.has(key));
  return buildBatch({ records: [{ key: record.key, value: record.value, headers, timestamp: 0 }] });
}

export function scheduledTimesIn(bytes: Buffer, at: number): ScheduledTime[] {
  const times: ScheduledTime[] = [];
  for (const cursor = openRecords(bytes, at); cursor.next();) {
    const { scheduled } = jobHeadersOf(cursor);
    if (scheduled !== undefined) times.push({ ...scheduled, offset: cursor.offset });
  }
  return times;
}
