/** Follows docs/kubernetes.md. Each command goes to the real Helm and kubectl, except those that need a kubelet. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { Client, string } from 'sluice';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { createNetwork } from '../harness/cluster/network.ts';
import { consoleAt } from '../harness/console/console-client.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { startApiServer } from './api-server.ts';
import { Pods } from './pods.ts';
import { blocksOf } from './recipes.ts';

const skip = !insideSandbox() && process.env['CI'] !== 'true' && 'the pods need namespaces';
const SECURED = 'With TLS, logins and external access';

it('the recipes of docs/kubernetes.md work in an IPv6 cluster', { skip }, async (t) => {
  assert.ok(insideSandbox());
  const api = await startApiServer(t);
  if (api === undefined) return;
  const pods = new Pods(api, await createNetwork(), 6);
  api.beforeStop(() => pods.close());
  const secret = async (key: string) =>
    atob(await api.shell(`kubectl get secret sluice-logins -o jsonpath={.data.${key}}`));
  const ca = () => readFileSync(join(api.directory, 'ca.crt'));
  const connect = (brokers: string, username: string, password: string) =>
    new Client({ brokers, tls: { ca: ca() }, sasl: { mechanism: 'SCRAM-SHA-256', username, password } });

  await t.test('a cluster starts from nothing, and is removed', async () => {
    assert.match(await pods.follow('Install'), /orders[\s\S]*data-trial-sluice-2" deleted/);
    await pods.untilAllAreGone();
  });

  await t.test('a secured cluster has logins, a console and metrics', async () => {
    writeFileSync(join(api.directory, 'values.yaml'), blocksOf('kubernetes.md', SECURED, 'yaml')[0]!);
    await pods.follow(SECURED);
    await pods.exec('sluice-0', 'sluice doctor');
    assert.match(await pods.exec('sluice-0', 'sluice cluster describe'), /zone-0.*zone-1.*zone-2/s);
    await using stranger = connect('kafka-0.example.com:9092', 'admin', 'wrong');
    await assert.rejects(stranger.admin().listTopics(), /password|authentication/i);
    const page = consoleAt('https://sluice:8092', { ca: ca() });
    await page.call('POST', '/api/session', { user: 'admin', password: await secret('admin-password') });
    assert.match(JSON.stringify(await page.call('GET', '/api/topics')), /orders/);
    const registry = consoleAt('https://sluice:8081', { ca: ca() });
    const login = { authorization: `Basic ${btoa(`admin:${await secret('admin-password')}`)}` };
    assert.equal((await registry.send('GET', '/subjects')).status, 401);
    assert.equal((await registry.send('GET', '/subjects', login)).status, 200);
    assert.equal((await page.send('GET', '/metrics')).status, 401);
    const authorization = `Bearer ${await secret('metrics-token')}`;
    assert.equal((await page.send('GET', '/metrics', { authorization })).status, 200);
  });

  await t.test('clients inside and outside lose nothing in a rolling upgrade', async () => {
    const password = await secret('admin-password');
    await using inside = connect('sluice:9092', 'admin', password);
    await using outside = connect('kafka-0.example.com:9092,kafka-1.example.com:9092', 'admin', password);
    const [sent, received]: [string[], string[]] = [[], []];
    let isDone = false;
    const writing = [inside, outside].map(async (client, index) => {
      await using producer = client.producer();
      for (let count = 0; !isDone; count++) {
        const value = `${index}-${count}`;
        await producer.send({ topic: 'orders', key: value, value });
        sent.push(value);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    });
    const consumer = outside.consumer({
      groupId: 'billing',
      topics: ['orders'],
      value: string,
      offsetReset: 'earliest',
    });
    const reading = (async () => {
      for await (const { value } of consumer) received.push(value!);
    })();
    pods.started.length = 0;
    pods.unsafeStops.length = 0;
    pods.onReady = async (name) =>
      assert.doesNotMatch(await pods.exec(name, 'sluice topics describe --under-replicated'), /orders/);
    await Promise.all([pods.follow('Upgrades and restarts').finally(() => (isDone = true)), ...writing]);
    assert.deepEqual(pods.started, ['sluice-2', 'sluice-1', 'sluice-0']);
    assert.deepEqual(pods.unsafeStops, []);
    pods.onReady = async () => undefined;
    assert.ok(sent.length > 2);
    await eventually(async () => assert.deepEqual([...new Set(received)].sort(), sent.toSorted()));
    await consumer.close();
    await reading;
  });

  await t.test('a fourth broker comes and goes, and no other restarts', async () => {
    pods.started.length = 0;
    await pods.follow('Scaling', async (line) => {
      if (!line.includes('cluster drain')) return;
      const tooEarly = pods.run('helm upgrade sluice deploy/helm --reuse-values --set replicas=3');
      await assert.rejects(tooEarly, /broker 3 still has \d+ replicas/);
      assert.equal(await api.shell('kubectl get statefulset sluice -o jsonpath={.spec.replicas}'), '4');
    });
    assert.deepEqual(pods.started, ['sluice-3']);
    await pods.exec('sluice-0', 'sluice doctor');
  });

  await t.test('an upgrade that would split the cluster is refused', async () => {
    for (const change of ['controllers=1', 'auth.enabled=false,external.enabled=false'])
      await assert.rejects(
        api.shell(`helm upgrade sluice deploy/helm --reuse-values --set ${change}`),
        /cannot change/,
      );
  });

  await t.test('the API server accepts the other values', async () => {
    const values = {
      replicas: 1,
      controllers: 1,
      external: { type: 'NodePort', host: 'kafka.example.com', issuerRef: { name: 'public', kind: 'ClusterIssuer' } },
      image: { pullSecrets: ['registry'] },
      env: [{ name: 'TZ', value: 'UTC' }],
      storage: { className: 'fast' },
      podLabels: { team: 'data' },
      podAnnotations: { team: 'data' },
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      affinity: { nodeAffinity: {} },
    };
    const command =
      'helm template other deploy/helm -f values.yaml -f - | kubectl create --dry-run=server -o json -f -';
    assert.match(await api.shell(command, JSON.stringify(values)), /"nodePort": 30092/);
  });
});
