/** How the console of a broker connects to the broker. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { Client } from '../../../src/client/public/client.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../../src/common/base/random.ts';
import { createAuthority, createCertificate } from '../../../src/common/security/tls/certificate-authority.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { brokerAccess } from '../../../src/tools/console/broker-access.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const dependencies = { ...systemDependencies, fileSystem: disk };

/** Starts a broker, and finds out how its console connects to it. */
async function withBroker(
  config: Readonly<Record<string, string>>,
  check: (status: BrokerStatus) => Promise<void>,
): Promise<void> {
  const directory = makeTemporaryDirectory('sluice-access');
  const status = new BrokerStatus();
  await assert.rejects(brokerAccess(status, dependencies), { code: 'STARTING' });
  const onServices = (services: BrokerStatus['services']): void => {
    status.services = services;
  };
  const overrides = { 'log.dirs': directory, ...config };
  const broker = await startNode({ config: loadBrokerConfig({ overrides }) }, { logger: silentLogger, onServices });
  status.broker = broker;
  try {
    await check(status);
  } finally {
    await broker.close();
    await disk.removeTree(directory);
  }
}

const DAY_MS = 86_400_000;
const validity = { fromMs: Date.now() - DAY_MS, untilMs: Date.now() + DAY_MS };
const authority = createAuthority({ name: 'authority', validity }, systemRandom);
const pair = createCertificate({ name: 'broker', hosts: ['localhost'], validity }, authority, systemRandom);
const TLS = {
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': pair.key,
  'ssl.keystore.certificate.chain': pair.certificate + authority.certificate,
};

it("requires a login if any listener requires authentication, and connects over TLS without the broker's key", async () => {
  const config = {
    ...TLS,
    listeners: 'PLAINTEXT://localhost:0,SASL_SSL://localhost:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config': `${MODULE} required username="admin" password="right" user_admin="right";`,
  };
  await withBroker(config, async (status) => {
    const { needsLogin, mechanisms, options } = await brokerAccess(status, dependencies);
    assert.deepEqual([needsLogin, mechanisms], [true, ['PLAIN']]);
    assert.equal('key' in (options.tls as object), false);
    const { bootstrapServers: brokers, tls } = options;
    await using client = new Client({
      brokers: String(brokers),
      tls: tls!,
      sasl: { mechanism: 'PLAIN', username: 'admin', password: 'right' },
    });
    assert.deepEqual(await client.admin().listTopics(), []);
  });
});

it('prefers a client listener to the inter-broker listener', async () => {
  const config = {
    listeners: 'INTERNAL://localhost:0,CLIENT://localhost:0',
    'listener.security.protocol.map': 'INTERNAL:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'INTERNAL',
    'listener.name.internal.sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.client.sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  };
  await withBroker(config, async (status) => {
    assert.deepEqual((await brokerAccess(status, dependencies)).mechanisms, ['SCRAM-SHA-256']);
  });
  const onlyTokens = {
    'listener.name.client.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.client.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorPrincipalClaimName="sub";',
  };
  await withBroker({ ...config, ...onlyTokens }, async (status) => {
    assert.deepEqual((await brokerAccess(status, dependencies)).mechanisms, ['SCRAM-SHA-512']);
  });
});

it('requires no login on a plaintext listener, and reports that a browser cannot present a client certificate', async () => {
  await withBroker({ listeners: 'PLAINTEXT://localhost:0' }, async (status) => {
    assert.equal((await brokerAccess(status, dependencies)).needsLogin, false);
  });
  const certified = { ...TLS, 'ssl.truststore.certificates': authority.certificate, 'ssl.truststore.type': 'PEM' };
  const listeners = { listeners: 'SSL://localhost:0', 'security.inter.broker.protocol': 'SSL' };
  await withBroker({ ...certified, ...listeners, 'ssl.client.auth': 'required' }, async (status) => {
    await assert.rejects(brokerAccess(status, dependencies), { code: 'CERTIFICATE_REQUIRED' });
  });
});
