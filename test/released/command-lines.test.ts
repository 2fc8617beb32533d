/** Command lines of a released version still work, and their JSON output has at least the fields that it had. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Client } from 'sluice';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { startTestBroker, type TestBroker } from '../harness/sluice/test-broker.ts';
import { commandLines, FILES, LINES_AFTER_STOP, LINES_UNTIL_SIGNAL } from './786f72c/command-lines.ts';
import { ReleasedCommands } from './released-commands.ts';

let home = '';
let address = '';
let commands: ReleasedCommands;
const brokers: TestBroker[] = [];

before(async () => {
  home = makeTemporaryDirectory('sluice-released');
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(home, name), content);
  const config = {
    'log.dirs': logDirectories().join(),
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': '1',
    'group.initial.rebalance.delay.ms': '0',
  };
  brokers.push(await startTestBroker({ dataDirectory: home, config }));
  const voters = `1@127.0.0.1:${brokers[0]!.port}`;
  const follower = { 'node.id': '2', 'process.roles': 'broker', 'controller.quorum.voters': voters };
  brokers.push(await startTestBroker({ dataDirectory: join(home, 'second'), config: follower }));
  address = `127.0.0.1:${brokers[0]!.port}`;
  const sluice = new SluiceCommand({ cwd: home, configHome: join(home, 'config') });
  commands = new ReleasedCommands('786f72c', sluice, ['-b', address, '--profile', 'local', '--timeout', '30s']);
});

after(async () => {
  for (const broker of brokers.toReversed()) await broker.close();
  rmSync(home, { recursive: true, force: true });
});

function logDirectories(): [string, string] {
  return [join(home, 'a'), join(home, 'b')];
}

test('command lines of 786f72c work with live brokers', async () => {
  await using client = new Client({ brokers: address });
  await client.admin().createTopic({ name: 'events', assignments: [[1], [1]] });
  await using consumer = client.consumer({ groupId: 'live', topics: ['events'], offsetReset: 'earliest' });
  await client.producer().send({ topic: 'events', value: 'first' });
  for await (const _ of consumer) break;
  await commands.runAll(commandLines({ brokers: address, logDirectories: logDirectories() }));
});

for (const line of LINES_UNTIL_SIGNAL) test(`sluice ${line} works until a signal`, () => commands.runUntilSignal(line));

test('command lines of 786f72c work with a stopped broker', async () => {
  await brokers.pop()!.close();
  await using client = new Client({ brokers: address });
  await client.admin().reassignPartitions([{ topic: 'orders', partition: 0, replicas: [2] }]);
  await commands.runAll(LINES_AFTER_STOP);
});

test('the command lines have used every option of 786f72c', () => {
  assert.deepEqual(commands.unusedOptions, []);
});
