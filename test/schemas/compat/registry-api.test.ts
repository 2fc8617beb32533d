/** The REST API on three secured brokers, with clients that change to another broker for every request. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { record, referrer } from '../../../src/server/registry/registry.test-support.ts';
import { startSecuredNodes } from '../../harness/sluice/secured-nodes.ts';
import { unusedPorts } from '../../harness/system/ports.ts';

const CLIENTS = 8;

test('concurrent clients read their own writes through any broker', async (context) => {
  const ports = await unusedPorts(3);
  const { caFile } = await startSecuredNodes(context, (id) => ({
    'sluice.schema.registry.enable': 'true',
    'sluice.schema.registry.listener': `127.0.0.1:${ports[id - 1]}`,
  }));
  const options = { host: '127.0.0.1', ca: readFileSync(caFile), headers: { 'content-type': 'application/json' } };
  const clientFrom = (turn: number, user = 'admin') => {
    return (line: string, body?: object): Promise<Record<string, unknown>> =>
      new Promise((resolve, reject) => {
        const [method, path] = line.split(' ');
        request({ ...options, port: ports[turn++ % ports.length], auth: `${user}:secret`, method, path })
          .on('response', (response) => resolve(json(response) as Promise<Record<string, unknown>>))
          .on('error', reject)
          .end(JSON.stringify(body));
      });
  };
  for (const turn of ports.keys())
    await eventually(async () => assert.deepEqual(await clientFrom(turn)('GET /subjects'), []));

  const ids = await Promise.all(
    Array.from({ length: CLIENTS }, async (_, n) => {
      const send = clientFrom(n);
      const shared = await send('POST /subjects/shared/versions', record('a'));
      const { id } = await send(`POST /subjects/s${n}/versions`, record(`f${n}`));
      assert.equal((await send(`GET /schemas/ids/${id}`)).schema, record(`f${n}`).schema);
      assert.equal((await send(`POST /subjects/s${n}/versions`, record('other'))).error_code, 409);
      await send(`PUT /config/s${n}`, { compatibility: 'NONE' });
      assert.equal((await send(`POST /subjects/s${n}/versions`, record('other'))).version, 2);
      await send(`POST /subjects/:.c${n}:invoice/versions`, referrer(`:.:s${n}`));
      assert.equal((await send(`DELETE /subjects/s${n}`)).error_code, 42206);
      assert.equal(await send(`DELETE /subjects/s${n}/versions/latest`), 2);
      assert.equal((await send(`POST /subjects/s${n}`, record('other'))).error_code, 40403);
      return [shared.id, id];
    }),
  );
  assert.equal(new Set(ids.flat()).size, CLIENTS + 1);

  const stranger = clientFrom(0, 'shop');
  assert.deepEqual(await stranger('GET /schemas'), []);
  assert.equal((await stranger('GET /schemas/ids/1')).error_code, 40301);
  assert.equal((await stranger('POST /subjects/shared/versions', record())).error_code, 40301);
});
