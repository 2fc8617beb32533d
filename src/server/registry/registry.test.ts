import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../common/base/errors.ts';
import { Operation } from '../../common/security/operations.ts';
import type { RegistryAccess } from './permissions.ts';
import { record, referrer, TestRegistry } from './registry.test-support.ts';
import { ROUTES } from './registry.ts';

function accessTo(subjects: readonly string[], operations?: readonly Operation[]): RegistryAccess {
  const has = (operation: Operation, subject: string | undefined): boolean =>
    subject !== undefined && subjects.includes(subject) && (operations?.includes(operation) ?? true);
  return { has, allows: has };
}

describe('registry HTTP API', () => {
  it('answers unknown paths with 404 and wrong methods with 405', async (t) => {
    const registry = await TestRegistry.open(t);
    for (const path of ['/associations', '/associations/resources/-/orders', '/exporters', '/subjects/a/b']) {
      assert.equal(await registry.fails(404, `GET ${path}`), 'HTTP 404 Not Found');
    }
    await registry.fails(405, 'PUT /subjects', {});
    await registry.fails(400, 'GET /subjects/%zz/versions');
    assert.deepEqual(await registry.ok('GET /'), {});
    assert.deepEqual(await registry.ok('GET /schemas/types'), ['JSON', 'PROTOBUF', 'AVRO']);
    assert.equal((await registry.ok('GET /v1/metadata/id')).scope.clusters['kafka-cluster'], 'cluster');
  });

  it('accepts encoded slashes in subjects, and extra slashes in paths', async (t) => {
    const registry = await TestRegistry.open(t);
    await registry.register('shop/order ü+.proto', record('a'));
    assert.deepEqual(await registry.ok('GET //subjects/'), ['shop/order ü+.proto']);
    assert.deepEqual(await registry.ok('GET /subjects/shop%2Forder%20%C3%BC+.proto/versions/'), [1]);
    for (const subject of ['a%00b', '__GLOBAL', ':.ctx:', ':.a%20b:c', ':.:', ':.::.:a', 'x'.repeat(1025)]) {
      await registry.fails(42208, `POST /subjects/${subject}/versions`, record('a'));
    }
  });

  it('rejects an alias where it would have no effect', async (t) => {
    const registry = await TestRegistry.open(t);
    for (const path of ['/config', '/config/:.test:', '/contexts/.test/config']) {
      await registry.fails(42203, `PUT ${path}`, { alias: 'orders-value' });
      await registry.ok(`PUT ${path}`, { alias: null });
    }
  });

  it('accepts the content types that clients use, but none that a cross-site page can send', async (t) => {
    const { url } = await TestRegistry.open(t);
    const post = async (headers: Record<string, string>, text = JSON.stringify(record('a'))): Promise<string> => {
      const response = await fetch(`${url}/subjects/s/versions`, { method: 'POST', headers, body: Buffer.from(text) });
      await response.text();
      return `${response.status} ${response.headers.get('content-type')}`;
    };
    const own = 'application/vnd.schemaregistry.v1+json';
    const json = { 'content-type': 'application/json; charset=utf-8' };
    assert.equal(await post({ ...json, accept: 'application/json' }), '200 application/json');
    assert.equal(await post({ 'content-type': 'application/octet-stream' }), `200 ${own}`);
    assert.equal(await post({}), `200 ${own}`);
    assert.equal(await post(json, `\ufeff${JSON.stringify(record('a'), undefined, 2)}\r\n`), `200 ${own}`);
    assert.equal(await post({ origin: 'https://example.com' }), `415 ${own}`);
    assert.equal(await post({ 'content-type': 'text/plain' }), `415 ${own}`);
    assert.equal(await post(json, '{'), `400 ${own}`);
    assert.equal(await post(json, '[]'), `400 ${own}`);
    assert.equal(await post(json, ' '.repeat(4 * 2 ** 20 + 1)), `413 ${own}`);
  });

  it('describes what is wrong with an invalid request body', async (t) => {
    const registry = await TestRegistry.open(t);
    const deep = JSON.parse(`${'{"a":'.repeat(50)}1${'}'.repeat(50)}`);
    const cases: [object, RegExp][] = [
      [{}, /Empty schema/],
      [{ schema: { type: 'string' } }, /must be a string/],
      [{ schema: '{"type":"nope"}' }, /nope/],
      [{ ...record('a'), schemaType: 'XML' }, /schemaType/],
      [{ ...record('a'), references: [{ name: 'a' }] }, /must have a name, a subject/],
      [{ ...record('a'), references: new Array(501).fill(null) }, /at most 500/],
      [{ ...record('a'), metadata: deep }, /10 levels/],
      [{ ...record('a'), id: 2 ** 31 }, /whole number/],
    ];
    for (const [body, message] of cases)
      assert.match(await registry.fails(42201, 'POST /subjects/s/versions', body), message);
    await registry.fails(42209, 'POST /subjects/s/versions', { schema: ' '.repeat(2 ** 20 + 1) });
    assert.deepEqual(registry.store.log, []);
  });

  it('serves a cached ID while the leader is unavailable, and explains why other requests fail', async (t) => {
    const registry = await TestRegistry.open(t);
    const { id, guid } = await registry.ok('POST /subjects/s/versions', record('a'));
    registry.store.catchUp = () =>
      Promise.reject(new SluiceError('COORDINATOR_NOT_AVAILABLE', 'no leader', { remedy: 'Start a broker.' }));
    for (const path of [`ids/${id}`, `ids/${id}?subject=other`, `guids/${guid}`])
      await registry.ok(`GET /schemas/${path}`);
    assert.equal(await registry.fails(50003, 'GET /schemas/ids/2'), 'no leader. Start a broker.');
    await registry.fails(50003, 'GET /subjects');
  });

  it('catches up before resolving an ID in another context', async (t) => {
    const registry = await TestRegistry.open(t);
    await registry.register(':.test:s', record('a'));
    const version = {
      ...record('b'),
      schemaType: 'AVRO',
      references: [],
      subject: 's',
      version: 1,
      id: 1,
      deleted: false,
    };
    registry.store.catchUp = async () => registry.store.change({ type: 'putVersion', version });
    assert.equal((await registry.ok('GET /schemas/ids/1?subject=s')).schema, record('b').schema);
  });
});

