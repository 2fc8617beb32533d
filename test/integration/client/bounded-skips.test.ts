/** A scheduled job that samples every third record, and so skips past the end of the log. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Client, string } from '../../../src/index.ts';
import { startBroker } from '../../../src/testing/embedded.ts';

const broker = await startBroker();
const client = new Client({ brokers: broker.bootstrapServers });
after(() => client.close().finally(() => broker.close()));

for (const isTransactional of [false, true]) {
  test(`the job reads each sample once in two runs, ${isTransactional ? 'with' : 'without'} transactions`, async () => {
    const topic = `sampled-${isTransactional}`;
    await client.admin().createTopic({ name: topic, partitions: 1 });
    await client.producer().sendAll([...'abcde'].map((value) => ({ topic, value })));
    await using producer = client.producer({ transactionalId: topic });
    let samples = '';
    for (let run = 0; run < 2; run++) {
      await using consumer = client.consumer({
        groupId: topic,
        topics: [topic],
        until: 'end',
        value: string,
        autoCommit: !isTransactional,
      });
      for await (const { value, offset } of consumer) {
        samples += value;
        if (samples.length > 5) break;
        if (isTransactional) await producer.transaction((transaction) => transaction.commitOffsets(consumer));
        consumer.seek({ topic, partition: 0 }, offset + 3n);
      }
      await consumer.commit();
    }
    assert.equal(samples, 'ad');
  });
}
