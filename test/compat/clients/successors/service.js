/**
 * What a service does with a client: service.js CLIENT STEP SETTINGS. A step that finds something wrong throws. The working
 * directory has the client in its node_modules. SETTINGS is JSON: { brokers, replicas, caFile?, username?, password? }.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const PARTITIONS = 4;
const RECORDS = 200;

const [name, step, settings] = process.argv.slice(2);
const { connect } = await import(`./${name}.js`);
const client = await connect(JSON.parse(settings));

const recordsOf = (label, count = RECORDS) =>
  Array.from({ length: count }, (_, index) => ({
    partition: index % PARTITIONS,
    key: `${label}-${index}`,
    value: `${index} ä `.repeat(50),
    headers: { label },
  }));
const sorted = (records) =>
  records
    .map(({ partition, key, value, headers }) => ({ partition, key, value, headers }))
    .sort((left, right) => left.key.localeCompare(right.key));

/** The test's time limit ends the wait, and shows this line. */
async function until(what, isTrue) {
  console.error(`waiting until ${what}`);
  while (!(await isTrue())) await sleep(100);
}

async function read(topic, count) {
  const records = [];
  const member = await client.join(`reader-${topic}`, topic, 'classic', (record) => void records.push(record));
  await until(`${topic} is read`, () => records.length >= count);
  await member.leave();
  return records;
}

async function group(protocol) {
  const topic = `group-${protocol}`;
  await client.createTopic(topic, PARTITIONS);
  const records = [];
  const join = () => client.join(topic, topic, protocol, (record) => void records.push(record));
  const [first, second] = await Promise.all([join(), join()]);
  await until('each member has half', () => [first, second].every((each) => each.partitions() === PARTITIONS / 2));
  await client.produce(topic, 'none', recordsOf('both'));
  await until('the offsets are committed', async () => (await client.committed(topic, topic)) === RECORDS);
  if (client.describedProtocols.includes(protocol)) assert.equal(await client.memberCount(topic), 2);
  await first.leave();
  await until('one member has all', () => second.partitions() === PARTITIONS);
  await client.produce(topic, 'none', recordsOf('one'));
  await until('the rest is committed', async () => (await client.committed(topic, topic)) === 2 * RECORDS);
  await second.leave();
  assert.deepEqual(sorted(records), sorted([...recordsOf('both'), ...recordsOf('one')]));
  assert.ok((await client.listGroups()).includes(topic));
  await client.deleteGroup(topic);
  assert.ok(!(await client.listGroups()).includes(topic));
}

const STEPS = {
  async codecs() {
    const roundTrip = async (codec) => {
      await client.createTopic(codec, PARTITIONS);
      await client.produce(codec, codec, recordsOf(codec));
      assert.deepEqual(sorted(await read(codec, RECORDS)), sorted(recordsOf(codec)));
    };
    await Promise.all(CODECS.map(roundTrip));
  },

  classic: () => group('classic'),
  consumer: () => group('consumer'),

  /** Copies each order in a transaction with its offset, after an attempt that is aborted. */
  async transactions() {
    await Promise.all(['orders', 'invoices'].map((topic) => client.createTopic(topic, PARTITIONS)));
    const orders = recordsOf('order', 8);
    await client.produce('orders', 'none', orders);
    const received = [];
    const member = await client.join('billing', 'orders', 'classic', (record) => void received.push(record), false);
    await until('the orders are read', () => received.length === orders.length);
    const producer = await client.transactional('billing');
    for (const [index, order] of received.entries()) {
      await producer.copy(member, { ...order, value: 'aborted' }, 'invoices', false);
      assert.equal(await client.committed('billing', 'orders'), index);
      await producer.copy(member, order, 'invoices', true);
    }
    await Promise.all([producer.close(), member.leave()]);
    assert.equal(await client.committed('billing', 'orders'), orders.length);
    assert.deepEqual(sorted(await read('invoices', orders.length)), sorted(orders));
  },

  async admin() {
    await client.createTopic('managed', PARTITIONS);
    await client.produce('managed', 'none', recordsOf('managed'));
    assert.ok((await client.listTopics()).includes('managed'));
    await client.deleteRecords('managed', 0, 7);
    assert.deepEqual(await client.offsets('managed', 0), { low: 7, high: RECORDS / PARTITIONS });
    await client.checkOwnAdminCalls('managed', until);
    await client.deleteTopic('managed');
    await until('the topic is gone', async () => !(await client.listTopics()).includes('managed'));
  },

  /** For a user who may describe the topic `managed-by-others`, but not write to it. */
  async refused() {
    const refusal = await client.produce('managed-by-others', 'none', recordsOf('refused', 1)).catch((error) => error);
    assert.ok(client.isTopicRefused(refusal), refusal);
  },
};

await STEPS[step]();
await client.close();