describe('registry authorization', () => {
  it('reveals and changes nothing on any route for a user without permissions', async (t) => {
    const registry = await TestRegistry.open(t);
    const { guid } = await registry.ok('POST /subjects/secret/versions', record('secret'));
    await registry.register(':.secret:s', record('secret'));
    const values: Record<string, string> = { subject: 'secret', version: '1', id: '1', guid, context: 'secret' };
    const records = registry.store.log.length;
    registry.access = accessTo([]);
    for (const { method, path, permission } of ROUTES) {
      const request = `${method} ${path.replace(/:(\w+)/g, (_, name) => values[name]!)}`;
      const body =
        method === 'POST' || method === 'PUT' ? { ...record('a'), mode: 'READONLY', compatibility: 'NONE' } : undefined;
      if (permission?.on === 'target') await registry.fails(40301, request, body);
      else assert.doesNotMatch(JSON.stringify((await registry.send(request, body)).body), /secret/, request);
    }
    assert.equal(registry.store.log.length, records);
  });

  it('does not expose other subjects through references, aliases or IDs', async (t) => {
    const registry = await TestRegistry.open(t);
    await registry.register('secret', record('a'));
    await registry.register('mine', record('a'));
    await registry.ok('PUT /config/door', { alias: 'secret' });
    registry.access = accessTo(['mine', 'door']);
    assert.deepEqual(await registry.ok('GET /schemas/ids/1/subjects'), ['mine']);
    await registry.fails(40301, 'POST /subjects/mine/versions', referrer('secret'));
    await registry.fails(40301, 'GET /subjects/door/versions/1');
    await registry.fails(40301, 'PUT /mode/mine?force=true', { mode: 'IMPORT' });
    await registry.fails(40301, 'POST /subjects/mine/versions', { ...record('b'), id: 2 ** 31 - 1 });
    await registry.fails(40301, 'PUT /config/:.__GLOBAL:', { compatibility: 'NONE' });
  });

  it('lets a user with Write set the compatibility level already in effect, but nothing else', async (t) => {
    const registry = await TestRegistry.open(t);
    registry.access = accessTo(['mine'], [Operation.write]);
    await registry.register('mine', record('a'));
    await registry.ok('PUT /config/mine', { compatibility: 'BACKWARD' });
    await registry.fails(40301, 'PUT /config/mine', { compatibility: 'NONE' });
    await registry.fails(40301, 'PUT /config/mine', { compatibility: 'BACKWARD', compatibilityPolicy: 'LENIENT' });
  });
});
