import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { TrustedProxies } from './sender.ts';

const proxies = new TrustedProxies(['10.0.0.1', '10.1.0.0/16', 'fd00::/8']);
const addressOf = (peer: string, forwardedFor?: string): string | undefined =>
  proxies.senderOf({ peer, isTls: false }, forwardedFor === undefined ? {} : { 'x-forwarded-for': forwardedFor })
    .address;

it('uses the last forwarded address that is not a trusted proxy', () => {
  assert.equal(addressOf('::ffff:192.0.2.7'), '192.0.2.7');
  assert.equal(addressOf('::ffff:10.0.0.1', '192.0.2.7'), '192.0.2.7');
  assert.equal(addressOf('10.0.0.1', '198.51.100.1, 192.0.2.7:4711, 10.1.2.3'), '192.0.2.7');
  assert.equal(addressOf('fd00::1', '[2001:DB8:0::1]:443'), '2001:db8::1');
  assert.equal(addressOf('10.0.0.1', '10.1.0.9, 10.1.2.3'), '10.1.0.9');
});

it('reports no client address if the proxy is untrusted or does not forward one', () => {
  assert.equal(addressOf('10.0.0.2', '192.0.2.7'), undefined);
  assert.equal(addressOf('10.0.0.1'), undefined);
  assert.equal(addressOf('10.0.0.1', '192.0.2.7, unknown'), undefined);
  assert.equal(
    proxies.senderOf({ peer: '127.0.0.1', isTls: false }, { 'x-forwarded-proto': 'https' }).address,
    undefined,
  );
});

it('ignores whatever the browser puts before the address that the proxy appends', async () => {
  const claimed = fc.array(fc.oneof(fc.string(), fc.ipV4(), fc.ipV6(), fc.constant('10.0.0.1')), { maxLength: 40 });
  await fc.assert(
    fc.property(claimed, (hops) => {
      assert.equal(addressOf('10.0.0.1', [...hops, '192.0.2.7'].join(',')), '192.0.2.7');
      assert.notEqual(isIP(addressOf('10.0.0.1', hops.join(',')) ?? '::'), 0);
    }),
    { seed: 32 },
  );
});
