/** Which open transactions count as hanging, for the CLI, the console and doctor. */
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { describeTransaction, findHangingTransactions } from '../../../src/client/admin/transactions.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Client } from '../../../src/client/public/client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { describeProducers } from '../../../src/common/protocol/apis/describe-producers.ts';
import { describeTransactions } from '../../../src/common/protocol/apis/describe-transactions.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { FIRST_COPIED_PRODUCER_ID } from '../../../src/common/records/batch.ts';
import { leaveTransactionOpen } from '../../harness/protocol/hanging-transaction.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const CONFIG = { 'transaction.state.log.num.partitions': '1', 'transaction.partition.verification.enable': 'false' };
const TOPICS = ['old', 'recent', 'healthy'];

/** The topics `old` and `recent` have a hanging transaction each. */
async function start(context: TestContext) {
  const broker = await startTestBroker({ config: CONFIG });
  const client = new Client({ brokers: broker.address });
  const cluster = new Cluster({ bootstrapServers: broker.address });
  context.after(async () => {
    await Promise.all([client.close(), cluster.close()]);
    await broker.close();
  });
  await client.admin().createTopics(TOPICS.map((name) => ({ name, partitions: 1 })));
  await leaveTransactionOpen(broker.address, 'old');
  await leaveTransactionOpen(broker.address, 'recent', 0);
  return {
    client,
    cluster,
    async find(settings = {}) {
      const partitions = TOPICS.map((topic) => ({ topic, partition: 0 }));
      return (await findHangingTransactions(cluster, partitions, settings)).map(({ topic }) => topic).sort();
    },
    /** Passes each response of `api` to `handle` before the search sees it. */
    async intercept(api, handle) {
      const prototype = Object.getPrototypeOf(await cluster.connection((await cluster.leader('old', 0)).leader));
      const { request } = prototype;
      context.mock.method(prototype, 'request', async function (sent, ...rest) {
        const response = await request.call(this, sent, ...rest);
        if (sent === api) await handle(response);
        return response;
      });
    },
  };
}

it('a recent hanging transaction is listed, unless a minimum age is given', async (context) => {
  const { find } = await start(context);
  assert.deepEqual([await find(), await find({ minAgeMs: 1_800_000 })], [['old', 'recent'], ['old']]);
});

it('a healthy transaction that ends before its coordinator is asked is not listed', async (context) => {
  const { client, cluster, find, intercept } = await start(context);
  const [sent, seen] = [Promise.withResolvers(), Promise.withResolvers()];
  const committed = client.producer({ transactionalId: 'healthy' }).transaction(async ({ send }) => {
    sent.resolve(await send({ topic: 'healthy', value: 'x' }));
    await seen.promise;
  });
  await sent.promise;
  await intercept(describeProducers, async () => {
    seen.resolve();
    await committed;
    const isComplete = async () => (await describeTransaction(cluster, 'healthy')).state === 'CompleteCommit';
    await until(isComplete, 'the transaction is complete');
  });
  assert.deepEqual(await find(), ['old', 'recent']);
});

it('a recent transaction of a mirror or a restore is not listed', async (context) => {
  const { find, intercept } = await start(context);
  await intercept(describeProducers, ({ topics }) => {
    for (const producer of topics.flatMap(({ partitions }) => partitions[0].activeProducers))
      producer.producerId = FIRST_COPIED_PRODUCER_ID;
  });
  assert.deepEqual([await find(), await find({ minAgeMs: 0 })], [['old'], ['old', 'recent']]);
});

it('a recent transaction is not listed for a user who may not describe every transactional ID', async (context) => {
  const { find, intercept } = await start(context);
  await intercept(describeTransactions, ({ transactionStates }) => {
    transactionStates[0].errorCode = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  });
  assert.deepEqual(await find(), ['old']);
});
