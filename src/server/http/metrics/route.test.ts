import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import type { Exchange } from '../listener.ts';
import { TrustedProxies } from '../sender.ts';
import { metricsRoute } from './route.ts';

/** A scrape of a listener on all interfaces. */
function scrape(options: { isPrivate: boolean; metricsToken?: string }, peer: string, headers = {}): void {
  const route = metricsRoute(async () => [], { ...options, isPrivate: () => options.isPrivate, clock: systemClock });
  const sender = new TrustedProxies([]).senderOf({ peer, isTls: false }, headers);
  const response = { setHeader: () => undefined };
  route.admit!({ request: { headers }, response, sender, isLocalListener: false } as unknown as Exchange);
}

test('without a token, a node that authenticates its clients serves metrics only to its own machine', () => {
  const denied = { status: 403, message: /sluice\.http\.metrics\.token/ };
  for (const peer of ['10.0.0.7', '::ffff:10.0.0.7', 'fd00::7']) {
    assert.throws(() => scrape({ isPrivate: true }, peer), denied);
    assert.throws(() => scrape({ isPrivate: true }, peer, { 'x-forwarded-for': '127.0.0.1' }), denied);
    scrape({ isPrivate: false }, peer);
    scrape({ isPrivate: true, metricsToken: 'token' }, peer, { authorization: 'Bearer token' });
  }
  for (const peer of ['127.0.0.1', '::ffff:127.0.0.1', '::1']) {
    scrape({ isPrivate: true }, peer);
    assert.throws(() => scrape({ isPrivate: true }, peer, { 'x-forwarded-for': '10.0.0.7' }), denied);
  }
});
