/** A queue knows the ids of its jobs, which are cancelled, what the others have returned, and its schedules with their users. */
import assert from 'node:assert/strict';
import { poll } from '../../../src/common/base/until.test-support.ts';
import { assertSame, unique } from './records.ts';
import { allow, DAY_MS, type State, topicPermissions, type Visit } from './state.ts';

const NAME = 'reports';
/** Longer than any action lets pass. */
const KEEP_MS = 90 * DAY_MS;

interface Notes {
  done: string[];
  cancelled: string[];
  waiting: string[];
  /** The first time of the schedule that has had no job. */
  nextAt: number;
}

export const reports: State<Notes> = {
  name: `queue ${NAME}`,
  since: 'b27b31ee',
  permissions: [...topicPermissions(NAME), allow('reader', 'read', 'group', NAME)],
  damage: ({ writer }) => writer.queue(NAME, { setup: false }).unschedule('daily'),
  async stock(visit) {
    await visit.admin.createQueue(NAME, { keepIdsMs: KEEP_MS, keepFinishedMs: KEEP_MS });
    // It fires only if an action lets days pass.
    const cron = `0 ${new Date(Date.now() + DAY_MS / 2).getUTCHours()} * * *`;
    await visit.writer.queue(NAME, { setup: false }).schedule('daily', { cron }, 'report', { skipIfUnfinished: true });
    const notes = { done: [], cancelled: [], waiting: [], nextAt: Infinity };
    await check(visit, notes);
    return notes;
  },
  check,
};

async function check({ writer, reader, timeoutMs }: Visit, notes: Notes): Promise<void> {
  await using adding = writer.queue<string>(NAME, { setup: false });
  await using worker = reader.queue<string, string>(NAME, { setup: false });
  // After a restart, the leader retries an overdue run until enough replicas are in sync.
  const schedules = await poll(
    () => worker.schedules(),
    (listed) => listed.every(({ nextAt, problem }) => problem !== undefined || nextAt > Date.now()),
    { timeoutMs },
  );
  assertSame(
    'schedules',
    schedules.map(({ name, problem }) => problem ?? name),
    ['daily'],
  );
  assert.ok(schedules[0]!.skipIfUnfinished, 'the schedule skips no times any more');
  for (const state of ['done', 'cancelled', 'waiting'] as const) {
    for (const id of notes[state]) {
      const job = await worker.get(id);
      assert.deepEqual(
        [job?.state, job?.result],
        [state, state === 'done' ? id : undefined],
        `job ${id} is ${job?.state}`,
      );
      assert.ok((await adding.add('again', { id })).isDuplicate, `the id ${id} is forgotten`);
    }
  }
  const [cancelled, last, waiting] = [unique('cancelled'), unique('last'), unique('waiting')];
  await adding.addAll([cancelled, last].map((id) => ({ value: 'report', id })));
  assert.ok(await adding.cancel(cancelled), `${cancelled} cannot be cancelled`);
  const ran: string[] = [];
  const times: number[] = [];
  const working = worker.process(({ id, scheduledAt }) => {
    if (scheduledAt === undefined) ran.push(id);
    else times.push(scheduledAt);
    return id;
  });
  const due = [...notes.waiting, last];
  await Promise.race([working, Promise.all(due.map((id) => worker.result(id, { timeoutMs })))]);
  await worker.close();
  assertSame('jobs', ran, due);
  const { nextAt } = schedules[0]!;
  assert.deepEqual(
    times,
    notes.nextAt <= Date.now() ? [nextAt - DAY_MS] : [],
    `the schedule has had jobs for: ${times}`,
  );
  await adding.add('report', { id: waiting });
  Object.assign(notes, {
    done: [...notes.done, ...ran],
    cancelled: [...notes.cancelled, cancelled],
    waiting: [waiting],
    nextAt,
  });
}
