/** `sluice queues schedules`, `schedule` and `unschedule` */

import type { ScheduleTimes } from '../../../../client/queue/queue.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { formatExactDuration } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { checkedValue, scheduleNotFound, shownSchedule } from '../../../inspect/jobs.ts';
import { AFTER_UNSCHEDULE, planSchedule, planUnschedule } from '../../../inspect/plans/schedules.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { duration } from '../../input/times.ts';
import { printJson, printMessage, printRows } from '../../output/output.ts';
import { formatInstant } from './cells.ts';
import { encodeValue } from './job-values.ts';
import { type JobFlags, jobOptionsOf, onNamedQueue, onQueue, printDone, type QueueFlags } from './queue-flags.ts';

interface ScheduleFlags extends JobFlags, SafetyOptions {
  readonly cron?: string;
  readonly timeZone?: string;
  readonly every?: string;
}

export async function printSchedules(queue: string, flags: QueueFlags): Promise<void> {
  const schedules = (await onQueue(queue, flags, (jobs) => jobs.schedules())).map(shownSchedule);
  if (flags.json) return printJson(schedules);
  if (schedules.length === 0) return printMessage(visibleText(`${queue} has no schedules.`));
  const rows = schedules.map(({ name, cron, timeZone, everyMs, nextAt, problem }) => {
    return {
      name,
      when: cron ?? `every ${formatExactDuration(everyMs!)}`,
      timeZone,
      next: problem === null ? formatInstant(nextAt) : `held back: ${problem}`,
    };
  });
  printRows(rows, { json: false, columns: ['name', 'when', 'timeZone', 'next'] });
}

export async function schedule(queue: string, name: string, text: string, flags: ScheduleFlags): Promise<void> {
  const [when, value, options] = [timesOf(flags), checkedValue(text, flags), jobOptionsOf(flags)];
  await onQueue(queue, flags, async (jobs, _, cluster) => {
    const shown = { name, when: flags.cron ?? `every ${flags.every}`, value: text };
    const encode = () => encodeValue(cluster, queue, value, flags);
    const named = { cluster, topic: queue, group: flags.group ?? queue };
    const makePlan = () => planSchedule(named, shown, { times: when, encode });
    if (!(await approve(flags, makePlan))) return;
    await jobs.schedule(name, when, await encode(), options);
    printDone(flags, { queue, name }, `Scheduled ${name}.`);
  });
}

export async function unschedule(queue: string, name: string, flags: QueueFlags & SafetyOptions): Promise<void> {
  const makePlan = () => onNamedQueue(queue, flags, (named) => planUnschedule(named, name));
  if (!(await approve(flags, makePlan))) return;
  if (!(await onQueue(queue, flags, (jobs) => jobs.unschedule(name)))) throw scheduleNotFound(name);
  printDone(flags, { queue, name }, `Removed schedule ${name}. ${AFTER_UNSCHEDULE}`);
}

function timesOf({ cron, timeZone, every }: ScheduleFlags): ScheduleTimes {
  if (cron !== undefined && every === undefined) return { cron, timeZone };
  if (every !== undefined && cron === undefined && timeZone === undefined)
    return { everyMs: duration('--every', every) };
  throw new SluiceError(
    'INVALID_ARGUMENT',
    'a schedule needs either --every or --cron, and --time-zone applies only to --cron',
  );
}
