/** Share consumers of Java, Go and Python and Kafka's tools use one queue together, on three brokers with TLS, SASL and ACLs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { runAll } from '../../harness/clients/client.ts';
import { findClient } from '../../harness/clients/clients.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { type SecuredNodes, startSecuredNodes } from '../../harness/sluice/secured-nodes.ts';
import { clientsDirectory } from '../../harness/system/paths.ts';
import { endChild, endWithThisProcess } from '../../harness/system/program.ts';
import {
  findFranzGo,
  findJavaClient,
  findPythonClient,
  type Invocation,
  requireToolchain,
} from '../../harness/system/toolchain.ts';

const TOPIC = 'jobs';
const GROUP = 'workers';
const PARTITIONS = 4;
const WAIT = { timeoutMs: 90_000, pauseMs: 200 };
const KINDS = ['good', 'good', 'flaky', 'slow', 'bad'];
const SETTINGS = {
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.record.lock.duration.ms': '10000',
  'group.share.record.lock.duration.ms': '10000',
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
};

/** The workers, with the jobs that they were given and all deliveries that they reported. */
class Workers {
  readonly sent: string[] = [];
  readonly deliveries: { readonly worker: string; readonly value: string; readonly text: string }[] = [];
  readonly #children: ReturnType<typeof spawn>[] = [];

  start(worker: string, { command, parameters, environment }: Invocation, options: object): void {
    const child = spawn(command, [...parameters, JSON.stringify(options)], {
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    endWithThisProcess(child);
    this.#children.push(child);
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [value, ...rest] = line.split(' ');
      this.deliveries.push({ worker, value: value!, text: rest.join(' ') });
    });
  }

  /** Sends a job of each kind to each partition. */
  async send(producer: ReturnType<Client['producer']>): Promise<void> {
    const sends = KINDS.flatMap((kind) =>
      Array.from({ length: PARTITIONS }, (_, partition) => {
        const value = `${kind}-${this.sent.length}`;
        this.sent.push(value);
        return producer.send({ topic: TOPIC, partition, value });
      }),
    );
    await Promise.all(sends);
  }

  async waitUntilFinished(): Promise<void> {
    const unfinished = (): string[] => {
      const finished = new Set(
        this.deliveries.filter(({ text }) => !text.endsWith('release')).map(({ value }) => value),
      );
      return this.sent.filter((value) => !finished.has(value));
    };
    await until(
      () => unfinished().length === 0,
      () => `unfinished jobs: ${unfinished()}`,
      WAIT,
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => endChild(child, 30_000)));
  }
}

async function findWorkers(context: TestContext): Promise<Record<string, Invocation> | undefined> {
  const java = requireToolchain(context, await findJavaClient(await kafkaClassPath()));
  const go = requireToolchain(context, await findFranzGo());
  const python = requireToolchain(context, await findPythonClient());
  if (java === undefined || go === undefined || python === undefined) return undefined;
  return {
    java: { ...java, parameters: [...java.parameters.slice(0, -1), 'QueueWorker'] },
    'franz-go': { ...go, parameters: ['share'] },
    'confluent-kafka': { ...python, parameters: [join(clientsDirectory, 'python', 'share_worker.py')] },
  };
}

