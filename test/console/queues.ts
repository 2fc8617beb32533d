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

  it('creates and pauses a queue, and adds, cancels and schedules its jobs', async () => {
    const { served, page } = context();
    const fill = (label: string, value: string) =>
      page.page.getByRole('dialog').getByLabel(label, { exact: true }).fill(value);
    const follow = (name: string) => page.page.getByRole('link', { name, exact: true }).click();
    await page.open(served, '/queues');
    await page.button('New queue').click();
    await fill('Name', 'reports');
    assert.match(await page.apply('Create queue'), /^sluice queues create reports --brokers /);
    await follow('reports');
    await page.button('Pause').click();
    assert.match(await page.apply('Pause queue'), /^sluice queues pause reports --brokers /);
    await page.page.getByText('The queue is paused.').waitFor();
    await page.button('Rate limit').click();
    await fill('Most jobs', '5');
    assert.match(await page.apply('Set limit'), /^sluice queues limit reports 5 --per 1s /);
    await page.page.getByText('At most 5 jobs start within 1 s.').waitFor();

    await follow('Jobs');
    await page.button('New job').click();
    await fill('Value', JSON.stringify(MARKUP));
    await fill('ID', '2030/march');
    assert.match(await page.apply('Add job'), /^sluice queues add reports '.*' --id 2030.march /);
    await page.row('2030/march').waitFor();
    await page.photograph('jobs');
    assert.equal(await page.page.locator('img[src=x], .foreign').count(), 0);
    await page.row('2030/march').getByRole('button').click();
    assert.match(await page.apply('Cancel job'), /^sluice queues cancel reports 2030.march /);
    await page.page.getByText('No job is in this state').waitFor();
    await page.page.getByLabel('Find by ID').fill('2030/march');
    await page.row('cancelled').waitFor();

    await follow('Schedules');
    await page.button('New schedule').click();
    await fill('Name', 'nightly');
    assert.match(await page.apply('Save schedule'), /^sluice queues schedule reports nightly '{}' --cron '0 8 /);
    await page.row('nightly').getByRole('button').click();
    assert.match(await page.apply('Remove schedule'), /^sluice queues unschedule reports nightly /);
    await page.page.getByText('There are no schedules').waitFor();
  });
}
