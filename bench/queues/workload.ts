/** Adds jobs to a queue and processes them, at full speed or one at a time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { watchCpu } from '../harness/process-usage.ts';

/** As JSON it has 200 B. */
export const JOB: string = 'x'.repeat(198);
/** Of the worker. */
export const CONCURRENCY = 100;
/** Adding pauses at this many unfinished jobs, so that the rate is that of the whole way. */
const MAX_BACKLOG = 2000;
const IDLE_MS = 5;

export interface QueueServer {
  readonly pids: readonly number[];
  add(job: string): Promise<unknown>;
  /** Starts the worker, which acknowledges each job after `handler`. */
  process(handler: () => void): Promise<void>;
  remove(): Promise<void>;
}

type QueueClient = Omit<QueueServer, 'remove'>;

export interface Throughput {
  readonly jobsPerSecond: number;
  /** Of the server, per job. */
  readonly cpuUs: number;
}

export class Workload {
  readonly #server: QueueClient;
  #added = 0;
  #handled = 0;
  #lastHandledAt = 0;
  #waiting: { readonly maxBacklog: number; resolve(): void }[] = [];

  /** Resolves when the worker has handled its first job. */
  static async start(server: QueueClient): Promise<Workload> {
    const workload = new Workload(server);
    await server.process(() => workload.#onJob());
    await workload.toIdleWorker(1);
    return workload;
  }

  private constructor(server: QueueClient) {
    this.#server = server;
  }

  /** Adds jobs for this time with that many calls in flight, and waits until all are handled. */
  async atFullSpeed(durationMs: number, calls: number): Promise<Throughput & { readonly jobs: number }> {
    const [before, startedAt, cpuSince] = [this.#handled, performance.now(), watchCpu(this.#server.pids)];
    const keepAdding = async (): Promise<void> => {
      while (performance.now() - startedAt < durationMs) {
        if (this.#added - this.#handled >= MAX_BACKLOG) await this.#untilBacklog(MAX_BACKLOG / 2);
        await this.#add();
      }
    };
    await Promise.all(Array.from({ length: calls }, keepAdding));
    await this.#untilBacklog(0);
    const [jobs, seconds, cpu] = [this.#handled - before, (performance.now() - startedAt) / 1000, cpuSince()];
    return { jobs, jobsPerSecond: jobs / seconds, cpuUs: ((cpu.user + cpu.system) * 1e6) / jobs };
  }

  /** Returns for each job the milliseconds from the call of `add` to the call of the handler. */
  async toIdleWorker(jobs: number): Promise<number[]> {
    const latenciesMs: number[] = [];
    while (latenciesMs.length < jobs) {
      await sleep(IDLE_MS);
      const addedAt = performance.now();
      await this.#add();
      await this.#untilBacklog(0);
      latenciesMs.push(this.#lastHandledAt - addedAt);
    }
    return latenciesMs;
  }

  #add(): Promise<unknown> {
    this.#added++;
    return this.#server.add(JOB);
  }

  #onJob(): void {
    const backlog = this.#added - ++this.#handled;
    if (backlog < 0) throw new Error('a job was delivered twice');
    if (backlog === 0) this.#lastHandledAt = performance.now();
    if (backlog > (this.#waiting[0]?.maxBacklog ?? -1)) return;
    for (const { resolve } of this.#waiting.splice(0)) resolve();
  }

  /** All who wait at the same time wait for the same backlog. */
  async #untilBacklog(maxBacklog: number): Promise<void> {
    if (this.#added - this.#handled <= maxBacklog) return;
    await new Promise<void>((resolve) => this.#waiting.push({ maxBacklog, resolve }));
  }
}
