/** Unfinished jobs run when they are due, finished ones do not, and dead ones are kept. */
import assert from 'node:assert/strict';
import type { Client, Job } from 'sluice';
import { eventually, poll } from '../../../src/common/base/until.test-support.ts';
import { succeeded } from '../site.ts';
import { assertSame, read, unique } from './records.ts';
import { allow, DAY_MS, type State, topicPermissions, type Visit } from './state.ts';
import { trim } from './topics.ts';

const PAUSE_MS = DAY_MS / 2;
/** Longer than the retention of the queue. */
export const DELAY_MS = 30 * DAY_MS;

type Kind = 'finished' | 'waiting' | 'paused' | 'delayed' | 'dead';

export interface QueueNotes {
  /** A value begins with the kind of its job. */
  unfinished: { readonly value: string; readonly dueMs: number }[];
  dead: string[];
}

/** An administrator prepares the queue, unless `isSetUpByWorker`. */
export function queue(name: string, kinds: readonly Kind[], { isSetUpByWorker = false } = {}): State<QueueNotes> {
  const setupPermissions = [
    allow('reader', 'create', 'topic', name),
    allow('reader', 'create', 'topic', `dlq.${name}`),
  ];
  return {
    name: `queue ${name}`,
    since: 'a6113bd7',
    permissions: [
      ...topicPermissions(name),
      allow('reader', 'read', 'group', name),
      ...(isSetUpByWorker ? setupPermissions : []),
    ],
    damage: (visit) =>
      kinds.includes('dead')
        ? trim(visit, `dlq.${name}`, 'latest')
        : visit.site.sluice(`groups reset-offsets ${name} --topic ${name} --to-earliest --execute`),
    async stock(visit) {
      await using administrator = visit.site.connect('admin');
      const some = (...wanted: Kind[]) => wanted.filter((kind) => kinds.includes(kind)).map(unique);
      // The paused job comes first, so that the state has finished jobs behind an unfinished one.
      const [paused, finished, dead] = [some('paused'), some('finished', 'finished'), some('dead')];
      const values = [...paused, ...finished, ...dead];
      await administrator.queue(name).addAll(values.map((value) => ({ value })));
      await work(visit, isSetUpByWorker ? visit.reader : administrator, { name, values, setup: true }, (job) => {
        if (paused.includes(job.value)) job.retry({ delayMs: PAUSE_MS });
        if (dead.includes(job.value)) job.reject('no such address');
      });
      const notes = { unfinished: paused.map((value) => ({ value, dueMs: Date.now() + PAUSE_MS })), dead };
      await add(visit, name, notes, 'waiting');
      if (kinds.includes('delayed')) await add(visit, name, notes, 'delayed');
      if (isSetUpByWorker) return notes;
      await assertRest(visit, name, notes);
      const set = { 'retention.ms': '-1' };
      succeeded(await visit.admin.alterConfigs([{ type: 'topic', name: `dlq.${name}`, set }]));
      return notes;
    },
    async check(visit, notes) {
      // Services add jobs before the workers are back. This one is also the last to run, after any that is repeated.
      await add(visit, name, notes, 'new');
      const values = notes.unfinished.filter(({ dueMs }) => dueMs <= Date.now()).map(({ value }) => value);
      await work(visit, visit.reader, { name, values, setup: false });
      notes.unfinished = notes.unfinished.filter(({ value }) => !values.includes(value));
      await add(visit, name, notes, 'waiting');
      await assertRest(visit, name, notes);
      // Earlier releases count a paused job also if its record is gone.
      const stored = (await read(visit, name)).map(({ value }) => value);
      for (const { value } of notes.unfinished) assert.ok(stored.includes(value), `the topic lacks the job ${value}`);
    },
  };
}

export const emails = queue('emails', ['finished', 'waiting', 'paused', 'delayed', 'dead']);

/** No delayed job holds back its retention. */
export const invoices = queue('invoices', ['finished', 'waiting']);

async function add({ writer }: Visit, name: string, notes: QueueNotes, kind: Kind | 'new'): Promise<void> {
  await using jobs = writer.queue<string>(name, { setup: false });
  const value = unique(kind);
  await jobs.add(value, kind === 'delayed' ? { delayMs: DELAY_MS } : {});
  notes.unfinished.push({ value, dueMs: kind === 'delayed' ? Date.now() + DELAY_MS : 0 });
}

/** Runs a worker, which must get exactly the jobs with these values. */
async function work(
  visit: Visit,
  client: Client,
  { name, values, setup }: { readonly name: string; readonly values: readonly string[]; readonly setup: boolean },
  handle?: (job: Job<string>) => void,
): Promise<void> {
  const jobs = client.queue<string>(name, { setup });
  const ran: string[] = [];
  const working = jobs.process((job) => {
    ran.push(job.value);
    handle?.(job);
  });
  await Promise.race([working, poll(() => values.every((value) => ran.includes(value)), Boolean, visit)]);
  await jobs.close();
  assertSame('jobs', ran, values);
}

/** Compares the jobs that do not run now. */
function assertRest(visit: Visit, name: string, { unfinished, dead }: QueueNotes): Promise<void> {
  const count = (kind: Kind) => unfinished.filter(({ value }) => value.startsWith(kind)).length;
  return eventually(
    async () => {
      const { retrying, delayed, deadLetterTopic } = await visit.admin.describeQueue(name);
      assert.equal(retrying, count('paused'), `${retrying} jobs are paused`);
      assert.equal(delayed, count('delayed'), `${delayed} jobs are delayed`);
      assert.ok(deadLetterTopic, 'the queue has no topic for dead letters');
      const { letters } = await visit.admin.listDeadLetters(name);
      const values = letters.map(({ value }): string => JSON.parse(value!));
      assertSame('dead letters', values, dead);
    },
    { ...visit, pauseMs: 500 },
  );
}
