/** When pages refresh, and how they mark old data. The page's clock only moves when a test advances it. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Route } from 'playwright-core';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { ConsolePage, type ServedConsole, serveConsole, skipReason } from '../harness/console/browser.ts';

const LATENCY_MS = 250;
const HOUR_MS = 3_600_000;

/** Runs in the page, and counts its requests by URL. */
const COUNT_REQUESTS = `
  window.calls = {};
  const send = window.fetch;
  window.fetch = async (url, options) => {
    const counts = (calls[url] ??= { started: 0, finished: 0 });
    counts.started++;
    const response = await send(url, options);
    const read = response.text.bind(response);
    response.text = () => read().finally(() => counts.finished++);
    return response;
  };`;

describe('refreshes in a browser', { skip: skipReason }, () => {
  let served: ServedConsole;
  let page: ConsolePage;

  before(async () => {
    [served, page] = await Promise.all([serveConsole({ orders: 1 }, {}), ConsolePage.open()]);
    await served.client.admin().createQueue('emails');
    await page.page.addInitScript(COUNT_REQUESTS);
    await page.page.clock.install();
    await page.page.clock.pauseAt(Date.now() + HOUR_MS);
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });
  afterEach(async () => {
    await page.page.goto('about:blank');
    await page.page.unrouteAll();
    page.checkFaults();
  });

  const pass = (ms: number) => page.page.clock.runFor(ms);
  const age = () => page.page.locator('.page-age');

  /** Opens a view, and holds its requests for `url` until the test responds. */
  async function openHolding(view: string, url: string) {
    const held: Route[] = [];
    await page.page.route(`**${url}`, (route) => void held.push(route));
    await page.open(served, view);
    const counts = () => page.page.evaluate<{ started: number; finished: number }>(`calls['${url}']`);
    const respond = async ({ workMs = 1, ageMs = 0, change = (json: object) => json } = {}): Promise<void> => {
      await eventually(async () => assert.equal(held.length, 1));
      const { finished } = await counts();
      const route = held.pop()!;
      const response = await route.fetch();
      assert.match(response.headers()['server-timing']!, /^work;dur=\d+, age;dur=\d+$/);
      await pass(LATENCY_MS);
      const headers = { 'server-timing': `work;dur=${workMs}, age;dur=${ageMs}` };
      await route.fulfill({ headers, json: change(await response.json()) });
      await eventually(async () => assert.equal((await counts()).finished, finished + 1));
    };
    return { respond, started: async () => (await counts()).started };
  }

  for (const [what, view, url, intervalMs] of [
    ['queue counts', '/queues', '/api/queues', 5000],
    ['reassignments', '/brokers', '/api/reassignments', 2000],
    ['controllers', '/', '/api/quorum', 5000],
  ] as const) {
    it(`refreshes ${what} every ${intervalMs} ms despite network latency`, async () => {
      const { respond, started } = await openHolding(view, url);
      for (let round = 1; round <= 3; round++) {
        await respond();
        await pass(intervalMs - 1);
        assert.equal(await started(), round);
        await pass(1);
        assert.equal(await started(), round + 1);
      }
    });
  }

  it("shows within five seconds on a broker's page that the broker has stopped", async () => {
    const [broker] = (await served.client.admin().describeCluster()).brokers;
    const { respond } = await openHolding(`/brokers/${broker!.id}`, `/api/brokers/${broker!.id}`);
    await respond();
    await page.page.getByText('Running', { exact: true }).waitFor();
    await pass(5000);
    await respond({ change: (json) => ({ ...json, isFenced: true }) });
    await page.page.getByText('Not serving').waitFor();
  });

  it('refreshes an expensive view less often, and shows its age after 15 seconds', async () => {
    const { respond, started } = await openHolding('/queues', '/api/queues');
    await respond({ workMs: 300 });
    await pass(5000);
    await respond({ workMs: 300 });
    await pass(15_000);
    assert.equal(await age().count(), 0);
    await pass(14_000);
    await age()
      .getByText(/^Updated 2[89] s ago$/)
      .waitFor();
    await page.photograph('outdated');
    assert.equal(await started(), 2);
    await pass(1000);
    await respond();
    await age().waitFor({ state: 'detached' });
  });

  it('shows the age of a page whose request hangs, until the user leaves it', async () => {
    const { respond } = await openHolding('/queues', '/api/queues');
    await respond();
    await pass(20_000);
    await age()
      .getByText(/^Updated (19|20) s ago$/)
      .waitFor();
    await page.page.getByRole('link', { name: 'Quotas' }).click();
    await age().waitFor({ state: 'detached' });
  });

  it('shows the age of an old snapshot that has just arrived', async () => {
    const { respond } = await openHolding('/topics', '/api/topics');
    await respond({ ageMs: 40_000 });
    await age().getByText('Updated 40 s ago').waitFor();
  });
});
