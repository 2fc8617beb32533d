/** Transactions: the list, one transaction, and its end. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Context } from '../harness/console/browser.ts';
import { leaveTransactionOpen } from '../harness/protocol/hanging-transaction.ts';

/** Shows that the id is text everywhere, also in the URL and in the command. */
const ID = 'pay/1 <b class=foreign>"it\'s"</b>';

export function testTransactions(context: Context): void {
  it('aborts an open transaction', async () => {
    const { served, page } = context();
    const producer = served.client.producer({ transactionalId: ID });
    const transaction = producer.transaction(async ({ send }) => {
      await send({ topic: 'payments', partition: 1, value: 'x' });
      await page.open(served, '/transactions?open=1');
      await page.row(ID).getByText('payments', { exact: true }).waitFor();
      await page.row(ID).locator('time').waitFor();
      await page.photograph('transactions');
      await page.page.getByRole('link', { name: ID }).click();
      await page.page.getByRole('table', { name: 'Partitions' }).getByText('payments').waitFor();
      assert.equal(await page.page.locator('h1').textContent(), ID);
      assert.equal(await page.page.locator('.foreign').count(), 0);
      await page.button('Abort transaction').click();
      const command = await page.apply('Abort transaction');
      assert.match(command, /^sluice transactions terminate 'pay\/1 <b class=foreign>"it'\\''s"<\/b>' --brokers /);
      await page.page.getByText('No transaction is open').waitFor();
    });
    await assert.rejects(transaction, { code: 'PRODUCER_FENCED' });
    await producer.close().catch(() => undefined);
    const [partition] = await served.client.admin().describeProducers([{ topic: 'payments', partition: 1 }]);
    const open = partition?.producers.filter(({ transactionStart }) => transactionStart !== -1n);
    assert.deepEqual(open, []);
  });
}

export function testHangingTransactions(context: Context): void {
  it('finds a hanging transaction and aborts it', async () => {
    const { served, page } = context();
    const admin = served.client.admin();
    await admin.createTopic({ name: 'audit' });
    await leaveTransactionOpen(served.broker.bootstrapServers, 'audit', 0);
    await page.open(served, '/transactions');
    await page.page.getByRole('table', { name: 'Hanging transactions' }).waitFor();
    await page.photograph('transactions-hanging');
    await page.button('Abort the transaction in audit, partition 0').click();
    const command = await page.apply('Abort transaction');
    assert.match(command, /^sluice transactions abort audit 0 --start-offset 0 --brokers /);
    await page.page.getByRole('table', { name: 'Hanging transactions' }).waitFor({ state: 'detached' });
    const [partition] = await admin.describeProducers([{ topic: 'audit', partition: 0 }]);
    assert.deepEqual(
      partition?.producers.map(({ transactionStart }) => transactionStart),
      [-1n],
    );
  });
}
