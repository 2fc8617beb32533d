/** Addresses that lead to another cluster or broker. Ports are broker IDs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../common/base/errors.ts';
import type { Channel, ChannelOptions } from '../../common/network/channel.ts';
import { deleteGroups } from '../../common/protocol/apis/delete-groups.ts';
import { heartbeat } from '../../common/protocol/apis/heartbeat.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { Cluster } from './cluster.ts';
import { SimulatedBrokers } from './simulated-brokers.test-support.ts';

interface Route {
  readonly to: SimulatedBrokers;
  readonly broker?: number;
  readonly isCached?: boolean;
}

function setUp({
  bootstrapServers = 'b:1',
  clusterId = undefined as string | undefined,
  keepsFirstCluster = false,
} = {}) {
  const [own, other] = ['own', 'other'].map((clusterId) => {
    const brokers = Object.assign(new SimulatedBrokers([1, 2]), { clusterId });
    brokers.serve(deleteGroups, () => ({ results: [] }));
    return brokers;
  }) as [SimulatedBrokers, SimulatedBrokers];
  const routes = new Map<number, Route>([1, 2].map((port) => [port, { to: own }]));
  const channels: Channel[] = [];
  const warnings: string[] = [];
  const connect = async (options: ChannelOptions): Promise<Channel> => {
    const route = routes.get(options.port);
    if (route === undefined) throw new SluiceError('BROKER_UNREACHABLE', 'refused', { retriable: true });
    const channel = await route.to.dependencies.connect({ ...options, port: route.broker ?? options.port });
    channels.push(channel);
    return Object.create(channel, { usesCachedAddress: { value: route.isCached } });
  };
  const newCluster = (dependencies = {}) => {
    const cluster = new Cluster(
      { bootstrapServers, clusterId, keepsFirstCluster, operationTimeoutMs: 5000 },
      { ...own.dependencies, connect, ...dependencies },
    );
    cluster.onClusterChanged = (message) => void warnings.push(message);
    return cluster;
  };
  const cluster = newCluster();
  /** Sends a request with side effects. */
  const write = async (destination: number | 'any', from = cluster): Promise<string> => {
    const outcome = from.call(destination, deleteGroups, { groupsNames: ['g'] }).then(
      () => 'sent',
      ({ code }) => code,
    );
    await own.pass(6000);
    return outcome;
  };
  const reroute = (changes: Record<number, Route | undefined>): void => {
    for (const [port, route] of Object.entries(changes)) {
      if (route === undefined) routes.delete(Number(port));
      else routes.set(Number(port), route);
    }
    for (const channel of channels.splice(0)) void channel.close();
  };
  return { own, other, cluster, newCluster, warnings, write, reroute, routes };
}

test('a client sends no request to a cached address that now belongs to another cluster', async () => {
  const { own, other, warnings, write, reroute } = setUp();
  assert.equal(await write(1), 'sent');
  reroute({ 1: { to: other, isCached: true }, 2: undefined });
  for (const destination of [1, 'any'] as const) assert.notEqual(await write(destination), 'sent');
  reroute({ 1: { to: own, isCached: true } });
  assert.equal(await write(1), 'sent');
  assert.deepEqual([other.of(deleteGroups), warnings], [[], []]);
});

test('a client does not switch clusters while a broker of its original cluster is reachable', async () => {
  const { other, warnings, write, reroute } = setUp();
  await write(1);
  reroute({ 1: { to: other } });
  assert.notEqual(await write(1), 'sent');
  assert.equal(await write('any'), 'sent');
  assert.deepEqual([other.of(deleteGroups), warnings], [[], []]);
});

test('a client follows a freshly resolved bootstrap address to a new cluster and warns once', async () => {
  const { other, cluster, warnings, write, reroute } = setUp({ keepsFirstCluster: true, clusterId: 'any' });
  await write(1);
  reroute({ 1: { to: other }, 2: { to: other } });
  assert.deepEqual(await Promise.all([write(2), cluster.connection('any').then(() => 'sent')]), ['sent', 'sent']);
  assert.deepEqual([other.of(deleteGroups).length, cluster.clusterId, warnings.length], [1, 'other', 1]);
  assert.match(warnings[0]!, /cluster own .* b:1 now belongs to cluster other/);
});

