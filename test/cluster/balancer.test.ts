/** Follows "Automatic balancing" in docs/runbooks/operations.md on four secured brokers, while clients write and read. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { it } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '../../src/client/public/client.ts';
import { poll, until } from '../../src/common/base/until.test-support.ts';
import type { BalancerReport } from '../../src/common/protocol/apis/sluice-query.ts';
import { blocksOf, commandsOf } from '../harness/manual/blocks.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';

const IDS = [1, 2, 3, 4];
const PARTITIONS = 8;
const LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"';
const PADDING = '.'.repeat(2000);
const EAGER = {
  'sluice.balancer.interval.ms': '300',
  'sluice.balancer.broker.away.ms': '3000',
  'sluice.balancer.disk.max.percent': '100',
  'sluice.balancer.tolerance.bytes': '100000',
  'sluice.balancer.tolerance.bytes.per.second': '10000',
  'sluice.balancer.tolerance.requests.per.second': '5',
};

function securedOptions(nodes: NodeProcesses, id: number): Record<string, string> {
  const controller = id <= 3 ? `,CONTROLLER://${nodes.address(id, 'controller')}` : '';
  return {
    listeners: `SASL_SSL://${nodes.address(id)}${controller}`,
    'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL',
    'inter.broker.listener.name': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'sasl.jaas.config': `${LOGIN} user_admin="secret" user_guest="guest";`,
    'ssl.keystore.location': nodes.path(1, 'certificates', 'broker.pem'),
    'ssl.truststore.location': nodes.path(1, 'certificates', 'ca.pem'),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'sluice.http.listener': 'none',
    ...EAGER,
  };
}

/** A producer for each partition and a consumer. `finish` resolves when each acknowledged record was read once, in order. */
function startClients(client: Client) {
  const written = Array.from({ length: PARTITIONS }, () => 0);
  const read = Array.from({ length: PARTITIONS }, () => 0);
  let isWriting = true;
  const writing = Promise.all(
    written.map(async (_, partition) => {
      const producer = client.producer();
      while (isWriting) {
        await producer.send({ topic: 'orders', partition, value: `${written[partition]} ${PADDING}` });
        written[partition]!++;
        await pause(100);
      }
    }),
  );
  const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], offsetReset: 'earliest' });
  const reading = (async () => {
    for await (const { partition, value } of consumer)
      assert.equal(Number.parseInt(String(value), 10), read[partition]!++);
  })();
  // If the test fails earlier, the errors of the closed client must not hide the cause.
  void Promise.allSettled([writing, reading]);
  const finish = async (): Promise<void> => {
    isWriting = false;
    await writing;
    await Promise.race([
      reading,
      until(
        () => read.join() === written.join(),
        () => `read ${read} of ${written}`,
      ),
    ]);
    await consumer.close();
    await reading;
  };
  return { finish, hasStarted: () => read.every((count) => count > 0) };
}

it('four secured brokers balance their load and replace a killed broker, and clients lose no records', async (context) => {
  const nodes = await NodeProcesses.create(context);
  for (const id of IDS) nodes.configureMember(id, [1, 2, 3], securedOptions(nodes, id));
  const sluice = nodes.command(...IDS);
  await sluice.output(['certificates', 'create', '--host', '127.0.0.1']);
  await nodes.start(...IDS);
  const authority = nodes.path(1, 'certificates', 'ca.pem');
  const properties = `security.protocol=SASL_SSL\nssl.truststore.location=${authority}\nsasl.mechanism=PLAIN\nsasl.jaas.config=${LOGIN};`;
  writeFileSync(nodes.path(1, 'admin.properties'), properties);
  writeFileSync(nodes.path(1, 'guest.properties'), properties.replace(/admin|secret/g, 'guest'));
  const [preview] = commandsOf(blocksOf('runbooks/operations.md', 'Automatic balancing', 'console cluster')[0]!);
  const [turnOn, turnOff] = blocksOf('runbooks/operations.md', 'Automatic balancing');
  const follow = (id: number, commands: string) =>
    nodes.follow(
      id,
      `sluice() { "$NODE" "$MAIN" "$@" --command-config ${nodes.path(1, 'admin.properties')}; }\n${commands}`,
    );
  const status = () =>
    sluice.json<BalancerReport>('cluster balancer', ['cluster', 'balancer', '--command-config', 'admin.properties']);
  await using client = new Client({
    brokers: IDS.map((id) => nodes.address(id)).join(','),
    tls: { ca: readFileSync(authority) },
    sasl: { mechanism: 'PLAIN', username: 'admin', password: 'secret' },
  });
  const admin = client.admin();
  const assignments = Array.from({ length: PARTITIONS }, () => [1, 2, 3]);
  await admin.createTopic({ name: 'orders', assignments, configs: { 'min.insync.replicas': '2' } });
  const partitions = async () => {
    const [topic] = await admin.describeTopics(['orders']);
    assert.ok(topic!.ok);
    return topic!.partitions;
  };
  const clients = startClients(client);
  await until(clients.hasStarted);

  const refused = await sluice.run(['cluster', 'balancer', '--command-config', 'guest.properties', '--json']);
  assert.match(refused.stdout + refused.stderr, /CLUSTER_AUTHORIZATION_FAILED/);
  const output = await follow(1, `${preview!.command}\n${turnOn}`);
  assert.match(
    output,
    /off, so this is a preview[\s\S]*orders +\d +leader +1 +[23] +planned +broker 1 [\s\S]*on and running on broker 1/,
  );
  const isEven = ({ brokers, moves }: BalancerReport): boolean =>
    moves.length === 0 &&
    (['storedBytes', 'bytesPerSecond', 'requestsPerSecond'] as const).every((measure) => {
      const values = brokers.map(({ now }) => now[measure]);
      return Math.min(...values) > 0.3 * Math.max(...values);
    });
  const report = await poll(status, isEven, { timeoutMs: 20_000, pauseMs: 1000 });
  assert.ok(isEven(report), JSON.stringify(report));
  assert.match(nodes.log(1), /"reason":"broker 1 (handles|transfers).*The balancer is moving a partition's leadership/);
  assert.match(await follow(1, 'sluice cluster drain 4'), /--set sluice.balancer.excluded.brokers=4/);

  await nodes.kill(1);
  await until(async () =>
    (await partitions()).every(({ replicas, inSync }) => !replicas.includes(1) && inSync.length === 3),
  );
  assert.match(nodes.log(2), /broker 1 has been offline.*The balancer is reassigning a replica/);
  assert.equal((await status()).broker, 2);
  await follow(2, turnOff!);
  await until(() => nodes.log(2).includes('Stopped running the balancer'));
  await clients.finish();
});
