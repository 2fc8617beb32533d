/**
 * Job queues in one run: Sluice and Apache Kafka through `client.queue()`, BullMQ on Redis, and RabbitMQ through amqplib. Each job
 * has 200 B, and is stored and acknowledged by calls of its own. All systems are warmed up, and then take turns.
 *
 * usage: node dist/bench/job-queues.js [--systems sluice,kafka,bullmq,rabbitmq] [--rounds 3] [--out DIRECTORY] [--smoke]
 */
import { parseArgs } from 'node:util';
import { delayedJobsMebibytes } from './job-queues/delayed-jobs.ts';
import { SYSTEMS } from './job-queues/systems.ts';
import { type QueueServer, type Throughput, Workload } from './job-queues/workload.ts';
import { formatNumber, median, quantile, table, writeResults } from './results.ts';

const { values: flags } = parseArgs({
  options: {
    systems: { type: 'string', default: Object.keys(SYSTEMS).join(',') },
    rounds: { type: 'string', default: '3' },
    out: { type: 'string' },
    smoke: { type: 'boolean', default: false },
  },
});
const SIZE = flags.smoke
  ? { rounds: 1, windowMs: 300, warmUpWindows: 0, idleJobs: 10, delayedJobs: 5000 }
  : { rounds: Number(flags.rounds), windowMs: 4000, warmUpWindows: 30, idleJobs: 400, delayedJobs: 1_000_000 };
/** A server is warm when this many windows in a row were not 5 % cheaper than the best one before them. */
const FLAT_WINDOWS = 3;
const CHEAPER_SHARE = 0.95;

interface Side {
  readonly label: string;
  readonly workload: Workload;
  readonly windows: Throughput[];
  readonly latenciesMs: number[];
}

async function warmUp({ label, workload }: Side, minWindows: number): Promise<void> {
  const costs: number[] = [];
  const isFlat = () =>
    costs.length >= minWindows &&
    Math.min(...costs.slice(-FLAT_WINDOWS)) >= CHEAPER_SHARE * Math.min(...costs.slice(0, -FLAT_WINDOWS));
  while (costs.length < SIZE.warmUpWindows && !isFlat()) costs.push((await workload.atFullSpeed(SIZE.windowMs)).cpuUs);
  console.error(`${label}: warm-up with ${costs.map(formatNumber).join('; ')} µs per job`);
}

function figuresOf({ label, windows, latenciesMs }: Side) {
  return {
    label,
    jobsPerSecond: median(windows.map(({ jobsPerSecond }) => jobsPerSecond)),
    cpuUs: median(windows.map(({ cpuUs }) => cpuUs)),
    p50Ms: median(latenciesMs),
    p99Ms: quantile(latenciesMs, 0.99),
  };
}

function report(sides: readonly Side[], delayedMebibytes: number): void {
  const figures = sides.map(figuresOf);
  const first = figures[0]!;
  const head = ['', 'jobs/s', `${first.label} to it`, 'server CPU, µs per job', `${first.label} to it`];
  const rows = figures.map(({ label, jobsPerSecond, cpuUs, p50Ms, p99Ms }) => [
    label,
    ...[jobsPerSecond, first.jobsPerSecond / jobsPerSecond, cpuUs, first.cpuUs / cpuUs, p50Ms, p99Ms].map(formatNumber),
  ]);
  const delayed = `${formatNumber(SIZE.delayedJobs)} delayed jobs add ${formatNumber(delayedMebibytes)} MiB to Sluice's peak memory.`;
  const markdown = `${table([...head, 'to an idle worker: p50, ms', 'p99, ms'], rows)}\n\n${delayed}`;
  writeResults({ name: 'job-queues', title: 'Job queues', markdown, json: { figures, delayedMebibytes } }, flags.out);
}

const servers: QueueServer[] = [];
try {
  const sides: Side[] = [];
  for (const name of flags.systems.split(',')) {
    const system = SYSTEMS[name];
    if (system === undefined) throw new Error(`--systems ${name}: must be one of ${Object.keys(SYSTEMS).join(', ')}`);
    const server = await system.start();
    servers.push(server);
    const side = { label: system.label, workload: await Workload.start(server), windows: [], latenciesMs: [] };
    await warmUp(side, system.minWarmUpWindows);
    sides.push(side);
  }
  for (let round = 0; round < SIZE.rounds; round++) {
    for (const { workload, windows, latenciesMs } of sides) {
      windows.push(await workload.atFullSpeed(SIZE.windowMs));
      latenciesMs.push(...(await workload.toIdleWorker(SIZE.idleJobs)));
    }
  }
  report(sides, await delayedJobsMebibytes(SIZE.delayedJobs));
} finally {
  for (const server of servers) await server.remove();
}
