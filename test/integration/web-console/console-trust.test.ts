/** Which certificates the console of a broker accepts from brokers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, it } from 'node:test';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { SimulatedClock } from '../../../src/common/base/simulated-clock.test-support.ts';
import { readBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { brokerTrust } from '../../../src/tools/console/broker-trust.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';

const directory = makeTemporaryDirectory('sluice-trust');
after(() => rmSync(directory, { recursive: true, force: true }));
const authority = new TestAuthority(directory);
for (const name of ['own', 'renewed']) authority.certify(name, { hosts: ['kafka.example.com'] });
authority.certify('other');

/** Whether a broker with this certificate is accepted at 127.0.0.1. */
async function accepts(options: ConnectionOptions, name: string): Promise<boolean> {
  const [key, cert] = ['key', 'crt'].map((type) => readFileSync(authority.path(`${name}.${type}`)));
  const server = createServer({ key, cert }, (socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect({ ...options, host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  const isAccepted = await once(socket, 'secureConnect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  server.close();
  return isAccepted;
}

function trustWith(options: Readonly<Record<string, string>>, clock = new SimulatedClock()): () => ConnectionOptions {
  copyFileSync(authority.path('own.p12'), authority.path('store.p12'));
  const keyStore = { 'ssl.keystore.location': authority.path('store.p12'), 'ssl.keystore.password': 'secret' };
  const config = readBrokerConfig({ overrides: { ...keyStore, ...options } });
  return brokerTrust('SASL_SSL', { clock, fileSystem: disk, config: () => config });
}

it('trusts its own broker without a trust store and under any host name, even after a certificate renewal', async () => {
  const clock = new SimulatedClock();
  const trust = trustWith({}, clock);
  const accepted = () => Promise.all(['own', 'renewed', 'other'].map((name) => accepts(trust(), name)));
  assert.deepEqual(await accepted(), [true, false, false]);
  copyFileSync(authority.path('renewed.p12'), authority.path('store.p12'));
  clock.advance(10_000);
  assert.deepEqual(await accepted(), [true, true, false]);
});

it('verifies other brokers against the trust store and their host names', async () => {
  mkdirSync(join(directory, 'clients'));
  const ofClients = trustWith({
    'ssl.truststore.location': new TestAuthority(join(directory, 'clients')).path('ca.crt'),
  })();
  assert.deepEqual([await accepts(ofClients, 'own'), await accepts(ofClients, 'other')], [true, false]);
  const ofBrokers = trustWith({ 'ssl.truststore.location': authority.path('ca.crt') })();
  assert.deepEqual([await accepts(ofBrokers, 'other'), await accepts(ofBrokers, 'renewed')], [true, false]);
});
