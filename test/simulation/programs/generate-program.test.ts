/** Client bugs arise where two features meet, so the generator must not leave out a pair unnoticed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateProgram } from './generate-program.ts';
import {
  type Action,
  APIS,
  type Api,
  FOR_GOOD,
  type HandlerStyle,
  hasBatches,
  isRun,
  type Program,
} from './program.ts';

const SEEDS = 2000;

/** Whether a program has the feature, and which interfaces offer it. */
type Feature = readonly [isIn: (program: Program) => boolean, existsFor?: (api: Api) => boolean];

const does = (matches: (action: Action) => boolean) => (program: Program) =>
  Object.values(program.actions).some(matches);
const calls = (name: Action['kind']) => does(({ kind }) => kind === name);
const hasStyle = (style: HandlerStyle) => (program: Program) => program.transaction?.style === style;
const hasOffsets = (api: Api): boolean => api !== 'worker';
const hasOwnTransactions = (api: Api): boolean => hasOffsets(api) && api !== 'process';
const isLoop = (api: Api): boolean => api === 'records' || api === 'batches';
const hasOnError = (api: Api): boolean => isRun(api) || api === 'worker';

const INTERFACES: Record<string, Feature> = Object.fromEntries(
  APIS.map((name) => [name, [({ api }) => api === name, (api) => api === name]]),
);

const BEHAVIORS: Record<string, Feature> = {
  quick: [({ handlerMs }) => handlerMs === 0],
  slow: [does((action) => action.kind === 'slow' && action.forMs > 40_000)],
  hung: [calls('hang')],
  synchronous: [({ isSynchronous }) => isSynchronous === true],
  'has a fixed cost': [({ callMs = 0 }) => callMs > 0, hasBatches],
  'returns early': [({ resolvesAtMost }) => resolvesAtMost !== undefined, (api) => api === 'eachBatch'],
  'fails once': [does((action) => action.kind === 'fail' && action.times === 1)],
  'outlasts the default retries': [does((action) => action.kind === 'fail' && action.times > 1)],
  'fails permanently': [does((action) => action.kind === 'fail' && action.times === FOR_GOOD), hasOnError],
  commits: [calls('commit'), hasOffsets],
  seeks: [calls('seek'), hasOffsets],
  pauses: [calls('pause'), hasOffsets],
  sends: [calls('send')],
  closes: [calls('close')],
  'commits its offsets first': [({ transaction }) => transaction?.offsets === 'first', hasOwnTransactions],
  'commits its offsets last': [({ transaction }) => transaction?.offsets === 'last', hasOwnTransactions],
  'has its output rejected': [
    does((action) => action.kind === 'fail' && action.isRejected === true),
    hasOwnTransactions,
  ],
  'works after its commit': [hasStyle('worksAfterCommit'), isRun],
  'runs a transaction per record': [hasStyle('transactionPerRecord'), (api) => api === 'runBatches'],
  filters: [hasStyle('filters'), isRun],
  'flushes from a timer': [hasStyle('flushesFromTimer'), isRun],
  buffers: [hasStyle('buffers'), isRun],
  'retries its transaction in the call': [hasStyle('retriesInCall'), isRun],
  'calls commit() in its transaction': [hasStyle('commitsInTransaction'), isRun],
  'loses its async context': [hasStyle('losesContext'), isRun],
  'commits each call': [({ manualCommits }) => manualCommits === 'eachCall', (api) => isRun(api) || isLoop(api)],
  'commits its last chunk before close': [({ manualCommits }) => manualCommits === 'beforeClose', isLoop],
  'commits its last chunk after close': [({ manualCommits }) => manualCommits === 'afterClose', isLoop],
  'waits for a dependency': [({ outage }) => outage !== undefined],
};

const ERROR_OPTIONS: Record<string, Feature> = {
  deadLetterTopic: [({ hasDeadLetters }) => hasDeadLetters, isRun],
  'no deadLetterTopic': [({ hasDeadLetters }) => !hasDeadLetters, isRun],
  classifyError: [({ classifiesErrors }) => classifiesErrors === true, isRun],
  'no classifyError': [({ classifiesErrors }) => !classifiesErrors, isRun],
  'default retries': [({ retries }) => retries === undefined, isRun],
  'no retries': [({ retries }) => retries === 0, isRun],
  'unlimited retries': [({ retries }) => retries === Infinity, isRun],
  'no onError': [({ onError }) => onError === 'absent', hasOnError],
  onError: [({ onError }) => onError === 'returns', hasOnError],
  'onError that throws': [({ onError }) => onError === 'throws', hasOnError],
};

function missingPairs(programs: Program[], left: Record<string, Feature>, right: Record<string, Feature>): string[] {
  return Object.keys(left).flatMap((one) =>
    Object.keys(right).flatMap((other) => {
      const pair = [left[one]!, right[other]!];
      const apis = APIS.filter((api) => pair.every(([, existsFor]) => existsFor?.(api) ?? true));
      const isDrawn = programs.some((each) => apis.includes(each.api) && pair.every(([isIn]) => isIn(each)));
      return apis.length === 0 || isDrawn ? [] : `${one}, ${other}`;
    }),
  );
}

test(`${SEEDS} programs cover every pair of interface, handler behavior and error option`, () => {
  const programs = Array.from({ length: SEEDS }, (_, index) => generateProgram(index + 1));
  const missing = [
    ...missingPairs(programs, INTERFACES, BEHAVIORS),
    ...missingPairs(programs, INTERFACES, ERROR_OPTIONS),
    ...missingPairs(programs, BEHAVIORS, ERROR_OPTIONS),
  ];
  // Such a program could never finish. A failure that outlasts the retries takes its place.
  assert.deepEqual(missing, ['fails permanently, no deadLetterTopic']);
});
