/** `client.connect` and the `logger` option, with real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { after, test } from 'node:test';
import { pino } from 'pino';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client, startBroker } from '../../../src/index.ts';
import { unusedPort } from '../../harness/system/ports.ts';

const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'secret' };
const broker = await startBroker({
  config: {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_admin="secret";',
  },
});
after(() => broker.close());
const brokers = broker.bootstrapServers;

test('connect names the cause of each misconfiguration', async () => {
  const mistakes = [
    [{ brokers: `127.0.0.1:${await unusedPort()}` }, /127\.0\.0\.1:\d+ \(connection refused\)/],
    [{ brokers, sasl: { ...sasl, password: 'wrong' } }, { code: 'AUTHENTICATION_FAILED' }],
    [{ brokers }, /requires SASL/],
    [{ brokers, sasl, tls: {} }, /TLS/],
  ] as const;
  const checks = mistakes.map(async ([options, expected]) => {
    await using client = new Client(options);
    await assert.rejects(client.connect({ timeoutMs: 3000 }), expected);
  });
  await Promise.all(checks);
});

test('connect() names an unresponsive address in its error, and succeeds if another address responds', async (context) => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  context.after(() => silent.close());
  const address = `127.0.0.1:${silent.address().port}`;
  await using alone = new Client({ brokers: address });
  await assert.rejects(alone.connect({ timeoutMs: 200 }), { message: `no response from ${address} within 200 ms` });
  await using client = new Client({
    brokers: [address, brokers],
    sasl,
    connectTimeoutMs: 60_000,
    requestTimeoutMs: 60_000,
  });
  await client.connect({ timeoutMs: 20_000 });
});

test("warnings go to the client's logger, and fall back to process warnings only if it throws", async (context) => {
  const emitted = context.mock.method(process, 'emitWarning', () => undefined).mock;
  const lines: string[] = [];
  const loggers = { first: pino({}, { write: (line) => lines.push(line) }), second: { warn: () => assert.fail() } };
  for (const [topic, logger] of Object.entries(loggers)) {
    const client = new Client({ brokers, sasl, logger });
    context.after(() => client.close());
    void client.consumer({ groupId: topic, topics: [topic] }).run(() => undefined);
  }
  await until(() => lines.length > 0 && emitted.callCount() > 0);
  assert.match(lines[0]!, /"level":40.*group first/);
  for (const call of emitted.calls) assert.match(call.arguments[0], /logger failed.*group second/);
  assert.throws(() => new Client({ brokers, logger: {} }), /logger.warn must be a function/);
});
