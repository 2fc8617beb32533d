import assert from 'node:assert/strict';
import dns from 'node:dns';
import { test } from 'node:test';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { systemResolver } from '../../../src/common/network/host-resolver.ts';
import { startBroker } from '../../../src/testing/embedded.ts';

const HOST = 'broker.invalid';
/** Longer than a connection waits for DNS if it can use a cached address. */
const SLOW_LOOKUP_MS = 400;

test('a client that does not know its cluster yet waits for a slow lookup, instead of failing', async (context) => {
  await using broker = await startBroker({ host: '127.0.0.1' });
  const port = Number(broker.bootstrapServers.split(':')[1]);
  let delayMs = 0;
  context.mock.method(dns, 'lookup', (_host: string, _options: object, callback: (...outcome: unknown[]) => void) =>
    setTimeout(callback, delayMs, null, [{ address: '127.0.0.1', family: 4 }]),
  );
  await systemResolver.addressesOf(HOST);
  delayMs = SLOW_LOOKUP_MS;
  const options = { clientId: 'test', requestTimeoutMs: 30_000 };
  const connection = await BrokerConnection.open({ host: HOST, port }, options, systemDependencies, {
    clusterId: null,
  });
  assert.equal(connection.usesCachedAddress, false);
  await connection.close();
});
