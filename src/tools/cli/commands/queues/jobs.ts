/** `sluice queues add`, `jobs`, `job`, `result` and `cancel` */
import type { JobStateName } from '../../../../client/queue/queue.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { checkedValue, jobNotFound, shownJob } from '../../../../server/inspect/jobs.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { pointInTime } from '../../input/times.ts';
import { printJson, printMessage, printRows, type Row } from '../../output/output.ts';
import { formatInstant, shorten } from './cells.ts';
import { decodeValues, encodeValue } from './job-values.ts';
import { durationIfSet, type JobFlags, jobOptionsOf, onQueue, printDone, type QueueFlags } from './queue-flags.ts';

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
    isDuplicate ? `Added nothing, because job ${id} exists.` : `Added job ${id}.`,
  );
}

export async function printJobs(queue: string, flags: ListFlags): Promise<void> {
  const options = { state: flags.state, limit: wholeNumber('--limit', flags.limit, 1), cursor: flags.cursor };
  const page = await onQueue(queue, flags, async (jobs, _, cluster) => {
    const stored = await jobs.list(options);
    return { ...stored, jobs: await decodeValues(cluster, stored.jobs, flags) };
  });
  const jobs = page.jobs.map(shownJob);
  if (flags.json) return printJson({ jobs, cursor: page.cursor ?? null });
  if (jobs.length === 0)
    return printMessage(visibleText(`${queue} has no ${flags.state} jobs. --state chooses others.`));
  const rows = jobs.map((job) => rowOf(job, shorten));
  printRows(rows, { json: false, columns: COLUMNS.filter((column) => rows.some((row) => row[column] !== null)) });
  if (page.cursor !== undefined) printMessage(`For more, add --cursor ${page.cursor}`);
}

export async function printJob(queue: string, id: string, flags: QueueFlags): Promise<void> {
  const job = await onQueue(queue, flags, async (jobs, _, cluster) => {
    const stored = await jobs.get(id);
    return stored && (await decodeValues(cluster, [stored], flags))[0];
  });
  if (job === undefined) throw jobNotFound(id, 'job');
  if (flags.json) return printJson(shownJob(job));
  const cells = Object.entries(rowOf(shownJob(job), (text) => text)).filter(([, value]) => value !== null);
  printRows(
    cells.map(([field, value]) => ({ field, value: String(value) })),
    { json: false, columns: ['field', 'value'] },
  );
}

export async function printResult(
  queue: string,
  id: string,
  flags: QueueFlags & { readonly wait?: string },
): Promise<void> {
  const timeoutMs = durationIfSet('--wait', flags.wait);
  const result = (await onQueue(queue, flags, (jobs) => jobs.result(id, { timeoutMs }))) ?? null;
  printDone(flags, { queue, id, result }, JSON.stringify(result));
}

export async function cancel(queue: string, id: string, flags: QueueFlags): Promise<void> {
  if (!(await onQueue(queue, flags, (jobs) => jobs.cancel(id)))) throw jobNotFound(id, 'unfinished job');
  printDone(flags, { queue, id }, `Cancelled job ${id}.`);
}

function rowOf(
  { addedAt, dueAt, finishedAt, value, reason, progress, result, ...rest }: ReturnType<typeof shownJob>,
  cut: typeof shorten,
): Row {
  const json = (content: unknown) => (content === null ? null : cut(JSON.stringify(content)));
  return {
    ...rest,
    added: formatInstant(addedAt),
    due: formatInstant(dueAt),
    finished: formatInstant(finishedAt),
    value: cut(value),
    reason: cut(reason),
    progress: json(progress),
    result: json(result),
  };
}
