/**
 * Restarts the nodes of a secured, aged cluster one by one, while applications with the default settings of five client libraries
 * use it. SLUICE_CLUSTER_ROUNDS is the number of restarts of each node. SLUICE_CLUSTER_SYSTEM=kafka runs the same on Apache Kafka.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ResourceType } from '../../src/common/security/acl-types.ts';
import { Operation } from '../../src/common/security/operations.ts';
import { Client } from '../../src/index.ts';
import { AGED, type Age } from '../harness/aged-state.ts';
import { ageCluster } from '../harness/cluster/aged-cluster.ts';
import type { Cluster } from '../harness/cluster/cluster.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { HEALTH_PORT } from '../harness/cluster/node-properties.ts';
import { type ClusterSetup, startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { type Invocation, requireToolchain } from '../harness/system/toolchain.ts';
import { APPLICATIONS, Application, type Failure, topicCallsOf } from './restarts/application.ts';
import { CALLS_THAT_WAIT, isClientDefect } from './restarts/client-defects.ts';
import { findWorkloadClient, WORKLOAD_CLIENTS, type WorkloadClient } from './workload/programs.ts';

const ROUNDS = Number(process.env['SLUICE_CLUSTER_ROUNDS'] ?? 5);
const AGE_SHARE = Number(process.env['SLUICE_AGE_SHARE'] ?? 1);
const AGE: Age = {
  groups: AGED.groups,
  commitsPerGroup: Math.ceil(AGED.commitsPerGroup * AGE_SHARE),
  abandonedGroups: Math.ceil(AGED.abandonedGroups * AGE_SHARE),
  hourlySegments: Math.ceil(AGED.hourlySegments * AGE_SHARE),
  producerIds: Math.ceil(AGED.producerIds * AGE_SHARE),
};
const CLIENTS: readonly WorkloadClient[] = [...WORKLOAD_CLIENTS, 'sluice'];
const PARTITIONS = 3;
/** Only a hang takes this long. */
const TIMEOUT_MS = 120_000;
const POLL_MS = 200;

const SETUPS: Readonly<Record<string, ClusterSetup>> =
  process.env['SLUICE_CLUSTER_SYSTEM'] === 'kafka'
    ? { 'three nodes of Apache Kafka': { system: 'kafka', secured: true } }
    : {
        'three nodes': { layout: { ...PLAIN_LAYOUT, security: 'secured' } },
        'three controllers and three brokers': { layout: { ...PLAIN_LAYOUT, nodes: 'dedicated', security: 'secured' } },
      };

for (const [name, setup] of Object.entries(SETUPS)) {
  test(`a rolling restart of ${name} is invisible to clients`, async (context) => {
    const programs = await findPrograms(context);
    if (programs === undefined) return;
    const applications: Application[] = [];
    context.after(() => Promise.all(applications.map((each) => each[Symbol.asyncDispose]())));
    const cluster = await startProcessCluster({ ...setup, healthChecks: true });
    context.after(() => cluster.close());
    await ageCluster(cluster, AGE);
    await waitUntilRecovered(cluster);
    await prepare(cluster);
    let phase = 'before the restarts';
    const failures: string[] = [];
    const onFailure = (failure: Failure): void => {
      const text = `${phase}: ${failure.client} ${failure.call}: ${failure.error}`;
      context.diagnostic(isClientDefect(failure) ? `allowed, ${text}` : text);
      if (!isClientDefect(failure)) failures.push(text);
    };
    for (const [client, program] of programs)
      applications.push(new Application(client, program, cluster.security!, onFailure));
    await waitForProgress(applications, phase);
    const isSluice = cluster.system.name === 'sluice';
    // Apache Kafka does not create a topic with three replicas while one of three brokers is stopped.
    const waitingCalls = isSluice ? CALLS_THAT_WAIT : CLIENTS.flatMap(topicCallsOf);
    const knownFindings = isSluice ? await doctorFindings(cluster) : [];
    const knownWarnings = new Set(warnings(cluster).map(({ text }) => text));

    for (let round = 1; round <= ROUNDS; round++) {
      for (const node of cluster.nodes) {
        phase = `round ${round}, node ${node.id} stops`;
        assert.equal((await node.stop(TIMEOUT_MS)).wasKilled, false, phase);
        await waitForProgress(applications, phase, waitingCalls);
        phase = `round ${round}, node ${node.id} starts`;
        await cluster.startBroker(node);
        await waitUntilRecovered(cluster);
        await waitForProgress(applications, phase);
      }
    }

    await waitUntilConsumed(applications);
    for (const { client, successes } of applications)
      context.diagnostic(`${client}: ${[...successes].map(([call, count]) => `${count} ${call}`).join(', ')}`);
    await context.test('no call fails', () => assert.deepEqual(failures, []));
    if (!isSluice) return;
    await context.test('no node logs a warning or an error', () => {
      const added = warnings(cluster).filter(({ text }) => !knownWarnings.has(text));
      assert.equal(added.map(({ line }) => line).join('\n'), '');
    });
    await context.test('no log is marked as stray', () => assert.deepEqual(strayFolders(cluster), []));
    await context.test('doctor reports no new findings', () =>
      waitForNone('doctor', async () =>
        (await doctorFindings(cluster)).filter((each) => !knownFindings.includes(each)),
      ),
    );
  });
}

