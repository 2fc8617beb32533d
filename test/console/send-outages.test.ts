/** Sending a record while brokers fail. The test moves the console's clock. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { type Clock, systemClock } from '../../src/common/base/clock.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { partitionOfKey } from '../../src/common/records/murmur2.ts';
import { startCluster, type TestCluster } from '../../src/testing/index.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { consoleAt } from '../harness/console/console-client.ts';

describe('sending a record in a browser', { skip: skipReason }, () => {
  let cluster: TestCluster;
  let served: AnyConsole;
  let page: ConsolePage;
  let skippedMs = 0;
  const clock: Clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };

  const error = () => page.page.locator('dialog').getByRole('alert');
  const submit = () => page.page.locator('dialog button[type=submit]').click();
  const openDialog = async (topic: string): Promise<void> => {
    await page.open(served, `/topics/${topic}`);
    await page.button('Send record').click();
    await page.field('Value').fill('lamp');
  };
  const keyOf = (partition: number) => [...'abcdef'].find((key) => partitionOfKey(Buffer.from(key), 2) === partition)!;

  before(async () => {
    const topics = {
      slow: 1,
      split: { assignments: [[2], [1]] },
      strict: { assignments: [[1, 2]], configs: { 'min.insync.replicas': '2' } },
    };
    [cluster, page] = await Promise.all([startCluster({ brokers: 2, topics }), ConsolePage.open()]);
    served = await serveConsoleOf(cluster.broker(1).address, clock);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await cluster?.close();
  });
  afterEach(() => page.checkFaults());

  it('says after a timeout that the record may be stored', async () => {
    await openDialog('slow');
    const fault = cluster.addFault({ requests: 'Produce', when: 'after', error: 'REQUEST_TIMED_OUT' });
    await submit();
    await fault.waitForHits(1, { timeoutMs: 60_000 });
    skippedMs += 45_000;
    await error().getByText('it may still be stored').waitFor();
    fault();
    assert.equal((await cluster.records('slow')).length, 1);
  });

  it('sends the record even if a broker hangs during the check for outages', async () => {
    await page.page.goto('about:blank');
    const fault = cluster.addFault({ requests: 'Metadata', clientId: 'sluice-console', times: 1, delayMs: 60_000 });
    const records = [{ key: null, value: 'desk' }];
    const sent = await consoleAt(served.url).call('POST', '/api/topics/slow/records', { records });
    assert.deepEqual([sent, fault.hits], [[{ partition: 0, offset: '1' }], 1]);
    fault();
  });

  it('sends nothing to a partition without a leader, and avoids it for a record without a key', async () => {
    await cluster.broker(2).stop();
    await openDialog('split');
    await page.field('Key').fill(keyOf(0));
    await submit();
    await error().getByText('Nothing was sent, because split-0 is unavailable: no leader.').waitFor();
    await page.photograph('send-in-outage');
    await page.field('Key').fill(keyOf(1));
    await page.apply('Send');
    await page.page.getByText('Sent the record to partition 1 at offset 0.').waitFor();
    await page.button('Send record').click();
    await page.apply('Send');
    await page.page.getByText('Sent the record to partition 1 at offset 1.').waitFor();
  });

  it('sends nothing to a partition with too few in-sync replicas', async () => {
    await openDialog('strict');
    await submit();
    await error().getByText('strict-0 is unavailable: fewer replicas are in sync').waitFor();
    await cluster.broker(2).start();
    await eventually(async () => assert.deepEqual(await cluster.records('strict'), []));
  });

  it('drops the error when a field or a button changes the input', async () => {
    await openDialog('slow');
    await page.page.route('**/records', (route) => route.abort());
    for (const edit of [
      () => page.field('Key').fill('a'),
      () => page.field('Partition').selectOption('0'),
      () => page.button('Add header').click(),
    ]) {
      await submit();
      await error().waitFor();
      await edit();
      await error().waitFor({ state: 'detached' });
    }
    assert.equal(await page.field('Partition').inputValue(), '0');
  });
});
