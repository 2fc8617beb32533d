/** The startup warnings about a dead-letter topic, on three secured brokers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { warnOfDeadLetterSetup } from '../../../src/client/consumer/handlers/dead-letter-check.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';

const may = (operation: string) => ({
  password: 'secret',
  acls: ['failed', 'missing'].map((resourceName) => ({ resourceType: 'topic', resourceName, operation })),
});

/** Calls the check directly, because a consumer does not tell when it has finished. */
async function warningsOf({ brokers, ...settings }, deadLetterTopic: string): Promise<string> {
  const lines: string[] = [];
  await using cluster = new Cluster({
    ...settings,
    bootstrapServers: brokers,
    logger: { warn: (line) => lines.push(line) },
  });
  await warnOfDeadLetterSetup({ cluster, consumer: {} }, { deadLetterTopic, retries: Infinity }, cluster.closing);
  return lines.join('\n');
}

test('only a dead-letter topic that may be unusable causes a warning, and the check creates no topic', async () => {
  const users = { admin: 'secret', writer: may('write'), reader: may('read') };
  await using cluster = await startCluster({ brokers: 3, tls: true, topics: ['failed'], users });
  for (const [user, topic, expected] of [
    ['writer', 'failed', /^$/],
    ['admin', 'missing', /^$/],
    ['writer', 'missing', /does not exist and may not be created/],
    ['reader', 'failed', /Write permission/],
    ['writer', 'hidden', /Write permission/],
  ] as const)
    assert.match(await warningsOf(cluster.clientSettings(user).sluice, topic), expected, `${user}, ${topic}`);
});

test('a consumer logs each warning once, however often its loop starts', async () => {
  await using cluster = await startCluster({ topics: ['orders'], config: { 'auto.create.topics.enable': false } });
  const lines: string[] = [];
  await using client = new Client({ brokers: cluster.bootstrapServers, logger: { warn: (line) => lines.push(line) } });
  await cluster.produce('orders', [{ value: 'lamp' }]);
  const consumer = client.consumer({ groupId: 'g', topics: ['orders'], until: 'end' });
  const untilWarned = () => eventually(() => assert.ok(lines.length >= 2));
  for (const method of ['run', 'runBatches']) await consumer[method](untilWarned, { deadLetterTopic: 'failed' });
  assert.match(lines.join('\n'), /^without classifyError.*\n.*failed does not exist and is not created.*$/);
});
