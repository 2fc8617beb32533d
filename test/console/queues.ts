/** The counts of a queue, the reasons of its failures, and its dead letters. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from '../harness/clients/queue-scenarios.ts';
import type { Context } from '../harness/console/browser.ts';

const MARKUP = '<img src=x onerror=alert(1)><b class=foreign>no address</b>';

export function testQueues(context: Context): void {
  it('shows a queue and its failures as text, and sends its dead letters again', async () => {
    const { served, page } = context();
    const admin = served.client.admin();
    await using queue = served.client.queue<string>('emails', { backoff: 3_600_000 });
    let isRepaired = false;
    const done: string[] = [];
    void queue.process((job) => {
      if (job.value === 'slow server') throw new Error('timeout');
      if (isRepaired) done.push(job.value);
      else job.reject(`${MARKUP}\u202e`);
    });
    await queue.addAll([{ value: MARKUP }, { value: 'second' }, { value: 'slow server' }]);
    await queue.add('tomorrow', { delayMs: 86_400_000 });
    await until('the jobs have failed', async () => {
      const { dead, retrying, delayed } = await admin
        .describeQueue('emails')
        .catch(() => ({}) as Record<string, never>);
      return dead === 2 && retrying === 1 && delayed === 1;
    });

    await page.open(served, '/queues');
    await page.row('emails').waitFor();
    const cells = await page.row('emails').locator('td').allTextContents();
    assert.deepEqual([...cells.slice(1, 5), ...cells.slice(6)], ['0', '0', '1', '1', '2', '1']);
    await page.photograph('queues');
    await page.page.getByRole('link', { name: 'emails' }).click();
    await page.row(`${MARKUP}[U+202E]`).first().waitFor();
    await page.photograph('queue');
    await page.page.getByRole('link', { name: 'Dead letters' }).click();
    await page.row('second').waitFor();
    await page.photograph('dead-letters');
    assert.equal(await page.page.locator('img[src=x], .foreign').count(), 0);

    isRepaired = true;
    await page.row('second').getByRole('button').click();
    assert.match(await page.apply('Send again'), /^sluice queues redrive emails --id 0:1 --brokers /);
    await page.row('second').waitFor({ state: 'detached' });
    await page.button('Send dead letters again').click();
    assert.match(await page.apply('Send again'), /^sluice queues redrive emails --brokers /);
    await page.page.getByText('There are no dead letters to show').waitFor();
    await until('both jobs are done', () => done.length === 2);
    assert.deepEqual(done, ['second', MARKUP]);
  });
}
