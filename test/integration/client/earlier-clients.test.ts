/** What only the clients of earlier releases are told. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { Client } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { findReleasedSluice } from '../../harness/sluice/released-sluice.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

const DELAYS = 'sluice.delayed.delivery.enable';

async function delaysOf(client: Client, name: string) {
  const [described] = await client.admin().describeConfigs([{ type: 'topic', name, options: [DELAYS] }]);
  return described!.entries.map(({ value, source }) => `${value} ${source}`).join();
}

test('DescribeConfigs says that delayed delivery is off for a queue, except to earlier clients', async () => {
  await using broker = await startTestBroker({ config: QUEUE_BROKER_SETTINGS });
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await client.admin().createQueue('timed');
  await client.admin().createTopic({ name: 'plain' });
  const valueFor = async (clientSoftwareName: string, clientSoftwareVersion: string, resourceName: string) => {
    const connection = broker.connect();
    await connection.request(apiVersions, 3, { clientSoftwareName, clientSoftwareVersion });
    const resources = [{ resourceType: 2, resourceName, configurationKeys: [DELAYS] }];
    const { results } = await connection.request(describeConfigs, 4, { resources });
    connection.end();
    return (results as { configs: { value: string }[] }[])[0]!.configs[0]!.value;
  };
  assert.equal(await delaysOf(client, 'timed'), 'false default');
  assert.equal(await valueFor('apache-kafka-java', '4.4.0', 'timed'), 'false');
  assert.equal(await valueFor('sluice', '0.1.0', 'timed'), 'true');
  assert.equal(await valueFor('sluice', '0.1.0', 'plain'), 'false');
});

test("a client from a6113bd7 adds a delayed job to a queue without changing the queue's configs", async (context) => {
  const main = requireToolchain(context, await findReleasedSluice('a6113bd7'));
  if (main === undefined) return;
  const released: { Client: typeof Client } = await import(pathToFileURL(join(main, '../../../src/index.js')).href);
  await using broker = await startTestBroker({ config: QUEUE_BROKER_SETTINGS });
  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers });
  await using earlier = new released.Client({ brokers });
  await client.admin().createQueue('timed');
  await earlier.queue('timed').add(1, { delayMs: 3_600_000 });
  assert.equal(await delaysOf(client, 'timed'), 'false default');
});
