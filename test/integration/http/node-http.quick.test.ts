/** The HTTP listener of a node: in `startBroker()`, and with a route that is added to its table. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { wholeNumber } from '../../../src/client/base/arguments.ts';
import { sendJson } from '../../../src/server/http/responses.ts';
import type { HttpRoute } from '../../../src/server/http/routes.ts';
import { checkedBody, readJson } from '../../../src/server/http/validation.ts';
import { ROUTES, type RouteContext } from '../../../src/server/node/http/routes.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { consoleAt } from '../../harness/console/console-client.ts';

/** What the folder of a new route contains. */
function topicRoutes({ status, clock }: RouteContext): HttpRoute[] {
  const handle: HttpRoute['handle'] = async ({ request, response }, { topic }) => {
    const body = await readJson(request, clock);
    const { partition } = checkedBody<{ partition: number }>(body, { partition: wholeNumber(0) }, {});
    const found = status.services?.quorum.image().topics.byName.get(topic!);
    sendJson(response, 200, { topic, exists: found !== undefined, partition });
  };
  return [{ method: 'POST', path: '/topics/:topic', handle }];
}

it('serves a route added to ROUTES, and validates its origin, content type and method', async (context) => {
  ROUTES.push(topicRoutes);
  context.after(() => void ROUTES.pop());
  await using broker = await startBroker({ http: true, topics: ['a.b'] });
  const client = consoleAt(broker.httpUrl!);
  assert.deepEqual(await client.call('POST', '/topics/a%2Eb', { partition: 2 }), {
    topic: 'a.b',
    exists: true,
    partition: 2,
  });

  const headers = { origin: broker.httpUrl!, 'content-type': 'application/json' };
  const send = (more: Record<string, string>, body = '{"partition":0}', path = '/topics/a') =>
    client.send('POST', path, { ...headers, ...more }, body);
  const wrong = await send({}, '{"partition":-1}');
  assert.deepEqual([wrong.status, wrong.text], [400, 'partition must be a whole number of at least 0, not -1\n']);
  assert.equal((await send({}, '[]')).status, 400);
  assert.equal((await send({}, undefined, '/topics/%zz')).status, 400);
  assert.equal((await send({}, undefined, '/topics')).status, 404);
  assert.equal((await send({ 'content-type': 'text/plain' })).status, 415);
  assert.equal((await send({ origin: 'http://other.example' })).status, 403);
  assert.equal((await send({ origin: 'http://other.example', host: 'other.example' })).status, 403);
  const {
    status,
    headers: { allow },
  } = await client.send('GET', '/topics/a');
  assert.deepEqual([status, allow], [405, 'POST']);
});

it('serves metrics and health at the same address after a restart, and nothing while the broker is stopped', async () => {
  await using broker = await startBroker({ http: true, topics: ['orders'] });
  const get = (path: string) => consoleAt(broker.httpUrl!).send('GET', path);
  assert.match((await get('/metrics')).text, /^kafka_topic_partitions\{topic="orders"\} 1$/m);
  assert.equal((await get('/health/redy')).status, 404);
  await broker.stop();
  await assert.rejects(get('/health/live'), { code: 'ECONNREFUSED' });
  await broker.start();
  assert.equal((await get('/health/ready')).status, 200);
});

it('does not start if the HTTP address is in use, and opens no HTTP listener without the option', async () => {
  await using first = await startBroker({ http: true });
  const config = { 'sluice.http.listener': new URL(first.httpUrl!).host };
  await assert.rejects(startBroker({ http: true, config }), { code: 'LISTENER_PORT_IN_USE' });
  await using second = await startBroker({ config });
  assert.equal('httpUrl' in second, false);
});
