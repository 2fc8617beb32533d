/** Takes the place of `@Processor` and `WorkerHost`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Inject, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import type { Job } from 'sluice';
import { type ReportJobs, ReportsQueue } from './reports.queue.ts';

const PAGES = 4;

@Injectable()
export class ReportsWorker implements OnApplicationBootstrap {
  @Inject(ReportsQueue) private readonly queue!: ReportsQueue;
  readonly #logger = new Logger(ReportsWorker.name);

  async onApplicationBootstrap(): Promise<void> {
    const { jobs } = this.queue;
    await jobs.schedule(
      'nightly',
      { cron: '0 3 * * *', timeZone: 'Europe/Berlin' },
      { olderThanDays: 30 },
      { name: 'clean-up' },
    );
    // It resolves at the shutdown. If the worker cannot continue, its rejection ends the process.
    void jobs.process(
      {
        render: (job) => this.#render(job),
        'clean-up': ({ value }) => this.#logger.log(`deleting reports older than ${value.olderThanDays} days`),
      },
      { concurrency: 4, onError: (error, job) => this.#logger.warn(`job ${job.id}: ${error}`) },
    );
  }

  async #render(job: Job<ReportJobs['render']>): Promise<{ file: string }> {
    for (let page = 1; page <= PAGES; page++) {
      await sleep(100, undefined, { signal: job.signal });
      job.progress({ page, pages: PAGES });
    }
    return { file: `${job.value.customer}.pdf` };
  }
}
