/** Takes the place of `BullModule.registerQueue` and `@InjectQueue`. */
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { Client } from 'sluice';

/** The value for each name of a job. */
export type ReportJobs = {
  render: { customer: string };
  'clean-up': { olderThanDays: number };
};

@Injectable()
export class ReportsQueue implements OnApplicationShutdown {
  readonly #client = new Client({ brokers: process.env['SLUICE_BROKERS'] ?? 'localhost:9092' });
  readonly jobs = this.#client.namedQueue<ReportJobs>('reports', { attempts: 3, keepIdsMs: 60_000 });

  /** Jobs that do not finish in time go to another instance, and keep their attempts. */
  onApplicationShutdown(): Promise<void> {
    return this.#client.close({ timeoutMs: 20_000 });
  }
}
