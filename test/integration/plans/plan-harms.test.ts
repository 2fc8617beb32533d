/** Applies generated changes under live clients. Harm that the plan did not name is a failure. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import { atDepth, firstSeed } from '../../../src/common/base/random-tests.test-support.ts';
import type { RunningCluster } from '../../../src/testing/running-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type Change, KNOWN_HARMS, OTHER_CHANGES } from './plan-harms/changes.ts';
import { drawSituation, type Harm, PASSWORD, startSecuredCluster, Workload } from './plan-harms/workload.ts';

/** Consecutive seeds walk through all kinds of change, in steps that spread a short run over the whole list. */
const SEEDS = atDepth({ quick: 15, thorough: OTHER_CHANGES.length });
const STRIDE = 37;

const WORDING: Readonly<Record<Harm['kind'], RegExp>> = {
  'loses data': /unread records|never run|lose records|skip \d+ records?/i,
  'cannot write': /can no longer write|will be rejected/,
  'cannot read': /can no longer read/,
};

let cluster: RunningCluster;
let workloads = 0;
before(async () => {
  cluster = await startSecuredCluster();
});
after(() => cluster.close());

for (const [name, change] of Object.entries(KNOWN_HARMS)) {
  it(`the change plan warns about the impact of ${name}, and the check fails without that warning`, async () => {
    const { plan, harms } = await tryChange(change, seededRandom(firstSeed), `SLUICE_SEED=${firstSeed}`);
    const withoutWarning = plan.filter((line) => !change.warning.test(line));
    assert.notDeepEqual(
      unnamed(harms, withoutWarning),
      [],
      `no harm depends on ${change.warning}:\n${plan.join('\n')}`,
    );
  });
}

for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
  it(`the change plan warns about every harmful effect of a random change with SLUICE_SEED=${seed}`, async (context) => {
    const change = OTHER_CHANGES[(seed * STRIDE) % OTHER_CHANGES.length]!;
    const { line, code, harms } = await tryChange(change, seededRandom(seed), `SLUICE_SEED=${seed}`);
    context.diagnostic(`${line}: ${code === 0 ? harms.map(({ kind }) => kind).join(', ') || 'harmless' : 'rejected'}`);
  });
}

it('consecutive seeds cover every kind of change', () => assert.notEqual(OTHER_CHANGES.length % STRIDE, 0));

async function tryChange(change: Change, random: Random, seed: string) {
  const situation = { ...drawSituation(random), ...change.needs };
  await using workload = new Workload(cluster, `w${++workloads}-`, situation);
  await workload.start();
  const line = change.line(workload.names, random, workload.acls());
  const dryRun = await run(`${line.replace(' --execute', '')} --dry-run`);
  const unconfirmed = await run(line);
  const script = unconfirmed.stderr.includes('needs --yes') ? await run(`${line} --yes`) : unconfirmed;
  const report = `${seed}: sluice ${line}\n${JSON.stringify(situation)}\n${dryRun.stderr}\n${script.stderr}`;
  assert.equal(dryRun.code, script.code, `the dry run has another exit code. ${report}`);

  // What a consequence says about a group follows the sentence that names it.
  const plan = dryRun.stderr.replace(/^(Would reset .*)\n/m, '$1 ').split('\n');
  const harms = await workload.observe((harm) => unnamed([harm], plan).length === 0);
  assert.deepEqual(unnamed(harms, plan), [], `the plan does not name this harm. ${report}`);
  if (!change.isDeliberate)
    assert.deepEqual(unnamed(harms, script.stderr.split('\n')), [], `a script gets no warning. ${report}`);

  // Naming everybody would pass the checks above.
  const { bystander, current } = workload.names;
  const spared = [
    ...(line.startsWith('config alter broker') ? [] : [bystander]),
    ...(line.includes('unclean') || line.includes(current) ? [] : [current]),
  ];
  for (const group of spared) {
    const loss: Harm = { kind: 'loses data', victim: [group] };
    assert.deepEqual(unnamed([loss], plan), [loss], `${group} loses nothing. ${report}`);
  }
  return { line, code: script.code, plan, harms };
}

/** A harm is named by a line that says both what happens and to whom. */
function unnamed(harms: readonly Harm[], lines: readonly string[]): Harm[] {
  return harms.filter(
    ({ kind, victim }) => !lines.some((line) => WORDING[kind].test(line) && victim.some((name) => line.includes(name))),
  );
}

function run(line: string) {
  const environment = {
    SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
    SLUICE_SASL_MECHANISM: 'SCRAM-SHA-256',
    SLUICE_SASL_USERNAME: 'admin',
    SLUICE_SASL_PASSWORD: PASSWORD,
  };
  return new SluiceCommand({ brokers: cluster.addresses[0]! }).run(line.split(' '), { environment });
}
