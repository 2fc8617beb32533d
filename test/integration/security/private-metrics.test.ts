/** The metrics of a node without a token. `route.test.ts` covers peers on other machines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { openHttpListener } from '../../../src/server/node/http/routes.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const SECURED = { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' };
const WITH_LOCAL = { ...SECURED, listeners: `${SECURED.listeners},PLAINTEXT://127.0.0.1:0` };
const OPEN = { listeners: 'PLAINTEXT://127.0.0.1:0' };

test('metrics are private if remote clients must authenticate, and health checks never are', async (context) => {
  for (const config of [SECURED, WITH_LOCAL, OPEN]) {
    await using broker = await startTestBroker({ config });
    const status = Object.assign(new BrokerStatus(), { services: broker.services });
    const dependencies = { clock: systemClock, logger: silentLogger, status };
    const { url, close } = await openHttpListener({ host: '127.0.0.1', port: 0 }, dependencies);
    context.after(close);
    const headers = { 'x-forwarded-for': '10.0.0.7' };
    const forwarded = await fetch(new URL('/metrics', url), { headers });
    assert.equal(/authenticates its clients/.test(await forwarded.text()), config !== OPEN);
    assert.equal((await fetch(new URL('/health/live', url), { headers })).status, 200);
    assert.match(await (await fetch(new URL('/metrics', url))).text(), /^# HELP/);
  }
});

test('a node warns at startup if other machines can reach its metrics, but may not read them', async () => {
  // A test broker does not open this listener.
  const exposed = { 'sluice.http.listener': '0.0.0.0:0' };
  const cases = [
    [{ ...SECURED, ...exposed }, true],
    [{ ...SECURED, ...exposed, 'sluice.http.metrics.token': 'a-long-random-text' }, false],
    [{ ...WITH_LOCAL, ...exposed }, true],
    [{ ...OPEN, ...exposed }, false],
    [SECURED, false],
  ] as const;
  for (const [config, warns] of cases) {
    await using broker = await startTestBroker({ config });
    const warnings = broker.lines.filter(({ level }) => level === 'warn');
    assert.equal(JSON.stringify(warnings).includes('sluice.http.metrics.token'), warns, JSON.stringify(config));
  }
});
