/** Unknown options, dry runs and `ifNotExists` in an application's calls. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { Client } from '../../../src/client/public/client.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';

let broker: EmbeddedBroker;
let client: Client;
let admin: Admin;
before(async () => {
  broker = await startBroker();
  client = new Client({ brokers: broker.bootstrapServers });
  admin = client.admin();
});
after(() => client.close().then(() => broker.close()));

const exists = async (name: string) => (await admin.describeTopics([name]))[0].ok;

test('an unknown option is rejected with the right name, and without its value', async () => {
  const consumer = client.consumer({ groupId: 'unknown', topics: ['a'] });
  const entity = { user: 'ada', clientID: 'SECRET' };
  for (const [call, remedy] of [
    [() => admin.createTopic({ name: 'a', numPartitions: 6 }), 'Use partitions, or remove numPartitions.'],
    [() => admin.createTopic({ name: 'a', configEntries: ['SECRET'] }), 'Use configs, or remove configEntries.'],
    [() => admin.createTopic({ name: 'a', ifNotExists: true }), 'Pass it in the last argument.'],
    [() => admin.createTopic({ name: 'a' }, { validateonly: 'SECRET' }), 'Use validateOnly, or remove validateonly.'],
    [() => admin.alterQuotas([{ entity, set: {} }]), 'Use clientId, or remove clientID.'],
    [() => admin.listTopics({ dryRun: true }), 'Use one of signal.'],
    [() => client.connect({ timeout: 1 }), 'Use one of signal, timeoutMs.'],
    [
      () => client.producer().send({ topic: 'a', value: 'a' }, { abortSignal: 'SECRET' }),
      'Use signal, or remove abortSignal.',
    ],
    [() => consumer.run(assert.fail, { deadletterTopic: 'SECRET' }), 'Use deadLetterTopic, or remove deadletterTopic.'],
    [() => client.queue('a', { backoff: { delayMs: 1, multipler: 2 } }).add(1), 'Use multiplier, or remove multipler.'],
    [() => broker.records('a', { isolaton: 'SECRET' }), 'Use isolation, or remove isolaton.'],
  ]) {
    await assert.rejects(call(), { code: 'INVALID_OPTION', message: /^unknown option (?!.*SECRET)/, remedy });
  }
  assert.equal(await exists('a'), false);
});

test('close() flushes before it rejects an unknown option', async () => {
  const producer = client.producer({ lingerMs: 10_000 });
  producer.write({ topic: 'flushed', value: 'a' });
  await assert.rejects(producer.close({ timeout: 0 }), { code: 'INVALID_OPTION' });
  assert.equal((await broker.records('flushed')).length, 1);
});

test('results, extra fields of records, undefined options and a Request are accepted', async () => {
  const created = await admin.createTopic({ name: 'original' });
  await admin.createTopics([{ ...created, name: 'copy' }]);
  const configs = await admin.describeConfigs([{ type: 'topic', name: 'copy' }]);
  await admin.alterConfigs(configs.map((each) => ({ ...each, set: { 'retention.ms': '1000' } })));
  await admin.commitGroupOffsets('g', await admin.listOffsets([{ topic: 'copy', partition: 0, at: 'latest' }]));
  const described = await admin.describeTopics(['copy']);
  await admin.createPartitions([created, ...described].map((each) => ({ ...each, count: 2 })));
  await admin.describeConfigs((await admin.listTopics()).map((each) => ({ ...each, type: 'topic' })));
  await admin.groupLag('g', { partial: true, timeout: undefined });
  const letter = { partition: 0, offset: 0, reason: 'failed', deliveryCount: 5 };
  await assert.rejects(admin.redriveDeadLetters({ group: 'none', records: [letter] }), /has no dead-letter topic/);
  await client.producer().send({ topic: 'copy', value: 'a', extra: 1 }, new Request('http://localhost'));
});

test('every call that changes something honors a dry run or rejects it', async () => {
  const exempt = /^(constructor|list|describe|ongoing|offsetsFor|group|plan|verify)/;
  const methods = Object.getOwnPropertyNames(Admin.prototype).filter((name) => !exempt.test(name));
  const honored = { validateOnly: [], dryRun: [] };
  for (const option of ['validateOnly', 'dryRun']) {
    for (const name of methods) {
      const before = new Array(Admin.prototype[name].length - 1).fill(false);
      const { message } = await admin[name](...before, { [option]: true }).catch((error) => error);
      if (message !== `${name} does not support ${option}, so nothing was changed`) honored[option].push(name);
    }
  }
  assert.deepEqual(honored, {
    validateOnly: ['createTopics', 'createTopic', 'createPartitions', 'alterConfigs', 'updateFeatures', 'alterQuotas'],
    dryRun: ['promoteMirror', 'failOverMirror'],
  });
});

test('a dry run changes nothing, wherever it is requested', async () => {
  const rejected = { code: 'INVALID_OPTION' };
  await admin.createTopic({ name: 'kept' });
  await assert.rejects(admin.deleteTopics(['kept'], { validateOnly: true }), rejected);
  await assert.rejects(admin.createTopics([{ name: 'new', validateOnly: true }]), { remedy: /as the last argument/ });
  await assert.rejects(admin.createQueue('new', { dryRun: true }), rejected);
  await assert.rejects(admin.createTopic({ name: 'new' }, { validateOnly: true, dryRun: true }), rejected);
  await assert.rejects(admin.redriveDeadLetters({ group: 'new' }, { dryRun: true }), rejected);
  await assert.rejects(client.producer().send({ topic: 'new', value: 'a', dryRun: true }), rejected);
  const consumer = client.consumer({ groupId: 'dry' });
  const point = { topic: 'kept', partition: 0, offset: 0 };
  await assert.rejects(consumer.commit([point], { dryRun: true }), rejected);
  await assert.rejects(consumer.commit([{ ...point, dryRun: true }]), rejected);
  const transactional = client.producer({ transactionalId: 'dry' });
  const sendNew = (transaction) => transaction.send({ topic: 'new', value: 'a' });
  await assert.rejects(transactional.transaction(sendNew, { dryRun: true }), rejected);
  await assert.rejects(transactional.process(consumer, assert.fail, { dryRun: true }), { message: /support dryRun/ });
  for (const method of ['pause', 'resume'])
    await assert.rejects(client.queue('new')[method]({ dryRun: true }), rejected);
  await assert.rejects(client.producer().send({ topic: 'new', value: 'a' }, { dryRun: true }), rejected);
  await assert.rejects(client.producer().sendAll([{ topic: 'new', value: 'a' }], { dryRun: true }), rejected);
  for (const method of ['cancel', 'retry', 'unschedule'])
    await assert.rejects(client.queue('new')[method]('id', { dryRun: true }), rejected);
  assert.deepEqual([await exists('kept'), await exists('new')], [true, false]);
  await admin.deleteTopic('kept', { validateOnly: false });
  assert.equal(await exists('kept'), false);
});

test('every value but false and undefined counts as a request for a dry run', async () => {
  await admin.createTopic({ name: 'spelled' });
  for (const yes of [1, '1', 'y', 'false', '', 0, {}]) {
    for (const option of ['dryRun', 'validateOnly']) {
      await assert.rejects(admin.deleteTopics(['spelled'], { [option]: yes }), { code: 'INVALID_OPTION' });
      await assert.rejects(client.producer().send({ topic: 'unborn', value: 'a' }, { [option]: yes }));
    }
    await assert.rejects(admin.createTopic({ name: 'unborn' }, { validateOnly: yes }), { code: 'INVALID_ARGUMENT' });
    await assert.rejects(admin.promoteMirror('m', { dryRun: yes }), { code: 'INVALID_ARGUMENT' });
  }
  assert.deepEqual([await exists('spelled'), await exists('unborn')], [true, false]);
  await admin.deleteTopics(['spelled'], { dryRun: false, validateOnly: undefined });
  assert.equal(await exists('spelled'), false);
});

test('ifNotExists returns an existing topic as it is, and hides no other error', async () => {
  const first = await admin.createTopic({ name: 'prices', partitions: 2 }, { ifNotExists: true });
  const other = { name: 'prices', partitions: 5, configs: { 'cleanup.policy': 'compact' } };
  assert.deepEqual(await admin.createTopic(other, { ifNotExists: true }), first);
  const [{ entries }] = await admin.describeConfigs([{ type: 'topic', name: 'prices', options: ['cleanup.policy'] }]);
  assert.equal(entries[0].value, 'delete');
  await assert.rejects(admin.createTopic(other), { code: 'TOPIC_ALREADY_EXISTS' });
  await assert.rejects(admin.createTopic({ name: '!' }, { ifNotExists: true }), { code: 'INVALID_TOPIC_EXCEPTION' });
});
