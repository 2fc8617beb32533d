/** `sluice queues add`, `jobs`, `job`, `result`, `retry` and `cancel` */
import type { JobStateName } from '../../../../client/queue/queue.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { stringifyWithBigints } from '../../../../common/base/text/json-number.ts';
import { visibleLines, visibleText } from '../../../../common/base/text/visible-text.ts';
import { cancelJobs, findJobs, type JobChange, listAvailableJobs, retryJobs } from '../../../inspect/job-search.ts';
import { checkedValue, jobNotFound, shownJob } from '../../../inspect/jobs.ts';
import { type JobsPlan, planCancel, planRetry } from '../../../inspect/plans/jobs.ts';
import { readableJson } from '../../../inspect/record-text/json-escapes.ts';
import { shorten } from '../../../inspect/views/queue.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { pointInTime } from '../../input/times.ts';
import { printJson, printLine, printMessage, printRows, type Row, reportError } from '../../output/output.ts';
import { formatInstant } from './cells.ts';
import { decodeValues, encodeValue } from './job-values.ts';
import {
  durationIfSet,
  type JobFlags,
  jobOptionsOf,
  onNamedQueue,
  onQueue,
  printDone,
  type QueueFlags,
} from './queue-flags.ts';

interface AddFlags extends JobFlags {
  readonly id?: string;
  readonly key?: string;
  readonly delay?: string;
  readonly at?: string;
}

interface ListFlags extends QueueFlags {
  readonly state: JobStateName;
  readonly limit: string;
  readonly cursor?: string;
}

interface ChangeFlags extends QueueFlags, SafetyOptions {
  readonly position?: string;
}

const COLUMNS = [
  'id',
  'name',
  'priority',
  'attempts',
  'added',
  'due',
  'finished',
  'progress',
  'reason',
  'result',
  'value',
];

export async function add(queue: string, text: string, flags: AddFlags): Promise<void> {
  const value = checkedValue(text, flags);
  const at = flags.at === undefined ? undefined : pointInTime('--at', flags.at, systemClock.wallMs());
  const options = {
    ...jobOptionsOf(flags),
    id: flags.id,
    key: flags.key,
    delayMs: durationIfSet('--delay', flags.delay),
    at,
  };
  const { id, uid, isDuplicate } = await onQueue(queue, flags, async (jobs, _, cluster) =>
    jobs.add(await encodeValue(cluster, queue, value, flags), options),
  );
  printDone(
    flags,
    { queue, id, uid, isDuplicate },
    isDuplicate ? `Added nothing, because job ${id} already exists.` : `Added job ${id}.`,
  );
}

export async function printJobs(queue: string, flags: ListFlags): Promise<void> {
  const options = { state: flags.state, limit: wholeNumber('--limit', flags.limit, 1), cursor: flags.cursor };
  const page = await onNamedQueue(queue, flags, async (named) => {
    const stored = await listAvailableJobs(named, options);
    return { ...stored, jobs: await decodeValues(named.cluster, stored.jobs, flags) };
  });
  const jobs = page.jobs.map(shownJob);
  for (const error of page.errors) reportError(error);
  if (flags.json) return printJson({ jobs, cursor: page.cursor ?? null });
  if (jobs.length === 0 && page.errors.length > 0) return;
  if (jobs.length === 0)
    return printMessage(visibleText(`${queue} has no ${flags.state} jobs. Use --state to list jobs in other states.`));
  const rows = jobs.map((job) => rowOf(job, shorten));
  printRows(rows, { json: false, columns: COLUMNS.filter((column) => rows.some((row) => row[column] !== null)) });
  if (page.cursor !== undefined) printMessage(`For more, add --cursor ${page.cursor}`);
}

export async function printJob(queue: string, id: string, flags: QueueFlags): Promise<void> {
  const job = await onNamedQueue(queue, flags, async (named) => {
    const stored = (await findJobs(named, [id])).get(id);
    return stored && (await decodeValues(named.cluster, [stored], flags))[0];
  });
  if (job === undefined) throw jobNotFound(id, 'job');
  const { failures = [] } = job;
  if (flags.json) return printJson({ ...shownJob(job), failures });
  const cells = Object.entries(rowOf(shownJob(job), (text) => text)).filter(([, value]) => value !== null);
  printRows(
    cells.map(([field, value]) => ({ field, value: String(value) })),
    { json: false, columns: ['field', 'value'] },
  );
  for (const { attempt, reason, stack } of failures) {
    printLine(visibleLines(`\nAttempt ${attempt} failed: ${reason}${stack === undefined ? '' : `\n${stack}`}`));
  }
  if (job.letter?.isHandled) printMessage('This is its dead letter, which was sent again or skipped.');
}

export async function printResult(
  queue: string,
  id: string,
  flags: QueueFlags & { readonly wait?: string },
): Promise<void> {
  const timeoutMs = durationIfSet('--wait', flags.wait);
  const result = (await onQueue(queue, flags, (jobs) => jobs.result(id, { timeoutMs }))) ?? null;
  printDone(flags, { queue, id, result }, stringifyWithBigints(result));
}

export function retry(queue: string, ids: readonly string[], flags: ChangeFlags): Promise<void> {
  const positions = flags.position?.split(',');
  return onNamedQueue(queue, flags, async (named) => {
    const plan = async () => reported(await planRetry(named, ids, positions), flags);
    if (await approve(flags, plan))
      printChanges(queue, await retryJobs(named, ids, positions), flags, (id) => `Job ${id} is ready to run.`);
  });
}

export function cancel(queue: string, ids: readonly string[], flags: ChangeFlags): Promise<void> {
  const positions = flags.position?.split(',');
  return onNamedQueue(queue, flags, async (named) => {
    const plan = async () => reported(await planCancel(named, ids, positions), flags);
    if (await approve(flags, plan))
      printChanges(queue, await cancelJobs(named, ids, positions), flags, (id) => `Cancelled job ${id}.`);
  });
}

/** In a dry run, reports the jobs that the command would reject. */
function reported(plan: JobsPlan, { dryRun }: SafetyOptions): JobsPlan {
  if (dryRun) for (const error of plan.errors) reportError(error);
  return plan;
}

function printChanges(
  queue: string,
  changes: readonly JobChange[],
  flags: QueueFlags,
  done: (id: string) => string,
): void {
  const ids = changes.filter(({ error }) => error === undefined).map(({ id }) => id);
  if (!flags.json) for (const id of ids) printLine(visibleText(done(id)));
  else if (ids.length > 0) printJson({ queue, id: ids[0], ids });
  for (const { error, warning } of changes) {
    if (warning !== undefined) printMessage(visibleText(`warning: ${warning}`));
    if (error !== undefined) reportError(error);
  }
}

function rowOf(
  { addedAt, dueAt, finishedAt, value, reason, progress, result, ...rest }: ReturnType<typeof shownJob>,
  cut: typeof shorten,
): Row {
  const json = (content: unknown) => (content === null ? null : cut(stringifyWithBigints(content)));
  return {
    ...rest,
    added: formatInstant(addedAt),
    due: formatInstant(dueAt),
    finished: formatInstant(finishedAt),
    value: cut(value && readableJson(value)),
    reason: cut(reason),
    progress: json(progress),
    result: json(result),
  };
}