/** Runs Kafka's tools in one JVM as a super user, and returns their output with single spaces. */
async function runTools(
  cluster: SecuredNodes,
  ...runs: readonly (readonly [main: string, words: string])[]
): Promise<string[]> {
  const bootstrap = cluster.addresses.join();
  const file = cluster.nodes.path(1, 'tools.properties');
  const lines = [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=PLAIN',
    'sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret";',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${cluster.caFile}`,
  ];
  writeFileSync(file, lines.join('\n'));
  const operations = runs.map(([main, words]) => ({
    op: 'tool' as const,
    main: `org.apache.kafka.tools.consumer.${main}`,
    parameters: ['--bootstrap-server', bootstrap, '--command-config', file, ...words.split(' ')],
  }));
  const outcomes = await runAll((await findClient('java')).value!(bootstrap), operations);
  return outcomes.map(({ exit, stdout, stderr }, index) => {
    assert.equal(exit, 0, `${runs[index]![1]}\n${stdout}\n${stderr}`);
    return stdout.replaceAll(/ +/g, ' ');
  });
}

const groupsTool = (words: string) => ['group.ShareGroupCommand', words] as const;
const consoleConsumer = (group: string, count: number) =>
  ['ConsoleShareConsumer', `--group ${group} --topic ${TOPIC} --max-messages ${count} --timeout-ms 60000`] as const;
const linesOf = (text: string): string[] => text.trim().split('\n').sort();

/** While the workers run, another group gets all jobs too, and the tool shows the workers. */
async function checkRunningGroup(cluster: SecuredNodes, workers: Workers): Promise<void> {
  const [, consumed, listed, members, offsets] = await runTools(
    cluster,
    groupsTool(`--reset-offsets --group audit --topic ${TOPIC} --to-earliest --execute`),
    consoleConsumer('audit', workers.sent.length),
    groupsTool('--list --state'),
    groupsTool(`--describe --group ${GROUP} --members`),
    groupsTool(`--describe --group ${GROUP}`),
  );
  assert.deepEqual(linesOf(consumed!), workers.sent.toSorted());
  assert.match(listed!, /^workers Stable/m);
  for (const clientId of ['java', 'go', 'python']) assert.match(members!, new RegExp(` ${clientId} .*jobs:\\d`));
  assert.equal(offsets!.match(/^workers jobs \d .* 0 ?$/gm)?.length, PARTITIONS, `no partition has a lag\n${offsets}`);
}

/** The group reads all jobs again after a reset, and is deleted. */
async function checkEmptyGroup(cluster: SecuredNodes, workers: Workers): Promise<void> {
  const [, consumed, deletedOffsets, deleted, listed] = await runTools(
    cluster,
    groupsTool(`--reset-offsets --group ${GROUP} --topic ${TOPIC} --to-earliest --execute`),
    consoleConsumer(GROUP, workers.sent.length),
    groupsTool(`--delete-offsets --group audit --topic ${TOPIC}`),
    groupsTool(`--delete --group ${GROUP}`),
    groupsTool('--list'),
  );
  assert.deepEqual(linesOf(consumed!), workers.sent.toSorted());
  assert.match(deletedOffsets!, /jobs Successful/);
  assert.match(deleted!, /was successful/);
  assert.deepEqual(linesOf(listed!), ['audit']);
}

test('three kinds of share consumers finish each job once, and lose none when their coordinator is killed', async (context) => {
  const programs = await findWorkers(context);
  if (programs === undefined) return;
  const workers = new Workers();
  context.after(() => workers.stop());
  const cluster = await startSecuredNodes(context, SETTINGS);
  const address = cluster.addresses.join();
  const login = { mechanism: 'PLAIN', username: 'shop', password: 'secret', ca: cluster.caFile };
  const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'secret' } as const;
  await using client = new Client({ brokers: address, tls: { ca: readFileSync(login.ca) }, sasl });
  await eventually(() => client.admin().createTopic({ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }));
  const right = {
    principal: 'User:shop',
    host: '*',
    patternType: 'literal',
    operation: 'read',
    permission: 'allow',
  } as const;
  await client.admin().createAcls([
    { ...right, resourceType: 'topic', resourceName: TOPIC },
    { ...right, resourceType: 'group', resourceName: GROUP },
  ]);
  await client.admin().alterConfigs([{ type: 'group', name: GROUP, set: { 'share.auto.offset.reset': 'earliest' } }]);
  for (const [name, program] of Object.entries(programs)) {
    workers.start(name, program, { ...login, address, group: GROUP, topic: TOPIC });
  }
  const producer = client.producer();
  await eventually(async () => assert.equal((await client.admin().describeGroup(GROUP)).members.length, 3), WAIT);
  const hasAllKinds = async (): Promise<boolean> => {
    await workers.send(producer);
    return (
      new Set(workers.deliveries.map(({ worker, value }) => `${worker} ${value.split('-')[0]}`)).size ===
      3 * new Set(KINDS).size
    );
  };
  await until(hasAllKinds, 'each worker gets each kind of job', WAIT);
  await workers.waitUntilFinished();
  const expected = { good: ['1 accept'], slow: ['1 accept'], flaky: ['1 release', '2 accept'], bad: ['1 reject'] };
  for (const value of workers.sent) {
    const texts = workers.deliveries.filter((delivery) => delivery.value === value).map(({ text }) => text);
    assert.deepEqual(texts.sort(), expected[value.split('-')[0] as keyof typeof expected], value);
  }
  await checkRunningGroup(cluster, workers);

  const [finished, deliveryCount] = [new Set(workers.sent), workers.deliveries.length];
  const { coordinator } = await client.admin().describeGroup(GROUP);
  await cluster.nodes.kill(coordinator);
  await workers.send(producer);
  await workers.waitUntilFinished();
  assert.deepEqual(
    workers.deliveries.slice(deliveryCount).filter(({ value }) => finished.has(value)),
    [],
  );
  await cluster.nodes.start(coordinator);
  await workers.stop();
  await eventually(async () => assert.equal((await client.admin().describeGroup(GROUP)).state, 'Empty'), WAIT);
  await checkEmptyGroup(cluster, workers);
});
