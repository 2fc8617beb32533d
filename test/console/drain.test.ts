/** Cordoned, dead and drained brokers. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Admin } from '../../src/client/public/admin/admin.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import type { Plan } from '../../src/tools/inspect/plans/plan.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { consoleAt } from '../harness/console/console-client.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { checkFitsPhone, onPhone } from './phone.ts';

describe('taking a broker out of service in a browser', { skip: skipReason }, () => {
  let nodes: InProcessNodes;
  let served: AnyConsole;
  let page: ConsolePage;
  let admin: Admin;

  const inDialog = (text: string | RegExp) => page.page.locator('dialog').getByText(text).waitFor();
  const planOfMove = (replicas: readonly number[]) =>
    consoleAt(served.url).call<Plan>('POST', '/api/plans/reassignments', {
      moves: [{ topic: 'orders', partition: 0, replicas }],
    });
  const assignments = async () =>
    (await admin.listTopics()).flatMap(({ name, partitions }) =>
      partitions.map(({ partition, replicas }) => `${name} ${partition} ${replicas}`),
    );

  before(async () => {
    [nodes, page] = await Promise.all([InProcessNodes.start({ count: 4 }), ConsolePage.open()]);
    served = await serveConsoleOf(nodes.address(1));
    admin = served.client.admin();
    await admin.createTopic({
      name: 'orders',
      assignments: [
        [1, 2],
        [2, 3],
        [3, 1],
      ],
    });
    await admin.alterConfigs([{ type: 'broker', name: '4', set: { 'cordoned.log.dirs': '*' } }]);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await nodes?.close();
  });
  afterEach(() => page.checkFaults());

  it('shows a cordon, and moves no replicas to that broker', async () => {
    await page.open(served, '/brokers');
    await page.row(nodes.address(4)).getByText('Cordoned').waitFor();
    await page.photograph('brokers-cordoned');
    await page.button('Move replicas').click();
    await page.field('Topic').fill('orders');
    await page.button('Continue').click();
    await inDialog('Broker 4 is cordoned');
    await inDialog('The replicas are already assigned this way.');
    assert.equal(await page.page.locator('dialog input[type=checkbox]').count(), 3);
    assert.match((await planOfMove([1, 4])).refusal!, /broker 4 is cordoned/);
  });

  it('says that the replication factor forbids a drain, before the user tries', async () => {
    await admin.createTopic({ name: 'wide', assignments: [[1, 2, 3]] });
    await page.open(served, '/brokers/3');
    await page.page
      .getByText('only 2 other brokers can take replicas, and wide-0 has a replication factor of 3.')
      .waitFor();
    assert.ok(await page.button('Drain broker').isDisabled());
    assert.equal(await consoleAt(served.url).failure('POST', '/api/brokers/3/drain', {}), 'TOO_FEW_BROKERS');
    await page.photograph('drain-forbidden');
    await admin.deleteTopic('wide');
  });

  it('drains a broker as its preview and its command say, and refuses an outdated preview', async () => {
    await page.open(served, '/brokers/3');
    await page.page.getByRole('region', { name: 'Drain' }).getByText('sluice cluster drain 3 --execute').waitFor();
    await page.button('Drain broker').click();
    await inDialog('This will reassign 2 partitions.');
    await admin.createTopic({ name: 'late', assignments: [[3]] });
    await eventually(async () => assert.ok((await assignments()).includes('late 0 3')));
    const untouched = await assignments();
    await page.button('Start draining').click();
    await inDialog(/the plan to drain broker 3 is not as previewed/i);
    await inDialog('This will reassign 3 partitions.');
    assert.deepEqual([await assignments(), await admin.ongoingReassignments()], [untouched, []]);
    await page.photograph('drain');
    await onPhone(page, () => checkFitsPhone(page, 'drain'));

    const previewed: string[] = [];
    for (const row of await page.page.locator('.targets tbody tr').all()) {
      const [topic, partition, , target] = await row.locator('td').allTextContents();
      previewed.push(`${topic} ${partition} ${target}`);
    }
    const args = ['cluster', 'drain', '3', '--brokers', nodes.address(1)];
    const { moves } = JSON.parse(String(await new SluiceCommand().output([...args, '--json'])));
    assert.deepEqual(
      moves.map(({ topic, partition, target }) => `${topic} ${partition} ${target}`),
      previewed,
    );
    assert.equal(await page.apply('Start draining'), `sluice cluster drain 3 --execute --brokers ${nodes.address(1)}`);
    await page.page.getByText('Started moving 3 replicas off broker 3.').waitFor();
    await eventually(async () => assert.deepEqual((await assignments()).sort(), [...previewed, 'orders 0 1,2'].sort()));
    await page.open(served, '/brokers/3');
    await page.page.getByText('The broker has no replicas.').waitFor();
  });

  it('says that a move to a dead broker is stuck, and starts no drain beside it', async () => {
    await nodes.stop(3);
    await eventually(async () => assert.match((await planOfMove([1, 3])).warnings!.join(), /Broker 3 is down/));
    await admin.reassignPartitions([{ topic: 'orders', partition: 0, replicas: [1, 3] }]);
    await page.open(served, '/brokers');
    await page.page.getByText('1 move is stuck. Broker 3 is down, and cannot copy the data.').waitFor();
    await page.row('to 3, from 2').getByText('Stuck').waitFor();
    await page.photograph('stuck-move');
    assert.equal(await consoleAt(served.url).failure('POST', '/api/brokers/2/drain', {}), 'REASSIGNMENT_IN_PROGRESS');
    await nodes.start(3);
    await page.page.getByText('No reassignments are in progress.').waitFor();
  });
});
