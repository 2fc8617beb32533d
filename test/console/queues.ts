/** The counts of a queue, the lists of its jobs, and the page of a job. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from '../harness/clients/queue-scenarios.ts';
import type { Context } from '../harness/console/browser.ts';
import { CountedTask, DEVICES } from './counted-task.ts';
import { checkFitsPhone, onPhone } from './phone.ts';

const MARKUP = '<img src=x onerror=alert(1)><b class=foreign>no address</b>';

export function testQueues(context: Context): void {
  it('shows a queue and its failures as text, and redrives its dead letters', async () => {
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
    await page.page.getByText('Unfinished jobs', { exact: true }).waitFor();
    await page.page.locator('.figures > div', { hasText: 'Dead' }).getByRole('link').click();
    await page.row('second').waitFor();
    await page.photograph('dead-letters');
    assert.equal(await page.page.locator('img[src=x], .foreign').count(), 0);

    isRepaired = true;
    await page.field('Select 0-1').check();
    await page.button('Retry').click();
    assert.match(await page.apply('Retry job'), /^sluice queues retry emails 0-1 --position 0-1 --brokers /);
    await page.row('second').waitFor({ state: 'detached' });
    await page.button('Retry all dead jobs').click();
    assert.match(await page.apply('Send again'), /^sluice queues redrive emails --brokers /);
    await page.page.getByText('No job is in this state').waitFor();
    await until('both jobs are done', () => done.length === 2);
    assert.deepEqual(done, ['second', MARKUP]);
  });

  for (const device of DEVICES) {
    it(`retries a dead-lettered job in five ${device} actions`, async () => {
      const { served, page } = context();
      const name = `invoices-${device}`;
      await using queue = served.client.queue<object, object>(name, { attempts: 2, backoff: 1 });
      let isRepaired = false;
      void queue.process(() => {
        if (!isRepaired) throw new Error('the printer is away');
        return { file: 'invoice-17.pdf' };
      });
      await queue.add({ customer: 17, template: 'monthly' }, { id: 'invoice-17' });
      await until(
        'the job is dead',
        async () =>
          (
            await served.client
              .admin()
              .describeQueue(name)
              .catch(() => undefined)
          )?.dead === 1,
      );
      isRepaired = true;

      const link = (text: string) => page.page.getByRole('link', { name: text, exact: true });
      const task = await CountedTask.start(page, served, device);
      await task.activate(link('Queues'));
      await task.activate(page.row(name).getByRole('link', { name: '1', exact: true }));
      await task.activate(link('invoice-17'));
      await page.page.locator('details[open]', { hasText: /Error: the printer is away\s+at / }).waitFor();
      await page.page.getByRole('region', { name: 'Value' }).getByText('"template": "monthly"').waitFor();
      assert.equal(await page.page.getByText(/^Attempt \d$/).count(), 2);
      await task.activate(page.button('Retry'));
      await task.activate(page.button('Retry job'));
      await page.page.getByRole('region', { name: 'Result' }).getByText('invoice-17.pdf').waitFor();
      assert.equal((await served.client.admin().describeQueue(name)).dead, 0);
    });
  }

  it('runs and cancels the selected jobs of a queue, and opens one by its id', async () => {
    const { served, page } = context();
    await served.client.admin().createQueue('reminders');
    await using queue = served.client.queue<string>('reminders');
    const ids = ['..', 'second', 'third', 'long'.repeat(60)];
    await queue.addAll(ids.map((id) => ({ id, value: id, delayMs: 86_400_000 })));
    const states = () => Promise.all(ids.map(async (id) => (await queue.get(id))?.state));
    await page.open(served, '/queues/reminders/jobs?state=delayed');
    for (const id of ids.slice(0, 2)) await page.field(`Select ${id}`).check();
    await page.button('Run now').click();
    assert.match(
      await page.apply('Run jobs now'),
      /^sluice queues retry reminders \.\. second --position \S+,\S+ --brokers /,
    );
    await page.row('second').waitFor({ state: 'detached' });
    await page.page.getByRole('link', { name: 'Waiting 2' }).waitFor();
    await page.field('Select all').check();
    await page.button('Cancel').click();
    await queue.cancel('third');
    await page.button('Cancel jobs').click();
    await page.page.getByText('Cancelled 1 job, but the queue has no unfinished job third.').waitFor();
    await page.page.keyboard.press('Escape');
    assert.deepEqual(await states(), ['waiting', 'waiting', 'cancelled', 'cancelled']);
    await page.field('Open by ID').fill('..');
    await page.page.keyboard.press('Enter');
    await page.page.getByText('The job is waiting because no worker is running.').waitFor();
    await onPhone(page, async () => {
      for (const path of ['jobs?state=cancelled', `job?id=${ids[3]}`]) {
        await page.open(served, `/queues/reminders/${path}`);
        await checkFitsPhone(page, path.slice(0, 12));
      }
    });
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
    await fill('Max jobs', '5');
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
    await follow('2030/march');
    await page.page.getByText('The job is waiting because the queue is paused.').waitFor();
    assert.equal(await page.page.locator('img[src=x], .foreign').count(), 0);
    await page.button('Cancel').click();
    assert.match(await page.apply('Cancel job'), /^sluice queues cancel reports 2030.march /);
    await page.page.locator('.facts').getByText('Cancelled').waitFor();
    await follow('Jobs of reports');
    await page.row('2030/march').waitFor();

    await follow('Schedules');
    await page.button('New schedule').click();
    await fill('Name', 'nightly');
    assert.match(await page.apply('Save schedule'), /^sluice queues schedule reports nightly '{}' --cron '0 8 /);
    await page.row('nightly').getByRole('button').click();
    assert.match(await page.apply('Remove schedule'), /^sluice queues unschedule reports nightly /);
    await page.page.getByText('There are no schedules').waitFor();
  });
}
