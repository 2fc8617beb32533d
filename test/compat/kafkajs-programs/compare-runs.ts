/** Compares two runs of a program: what was handled, committed and emitted, and how long it took. */
import type { Program } from '../../simulation/programs/program.ts';
import { type Run, unhandledRecords, visibleRecords } from './play-program.ts';

export interface Runs {
  readonly program: Program;
  readonly kafkajs: Run;
  readonly sluice: Run;
}

/** Something that only one of the runs shows. */
export interface Difference {
  readonly aspect: keyof typeof ASPECTS | 'time';
  readonly only: 'kafkajs' | 'sluice';
  readonly fact: string;
}

/** Each aspect is a set of facts. */
const ASPECTS = {
  unhandled: ({ history }, program) => unhandledRecords(program, history).map(({ id }) => `${id}`),
  calls: callsOf,
  committed: ({ committed }) => committed.map((offset, partition) => `${partition} ${offset}`),
  refused: rejectionsOf,
  crashes: ({ events }) =>
    numbered(
      events.flatMap(({ name, payload }) => (name === 'CRASH' ? `${payload['error']} ${payload['restart']}` : [])),
    ),
  events: eventsOf,
  lifecycle: lifecycleOf,
} satisfies Record<string, (run: Run, program: Program) => string[]>;

/** The stand-in may take so many times as long, and a heartbeat interval more. That is less than a long poll. */
const MAX_TIME_RATIO = 1.5;
const TIME_MARGIN_MS = 3000;

export function compareRuns({ program, kafkajs, sluice }: Runs): Difference[] {
  const differences: Difference[] = [];
  for (const aspect of Object.keys(ASPECTS) as (keyof typeof ASPECTS)[]) {
    const expected = new Set(ASPECTS[aspect](kafkajs, program));
    const actual = new Set(ASPECTS[aspect](sluice, program));
    for (const fact of expected) if (!actual.has(fact)) differences.push({ aspect, only: 'kafkajs', fact });
    for (const fact of actual) if (!expected.has(fact)) differences.push({ aspect, only: 'sluice', fact });
  }
  const [expectedMs, actualMs] = [busyMs(kafkajs), busyMs(sluice)];
  if (actualMs > MAX_TIME_RATIO * expectedMs + TIME_MARGIN_MS)
    differences.push({ aspect: 'time', only: 'sluice', fact: `${actualMs} ms instead of ${expectedMs} ms` });
  return differences;
}

/** For how long, since the first assignment, some stored record was waiting for its handler to succeed. */
export function busyMs({ history }: Run): number {
  const toFinish = new Set(history.flatMap((entry) => (entry.type === 'succeeded' ? entry.id : [])));
  const waiting = new Set<number>();
  let sumMs = 0;
  let lastMs: number | undefined;
  for (const entry of history) {
    if (waiting.size > 0) sumMs += entry.atMs - (lastMs ?? entry.atMs);
    if (lastMs !== undefined || entry.type === 'assigned') lastMs = entry.atMs;
    if (entry.type === 'sent') for (const id of entry.ids) if (toFinish.has(id)) waiting.add(id);
    if (entry.type === 'succeeded' && toFinish.delete(entry.id)) waiting.delete(entry.id);
  }
  return Math.round(sumMs);
}

/** Each call of the handler with its result, and each call that does not continue where the last one of its partition ended. */
function callsOf({ history }: Run, program: Program): string[] {
  const records = visibleRecords(program);
  const next = new Map<number, number>();
  const facts = history.flatMap((entry) => {
    if (entry.type !== 'succeeded' && entry.type !== 'failed') return [];
    const { type, id, partition, offset } = entry;
    const from = next.get(partition) ?? 0;
    next.set(partition, type === 'failed' ? offset : offset + 1);
    const due =
      offset === from || records.find((each) => each.partition === partition && each.offset >= from)?.id === id;
    return [`${id} ${type} at ${partition}/${offset}`, ...(due ? [] : [`${id} out of turn`])];
  });
  return numbered(facts);
}

/** Both libraries refuse calls while a consumer is stopped, and whether a timer fires before that is a race. */
function rejectionsOf({ history }: Run, _: Program): string[] {
  return history.flatMap((entry, at) => {
    if (entry.type !== 'refused') return [];
    const before = history
      .slice(0, at)
      .flatMap((each) => ('member' in each && each.member === entry.member ? each.type : []));
    const isStopped = before.includes('closing') || before.lastIndexOf('crashed') > before.lastIndexOf('assigned');
    return isStopped && entry.error.includes('not initialized') ? [] : `${entry.call}: ${entry.error}`;
  });
}

/** The kinds of events with the types of their fields. Whether two joins make one rebalance or two is a race. */
function eventsOf({ events }: Run, _: Program): string[] {
  const regular = events.filter(({ name }) => name !== 'CRASH' && name !== 'REBALANCING');
  return regular.map(({ name, payload }) => {
    const fields = Object.entries(payload).map(([key, value]) => `${key}: ${typeof (value ?? '')}`);
    return `${name} ${fields.sort().join(', ')}`;
  });
}

const LIFECYCLE = new Set(['CONNECT', 'GROUP_JOIN', 'REBALANCING', 'STOP', 'DISCONNECT', 'CRASH']);

/** For each member, which of these events follow each other. Announced rebalances are left out, because their number is a race. */
function lifecycleOf({ events }: Run, _: Program): string[] {
  const steps = events.filter(({ name }) => LIFECYCLE.has(name));
  return [...new Set(steps.map(({ member }) => member))].flatMap((member) => {
    const own = steps.flatMap((each) => (each.member === member ? each.name : []));
    const names = own
      .join(' ')
      .replaceAll(/ REBALANCING( GROUP_JOIN)?/g, '')
      .split(' ');
    return names.map((name, at) => `${name} after ${names[at - 1] ?? 'nothing'}`);
  });
}

/** Keeps equal facts apart. */
function numbered(facts: readonly string[]): string[] {
  const counts = new Map<string, number>();
  return facts.map((fact) => `${fact} #${counts.set(fact, (counts.get(fact) ?? 0) + 1).get(fact)}`);
}
