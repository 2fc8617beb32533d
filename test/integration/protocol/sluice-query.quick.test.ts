/** Sluice's own request: who sees it, which permissions it needs, and what it returns. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { ZERO_UUID } from '../../../src/common/base/uuid.ts';
import { connect } from '../../../src/common/network/channel.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { getTelemetrySubscriptions } from '../../../src/common/protocol/apis/get-telemetry-subscriptions.ts';
import { sluiceQuery } from '../../../src/common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { NodeHttp } from '../../../src/server/node/http/node-http.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const open = ({ host, port }: { readonly host: string; readonly port: number }) =>
  connect({ host, port, clientId: 'test', requestTimeoutMs: 60_000 }, { clock: systemClock });

it('SluiceQuery is advertised only to Sluice clients and nodes', async (context) => {
  await using broker = await startBroker();
  const channel = await open(broker);
  context.after(() => channel.close());
  const isListed = async (version: number, clientSoftwareName: string): Promise<boolean> => {
    const { apiKeys } = await channel.request(apiVersions, version, { clientSoftwareName, clientSoftwareVersion: '1' });
    return apiKeys.some(({ apiKey }) => apiKey === sluiceQuery.key);
  };
  assert.deepEqual([await isListed(3, 'sluice'), await isListed(3, 'sluice-node')], [true, true]);
  assert.deepEqual([await isListed(3, 'apache-kafka-java'), await isListed(0, '')], [false, false]);
});

it('SluiceQuery requires a permission for each query except the address ticket lookup', async () => {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  await using broker = await startTestBroker({
    config: {
      listeners: 'SASL_PLAINTEXT://localhost:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `${module} required username="admin" password="p" user_admin="p" user_none="p" user_describe="p";`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
  });
  const brokers = `localhost:${broker.port}`;
  const sasl = (username: string) => ({ mechanism: 'PLAIN', username, password: 'p' }) as const;
  await using client = new Client({ brokers, sasl: sasl('admin') });
  const onCluster = {
    resourceType: 'cluster',
    resourceName: 'kafka-cluster',
    patternType: 'literal',
    host: '*',
  } as const;
  await client
    .admin()
    .createAcls([{ ...onCluster, principal: 'User:describe', operation: 'describe', permission: 'allow' }]);
  const addressTicket = { issuer: 1, secret: Buffer.alloc(32), isFromBroker: false };
  const errorsOf = async (user: string): Promise<number[]> => {
    await using cluster = new Cluster({ bootstrapServers: brokers, sasl: sasl(user) });
    const connection = await cluster.connection('any');
    const questions = [
      { addressTicket },
      { wantsConsoleSample: true },
      { clientMetrics: [] },
      { wantsConsoleSample: true, clientMetrics: [] },
      { catalogFile: { partition: 0, position: 0 } },
      { wantsVersion: true },
      { wantsVersion: true, wantsControllerVersions: true },
      { wantsBytesRead: true },
      { hiddenReplicasOf: 1 },
    ];
    const responses = await Promise.all(questions.map((each) => connection.request(sluiceQuery, each)));
    assert.equal(responses[0]!.ticketAddress, null);
    return responses.map(({ errorCode }) => errorCode);
  };
  const denied = ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  assert.deepEqual(await errorsOf('none'), [0, denied, denied, denied, denied, 0, denied, denied, denied]);
  assert.deepEqual(await errorsOf('describe'), [0, 0, denied, denied, denied, 0, 0, 0, 0]);
  assert.deepEqual(await errorsOf('admin'), [0, 0, 0, 0, 0, 0, 0, 0, 0]);
});

it("SluiceQuery returns the console's latest metrics sample", async () => {
  const directory = makeTemporaryDirectory('sluice-query');
  const overrides = {
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'log.dirs': directory,
    'sluice.http.listener': 'localhost:0',
  };
  const config = loadBrokerConfig({ overrides });
  let sample: Buffer | undefined;
  const console = { routes: [], onReady: () => undefined, sample: () => sample, close: async () => undefined };
  const node = await startNode(
    { config },
    { logger: silentLogger, http: new NodeHttp(config, silentLogger, () => console) },
  );
  try {
    const channel = await open(node.advertised[0]!);
    const ask = async (wantsConsoleSample: boolean) =>
      (await channel.request(sluiceQuery, 0, { wantsConsoleSample })).consoleSample;
    assert.equal(await ask(true), null);
    sample = Buffer.from('sample');
    assert.deepEqual([String(await ask(true)), await ask(false)], ['sample', null]);
    await channel.close();
  } finally {
    await node.close();
    rmSync(directory, { recursive: true });
  }
});

it('SluiceQuery lists the clients that push metrics, and limits the number of metric names', async (context) => {
  await using broker = await startBroker();
  const channel = await open(broker);
  context.after(() => channel.close());
  await channel.request(getTelemetrySubscriptions, 0, { clientInstanceId: ZERO_UUID });
  assert.equal((await channel.request(sluiceQuery, 0, { clientMetrics: ['m'] })).clients?.length, 1);
  const tooMany = { clientMetrics: Array.from({ length: 101 }, String) };
  assert.equal((await channel.request(sluiceQuery, 0, tooMany)).errorCode, ErrorCode.INVALID_REQUEST);
});
