/** The commands that the web console shows do the same as the console. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';
import type { Acl } from '../../../src/tools/console/api/api-types.ts';
import { EquivalentCommands } from '../../../src/tools/console/api/equivalent-commands.ts';
import { EXACT_ORDER, orderSchema, SMALL_ORDER } from '../../harness/console/schema-examples.ts';
import { parsed } from '../../harness/sluice/shell-commands.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const ODD = "-it's $HOME \\ `ls`\n\u202e<b>";

describe('the CLI commands shown by the console', () => {
  let broker: EmbeddedBroker;
  let client: Client;
  let commands: EquivalentCommands;
  const sluice = new SluiceCommand();

  const run = async (...list: readonly string[]): Promise<void> => {
    for (const { args, input } of parsed(list)) await sluice.output(args, { input });
  };

  before(async () => {
    broker = await startBroker({ topics: { orders: 2 } });
    client = new Client({ brokers: broker.bootstrapServers });
    commands = new EquivalentCommands({ id: null, bootstrap: broker.bootstrapServers, isSecured: false });
  });
  after(async () => {
    await client.close();
    await broker.close();
  });

  it('change topics, configs and records', async () => {
    const records = [
      { partition: 1, key: ODD, value: ODD, headers: [{ key: 'h', value: null }] },
      { key: null, value: { base64: '/w==' } },
    ];
    await run(
      commands.createTopic({ name: '-new', partitions: 1, configs: { 'cleanup.policy': 'compact,delete' } }),
      commands.addPartitions('-new', { count: 3 }),
      commands.changeConfigs('topic', '-new', { set: { 'retention.ms': '5000000' }, reset: ['cleanup.policy'] }),
      commands.sendRecords('orders', records),
    );
    const [topic] = await client.admin().describeTopics(['-new']);
    assert.equal(topic!.partitions.length, 3);
    const [configs] = await client.admin().describeConfigs([{ type: 'topic', name: '-new' }]);
    assert.ok(configs!.ok);
    assert.deepEqual(
      configs!.entries.filter(({ source }) => source === 'topic').map(({ name, value }) => [name, value]),
      [['retention.ms', '5000000']],
    );
    const sent = await broker.records('orders');
    assert.deepEqual(sent.find(({ key }) => key === ODD)?.value, ODD);
    assert.equal(sent.length, 2);
    await run(commands.emptyTopic('orders'), commands.deleteTopic('-new'));
    assert.deepEqual(await broker.records('orders'), []);
    assert.deepEqual(
      (await client.admin().listTopics()).map(({ name }) => name),
      ['orders'],
    );
  });

  it('reset and delete groups with any name', async () => {
    await client.admin().commitGroupOffsets(ODD, [{ topic: 'orders', partition: 1, offset: 0n }]);
    const topics = [{ topic: 'orders', partitions: [1] }];
    for (const to of ['latest', 'earliest', 'offset:0', 'time:1700000000000', 'shift:-1']) {
      await run(commands.resetOffsets(ODD, { to, topics }));
    }
    assert.equal((await client.admin().groupOffsets(ODD)).length, 1);
    await run(commands.deleteGroup(ODD));
    assert.deepEqual(await client.admin().listGroups(), []);
  });

  it('use valid options for users, ACLs, quotas, transactions and reassignments', async () => {
    const acl: Acl = {
      principal: 'User:al ice',
      permission: 'deny',
      operation: 'describeConfigs',
      host: '10.0.0.0/8',
      resourceType: 'transactionalId',
      patternType: 'prefixed',
      resourceName: 'pay',
    };
    const quota = { user: 'bob', clientId: '<default>', ip: null, quota: 'request_percentage' };
    await run(commands.setQuota({ ...quota, value: 50 }));
    assert.deepEqual((await client.admin().describeQuotas())[0]!.entity, { user: 'bob', clientId: null });
    await run(commands.removeQuota(quota));
    assert.deepEqual(await client.admin().describeQuotas(), []);
    // These reach the broker, which refuses them: it has no authorizer, and no such transaction.
    for (const [command, code] of [
      [commands.createAcl(acl), 'SECURITY_DISABLED'],
      [commands.deleteAcl({ ...acl, resourceType: 'cluster', resourceName: 'kafka-cluster' }), 'SECURITY_DISABLED'],
      [commands.abortTransaction('none'), 'TRANSACTIONAL_ID_NOT_FOUND'],
      [commands.deleteUser({ name: 'bob', mechanism: 'SCRAM-SHA-512' }), 'RESOURCE_NOT_FOUND'],
    ] as const) {
      const { stderr } = await sluice.run([...parsed([command])[0]!.args, '--json']);
      assert.match(stderr, new RegExp(code), command);
    }
    const { brokers } = await client.admin().describeCluster();
    const replicas = [brokers[0]!.id];
    await run(commands.reassign({ moves: [{ topic: 'orders', partition: 0, replicas }] })!);
    await run(commands.cancelReassignments());
    assert.match(commands.saveUser({ name: 'bob' }), /^sluice users create bob --password-file - /);
  });
});

it('cover schemas and filters', async () => {
  await using broker = await startBroker({ topics: { orders: 1 }, schemaRegistry: true });
  const commands = new EquivalentCommands(
    { id: null, bootstrap: broker.bootstrapServers, isSecured: false },
    broker.schemaRegistryUrl,
  );
  const references = [{ name: 'shop.Order', subject: 'order', version: 1 }];
  const valueSchema = { subject: 'orders-value', version: 1 };
  const records = [EXACT_ORDER, SMALL_ORDER].map((order) => ({ key: null, value: `[${order}]`, valueSchema }));
  const outputs: string[] = [];
  for (const { args, input } of parsed([
    commands.registerSchema('order', { type: 'AVRO', schema: orderSchema() }),
    commands.registerSchema('orders-value', {
      type: 'AVRO',
      schema: '{"type":"array","items":"shop.Order"}',
      references,
    }),
    commands.sendRecords('orders', records),
    commands.changeSubject('order', 'compatibility', 'FULL'),
    commands.changeSubject('order', 'mode', 'READONLY'),
    commands.deleteSchema('orders-value', 1, {}),
    commands.filterRecords('orders', { filter: 'value[0].orderId > 5000', partition: '0' }),
  ])) {
    outputs.push(String(await new SluiceCommand().output(args, { input })));
  }
  assert.equal(outputs.at(-1)?.trim(), `[${EXACT_ORDER}]`);
  const registry = new RegistryClient({ url: broker.schemaRegistryUrl! });
  assert.deepEqual(await registry.subjects(), ['order']);
  assert.deepEqual(
    [(await registry.config('order'))?.compatibilityLevel, await registry.mode('order')],
    ['FULL', 'READONLY'],
  );
});
