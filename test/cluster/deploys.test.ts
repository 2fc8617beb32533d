/** Rolling deploys of a service under load, on three secured brokers. `SLUICE_DEPLOYS` sets their number. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { Client, string } from '../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../harness/clients/queue-scenarios.ts';
import { startSecuredNodes } from '../harness/sluice/secured-nodes.ts';
import { codePath } from '../harness/system/paths.ts';
import { endWithThisProcess } from '../harness/system/program.ts';

const DEPLOYS = Number(process.env['SLUICE_DEPLOYS'] ?? 6);
const ORDER_INTERVAL_MS = 20;
const KEYS = 23;
const SETTINGS = {
  ...QUEUE_BROKER_SETTINGS,
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.heartbeat.interval.ms': '100',
  'group.consumer.min.heartbeat.interval.ms': '100',
};

/** Resolves when the service is ready, with the function that stops it. */
async function startService(args: readonly string[]): Promise<() => Promise<void>> {
  const program = codePath('test/cluster/workload/deployed-service.ts');
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  endWithThisProcess(child);
  const exit = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exit]);
  assert.equal(child.exitCode, null, 'the service is running');
  return async () => {
    child.kill('SIGTERM');
    assert.deepEqual(await exit, [0, null]);
  };
}

async function prepare(client: Client): Promise<void> {
  const admin = client.admin();
  const permissions = {
    resourceName: '*',
    principal: 'User:shop',
    operation: 'all',
    patternType: 'literal',
    host: '*',
    permission: 'allow',
  } as const;
  await admin.createAcls((['topic', 'group'] as const).map((resourceType) => ({ ...permissions, resourceType })));
  for (const name of ['orders', 'invoices', 'jobs', 'mails'])
    await eventually(() => admin.createTopic({ name, partitions: 3, replicationFactor: 3 }));
}

test(`a service with a consumer, a producer and a worker processes no duplicates across ${DEPLOYS} deploys`, async (context) => {
  const { addresses, caFile } = await startSecuredNodes(context, SETTINGS);
  const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'secret' } as const;
  await using client = new Client({ brokers: addresses, tls: { ca: readFileSync(caFile) }, sasl });
  await prepare(client);
  const read = async (topic: string): Promise<number[]> => {
    await using reader = client.consumer({ until: 'end', value: string });
    reader.assign([0, 1, 2].map((partition) => ({ topic, partition })));
    const values: number[] = [];
    for await (const { value } of reader) values.push(Number(JSON.parse(value!)));
    return values.sort((left, right) => left - right);
  };

  // The group changes its protocol halfway.
  const start = (deploy: number) =>
    startService([addresses.join(','), caFile, deploy < DEPLOYS / 2 ? 'classic' : 'consumer']);
  let stop = await start(0);
  const producer = client.producer();
  const orders: number[] = [];
  const ordering = setInterval(() => {
    const order = orders.push(orders.length) - 1;
    producer.write({ topic: 'orders', key: `${order % KEYS}`, value: `${order}` });
  }, ORDER_INTERVAL_MS);
  try {
    for (let deploy = 1; deploy <= DEPLOYS; deploy++) {
      const stopNext = await start(deploy);
      await stop();
      stop = stopNext;
    }
  } finally {
    clearInterval(ordering);
  }
  await producer.flush();
  await eventually(async () => assert.equal(new Set(await read('mails')).size, orders.length));
  await stop();
  context.diagnostic(`${orders.length} orders`);
  for (const topic of ['invoices', 'jobs', 'mails']) assert.deepEqual(await read(topic), orders, topic);
});
