/**
 * Runs the same probes with kafkajs and with `sluice/kafkajs` against one broker, and prints the share of observations that
 * are the same. It fails for a difference that docs/guides/kafkajs.md does not list.
 *
 * The seed chooses a part of the loose arguments. SLUICE_PROBES=pattern runs all probes whose title matches instead.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import * as sluiceKafkajs from '../../src/client/kafkajs/index.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import { firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { Client } from '../../src/index.ts';
import { startTarget } from '../harness/clients/target.ts';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { findNodeClient, requireToolchain } from '../harness/system/toolchain.ts';
import { adminCalls } from './kafkajs-probes/admin-calls.ts';
import { clientCalls } from './kafkajs-probes/client-calls.ts';
import { DIFFERENCES, type Observation, UNRELIABLE_IN_KAFKAJS } from './kafkajs-probes/differences.ts';
import { variationsOf, varied } from './kafkajs-probes/loose-arguments.ts';
import { comparable, FAILS_BY_ACCIDENT, outcomeOf, type Program } from './kafkajs-probes/probe.ts';
import { programs } from './kafkajs-probes/programs.ts';
import { type ProbeRun, runProbe } from './kafkajs-probes/run-probe.ts';
import type { KafkaJS } from './kafkajs-scenarios/scenario.ts';

const SELECTION = process.env['SLUICE_PROBES'];
const SAMPLED_SHARE = SELECTION === undefined ? 0.1 : 1;
const CONCURRENT_PROBES = 16;
const UNRELIABLE = 'hangs, or depends on time';
const CONFIG = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

/** Each call with valid arguments and with the chosen loose ones, as programs with one observation. */
function callProbes(): [string, Program][] {
  const random = seededRandom(firstSeed);
  return Object.entries({ ...adminCalls, ...clientCalls }).flatMap(([method, call]) => {
    const chosen = variationsOf(call.arguments({ name: 'name', bootstrap: 'address' })).filter(
      () => random.fraction() < SAMPLED_SHARE,
    );
    return [undefined, ...chosen].map((variation): [string, Program] => [
      variation ? `${method}: ${variation.path.join('.') || 'argument'} is ${variation.replacement}` : method,
      async (context) => {
        const valid = call.arguments(context);
        return { '': await outcomeOf(() => call.run(variation ? varied(valid, variation) : valid, context)) };
      },
    ]);
  });
}

/** If kafkajs fails by accident, any error is the same. */
function isSame({ kafkajs, sluice }: Observation): boolean {
  const accept = (expected: unknown, actual: unknown): boolean => {
    if (expected === FAILS_BY_ACCIDENT) return true;
    if (typeof expected !== 'object' || typeof actual !== 'object' || !expected || !actual) return expected === actual;
    if (!isDeepStrictEqual(Object.keys(expected), Object.keys(actual))) return false;
    return Object.entries(expected).every(([key, value]) => accept(value, actual[key as keyof object]));
  };
  return accept(kafkajs, sluice);
}

const isListed = ({ title }: Observation): boolean =>
  Object.values(DIFFERENCES).some((patterns) => patterns.some((pattern) => pattern.test(title)));
const isUnexpected = (observation: Observation): boolean => !isSame(observation) && !isListed(observation);
const hasFailed = (seen: unknown): boolean => seen === UNRELIABLE || /"rejected":/.test(JSON.stringify(seen) ?? '');

let runs = 0;

async function compare(
  kafkajs: KafkaJS,
  where: Pick<ProbeRun, 'bootstrap' | 'client'>,
  [title, program]: [string, Program],
): Promise<Observation[]> {
  const observe = async (library: KafkaJS): Promise<Record<string, unknown>> => {
    if (library === kafkajs && UNRELIABLE_IN_KAFKAJS.some((pattern) => pattern.test(title))) return { '': UNRELIABLE };
    const name = `probe-${String(++runs).padStart(5, '0')}`;
    return comparable(await runProbe(program, { ...where, library, name }), name) as Record<string, unknown>;
  };
  const [expected, actual] = await Promise.all([observe(kafkajs), observe(sluiceKafkajs)]);
  return Object.keys(expected).map((key) => {
    return { title: key === '' ? title : `${title}: ${key}`, kafkajs: expected[key], sluice: actual[key] };
  });
}

function shareOf(observations: readonly Observation[]): string {
  const same = observations.filter(isSame).length;
  return `${same} of ${observations.length} (${((100 * same) / observations.length).toFixed(1)} %)`;
}

test('sluice/kafkajs differs from kafkajs only as docs/guides/kafkajs.md says', async (context) => {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const kafkajs = createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs') as KafkaJS;
  const broker = await startTarget({ settings: CONFIG }, 'sluice');
  const client = new Client({ brokers: broker.bootstrap });
  context.after(() => client.close().finally(() => broker.remove()));
  // Creates the internal topics, for which kafkajs does not wait.
  await client.producer({ transactionalId: 'first' }).transaction(() => undefined);
  await outcomeOf(() => client.admin().describeGroup('first'));

  const where = { bootstrap: broker.bootstrap, client };
  const probes = [...Object.entries(programs), ...callProbes()].filter(([title]) => title.match(SELECTION ?? ''));
  const observations: Observation[] = [];
  const doubtful: typeof probes = [];
  const work = async (): Promise<void> => {
    for (let probe = probes.shift(); probe !== undefined; probe = probes.shift()) {
      const seen = await compare(kafkajs, where, probe).catch(() => undefined);
      if (seen === undefined || seen.some(isUnexpected)) doubtful.push(probe);
      else observations.push(...seen);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_PROBES }, work));
  // Under load, a short default timeout of either library can end a probe. A real difference shows again when it runs alone.
  for (const probe of doubtful) observations.push(...(await compare(kafkajs, where, probe)));

  const usable = observations.filter((each) => !hasFailed(each.kafkajs) || hasFailed(each.sluice));
  context.diagnostic(
    `the same observations: ${shareOf(observations)}, SLUICE_SEED=${firstSeed}, ${doubtful.length} probes repeated`,
  );
  context.diagnostic(`without those in which only kafkajs fails or hangs: ${shareOf(usable)}`);
  assert.deepEqual(observations.filter(isUnexpected), []);
});

test('docs/guides/kafkajs.md has a row for each known difference', () => {
  const page = readFileSync(join(projectRoot, 'docs', 'guides', 'kafkajs.md'), 'utf8');
  assert.deepEqual(
    Object.keys(DIFFERENCES).filter((row) => !page.includes(`\n| ${row} |`)),
    [],
  );
});
