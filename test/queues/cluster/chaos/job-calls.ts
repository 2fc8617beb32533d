/** What only a queue can do: jobs with ids that are added several times, cancelling, and a schedule that is declared often. */
import { JobQueue } from '../../../../src/client/queue/job-queue.ts';
import type { JobInfo, JobStateName } from '../../../../src/client/queue/queue.ts';
import { sleep } from '../../../../src/common/base/scheduling/waiting.ts';
import { ignoreClientError, type JobProducerOptions, type NewJob } from './job-producer.ts';
import { type EndLine, SCHEDULE_MS } from './queue-history.ts';
import type { PlannedJob } from './queue-workers.ts';

const SCHEDULE = 'tick';
const TICK: PlannedJob = { id: -1, trouble: 'fail', troubledDeliveries: 0, workMs: 1 };
/** The job may then be waiting, running or finished. */
const MAX_PAUSES_MS = [1, 40, 4000];

export class JobCalls {
  readonly #options: JobProducerOptions;
  readonly #queues: readonly [JobQueue<PlannedJob>, JobQueue<PlannedJob>];

  constructor(options: JobProducerOptions) {
    const producer = { deliveryTimeoutMs: 15_000 };
    const open = () => new JobQueue<PlannedJob>(options.cluster, options.queue, { setup: false, producer });
    this.#options = options;
    this.#queues = [open(), open()];
  }

  /** Resolves when the outcomes are recorded. Rejects only after a bug. */
  async add({ job, record, dueMs }: NewJob): Promise<void> {
    const { random, history, cluster } = this.#options;
    const { clock } = cluster.dependencies;
    const pause = () => sleep(clock, random.below(MAX_PAUSES_MS[random.below(MAX_PAUSES_MS.length)]!));
    const id = `job ${job}`;
    const delay = dueMs !== undefined && { delayMs: Math.max(0, Math.ceil(dueMs - clock.monotonicMs())) };
    const add = async (queue: JobQueue<PlannedJob>): Promise<void> => {
      await queue.add(record.value!, { id, priority: 1 + random.below(10), ...delay });
      history.push({ type: 'added', job });
    };
    const cancel = async (): Promise<void> => {
      history.push({ type: 'cancel', job });
      if (await second.cancel(id)) history.push({ type: 'cancelled', job, atMs: clock.monotonicMs() });
    };
    const [first, second] = this.#queues;
    history.push({ type: 'add', atMs: clock.monotonicMs(), job, dueMs });
    const calls = [add(first), pause().then(() => add(second))];
    if (random.below(2) === 0) calls.push(calls[0]!.then(pause).then(cancel));
    if (random.below(4) === 0) calls.push(this.schedule());
    await Promise.all(calls.map((call) => call.catch(ignoreClientError)));
  }

  schedule(): Promise<void> {
    return this.#queues[0].schedule(SCHEDULE, { everyMs: SCHEDULE_MS }, TICK);
  }

  async unschedule(): Promise<void> {
    await this.#queues[0].unschedule(SCHEDULE);
  }

  async readEnds(): Promise<EndLine[]> {
    const lines: EndLine[] = [];
    for (const state of ['done', 'dead', 'cancelled'] as const) {
      for await (const { partition, offset } of this.#list(state)) {
        lines.push({ type: 'end', partition, offset: Number(offset), state });
      }
    }
    return lines;
  }

  async *#list(state: JobStateName): AsyncGenerator<JobInfo<PlannedJob, unknown>> {
    let cursor: string | undefined;
    do {
      const page = await this.#queues[0].list({ state, ...(cursor !== undefined && { cursor }) });
      yield* page.jobs;
      cursor = page.cursor;
    } while (cursor !== undefined);
  }
}