test('a client does not switch to a different cluster found at a non-bootstrap address', async () => {
  const { other, write, reroute } = setUp();
  await write(1);
  reroute({ 1: undefined, 2: { to: other } });
  assert.notEqual(await write('any'), 'sent');
  assert.deepEqual(other.of(deleteGroups), []);
});

test('a connection to another broker of the same cluster is replaced, at most every few seconds', async () => {
  const { own, cluster, routes } = setUp();
  own.serve(heartbeat, (_, { broker }) => ({ errorCode: broker === 2 ? 0 : ErrorCode.NOT_COORDINATOR }));
  routes.set(2, { to: own, broker: 1 });
  const connections = new Set();
  let errorCode: number;
  for (let second = 0; second < 30; second++) {
    if (second === 20) routes.set(2, { to: own });
    const connection = await cluster.connection(2);
    connections.add(connection);
    ({ errorCode } = await connection.request(heartbeat, { groupId: 'g', generationId: 1, memberId: 'm' }));
    await own.pass(1000);
  }
  assert.deepEqual([errorCode, connections.size], [0, 5]);
});

test('a client works behind a gateway that rewrites cluster and node IDs only in metadata', async () => {
  const { own, write } = setUp();
  const brokers = [1, 2].map((port) => ({ nodeId: 100 + port, host: 'b', port }));
  own.serve(metadata, () => ({ brokers, clusterId: 'tenant', topics: [] }));
  assert.deepEqual([await write(101), await write(102)], ['sent', 'sent']);
});

test('with clusterId, a client ignores a bootstrap server of another cluster, at startup and during a restart', async () => {
  const { own, other, warnings, write, reroute } = setUp({ bootstrapServers: 'b:3,b:1', clusterId: 'own' });
  reroute({ 3: { to: other, broker: 1 } });
  assert.equal(await write('any'), 'sent');
  reroute({ 1: undefined, 2: undefined });
  assert.equal(await write('any'), 'CLUSTER_UNREACHABLE');
  reroute({ 1: { to: own } });
  assert.equal(await write('any'), 'sent');
  assert.deepEqual([other.of(deleteGroups), warnings], [[], []]);
});

test('the error for a wrong clusterId names both clusters', async () => {
  await assert.rejects(setUp({ clusterId: 'typo' }).cluster.connect(), /b:1 \(belongs to cluster own, not to typo\)/);
  assert.throws(() => setUp({ clusterId: '' }), { code: 'INVALID_OPTION' });
});

test('a new client uses a cached address only if the cluster ID matches the one previously seen there', async () => {
  const { own, other, newCluster, write, reroute } = setUp();
  reroute({ 1: { to: own, isCached: true } });
  assert.notEqual(await write(1), 'sent');
  reroute({ 1: { to: own } });
  await write(1);
  reroute({ 1: { to: other, isCached: true } });
  assert.notEqual(await write('any', newCluster()), 'sent');
  reroute({ 1: { to: own, isCached: true } });
  assert.equal(await write('any', newCluster()), 'sent');
});

test('findBootstrapServers is called again before the client accepts a different cluster at a known address', async () => {
  const { own, other, newCluster, warnings, write, reroute } = setUp();
  const cluster = newCluster({ findBootstrapServers: async () => ['b:3'] });
  await write(1, cluster);
  reroute({ 1: { to: other }, 2: undefined, 3: { to: own, broker: 1 } });
  assert.equal(await write('any', cluster), 'sent');
  assert.deepEqual([other.of(deleteGroups), warnings], [[], []]);
});

test('a gateway that replaces the cluster behind open connections causes a warning', async () => {
  const { own, cluster, warnings, write } = setUp();
  await write(1);
  own.clusterId = 'next';
  assert.equal((await cluster.fetchMetadata([])).clusterId, 'next');
  assert.equal(warnings.length, 1);
});

test("an application's client stays with its first cluster, and resumes when that returns", async () => {
  const { own, other, cluster, warnings, write, reroute } = setUp({ keepsFirstCluster: true });
  await write(1);
  reroute({ 1: { to: other }, 2: { to: other } });
  assert.equal(await write('any'), 'CLUSTER_UNREACHABLE');
  const failure = { message: /cluster other, not to own; .*clusterId: 'any'/, remedy: /data directory/ };
  for (const destination of [1, 'any'] as const) await assert.rejects(cluster.connection(destination), failure);
  reroute({ 1: { to: own } });
  assert.equal(await write(1), 'sent');
  assert.deepEqual([other.of(deleteGroups), warnings], [[], []]);
});
