/**
 * Takes a cluster of Apache Kafka and one of Sluice through the same degraded states, and compares the responses and their
 * timing during each state and after it. `--name` selects states.
 */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { findAivenPlugIn } from '../harness/kafka/aiven-plug-in.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { type Available, absent, commandExists, requireToolchain } from '../harness/system/toolchain.ts';
import { DegradedCluster } from './degraded/degraded-cluster.ts';
import { findFaults, SUBSTITUTES } from './degraded/differences.ts';
import type { Observations } from './degraded/observer.ts';
import { STATES, type StateName } from './degraded/states.ts';

const sluice = new DegradedCluster({ name: 'sluice' });
let kafka: DegradedCluster | undefined;
const observedInKafka: Partial<Record<StateName, Observations>> = {};
after(() => Promise.all([sluice.close(), kafka?.close()]));

for (const state of Object.keys(STATES) as StateName[]) {
  test(`Sluice responds like Kafka with ${state}`, async (context) => {
    if (!insideSandbox()) return context.skip('SKIPPED: this machine does not permit namespaces');
    const plugIn = requireToolchain(context, await findPrograms());
    if (plugIn === undefined) return;
    kafka ??= new DegradedCluster({ name: 'kafka', plugIn });
    const runs = [expectedIn(state, kafka), sluice.observe(STATES[state])] as const;
    // Both must have ended before the next state begins.
    await Promise.allSettled(runs);
    const faults = findFaults(state, ...(await Promise.all(runs)));
    assert.ok(faults.length === 0, faults.join('\n'));
  });
}

async function expectedIn(state: StateName, cluster: DegradedCluster): Promise<Observations> {
  const substitute = SUBSTITUTES[state];
  if (substitute === undefined) {
    observedInKafka[state] ??= await cluster.observe(STATES[state]);
    return observedInKafka[state];
  }
  const expected = await expectedIn(substitute.state, cluster);
  const observed = JSON.stringify(await cluster.observe(STATES[state], { recovers: false }));
  assert.match(observed, substitute.kafka, `${substitute.reason} But Kafka did this: ${observed}`);
  return expected;
}

async function findPrograms(): Promise<Available<string>> {
  return (await commandExists('cc')) ? findAivenPlugIn() : absent('no C compiler');
}
