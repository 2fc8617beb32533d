/**
 * Plays generated programs with kafkajs and with `sluice/kafkajs` against one broker, in real time. It fails for a difference
 * that docs/guides/kafkajs.md does not list.
 *
 * SLUICE_PROGRAMS=200 plays so many, from SLUICE_SEED on. All times are a quarter of the defaults, unless SLUICE_TIME_SCALE=1.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as sluiceKafkajs from '../../src/client/kafkajs/index.ts';
import { firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { Client } from '../../src/index.ts';
import { startTarget } from '../harness/clients/target.ts';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { findNodeClient, requireToolchain } from '../harness/system/toolchain.ts';
import { generateProgram } from '../simulation/programs/generate-program.ts';
import { PLAIN, sendsOf } from '../simulation/programs/plain-program.ts';
import { type Action, KAFKAJS_APIS, type Program } from '../simulation/programs/program.ts';
import { busyMs, compareRuns, type Difference, type Runs } from './kafkajs-programs/compare-runs.ts';
import { KNOWN_DIFFERENCES, rowOf } from './kafkajs-programs/known-differences.ts';
import { playProgram, type Stage, unhandledRecords } from './kafkajs-programs/play-program.ts';
import type { KafkaJS } from './kafkajs-scenarios/scenario.ts';

const PROGRAMS = Number(process.env['SLUICE_PROGRAMS'] ?? 12);
const TIME_SCALE = Number(process.env['SLUICE_TIME_SCALE'] ?? 0.25);
/** Programs mostly wait, so they overlap. */
const START_INTERVAL_MS = 250;
const TICK_MS = 25;
const MAX_START_INTERVALS = 20;
/** Random member ids decide the assignment, and timers race. A difference of the libraries shows in every attempt. */
const MAX_ATTEMPTS = 4;
/** It outlasts the timeouts of both libraries. Neither could disconnect if the handler never returned. */
const LONG_HANG: Action = { kind: 'slow', forMs: 90_000, heartbeats: false };
const SETTINGS = {
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '1000',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};

test('in generated programs, sluice/kafkajs differs from kafkajs only as documented in docs/guides/kafkajs.md', async (context) => {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const stage = await startStage(context);
  const results = await Promise.all(
    Array.from({ length: PROGRAMS }, (_, index) => playUntilAgreed(context, programOf(firstSeed + index), stage)),
  );
  report(context, results);
  const failed = results.filter((runs) => unlisted(runs).length > 0 || hasLoss(runs));
  assert.deepEqual(
    failed.map(({ program }) => `SLUICE_SEED=${program.seed} SLUICE_PROGRAMS=1`),
    [],
  );
});

test('kafkajs and sluice/kafkajs emit the same crashes during an outage, and both recover', async (context) => {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const stage = await startStage(context);
  const events = [{ atMs: 15_000, kind: 'stopCluster', member: 0, forMs: 80_000 }] as const;
  const program: Program = { ...PLAIN, api: 'eachMessage', backlog: [], sends: sendsOf(2, 100_000), events };
  const [expected, actual] = await Promise.all(
    [realKafkaJS(), sluiceKafkajs].map(async (library) => {
      const run = await playProgram(library, program, stage);
      assert.deepEqual(unhandledRecords(program, run.history), []);
      // In kafkajs, the error of the first crash depends on how the connection was closed.
      const crashes = run.events.filter(({ name }) => name === 'CRASH').slice(1, 3);
      return crashes.map(({ payload }) => {
        const { name, cause } = payload['error'] as Error;
        return [name, (cause as Error).name, payload['restart']];
      });
    }),
  );
  assert.equal(expected!.length, 2);
  assert.deepEqual(actual, expected);
});

test('with kafkajs and sluice/kafkajs, a synchronous handler gets each message of a long backlog once', async (context) => {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const stage = { ...(await startStage(context)), mayBlock: true };
  const program: Program = { ...PLAIN, api: 'eachMessage', backlog: sendsOf(200), handlerMs: 200, isSynchronous: true };
  for (const library of [realKafkaJS(), sluiceKafkajs]) {
    const { history, committed } = await playProgram(library, program, stage);
    assert.deepEqual([history.filter(({ type }) => type === 'started').length, committed], [200, [200]]);
  }
});

