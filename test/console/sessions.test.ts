/** Tabs that share a session, and pages that nobody attends. The tests move the console's clock. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { type Clock, systemClock } from '../../src/common/base/clock.ts';
import { ADMIN, launchBrowser, serveSecureConsole, skipReason as skip } from '../harness/console/browser.ts';

const MINUTE_MS = 60_000;
const DUAL = { username: 'düal', password: 'secret' };

async function setUp(context: TestContext, { isReadOnly = false } = {}) {
  let skippedMs = 0;
  const clock: Clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
  const served = await serveSecureConsole({ clock, isReadOnly });
  const browser = await launchBrowser();
  context.after(async () => {
    await browser.close();
    await served[Symbol.asyncDispose]();
  });
  const admin = served.client.admin();
  await admin.createTopic({ name: 'payroll' });
  await admin.createUsers([{ name: DUAL.username, password: DUAL.password }]);
  const tabs = await browser.newContext();
  tabs.setDefaultTimeout(30_000);
  const openTab = async (path = '/topics'): Promise<Page> => {
    const page = await tabs.newPage();
    await page.goto(`${served.url}${path}`);
    return page;
  };
  /** Lets time pass, and returns the status of the page's next refresh. */
  const refreshAfter = async (page: Page, minutes: number): Promise<number> => {
    const sent = page.waitForRequest(/\/api\/topics$/);
    skippedMs += minutes * MINUTE_MS;
    // The page refreshes on this event as it does on its timer.
    await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
    return (await (await sent).response())!.status();
  };
  return { admin, openTab, refreshAfter };
}

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const payroll = (page: Page) => page.getByRole('link', { name: 'payroll', exact: true });

async function logIn(page: Page, { username, password }: typeof DUAL): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(username);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await button(page, 'Log in').click();
  await page.getByText(`Logged in as ${username}`).first().waitFor();
}

async function switchUser(page: Page, user: typeof DUAL): Promise<void> {
  await button(page, 'Log out').click();
  await page.getByText('You have logged out.').waitFor();
  await logIn(page, user);
}

/** Holds back the tab's reads, like a hidden tab, until the returned function is called. */
async function pauseReads(page: Page): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route('**/api/**', async (route) => {
    if (route.request().method() === 'GET') await promise;
    await route.continue();
  });
  return resolve;
}

test('a tab never acts as a user who logged in from another tab while it shows the first', {
  skip,
}, async (context) => {
  const { admin, openTab, refreshAfter } = await setUp(context);
  const first = await openTab();
  await logIn(first, DUAL);
  await button(first, 'Create topic').first().click();
  const dialog = first.locator('dialog');
  const preview = first.waitForResponse(/\/api\/plans\//);
  await dialog.getByLabel('Name', { exact: true }).fill('by-dual');
  await preview;
  let resume = await pauseReads(first);
  const second = await openTab();
  await switchUser(second, ADMIN);
  const change = first.waitForResponse((response) => response.request().method() === 'POST');
  await dialog.getByRole('button', { name: 'Create topic' }).click();
  assert.equal((await (await change).json()).error.code, 'USER_CHANGED');
  assert.doesNotMatch(JSON.stringify(await admin.listTopics()), /by-dual/);
  assert.equal(await payroll(first).count(), 0);
  resume();
  await payroll(first).waitFor();
  assert.match(await first.locator('.side-end').innerText(), /Logged in as admin/);
  await first.getByText('Another tab has logged in as admin.').waitFor();
  assert.equal(await dialog.count(), 0, 'the dialog of the previous user is closed');
  assert.equal(await refreshAfter(first, 0), 200);

  await payroll(first).click();
  await button(first, 'Other actions').click();
  await first.getByRole('menuitem', { name: 'Export records' }).click();
  const link = (await first.getByRole('link', { name: 'Export' }).getAttribute('href'))!;
  const download = () => second.evaluate(async (url) => (await fetch(url)).status, link);
  assert.equal(await download(), 200);
  resume = await pauseReads(first);
  await switchUser(second, DUAL);
  assert.equal(await download(), 401);
  resume();
  await first.locator('.side-end').getByText(`Logged in as ${DUAL.username}`).waitFor();
  await first.getByRole('link', { name: 'Topics', exact: true }).first().click();
  assert.equal(await payroll(first).count(), 0, "the previous user's lists are forgotten");

  await admin.deleteUsers([{ name: DUAL.username }]);
  await refreshAfter(first, 1);
  await first.getByText('the cluster no longer accepts your credentials').waitFor();
});

test("the idle timeout counts the user's activity, and the login page says why it appears", {
  skip,
}, async (context) => {
  const { openTab, refreshAfter } = await setUp(context);
  const page = await openTab();
  await button(page, 'Log in').waitFor();
  assert.equal(await page.locator('.message').count(), 0);
  await logIn(page, ADMIN);
  await payroll(page).waitFor();
  assert.equal(await refreshAfter(page, 40), 200);
  assert.equal(await refreshAfter(page, 21), 401);
  await page.getByText('after an hour of inactivity').waitFor();
  await page.reload();
  await page.getByText('after an hour of inactivity').waitFor();

  await logIn(page, ADMIN);
  await payroll(page).waitFor();
  for (let round = 0; round < 14; round++) {
    assert.equal(await refreshAfter(page, 50), 200);
    await (round % 2 === 0 ? page.keyboard.press('Shift') : page.locator('main h1').click());
    assert.equal(await refreshAfter(page, 0), 200);
  }
  assert.equal(await refreshAfter(page, 21), 401);
  await page.getByText('12 hours after you logged in').waitFor();
});

test('refreshes keep the session of a read-only console, which may be a wall display', { skip }, async (context) => {
  const { openTab, refreshAfter } = await setUp(context, { isReadOnly: true });
  const page = await openTab();
  await logIn(page, ADMIN);
  await payroll(page).waitFor();
  for (let round = 0; round < 3; round++) assert.equal(await refreshAfter(page, 50), 200);
});
