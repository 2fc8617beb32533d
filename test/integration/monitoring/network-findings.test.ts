/** Broken links, limits and reassignments, as an operator sees them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { nodeTransport } from '../../../src/common/network/transport.ts';
import { Client } from '../../../src/index.ts';
import { NodeClient } from '../../../src/server/connections/nodes/node-client.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { problemsOf } from '../../harness/sluice/suggestions.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { unusedPort } from '../../harness/system/ports.ts';

const findingsAt = (brokers: string) => problemsOf(new SluiceCommand(), ['--brokers', brokers]);

test('doctor and the metrics report a link whose connections are refused', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const closed = `127.0.0.1:${await unusedPort()}`;
  nodes.configureMember(1, [1]);
  nodes.configureMember(2, [1], { 'advertised.listeners': `PLAINTEXT://${closed}` });
  await nodes.start(1, 2);
  const metrics = async (id: number) => (await fetch(`http://${nodes.address(id, 'http')}/metrics`)).text();
  await until(async () => (await metrics(1)).includes('sluice_link_problem{peer="2",role="broker",cause="refused"} 1'));
  assert.match(await metrics(2), /^sluice_link_round_trip_seconds\{peer="1",role="controller"\} /m);
  const link = (await findingsAt(nodes.address(1))).find(({ check }) => check === 'link');
  assert.match(link!.message, new RegExp(`^broker 1: .* refused \\(broker 2 at ${closed}\\)`));
});

test('a failed TLS handshake is recorded as the cause', async () => {
  await using broker = await startTestBroker({});
  const client = new NodeClient(
    { clientId: 'test', requestTimeoutMs: 30_000 },
    { clock: systemClock, transport: nodeTransport, security: () => ({ tls: {} }) },
  );
  const address = { host: '127.0.0.1', port: broker.port, listener: 'SSL' };
  await assert.rejects(client.connect(address));
  assert.equal(client.problemWith(address)?.cause, 'tls');
});

test('doctor reports each limit that is rejecting clients, and rejected records', async () => {
  let rejectTransactionalId!: () => void;
  await using broker = await startTestBroker({
    config: { 'max.connections.per.ip.overrides': '127.0.0.2:0', 'message.max.bytes': '1000' },
    onServices: ({ stateLimits: { transactionalIds } }) => {
      rejectTransactionalId = () => assert.equal(transactionalIds.tryTake(transactionalIds.limitBytes, 'low'), false);
    },
  });
  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers, clientId: 'shop' });
  await assert.rejects(client.producer({ compression: 'none' }).send({ topic: 'orders', value: Buffer.alloc(2000) }));
  await once(connect({ host: '127.0.0.1', port: broker.port, localAddress: '127.0.0.2' }).resume(), 'close');
  rejectTransactionalId();
  const messages = (await findingsAt(brokers)).map(({ check, message }) => `${check} ${message}`);
  for (const expected of [
    /^rejected-records .*topic orders from client ID "shop".*MESSAGE_TOO_LARGE/m,
    /^limit .*max.connections.per.ip=0/m,
    /^limit .*new transactional ids/m,
  ])
    assert.match(messages.join('\n'), expected);
});

test("doctor names max.connections even if the limit rejects doctor's own connection", async (context) => {
  const nodes = await NodeProcesses.create(context);
  for (const id of [1, 2]) {
    const internal = `INTERNAL://127.0.0.1:${await unusedPort()}`;
    const other = id === 1 ? `,CONTROLLER://${nodes.address(id, 'controller')}` : '';
    nodes.configureMember(id, [1], {
      listeners: `PLAINTEXT://${nodes.address(id)},${internal}${other}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'INTERNAL',
      ...(id === 2 && { 'listener.name.plaintext.max.connections': '0' }),
    });
  }
  await nodes.start(1, 2);
  const limit = (await findingsAt(nodes.address(1))).find(({ check }) => check === 'limit');
  assert.match(limit?.message ?? 'no finding', /^broker 2: .*max\.connections=0/);
});

test('a broker that is down can be drained with a throttle', async (context) => {
  const nodes = await NodeProcesses.start(context, { count: 3, voters: [1] });
  const sluice = nodes.command(1);
  await sluice.output(['topics', 'create', 'orders', '--replica-assignment', '1:3']);
  await nodes.stop(3);
  const { code, stderr } = await sluice.run(['cluster', 'drain', '3', '--execute', '--watch', '--throttle', '1MiB']);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /broker 3 has no replicas left/);
});

test('a running reassignment shows its progress, and accepts a new throttle', async (context) => {
  const config = { 'replica.fetch.max.bytes': '1000' };
  const nodes = await NodeProcesses.start(context, { count: 2, voters: [1], config });
  await using client = new Client({ brokers: nodes.address(1) });
  await client.admin().createTopic({ name: 'orders', assignments: [[1]] });
  const producer = client.producer({ compression: 'none' });
  for (let count = 0; count < 500; count++) await producer.send({ topic: 'orders', value: Buffer.alloc(1000) });
  const sluice = nodes.command(1);
  const reassign = ['cluster', 'reassign', '--topic', 'orders:0', '--replicas', '2'];
  await sluice.output([...reassign, '--execute', '--throttle', '1000']);
  await eventually(async () => {
    const [row] = await sluice.json<{ remainingBytes: number; bytesPerSecond: number }[]>('cluster reassignments', [
      'cluster',
      'reassignments',
    ]);
    assert.ok(row!.remainingBytes > 0 && row!.bytesPerSecond > 0, JSON.stringify(row));
  });
  const { code, stderr } = await sluice.run([...reassign, '--watch', '--throttle', '50MiB']);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /ignoring --topic, --replicas.*the throttle is now 50.*all replicas are in place/s);
});
