import assert from 'node:assert/strict';
import { test } from 'node:test';
import { registryOf } from './source-registry.ts';

const url = 'https://127.0.0.1:8081';

function read(properties: Readonly<Record<string, string>>, flag?: string) {
  const file = new Map(Object.entries({ 'schema.registry.url': url, ...properties }));
  return registryOf(flag, file, 'file', { mechanism: 'PLAIN', username: 'broker', password: 'own' });
}

test("credentials from the file are sent only to the file's registry", async () => {
  const user = { 'basic.auth.user.info': 'key:a:b' };
  assert.deepEqual(await read(user), { url, username: 'key', password: 'a:b' });
  assert.deepEqual(await read(user, `${url}/other`), { url: `${url}/other` });
  assert.deepEqual(await read({}), { url });
  assert.equal((await read({ 'basic.auth.credentials.source': 'SASL_INHERIT' }))?.password, 'own');
});

test('rejects placeholders and unsupported authentication settings by name', async () => {
  await assert.rejects(read({ 'schema.registry.url': 'https://{{ SR_ENDPOINT }}' }), /schema.registry.url: is not/);
  await assert.rejects(read({ 'schema.registry.url': 'localhost:8081' }), /schema.registry.url: is not/);
  await assert.rejects(read({ 'bearer.auth.token': 'a' }), /bearer.auth.token: /);
});
