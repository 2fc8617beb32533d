/** The record panel, the findings and the demo, as a new user first sees them. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { Client } from '../../src/client/public/client.ts';
import { systemClock } from '../../src/common/base/clock.ts';
import { eventually, until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../src/testing/index.ts';
import { runCommandLine } from '../../src/tools/cli/run-command-line.ts';
import { ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { startCapturedRun } from '../harness/sluice/captured-process.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { projectRoot } from '../harness/system/paths.ts';

const BIG = '9007199254740993';

describe('a first look at the console', { skip: skipReason }, () => {
  let page: ConsolePage;

  before(async () => {
    page = await ConsolePage.open();
  });
  after(() => page?.[Symbol.asyncDispose]());
  afterEach(() => page.checkFaults());

  it("shows a record's metadata above its value, which folds, stays exact and can be copied", async () => {
    await using broker = await startBroker({ topics: { orders: 1 } });
    await using served = await serveConsoleOf(broker.bootstrapServers);
    const items = Array.from({ length: 900 }, (_, index) => `{"sku":"lamp-${index}","price":1.10}`);
    const value = `{"id":${BIG},"customer":{"name":"Ann"},"items":[${items}],"scan":"${'x'.repeat(2000)}"}`;
    await served.client.producer().send({ topic: 'orders', key: 'order-7', value, headers: { trace: 'a1b2' } });
    await page.page.context().grantPermissions(['clipboard-read', 'clipboard-write'], { origin: served.url });
    await page.open(served, '/topics/orders/records?record=0:0');
    const panel = page.page.getByRole('complementary', { name: 'Record' });
    const fold = panel.getByRole('button', { name: '"items" 900 items' });
    await fold.waitFor();
    await page.photograph('folded-record');
    assert.match(await panel.textContent(), new RegExp(`"id": ${BIG},.*"name": "Ann".*"items": \\[\\],`, 's'));
    await page.button('Copy value').click();
    await until(async () => (await page.page.evaluate('navigator.clipboard.readText()')) === value, 'it is copied');

    await fold.click();
    await panel.getByRole('button', { name: '2 fields' }).first().waitFor();
    await page.button('Expand all').click();
    assert.equal((await panel.locator('pre').last().textContent()).replace(/\s/g, ''), value);
    await page.page.evaluate("scrollTo(0, 0), document.querySelector('.panel').scrollTo(0, 0)");
    await page.photograph('unfolded-record');
    for (const text of ['Offset', 'Time', 'order-7', 'a1b2']) {
      const { y, height } = await panel.getByText(text, { exact: true }).boundingBox();
      assert.ok(y >= 0 && y + height <= page.page.viewportSize().height, `${text} is in view`);
    }
  });

  it('gives the advice for many stuck groups once, with a link to the manual', async () => {
    let aheadMs = 0;
    const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
    const config = { 'offsets.topic.num.partitions': '1', 'group.initial.rebalance.delay.ms': '0' };
    await using broker = await startTestBroker({ config, clock });
    await using served = await serveConsoleOf(`127.0.0.1:${broker.port}`, clock);
    const { client } = served;
    await client.admin().createTopic({ name: 'parcels', partitions: 1 });
    await client.producer().send({ topic: 'parcels', value: 'torn' });
    const join = async (groupId: string) => {
      await client.admin().commitGroupOffsets(groupId, [{ topic: 'parcels', partition: 0, offset: 0n }]);
      const consumer = client.consumer({ groupId, topics: ['parcels'], autoCommit: false });
      for await (const _ of consumer) break;
      return consumer;
    };
    for (let group = 1; group <= 7; group++) await join(`labels-${group}`);
    for (let run = 0; run < 3; run++) await (await join('peek')).close();
    aheadMs = 15 * 60_000;

    await page.open(served, '/groups/peek');
    await page.page.getByText('only peeks without committing').waitFor();
    await page.photograph('stopping-group');
    await page.open(served, '/');
    await page.page.getByText('Stuck group (7)').waitFor();
    await page.page.getByText('group labels-1 has been stuck').click();
    await page.photograph('grouped-findings');
    await page.page.getByRole('link', { name: 'Show offset 0 of parcels-0' }).first().waitFor();
    await page.button('Show 2 more').click();
    assert.equal(await page.page.getByRole('list', { name: 'Stuck group' }).getByRole('listitem').count(), 7);
    assert.equal(await page.page.getByText('it may be failing at the reported offset').count(), 1);
    await page.page.getByRole('link', { name: 'in the manual' }).click();
    const heading = page.page.getByRole('heading', { name: 'Stuck consumer groups and poison messages' });
    await eventually(async () => assert.ok(Math.abs((await heading.boundingBox()).y) < 100));
    await page.page.getByRole('link', { name: 'dead-letter topic', exact: true }).first().click();
    await page.page.getByRole('heading', { name: 'Dead letters', exact: true }).waitFor();
    await page.page.goto(`${served.url}/manual/security-operations?section=if-you-are-locked-out`);
    const section = page.page.getByRole('heading', { name: 'If you are locked out' });
    await eventually(async () => assert.ok(Math.abs((await section.boundingBox()).y) < 100));
    for (const name of ['missing', '..%2FREADME'])
      assert.equal((await fetch(`${served.url}/api/manual/${name}`)).status, 404);
  });

  it('keeps records flowing after the demo in a terminal, silently and without a lasting lag', async (context) => {
    const home = makeTemporaryDirectory('sluice-demo');
    let output = '';
    const args = ['demo', join(projectRoot, 'LICENSE'), '--port', '0', '--data-dir', home, '--speed', '50'];
    const demo = startCapturedRun(() => runCommandLine(args), {
      input: '',
      env: { NO_COLOR: '1', XDG_CONFIG_HOME: home },
      terminal: ['stdout'],
      onOutput(text) {
        output += text;
      },
    });
    context.after(async () => {
      await page.page.goto('about:blank');
      demo.signal('SIGINT');
      const { code, stdout, stderr } = await demo.ended;
      rmSync(home, { recursive: true });
      assert.deepEqual([code, stderr], [0, '']);
      assert.match(stdout, /Press Ctrl-C to stop the broker\.\S*\n$/);
    });
    await until(() => output.includes('Press Ctrl-C'), 'the demo has ended');
    const served = { url: /console is at .*?(http:\/\/localhost:\d+)/.exec(output)[1] };
    const read = async (path: string) => (await fetch(`${served.url}/api/${path}`)).json();
    await eventually(async () => {
      assert.ok((await read('topics')).find(({ name }) => name === 'demo-clicks').recordsPerSecond > 0);
      const groups = await read('groups');
      assert.deepEqual(
        groups.filter(({ members }) => members > 0).map(({ id }) => id),
        ['demo-analytics'],
      );
      assert.deepEqual(
        groups.filter(({ members, lag }) => members === 0 && lag > 0),
        [],
      );
    });
    await using client = new Client({ brokers: (await read('overview')).bootstrap });
    const [{ entries: configs }] = await client.admin().describeConfigs([{ type: 'topic', name: 'demo-clicks' }]);
    assert.equal(configs.find(({ name }) => name === 'retention.bytes').value, '1048576');

    await page.open(served, '/');
    const charts = page.page.locator('.columns > figure');
    await charts.nth(4).waitFor();
    for (const width of [1920, 1440, 1024]) {
      await page.page.setViewportSize({ width, height: 900 });
      const tops = await Promise.all((await charts.all()).map(async (each) => (await each.boundingBox()).y));
      assert.deepEqual([tops[1], tops[3]], [tops[2], tops[4]], `at ${width} px`);
    }
    await page.open(served, '/topics');
    await page.row('demo-clicks').waitFor();
    assert.equal(await page.row('_schemas').count(), 0);
    await page.field('Internal topics').check();
    await page.row('_schemas').waitFor();
  });
});
