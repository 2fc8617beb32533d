/** A cluster of a released version has no share groups after an upgrade, until an operator follows the error's remedy. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client, startBroker } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { findCoordinator } from '../../src/common/protocol/apis/find-coordinator.ts';
import { shareGroupHeartbeat } from '../../src/common/protocol/apis/share-group-heartbeat.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { TestConnection } from '../harness/protocol/test-connection.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { restoreTree } from './file-tree.ts';

function startOnReleasedData(context: TestContext) {
  const root = makeTemporaryDirectory('sluice-released');
  context.after(() => rmSync(root, { recursive: true, force: true }));
  restoreTree(join(projectRoot, 'test/released/786f72c/single-broker.json.gz'), root);
  const config = {
    'log.dirs': `${join(root, 'first')},${join(root, 'second')}`,
    'share.coordinator.state.topic.num.partitions': 1,
  };
  return startBroker({ dataDir: join(root, 'first'), config });
}

test('a worker on the data of 786f72c names the command that enables queues, and then runs its jobs', async (context) => {
  await using broker = await startOnReleasedData(context);
  await using client = new Client({ brokers: broker.bootstrapServers });
  const open = () => client.queue<string>('jobs', { partitions: 1 });
  await open().add('waiting');
  const done: string[] = [];
  const work = (queue = open()) => queue.process(({ value }) => void (done.push(value) && queue.close()));
  await assert.rejects(work(), /sluice cluster features --upgrade share\.version=2/);
  const sluice = new SluiceCommand({ brokers: broker.bootstrapServers });
  await sluice.output(['cluster', 'features', '--upgrade', 'share.version=2']);
  await work();
  assert.deepEqual(done, ['waiting']);
});

test('the error names the command that enables share groups on a broker of 786f72c', async (context) => {
  await using broker = await startOnReleasedData(context);
  const connection = new TestConnection(broker.port);
  context.after(() => connection.close());
  const member = { groupId: 'workers', memberId: 'member', memberEpoch: 0, subscribedTopicNames: ['orders'] };
  const beat = () => connection.request(shareGroupHeartbeat, 1, member);
  const { errorCode, errorMessage } = await beat();
  assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION);
  const words = /run: sluice (.+)$/.exec(String(errorMessage))![1]!.split(' ');
  await new SluiceCommand({ brokers: broker.bootstrapServers }).output(words);
  await connection.request(findCoordinator, 3, { key: member.groupId, keyType: 0 });
  await until(async () => JSON.stringify(await beat()).includes('"partitions":[0'));
});
