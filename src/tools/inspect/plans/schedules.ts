/** Plans for changing the schedules of a queue. */

import { checked } from '../../../client/base/arguments.ts';
import { shortText } from '../../../client/queue/job-record.ts';
import type { ScheduleInfo, ScheduleTimes } from '../../../client/queue/queue.ts';
import { QueueLeaders } from '../../../client/queue/queue-leaders.ts';
import {
  checkScheduleSize,
  checkTimes,
  type StoredSchedule,
  storedSchedules,
} from '../../../client/queue/schedules.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { MAX_SCHEDULES } from '../../../common/protocol/apis/job-limits.ts';
import { JOB_NAME_HEADER } from '../../../common/records/job-headers.ts';
import { checkNewTimes } from '../../../server/queues/jobs/schedule-times.ts';
import type { NamedQueue } from '../job-search.ts';
import { requireQueue, scheduleNotFound } from '../jobs.ts';
import type { Identity, Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';
import { missingWrite, rejectionOf } from './rejections.ts';

/** The CLI also prints this note after the change. */
export const AFTER_UNSCHEDULE = 'An application that declares it will recreate it.';

interface Declaration {
  readonly times: ScheduleTimes;
  /** Returns the bytes of the job's value, or throws if it is invalid. */
  readonly encode: () => Buffer | Promise<Buffer>;
}

/** `when` is a cron expression or an interval such as `every 1d`. */
export async function planSchedule(
  queue: NamedQueue,
  shown: Record<'name' | 'when' | 'value', string>,
  declaration: Declaration,
): Promise<Plan> {
  const { name } = shown;
  const all = await schedulesOf(queue);
  const known = all.find((each) => each.name === name);
  const isFull = known === undefined && all.length >= MAX_SCHEDULES;
  return {
    action: `${known === undefined ? 'add' : 'replace'} the schedule ${name} of queue ${queue.topic}`,
    targets: [shown],
    // Brokers have no dry run for schedules, so repeat their checks and the client's.
    refusal:
      (await rejectionOf(checkDeclaration(queue.topic, name, declaration))) ??
      whyInvalidCron(queue, declaration.times, known) ??
      (isFull
        ? `a queue can have at most ${MAX_SCHEDULES} schedules`
        : await missingWrite(queue.cluster, [queue.topic])),
    identity: await identityOf(queue, name, known),
  };
}

async function checkDeclaration(topic: string, name: string, { times, encode }: Declaration): Promise<void> {
  checked('name', name, shortText);
  checkTimes(times);
  checkScheduleSize(name, {
    topic,
    value: await encode(),
    headers: [{ key: JOB_NAME_HEADER, value: Buffer.from(name) }],
  });
}

function whyInvalidCron(
  { cluster }: NamedQueue,
  times: ScheduleTimes,
  known: StoredSchedule | undefined,
): string | undefined {
  const { cron, timeZone = 'UTC' }: Pick<ScheduleInfo, 'cron' | 'timeZone' | 'everyMs'> = times;
  if (cron === undefined || (known?.cron === cron && (known.timeZone ?? 'UTC') === timeZone)) return undefined;
  try {
    checkNewTimes({ cron, timeZone, everyMs: 0 }, cluster.dependencies.clock.wallMs());
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

export async function planUnschedule(queue: NamedQueue, name: string): Promise<Plan> {
  const known = (await schedulesOf(queue)).find((each) => each.name === name);
  if (known === undefined) throw scheduleNotFound(name);
  return {
    action: `remove the schedule ${name} of queue ${queue.topic}`,
    consequences: ['Jobs that the schedule has already added are kept.', AFTER_UNSCHEDULE],
    refusal: await missingWrite(queue.cluster, [queue.topic]),
    identity: await identityOf(queue, name, known),
  };
}

async function schedulesOf({ cluster, topic, group }: NamedQueue): Promise<readonly StoredSchedule[]> {
  await requireQueue(cluster, topic, group);
  return storedSchedules(new QueueLeaders(cluster, topic, group));
}

async function identityOf(
  { cluster, topic }: NamedQueue,
  name: string,
  known: StoredSchedule | undefined,
): Promise<Identity> {
  const declared = known && [known.cron, known.timeZone, known.everyMs, known.skipIfUnfinished, known.jobCrc];
  return { ...(await topicIdentity(cluster, [topic])), [`schedule ${name}`]: declared };
}
