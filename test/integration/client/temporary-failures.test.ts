/** The client behind firewalls and with hosted services: its connections, and what it outlasts. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka } from '../../../src/client/kafkajs/index.ts';
import type { Mechanism } from '../../../src/client/kafkajs/kafkajs-types.ts';
import { sharedHttpClient } from '../../../src/common/base/http-client/http-client.ts';
import { startCluster } from '../../../src/testing/test-cluster.ts';
import { startServiceProxy } from '../../harness/protocol/service-proxy.ts';

const ON_LINUX = { skip: process.platform !== 'linux' && 'reads /proc/net/tcp' };
const users = { shop: 'lamp' };

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await sleep(20);
}

/** The seconds until the next timer of each open socket that has one of these ports at this end. */
function timersOf(end: 'local' | 'remote', ports: readonly number[]): number[] {
  const lastNumber = (field: string): number => Number.parseInt(field.split(':')[1]!, 16);
  return readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === '01' && ports.includes(lastNumber(fields[end === 'local' ? 1 : 2]!)))
    .map((fields) => (fields[5]!.startsWith('00') ? Infinity : lastNumber(fields[5]!) / 100));
}

const secured = await startCluster({
  brokers: 3,
  host: '127.0.0.1',
  tls: true,
  users,
  topics: { orders: { partitions: 3 } },
});
const single = await startCluster({ host: '127.0.0.1', users, topics: ['orders'] });
await single.produce('orders', [{ value: 'lamp' }]);
after(() => Promise.all([secured.close(), single.close()]));

describe('on three brokers with TLS and SASL', () => {
  test('both ends send TCP keepalives within a minute, including on inter-broker connections', ON_LINUX, async () => {
    // Each client opens at least one connection.
    for (const client of [secured.client(), secured.client()]) await client.admin().listTopics();
    const ports = secured.brokers.map(({ address }) => Number(address.split(':')[1]));
    for (const timers of [timersOf('local', ports), timersOf('remote', ports)])
      assert.ok(timers.length > 1 && Math.max(...timers) <= 60, timers.join());
  });

  test('consumers and workers survive unexpected errors, and report them in health()', async () => {
    await using client = secured.client({ clientId: 'billing' });
    const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], offsetReset: 'earliest' });
    const queue = client.queue('emails');
    let count = 0;
    void consumer.run(() => void count++);
    void queue.process(() => void count++);
    const both = () => [consumer.health(), queue.health()];
    await until(() => both().every(({ ok }) => ok));
    const remove = secured.addFault({
      requests: ['Fetch', 'ShareFetch'],
      clientId: 'billing',
      error: 'UNKNOWN_SERVER_ERROR',
    });
    await until(() => both().every(({ state, reason }) => state === 'disconnected' && /unexpected/.test(reason)));
    remove();
    await Promise.all([secured.produce('orders', [{ value: 'desk' }]), queue.add('welcome')]);
    await until(() => count === 2 && both().every(({ ok }) => ok));
  });

  test('passing paths instead of a certificate and key fails the call, not the process', async () => {
    await using client = secured.client({ tls: { cert: 'service.cert', key: 'service.key' } });
    await assert.rejects(client.admin().listTopics(), { code: 'AUTHENTICATION_FAILED', remedy: /not as paths/ });
  });

  test('a wrong password stops a consumer without a retry', async () => {
    await using client = secured.client({ sasl: { mechanism: 'PLAIN', username: 'shop', password: 'guess' } });
    const loop = client.consumer({ groupId: 'guessing', topics: ['orders'] }).run(() => undefined);
    await assert.rejects(loop, { code: 'AUTHENTICATION_FAILED', retriable: false });
  });
});

test('a consumer closes its connection to a bootstrap-only address', async (context) => {
  const proxy = await startServiceProxy(single.bootstrapServers);
  context.after(proxy.close);
  await using client = single.client({ brokers: `localhost:${proxy.port}` });
  void client.consumer({ groupId: 'counted', topics: ['orders'], offsetReset: 'earliest' }).run(() => undefined);
  await single.waitForGroup('counted');
  assert.equal(proxy.sockets.size, 3);
});

test('a consumer replaces a lost connection without a backoff', async (context) => {
  const proxy = await startServiceProxy(single.bootstrapServers);
  context.after(proxy.close);
  // A single backoff would outlast the test.
  await using client = single.client({ brokers: proxy.address, retryBackoffMs: 600_000, retryBackoffMaxMs: 600_000 });
  let count = 0;
  void client
    .consumer({ groupId: 'reconnecting', topics: ['orders'], offsetReset: 'earliest' })
    .run(() => void count++);
  await until(() => count === 1);
  proxy.disconnect();
  await single.produce('orders', [{ value: 'desk' }]);
  await until(() => count === 2);
});

test('authentication through a custom provider is retried if the connection closes', async (context) => {
  const proxy = await startServiceProxy(single.bootstrapServers);
  context.after(proxy.close);
  proxy.service.faults.add('cutLogins');
  const request = { encode: () => Buffer.from('\0\0\0\n\0shop\0lamp') };
  const authenticationProvider: Mechanism['authenticationProvider'] = ({ saslAuthenticate }) => ({
    authenticate: async () => {
      await saslAuthenticate({ request }).catch(() => {
        proxy.service.faults.clear();
        throw new Error('the login has failed');
      });
    },
  });
  const admin = new Kafka({
    brokers: [proxy.address],
    sasl: { mechanism: 'PLAIN', authenticationProvider },
    logLevel: 0,
  }).admin();
  await admin.connect();
  assert.equal(proxy.service.faults.size, 0);
  await admin.disconnect();
});

test('connections to schema registries and object stores use TCP keepalive', ON_LINUX, async (context) => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await sharedHttpClient.send({
    method: 'GET',
    url: new URL(`http://127.0.0.1:${port}`),
    maxTextBytes: 100,
    signal: context.signal,
  });
  const [seconds = Infinity] = timersOf('remote', [port]);
  server.close();
  assert.ok(seconds <= 60, `${seconds} s`);
});
