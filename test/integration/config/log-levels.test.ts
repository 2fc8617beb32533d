/** Log levels change while a node runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

test('the documented commands change the log levels of a broker and a dedicated controller', async (context) => {
  const nodes = await NodeProcesses.create(context);
  nodes.configureMember(1, [2], { 'process.roles': 'broker' });
  nodes.configureMember(2, [2], { 'process.roles': 'controller' });
  await nodes.start(1, 2);
  const controller = nodes.address(2, 'controller');
  const sluice = nodes.command(1);
  for (const line of blocksOf('runbooks/troubleshooting.md', 'Log levels')[0]!.trim().split('\n')) {
    await sluice.output(line.replace('controller2:9093', controller).split(' ').slice(1));
  }
  const described = await new SluiceCommand({ brokers: controller }).output([
    'config',
    'describe',
    'broker-logger',
    '2',
  ]);
  assert.match(described, /root +INFO[\s\S]*raft +DEBUG/);
  await sluice.output(['produce', 'orders'], { input: 'hush' });
  await until(() => /"api":"Produce".*"user":"User:ANONYMOUS".*Request completed/.test(nodes.log(1)));
  await sluice.output([
    'config',
    'alter',
    'broker-logger',
    '1',
    '--reset',
    'kafka.request.logger',
    '--set',
    'root=OFF',
  ]);
  await sluice.output(['topics', 'delete', 'orders', '--yes']);
  await until(() => nodes.log(1).includes('"action":"DeleteTopics"'), 'the audit log continues');
  assert.doesNotMatch(nodes.log(1), /hush|"api":"DeleteTopics"/);
});

test('an invalid change or a dry run changes no level, and other resources of a request are handled', async () => {
  await using broker = await startTestBroker();
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  const admin = client.admin();
  const loggers = { type: 'broker-logger', name: '1' } as const;
  const node = { type: 'broker', name: '1' } as const;
  await admin.alterConfigs([
    { ...loggers, set: { root: 'warn' } },
    { ...node, set: { 'max.connections': '99' } },
  ]);
  assert.equal((await admin.describeConfigs([{ ...node, options: ['max.connections'] }]))[0]?.entries[0]?.value, '99');
  for (const [change, code] of [
    [{ set: { kafka: 'DEBUG', root: 'LOUD' } }, 'INVALID_CONFIG'],
    [{ set: { kafka: 'DEBUG', unknown: 'INFO' } }, 'INVALID_CONFIG'],
    [{ remove: ['root'] }, 'INVALID_REQUEST'],
    [{ append: { kafka: 'DEBUG' } }, 'INVALID_REQUEST'],
    [{ name: '', set: { kafka: 'DEBUG' } }, 'INVALID_REQUEST'],
  ] as const) {
    const [outcome] = await admin.alterConfigs([{ ...loggers, ...change }]);
    assert.equal(outcome?.ok === false && outcome.error.code, code);
  }
  assert.ok((await admin.alterConfigs([{ ...loggers, set: { root: 'DEBUG' } }], { validateOnly: true }))[0]?.ok);
  const [described] = await admin.describeConfigs([loggers]);
  assert.deepEqual(new Set(described!.entries.map(({ value }) => value)), new Set(['WARN']));
});
