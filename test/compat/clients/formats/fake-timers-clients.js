/** Uses each kind of client while the timers are fake. `fake` installs them at a time, and `restore` removes them. */
const assert = require('node:assert/strict');

const HOUR_MS = 3_600_000;
/** node:test begins at 0. */
const TIMES = [0, Date.UTC(2001, 0), Date.UTC(2090, 0)];

module.exports = async ({ startCluster, Kafka, fake, restore }) => {
  for (const [index, nowMs] of TIMES.entries()) {
    restore();
    const isFakeFirst = index !== 1;
    if (isFakeFirst) fake(nowMs);
    const cluster = await startCluster({ brokers: index === 2 ? 3 : 1, topics: ['orders'] });
    if (!isFakeFirst) fake(nowMs);
    try {
      await useQueue(cluster);
      await useGroups(cluster, Kafka);
      await cluster.advanceTime(8 * 24 * HOUR_MS);
      assert.equal((await cluster.records('orders')).length, 0);
      assert.equal(Date.now(), nowMs);
    } finally {
      await cluster.close();
      restore();
    }
  }
};

async function useQueue(cluster) {
  const queue = cluster.client().queue('reminders');
  let attempts = 0;
  const handler = ({ value }) => (value === 'failing' && ++attempts === 1 ? Promise.reject(new Error('busy')) : value);
  void queue.process(handler, { onError: () => undefined });
  const later = await queue.add('later', { delayMs: HOUR_MS });
  for (const [value, options] of [['now'], ['soon', { delayMs: 20 }], ['failing', { backoff: 20 }]]) {
    assert.equal(await queue.result((await queue.add(value, options)).id), value);
  }
  assert.equal((await queue.get(later.id)).state, 'delayed');
  await cluster.advanceTime(HOUR_MS);
  assert.equal(await queue.result(later.id), 'later');
}

async function useGroups(cluster, Kafka) {
  const client = cluster.client();
  const producer = client.producer({ transactionalId: 'shop' });
  await producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'lamp' }));
  const kafka = new Kafka({ ...cluster.clientSettings().kafkajs, logLevel: 0 });
  const [sender, receiver] = [kafka.producer(), kafka.consumer({ groupId: 'mail' })];
  await Promise.all([sender.connect(), receiver.connect()]);
  await sender.send({ topic: 'orders', messages: [{ value: 'desk' }] });
  await receiver.subscribe({ topics: ['orders'], fromBeginning: true });
  await new Promise((resolve) => receiver.run({ eachMessage: async () => resolve() }));
  await Promise.all([sender.disconnect(), receiver.disconnect()]);
  let count = 0;
  await client.consumer({ groupId: 'billing', topics: ['orders'], until: 'end' }).run(() => void count++);
  assert.equal(count, 2);
}
