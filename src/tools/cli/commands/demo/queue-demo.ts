/** The queue part of the demo: jobs in several states, and a schedule. */
import { Client } from '../../../../client/public/client.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { colours } from '../../output/colours.ts';
import { printLine } from '../../output/output.ts';

/** The two that the demo leaves waiting, and the one that it leaves retrying. */
const UNFINISHED_JOBS = 3;
const HOUR_MS = 3_600_000;

export async function runQueueDemo(brokers: string, name: string, signal: AbortSignal): Promise<void> {
  // The demo itself reports the job that dies.
  await using client = new Client({
    brokers,
    clientId: 'sluice-demo',
    clusterId: 'any',
    logger: { warn: () => undefined },
  });
  const queue = client.queue<{ to: string }>(name);
  const welcome = (user: string) => ({ id: `welcome-${user}`, name: 'welcome', value: { to: `${user}@example.com` } });
  await queue.addAll(['nobody', 'busy', 'grace', 'ada'].map(welcome));
  const stop = new AbortController();
  const working = queue.process(
    (job) => {
      if (job.id === 'welcome-nobody') return job.reject('no such address');
      if (job.id === 'welcome-busy') return job.retry({ delayMs: HOUR_MS, reason: 'the mailbox is full' });
      return { sentTo: job.value.to };
    },
    { signal: stop.signal },
  );
  await Promise.race([working, queue.result('welcome-ada', { signal })]).finally(() => stop.abort());
  await working;
  await queue.addAll([
    welcome('alan'),
    { name: 'password-reset', priority: 1, value: { to: 'grace@example.com' } },
    { name: 'reminder', delayMs: 24 * HOUR_MS, value: { to: 'ada@example.com' } },
  ]);
  await queue.schedule('digest', { cron: '0 8 * * MON', timeZone: 'Europe/London' }, { to: 'all@example.com' });
  printLine(`  ${colours.green('✓')} the queue ${name} has done, failed, waiting and delayed jobs, and a schedule`);
}

/** Runs the jobs that count as lag, because their time lag would otherwise keep rising. */
export async function finishJobs(client: Client, name: string, signal: AbortSignal): Promise<void> {
  const queue = client.queue<{ to: string }>(name);
  await queue.retry('welcome-busy');
  const finished = new AbortController();
  let count = 0;
  await queue.process(
    (job) => {
      if (++count === UNFINISHED_JOBS) systemClock.afterTurn(() => finished.abort());
      return { sentTo: job.value.to };
    },
    { signal: AbortSignal.any([signal, finished.signal]) },
  );
}