test('docs/guides/kafkajs.md lists every difference allowed in generated programs', () => {
  const page = readFileSync(join(projectRoot, 'docs', 'guides', 'kafkajs.md'), 'utf8');
  assert.deepEqual(
    Object.keys(KNOWN_DIFFERENCES).filter((row) => !page.includes(`\n| ${row} |`)),
    [],
  );
});

async function startStage(context: TestContext): Promise<Stage> {
  const broker = await startTarget({ settings: SETTINGS }, 'sluice');
  const client = new Client({ brokers: broker.bootstrap });
  context.after(() => client.close().finally(() => broker.remove()));
  // Creates the internal topics, for which kafkajs does not wait.
  await client.producer({ transactionalId: 'first' }).transaction(() => undefined);
  await Promise.allSettled([client.admin().describeGroup('first')]);
  await client.admin().createTopic({ name: 'output' });
  return { bootstrap: broker.bootstrap, client, timeScale: TIME_SCALE };
}

function realKafkaJS(): KafkaJS {
  return createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs');
}

function programOf(seed: number): Program {
  const program = generateProgram(seed, { apis: KAFKAJS_APIS, conditions: [], hasPlainHandlers: true });
  const actions = Object.entries(program.actions).map(([id, each]) => [id, each.kind === 'hang' ? LONG_HANG : each]);
  return { ...program, actions: Object.fromEntries(actions) };
}

let lastStart = Promise.resolve();

/** An overloaded process would measure turns of its event loop instead of waits, so a busy machine plays fewer programs at once. */
async function whenTimersArePunctual(): Promise<void> {
  for (let count = 0; count < MAX_START_INTERVALS; count++) {
    const startMs = performance.now();
    for (let ms = 0; ms < START_INTERVAL_MS; ms += TICK_MS) await sleep(TICK_MS);
    if (performance.now() - startMs < 1.4 * START_INTERVAL_MS) return;
  }
}

async function playUntilAgreed(context: TestContext, program: Program, stage: Stage): Promise<Runs> {
  for (let attempt = 1; ; attempt++) {
    lastStart = lastStart.then(whenTimersArePunctual);
    await lastStart;
    const [kafkajs, sluice] = await Promise.all([
      playProgram(realKafkaJS(), program, stage),
      playProgram(sluiceKafkajs, program, stage),
    ]);
    const runs = { program, kafkajs, sluice };
    const found = unlisted(runs).map(({ aspect, only, fact }) => `${aspect}, only ${only}: ${fact}`);
    if (found.length > 0)
      context.diagnostic(`seed ${program.seed}, attempt ${attempt}: ${found.slice(0, 5).join('; ')}`);
    if (found.length === 0 || hasLoss(runs) || attempt === MAX_ATTEMPTS) return runs;
  }
}

function unlisted(runs: Runs): Difference[] {
  return compareRuns(runs).filter((each) => rowOf(each, runs) === undefined);
}

/** No race excuses this. */
function hasLoss({ program, sluice }: Runs): boolean {
  return unhandledRecords(program, sluice.history).length > 0;
}

function report(context: TestContext, results: readonly Runs[]): void {
  const rows = results.map((runs) => new Set(compareRuns(runs).map((each) => rowOf(each, runs))));
  context.diagnostic(
    `${rows.filter(({ size }) => size === 0).length} of ${results.length} programs have no difference`,
  );
  for (const row of Object.keys(KNOWN_DIFFERENCES))
    context.diagnostic(`${rows.filter((each) => each.has(row)).length} differ in: ${row}`);
  for (const library of ['kafkajs', 'sluice'] as const) {
    const sumMs = results.reduce((sum, runs) => sum + busyMs(runs[library]), 0);
    context.diagnostic(`with ${library}, records have waited for ${Math.round(sumMs / 1000)} s`);
  }
}
