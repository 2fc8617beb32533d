/** The differences that a program may show, each only if its cause is in the runs. Each is a row of docs/guides/kafkajs.md. */
import type { Action } from '../../simulation/programs/program.ts';
import type { Difference, Runs } from './compare-runs.ts';
import { type Run, unhandledRecords, visibleRecords } from './play-program.ts';

const SESSION_TIMEOUT_MS = 30_000;
const REBALANCE_TIMEOUT_MS = 60_000;
const RETRIES = 5;

/** By the first cell of the row. None allows Sluice to leave a record unhandled. */
export const KNOWN_DIFFERENCES: Readonly<Record<string, (difference: Difference, runs: Runs) => boolean>> = {
  'transaction markers at the end of a log': ({ aspect, fact }, { program, kafkajs, sluice }) => {
    if (aspect !== 'committed' || program.producer !== 'transactions') return false;
    const partition = Number.parseInt(fact, 10);
    const last = visibleRecords(program).findLast((each) => each.partition === partition);
    const expected = kafkajs.committed[partition]!;
    return expected > (last?.offset ?? -Infinity) && sluice.committed[partition]! > expected;
  },

  'a slow handler without `heartbeat()`': ({ aspect, only, fact }, runs) => {
    const limitMs = only === 'kafkajs' || aspect === 'time' ? SESSION_TIMEOUT_MS : REBALANCE_TIMEOUT_MS;
    if (idsWith(runs, (each) => each.kind === 'slow' && !each.heartbeats && each.forMs > limitMs).length === 0)
      return false;
    // The member is removed from its group, and what it has not committed is repeated.
    if (aspect === 'calls') return isRepeat(fact);
    if (aspect === 'refused') return fact.includes('not aware of this member');
    if (aspect === 'time') return runs.sluice.events.some(({ member }) => member > 0);
    return fact === 'GROUP_JOIN after GROUP_JOIN';
  },

  '`heartbeat()` during a rebalance': ({ aspect, only, fact }, runs) => {
    const ended = idsWith(runs, (each) => each.kind === 'slow' && each.heartbeats).filter((id) =>
      runs.kafkajs.history.some((each) => each.type === 'failed' && each.id === id),
    );
    // A record is slow only at its first attempt, so a call that ends early saves time.
    if (aspect === 'time') return ended.length > 0;
    return aspect === 'calls' && only === 'kafkajs' && ended.some((id) => fact.startsWith(`${id} failed`));
  },

  'failures of a handler': ({ aspect, only, fact }, runs) => {
    const isCrash = aspect === 'crashes' && fact.includes('NumberOfRetriesExceeded: the handler fails as planned');
    if (!isCrash && !(aspect === 'lifecycle' && fact.includes('CRASH'))) return false;
    const failed = runs[only].history.flatMap((each) => (each.type === 'failed' ? each.id : []));
    const other = only === 'kafkajs' ? runs.sluice : runs.kafkajs;
    return failed.length > RETRIES && (new Set(failed).size > 1 || rebalancesBetweenFailures(other));
  },

  'an `eachBatch` handler that returns because `isRunning()` is false': ({ aspect, only }, { program, kafkajs }) => {
    const hasSkipped = program.api === 'eachBatch' && unhandledRecords(program, kafkajs.history).length > 0;
    // The skipped records never run their actions, so everything after them can differ.
    return hasSkipped && !(aspect === 'unhandled' && only === 'sluice');
  },
  // The program seeks forward only as far as its batch goes.
  batches: ({ aspect, fact }, runs) => {
    if (aspect !== 'calls' || runs.program.api !== 'eachBatch') return false;
    const records = visibleRecords(runs.program);
    const record = records.find(({ id }) => id === Number.parseInt(fact, 10));
    const own = records.filter(({ partition }) => partition === record?.partition);
    return own.some(({ id }, at) => {
      const action = runs.program.actions[id];
      return action?.kind === 'seek' && action.by > 1 && own.slice(at + 1, at + 1 + action.by).includes(record!);
    });
  },
};

export function rowOf(difference: Difference, runs: Runs): string | undefined {
  return Object.keys(KNOWN_DIFFERENCES).find((row) => KNOWN_DIFFERENCES[row]!(difference, runs));
}

function idsWith({ program }: Runs, matches: (action: Action) => boolean): number[] {
  return Object.entries(program.actions).flatMap(([id, action]) => (matches(action) ? Number(id) : []));
}

function isRepeat(fact: string): boolean {
  return fact.includes('out of turn') || !fact.endsWith('#1');
}

function rebalancesBetweenFailures({ history }: Run): boolean {
  const types = history.map(({ type }) => type);
  return types.slice(types.indexOf('failed'), types.lastIndexOf('failed')).includes('assigned');
}
