import { Controller, Delete, Get, HttpCode, Inject, NotFoundException, Param, Post } from '@nestjs/common';
import { ReportsQueue } from './reports.queue.ts';

@Controller('reports/:customer')
export class ReportsController {
  @Inject(ReportsQueue) private readonly queue!: ReportsQueue;

  /** A second click orders no second report. */
  @Post()
  @HttpCode(202)
  async order(@Param('customer') customer: string) {
    const { isDuplicate } = await this.queue.jobs.add(
      { customer },
      { name: 'render', id: idOf(customer), priority: 1 },
    );
    return { isDuplicate };
  }

  @Get()
  async status(@Param('customer') customer: string) {
    const job = await this.queue.jobs.get(idOf(customer));
    if (job === undefined) throw new NotFoundException();
    return { state: job.state, progress: job.progress, reason: job.reason };
  }

  @Get('result')
  async result(@Param('customer') customer: string) {
    await this.status(customer);
    return this.queue.jobs.result(idOf(customer), { timeoutMs: 30_000 });
  }

  @Delete()
  async cancel(@Param('customer') customer: string) {
    return { isCancelled: await this.queue.jobs.cancel(idOf(customer)) };
  }
}

function idOf(customer: string): string {
  return `report-${customer}`;
}
