/** The replication settings of mirrored topics. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

test('a mirrored topic with three replicas needs two in sync, unless the mirror or the cluster says otherwise', async () => {
  await using source = await InProcessNodes.start({ count: 3 });
  await using target = await InProcessNodes.start({ count: 3 });
  await using from = new Client({ brokers: source.address(1) });
  await using to = new Client({ brokers: target.address(1) });
  const admin = to.admin();
  const mirror = async (name: string, replicationFactor: number, configs = {}) => {
    await from.admin().createTopic({ name, replicationFactor });
    await admin.createMirror({ name, from: source.address(1), topics: [name], configs });
  };
  const expect = (name: string, replicas: number, minimum: string) =>
    eventually(async () => {
      const [topic] = await admin.describeTopics([name]);
      const [{ entries }] = await admin.describeConfigs([{ type: 'topic', name, options: ['min.insync.replicas'] }]);
      assert.deepEqual([topic.partitions?.[0].replicas.length, entries?.[0].value], [replicas, minimum], name);
    });
  await mirror('three', 3);
  await mirror('two', 2);
  await mirror('chosen', 3, { 'min.insync.replicas': '1' });
  await expect('three', 3, '2');
  const [{ entries }] = await admin.describeConfigs([
    { type: 'topic', name: 'three', options: ['min.insync.replicas'] },
  ]);
  assert.equal(entries[0].source, 'default');
  await expect('two', 2, '1');
  await expect('chosen', 3, '1');
  await admin.promoteMirror('three');
  await expect('three', 3, '2');
});
