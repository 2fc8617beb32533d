import assert from 'node:assert/strict';
import { test } from 'node:test';
import { userPrincipal } from '../../../common/security/principal.ts';
import {
  AuthenticationCache,
  MAX_CACHED_AUTHENTICATIONS,
  MAX_WAITING_CHECKS_PER_ADDRESS,
} from './authentication-cache.ts';

function createCache() {
  const checks = { count: 0, running: 0, mostAtOnce: 0 };
  const verify = async (header: string) => {
    checks.count++;
    checks.mostAtOnce = Math.max(checks.mostAtOnce, ++checks.running);
    await Promise.resolve();
    checks.running--;
    if (header === 'wrong') throw new Error('refused');
    return { principal: userPrincipal(header), isCurrent: () => true };
  };
  return { checks, cache: new AuthenticationCache(verify, Buffer.from('secret')) };
}

test('requests with the same password share one check, and failures are not cached', async () => {
  const { checks, cache } = createCache();
  await Promise.all(Array.from({ length: 100 }, () => cache.get('alice', 'a')));
  await cache.get('alice', 'b');
  assert.equal(checks.count, 1);
  for (const _ of [1, 2]) await assert.rejects(async () => cache.get('wrong', 'a'), /refused/);
  assert.equal(checks.count, 3);
});

test('passwords are checked one at a time, and one address cannot fill the queue', async () => {
  const { checks, cache } = createCache();
  const waiting = Array.from({ length: MAX_WAITING_CHECKS_PER_ADDRESS }, (_, index) =>
    cache.get(`guess ${index}`, 'a'),
  );
  assert.throws(() => cache.get('one more', 'a'), { code: 50301 });
  await Promise.all([...waiting, cache.get('alice', 'b')]);
  await cache.get('one more', 'a');
  assert.equal(checks.mostAtOnce, 1);
});

test('the oldest cached authentication is evicted when the cache is full', async () => {
  const { cache } = createCache();
  for (let index = 0; index <= MAX_CACHED_AUTHENTICATIONS; index++) await cache.get(String(index), 'a');
  assert.deepEqual([cache.get('1', 'a') instanceof Promise, cache.get('0', 'a') instanceof Promise], [false, true]);
});
