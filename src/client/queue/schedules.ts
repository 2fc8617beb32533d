/** Declares a queue's schedules. The leader of partition 0 stores them and adds their jobs. */

import { SluiceError } from '../../common/base/errors.ts';
import { MAX_SCHEDULE_BYTES, MIN_EVERY_MS } from '../../common/protocol/apis/job-limits.ts';
import { JobAction, type SluiceJobsResponse } from '../../common/protocol/apis/sluice-jobs.ts';
import { buildBatch } from '../../common/records/builder.ts';
import { anObject, checked, checkOptions, wholeNumber } from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';
import { type Serializer, serialized, string } from '../base/serializers.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type ProducerRecord, recordBytes, toNewRecord } from '../producer/producer-record.ts';
import { SchemaSends } from '../schemas/schema-sends.ts';
import { type JobRecord, shortText } from './job-record.ts';
import type { ScheduleInfo, ScheduleTimes } from './queue.ts';
import type { QueueLeaders } from './queue-leaders.ts';

type Times = Pick<ScheduleInfo, 'cron' | 'timeZone' | 'everyMs'>;

export interface NewSchedule<V> {
  readonly name: string;
  readonly when: ScheduleTimes;
  readonly job: JobRecord<V>;
  readonly skipIfUnfinished: boolean;
}

const PARTITION = 0;
const MAX_DECLARED = 1000;
const MAX_NAMED = 10;

/** Throws a SluiceError INVALID_ARGUMENT or INVALID_OPTION. The leader checks the expression and the time zone. */
export function checkTimes(when: Times): void {
  checkOptions(checked('when', when, anObject), {
    cron: shortText,
    timeZone: shortText,
    everyMs: wholeNumber(MIN_EVERY_MS),
  });
  if ((when.cron === undefined) === (when.everyMs === undefined))
    throw invalidOption('a schedule needs either cron or everyMs');
  if (when.cron === undefined && when.timeZone !== undefined) {
    throw invalidOption('timeZone has no effect with everyMs', 'Remove timeZone, or use cron.');
  }
}

/** Throws a SluiceError RECORD_TOO_LARGE. */
export function checkScheduleSize(name: string, job: ProducerRecord): void {
  const bytes = recordBytes(job);
  if (bytes <= MAX_SCHEDULE_BYTES) return;
  throw new SluiceError('RECORD_TOO_LARGE', `the job of schedule ${name} is too large (${bytes} bytes)`, {
    remedy: `Keep it below ${MAX_SCHEDULE_BYTES} bytes.`,
  });
}

export async function putSchedule<V>(
  leaders: QueueLeaders,
  by: Serializer<V>,
  { name, when, job, skipIfUnfinished }: NewSchedule<V>,
): Promise<void> {
  const serializedJob = await serializeJob(leaders.cluster, by, job);
  checkScheduleSize(name, serializedJob);
  // Use timestamp 0, so that every worker declares identical bytes.
  const record = buildBatch({ records: [toNewRecord(serializedJob, 0)] });
  const schedule = { ...when, name, record, skipIfUnfinished };
  await leaders.ask(PARTITION, { action: JobAction.schedule, schedule });
}

export async function removeSchedule(leaders: QueueLeaders, name: string): Promise<boolean> {
  return (await leaders.ask(PARTITION, { action: JobAction.unschedule, ids: [name] })).count > 0;
}

export type StoredSchedule = SluiceJobsResponse['schedules'][number];

export async function storedSchedules(leaders: QueueLeaders): Promise<readonly StoredSchedule[]> {
  return (await leaders.ask(PARTITION, { action: JobAction.schedules })).schedules;
}

export async function listSchedules(leaders: QueueLeaders): Promise<ScheduleInfo[]> {
  const schedules = await storedSchedules(leaders);
  return schedules.map(({ name, cron, timeZone, everyMs, nextMs: nextAt, problem, skipIfUnfinished }) => {
    const times = cron === null ? { name, everyMs, nextAt } : { name, cron, timeZone: timeZone ?? 'UTC', nextAt };
    const info = skipIfUnfinished ? { ...times, skipIfUnfinished } : times;
    return problem === null ? info : { ...info, problem };
  });
}

/** The names of the schedules that this process has declared. */
export class DeclaredSchedules {
  readonly #names = new Set<string>();

  add(name: string): void {
    if (this.#names.size < MAX_DECLARED) this.#names.add(name);
  }

  delete(name: string): void {
    this.#names.delete(name);
  }

  /** They are not declared again, because an operator or a later deployment may have changed or removed them. Never rejects. */
  async warnOfMissing(leaders: QueueLeaders): Promise<void> {
    const declared = [...this.#names];
    if (declared.length === 0) return;
    // The topic may not exist.
    const found = await listSchedules(leaders).catch(() => []);
    const missing = declared.filter((name) => this.#names.has(name) && !found.some((each) => each.name === name));
    if (missing.length === 0 || leaders.cluster.closing.aborted) return;
    const more = missing.length > MAX_NAMED ? ` and ${missing.length - MAX_NAMED} more` : '';
    leaders.cluster.log.warn(
      `queue ${leaders.topic} cannot find these schedules on the new cluster, so they add no jobs: ${missing.slice(0, MAX_NAMED).join(', ')}${more}. Restart the application, or declare them again.`,
    );
  }
}

async function serializeJob<V>(cluster: Cluster, by: Serializer<V>, job: JobRecord<V>): Promise<ProducerRecord> {
  const { topic, value, headers } = job;
  const schemas = SchemaSends.for(cluster, string, by);
  const serialize = (): ProducerRecord => ({
    topic,
    headers: schemas?.value?.headers(topic, value, headers) ?? headers,
    value: serialized(schemas?.value ?? by, value, topic, 'value'),
  });
  try {
    if (schemas === undefined || schemas.mayPass(job)) return serialize();
    return await new Promise((resolve, reject) => schemas.defer([job], () => resolve(serialize()), reject));
  } finally {
    await schemas?.close(Infinity);
  }
}