async function findPrograms(context: TestContext): Promise<Map<WorkloadClient, Invocation> | undefined> {
  const programs = new Map<WorkloadClient, Invocation>();
  for (const client of CLIENTS) {
    const program = requireToolchain(context, await findWorkloadClient(client, APPLICATIONS));
    if (program === undefined) return undefined;
    programs.set(client, program);
  }
  return programs;
}

async function prepare(cluster: Cluster): Promise<void> {
  await cluster.security!.allow(cluster.brokers[0]!.connect(), [
    [ResourceType.topic, Operation.create],
    [ResourceType.topic, Operation.delete],
  ]);
  for (const name of CLIENTS.flatMap((client) => [client, `${client}-copies`]))
    await cluster.createTopic({ name, partitions: PARTITIONS, replicationFactor: 3 });
}

/** Resolves when each call of each application has succeeded again. */
function waitForProgress(
  applications: readonly Application[],
  phase: string,
  excepted: readonly string[] = [],
): Promise<void> {
  const watches = applications.map((each) => each.watchProgress());
  return waitForNone(`${phase}: calls without progress`, () =>
    watches.flatMap((waiting) => waiting()).filter((call) => !excepted.includes(call)),
  );
}

function waitUntilConsumed(applications: readonly Application[]): Promise<void> {
  const due = applications.flatMap((application) =>
    [...application.acknowledged].map((value) => ({ application, value })),
  );
  return waitForNone('acknowledged but not consumed', () =>
    due
      .filter(({ application, value }) => !application.consumed.has(value))
      .map(({ application, value }) => `${application.client} ${value}`),
  );
}

/** What an operator waits for before the next node stops. */
async function waitUntilRecovered(cluster: Cluster): Promise<void> {
  await cluster.waitUntilRegistered();
  await cluster.waitUntilVoting();
  await using client = new Client({ brokers: cluster.bootstrap });
  await waitForNone('topics with replicas that are not in sync', async () =>
    (await client.admin().listTopics())
      .filter(({ partitions }) => partitions.some(({ inSync, replicas }) => inSync.length < replicas.length))
      .map(({ name }) => name),
  );
  if (cluster.system.name !== 'sluice') return;
  for (const { id, environment } of cluster.brokers) {
    await waitForNone(`broker ${id} has not caught up`, async () => {
      const response = await fetch(`http://${environment.host.address}:${HEALTH_PORT}/health/caught-up`);
      const reason = await response.text();
      return response.ok ? [] : [reason];
    });
  }
}

async function waitForNone(what: string, list: () => string[] | Promise<string[]>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  for (let left = await list(); left.length > 0; left = await list()) {
    assert.ok(performance.now() < deadline, `${what}: ${left.join(', ')}`);
    await sleep(POLL_MS);
  }
}

async function doctorFindings({ bootstrap }: Cluster): Promise<string[]> {
  const { stdout } = await new SluiceCommand({ brokers: bootstrap }).run(['doctor', '--json']);
  const { findings } = JSON.parse(stdout) as { findings: { severity: string; message: string }[] };
  return findings.filter(({ severity }) => severity !== 'ok').map(({ severity, message }) => `${severity}: ${message}`);
}

/** `text` is the same for a warning about the configuration, which each start repeats. */
function warnings({ nodes }: Cluster): { text: string; line: string }[] {
  return nodes.flatMap((node) =>
    (node.output().match(/^\{"level":"(warn|error)".*$/gm) ?? []).map((line) => ({
      text: `${node.id} ${line.replace(/"time":"[^"]*"/, '')}`,
      line: `node ${node.id}: ${line}`,
    })),
  );
}

function strayFolders({ brokers }: Cluster): string[] {
  return brokers.flatMap(({ environment }) =>
    readdirSync(environment.dataDirectory).filter((name) => name.endsWith('-stray')),
  );
}
