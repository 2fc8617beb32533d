/** Replicas that move from broker 2 to broker 1. Broker 2 holds the fetches back, so a move lasts until the test lets it end. */

import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Client } from '../../src/client/public/client.ts';
import { until } from '../../src/common/base/until.test-support.ts';
import type { Plan } from '../../src/tools/inspect/plans/plan.ts';
import { type ConsolePage, type Context, serveConsoleOf } from '../harness/console/browser.ts';
import { consoleAt } from '../harness/console/console-client.ts';
import { HeldRequests } from '../harness/sluice/held-requests.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';
import { checkFitsPhone, onPhone } from './phone.ts';

const TOPIC = 'moving';
/** Each fetch copies one. */
const BATCHES = 4;

export function testReassignments(context: Context): void {
  it('starts reassignments, shows their progress, and cancels them', async () => {
    const { page } = context();
    await using nodes = await InProcessNodes.create();
    using source = new HeldRequests();
    await nodes.launch(1, { config: { 'replica.fetch.max.bytes': '1', 'broker.session.timeout.ms': '600000' } });
    await nodes.launch(2, { interceptor: source });
    await using served = await serveConsoleOf(nodes.address(1));
    const { client } = served;
    await fillTopic(client);

    source.hold('Fetch');
    await page.open(served, '/brokers');
    await moveAll(page);
    assert.deepEqual(await moving(client), [0, 1, 2]);
    while ((await copiedBytes(client)) === 0) await source.step();
    await page.open(served, '/brokers');
    await page
      .row(TOPIC)
      .filter({ hasText: 'to 1, from 2' })
      .getByText(/^25 %$/)
      .first()
      .waitFor();
    await page.photograph('reassignments');
    await onPhone(page, () => checkFitsPhone(page, 'reassignments'));
    await checkMoveDuringMove(page, served.url);

    await page
      .row(TOPIC)
      .filter({ has: page.field(`Copied of ${TOPIC} 1`) })
      .getByRole('button')
      .click();
    await page.apply('Stop moving');
    assert.deepEqual(await moving(client), [0, 2]);
    await page.field(`Copied of ${TOPIC} 1`).waitFor({ state: 'detached' });
    await page.button('Cancel all').click();
    assert.match(await page.apply('Stop moving'), /^sluice cluster rebalance --cancel --brokers /);
    await page.page.getByText('No reassignments are in progress.').waitFor();
    await untilReplicas(client, '2 2 2');

    source.release();
    await page.open(served, '/brokers/2/partitions');
    await page.button('Move').first().click();
    assert.match(await page.apply('Move replicas'), /reassign --topic moving:0 --replicas 1 --execute /);
    await untilReplicas(client, '1 2 2');
    const [end] = await client.admin().listOffsets([{ topic: TOPIC, partition: 0, at: 'latest' }]);
    assert.equal(end?.offset, BigInt(BATCHES));
  });

  it("previews the balancer's reassignments, and shows its status once it is enabled", async () => {
    const { page } = context();
    const config = { 'sluice.balancer.tolerance.bytes': '1000', 'sluice.balancer.disk.max.percent': '100' };
    await using nodes = await InProcessNodes.start({ count: 2, config: (id) => (id === 1 ? config : {}) });
    await using served = await serveConsoleOf(nodes.address(1));
    await fillTopic(served.client);
    await page.open(served, '/brokers');
    await page.page.getByText('The balancer is off.').waitFor();
    await page.button('Preview').click();
    await page
      .row(TOPIC)
      .getByText(/^Copy 4[\d.]* KiB from 2 to 1$/)
      .waitFor();
    await page.photograph('balancer');
    await onPhone(page, () => checkFitsPhone(page, 'balancer'));

    const set = { 'sluice.balancer.enable': 'true', 'sluice.balancer.interval.ms': '100' };
    await served.client.admin().alterConfigs([{ type: 'broker', name: '', set }]);
    await untilReplicas(served.client, '1 2 2');
    await page.open(served, '/brokers');
    await page.page.getByText(/^The balancer runs on broker 1\./).waitFor();
  });
}

async function fillTopic(client: Client): Promise<void> {
  await client.admin().createTopic({ name: TOPIC, assignments: [[2], [2], [2]] });
  const producer = client.producer({ compression: 'none' });
  const records = [0, 1, 2].map((partition) => ({ topic: TOPIC, partition, value: 'x'.repeat(1000) }));
  for (let batch = 0; batch < BATCHES; batch++) await producer.sendAll(records);
}

async function moveAll(page: ConsolePage): Promise<void> {
  await page.button('Move replicas').click();
  await page.field('Topic').fill(TOPIC);
  await page.button('Continue').click();
  await page.field('2 (127.0.0.1)').uncheck();
  await page.page.getByText(/^This will reassign 3 partitions. The brokers copy 1[\d.]+ KiB/).waitFor();
  assert.match(await page.apply('Move replicas'), /\| sluice cluster reassign --from-file[ =]- --execute --brokers /);
}

async function checkMoveDuringMove(page: ConsolePage, url: string): Promise<void> {
  await page.button('Move replicas').click();
  await page.field('Topic').fill(TOPIC);
  await page.button('Continue').click();
  await page.page.getByText(/^Partition 2 is moving to broker 1, with [34][\d.]* KiB left to copy/).waitFor();
  await page.page.getByText('There is nothing else to move.').waitFor();
  assert.ok(await page.page.locator('dialog button[type=submit]').isDisabled());
  await page.page.locator('dialog').press('Escape');
  const moves = [0, 1, 2].map((partition) => ({ topic: TOPIC, partition, replicas: [1] }));
  const { consequences, warnings } = await consoleAt(url).call<Plan>('POST', '/api/plans/reassignments', { moves });
  assert.match(consequences!.join(), /^The brokers copy [\d.]+ KiB/);
  assert.match(warnings!.join(), /replaces 3 running reassignments \(moving-\d to 1 with [\d.]+ KiB left to copy/);
}

async function moving(client: Client): Promise<number[]> {
  return (await client.admin().ongoingReassignments()).map(({ partition }) => partition).sort();
}

async function copiedBytes(client: Client): Promise<number> {
  const directories = await client.admin().describeLogDirectories({ brokers: [1], topics: [TOPIC] });
  return directories.flatMap(({ replicas }) => replicas).reduce((sum, { bytes }) => sum + bytes, 0);
}

function untilReplicas(client: Client, expected: string): Promise<void> {
  return until(async () => {
    const [topic] = await client.admin().describeTopics([TOPIC]);
    return topic!.partitions.map(({ replicas }) => replicas.join()).join(' ') === expected;
  }, `the replicas are ${expected}`);
}
