/** axe-core on every page with all its tabs, and dialogs in the window of a small laptop. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { startBroker } from '../../src/testing/embedded.ts';
import { matchPath, parseUrl } from '../../src/tools/console/web/model/url.ts';
import { accessibilityFindings } from '../harness/console/accessibility.ts';
import {
  ADMIN,
  type AnyConsole,
  ConsolePage,
  serveConsole,
  serveConsoleOf,
  serveSecureConsole,
  skipReason,
} from '../harness/console/browser.ts';
import { orderSchema } from '../harness/console/schema-examples.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { fillCluster } from './example-data.ts';

const LAPTOP = { width: 1366, height: 657 };

/** Addresses, with the buttons that open dialogs and menus there. The tests find the other tabs of a page themselves. */
type Views = Readonly<Record<string, readonly string[]>>;

const VIEWS = {
  topics: {
    '/': [],
    '/topics': ['Create topic'],
    '/topics/orders': ['Send record', 'Other actions'],
    '/topics/orders/config': ['retention.ms'],
    '/topics/clicks/records?record=0:0': ['Options', 'Edit and send again'],
    '/groups': [],
    '/groups/audit': ['Reset offsets', 'Delete group'],
    '/manual/recovery': [],
    '/nowhere': [],
  },
  cluster: {
    '/queues': [],
    '/queues/emails': [],
    '/queues/emails/job?id=welcome': [],
    '/clients': [],
    '/brokers': [],
    '/brokers/1': [],
    '/mirrors': [],
    '/mirrors/north': [],
    '/schemas': ['Register schema'],
    '/schemas/orders-value': [],
  },
  access: {
    '/transactions': [],
    '/transactions/checkout': [],
    '/users': ['Create user'],
    '/acls': ['Create ACL'],
    '/quotas': ['Create quota'],
  },
} satisfies Record<string, Views>;

/** Runs in the page. */
const CUT_OFF_BUTTONS = `[...document.querySelectorAll('dialog .actions > *')]
  .filter((button) => button.getBoundingClientRect().bottom > Math.min(innerHeight, button.closest('dialog').getBoundingClientRect().bottom))
  .map((button) => 'the button ' + button.textContent + ' is cut off')`;
const TABS = `[...document.querySelectorAll('.tabs a')].map((link) => link.getAttribute('href'))`;

it('every console route is covered by an axe-core check', () => {
  // Node cannot import the routes, because their pages need a browser.
  const web = join(projectRoot, 'src/tools/console/web');
  const routes = readdirSync(web, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.tsx'))
    .flatMap((file) => [...readFileSync(join(web, file), 'utf8').matchAll(/\bpath: '(\/[^']*)'/g)])
    .map((match) => match[1]!);
  assert.ok(routes.includes('/topics/:name/:tab?'));
  const checked = Object.values(VIEWS)
    .flatMap((views) => Object.keys(views))
    .map((url) => routes.find((route) => matchPath(route, parseUrl(url.split('?')[0]!, '').path)));
  assert.deepEqual(
    routes.filter((route) => !checked.includes(route)),
    [],
  );
});

describe('axe-core finds no serious violations, and dialogs show their buttons', { skip: skipReason }, () => {
  let page: ConsolePage;

  before(async () => {
    page = await ConsolePage.open();
    await page.page.setViewportSize(LAPTOP);
  });
  after(() => page?.[Symbol.asyncDispose]());
  afterEach(() => page.checkFaults());

  it('on the pages of topics and groups', async () => {
    await using served = await serveConsole(
      { orders: 3, payments: 2, 'stock-levels': 1, clicks: 12 },
      { 'controlled.shutdown.enable': false },
    );
    await fillCluster(served.client);
    // The dump, the command that sends it again, and the preview of a reset are large enough to scroll.
    await served.client.producer().send({
      topic: 'clicks',
      partition: 0,
      key: '{"id":1}',
      value: Buffer.alloc(900, 0xfe),
      headers: { trace: '7' },
    });
    const offsets = Array.from({ length: 12 }, (_, partition) => ({ topic: 'clicks', partition, offset: 0n }));
    await served.client.admin().commitGroupOffsets('audit', offsets);
    await checkViews(served, VIEWS.topics);
  });

  it('on the pages of queues, brokers, mirrors and schemas', async () => {
    await using source = await startBroker({ topics: { parcels: 1 } });
    await using broker = await startBroker({ topics: { orders: 1 }, schemaRegistry: true });
    await using served = await serveConsoleOf(broker.bootstrapServers);
    const admin = served.client.admin();
    await admin.createMirror({ name: 'north', from: source.bootstrapServers, schemas: false });
    await admin.createQueue('emails');
    await using queue = served.client.queue<string>('emails');
    await queue.add('hello', { id: 'welcome' });
    const registered = await fetch(`${broker.schemaRegistryUrl}/subjects/orders-value/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: orderSchema() }),
    });
    assert.equal(registered.status, 200, await registered.text());
    await checkViews(served, VIEWS.cluster);
  });

  it('on the pages of a secured cluster', async () => {
    await using secure = await serveSecureConsole();
    const admin = secure.client.admin();
    await admin.createTopic({ name: 'orders' });
    await secure.client
      .producer({ transactionalId: 'checkout' })
      .transaction(({ send }) => send({ topic: 'orders', value: 'lamp' }));
    await admin.createUsers([{ name: 'shop', mechanism: 'SCRAM-SHA-256', password: 'secret' }]);
    await admin.alterQuotas([{ entity: { user: 'shop' }, set: { producer_byte_rate: 1024 } }]);
    const resource = { resourceType: 'topic', patternType: 'literal', resourceName: 'orders' } as const;
    await admin.createAcls([
      { principal: 'User:shop', permission: 'allow', operation: 'read', host: '*', ...resource },
    ]);
    await page.open(secure, '/');
    await check('login');
    await page.logIn(ADMIN);
    await checkViews(secure, VIEWS.access);
  });

  async function checkViews(served: AnyConsole, views: Views): Promise<void> {
    const urls = new Set(Object.keys(views));
    for (const url of urls) {
      await page.open(served, url);
      await check(url);
      if (url in views && !url.includes('?')) for (const tab of await page.page.evaluate<string[]>(TABS)) urls.add(tab);
      for (const button of views[url] ?? []) {
        await page.button(button).click();
        if (button === 'Reset offsets') await page.page.locator('dialog tbody tr').first().waitFor();
        await check(`${url}, ${button}`);
        await page.page.keyboard.press('Escape');
      }
    }
  }

  /** Reports at the end of the test, so that one run finds everything. */
  async function check(name: string): Promise<void> {
    await page.page
      .locator('.loading, [aria-busy=true], .search-status button:text-is("Stop")')
      .first()
      .waitFor({ state: 'detached' });
    await page.screenshot(`laptop-${name}`.toLowerCase().replace(/\W+/g, '-'));
    const faults = [
      // An error in the place of the content would hide its findings.
      ...(await page.page.locator('main [role=alert]:not(dialog *)').allTextContents()),
      ...(await page.page.evaluate<string[]>(CUT_OFF_BUTTONS)),
      ...(await accessibilityFindings(page.page)),
    ];
    for (const fault of faults) page.addFault(`${name}: ${fault}`);
  }
});
