/** The web console of a broker in headless Chromium, and a client that checks what the console changes. */

import assert from 'node:assert/strict';
import { accessSync, constants, mkdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { Client } from '../../../src/client/public/client.ts';
import type { Clock } from '../../../src/common/base/clock.ts';
import type { MeasuredClient } from '../../../src/server/broker/client-metrics/client-metrics.ts';
import { type EmbeddedBroker, type EmbeddedBrokerConfig, startBroker } from '../../../src/testing/index.ts';
import { clientRoutes } from '../../../src/tools/console/api/views/clients.ts';
import { openExampleHistory } from '../../console/example-data.ts';
import { startTestBroker } from '../sluice/test-broker.ts';
import { projectRoot } from '../system/paths.ts';
import { openConsole } from './console-client.ts';

const PROGRAMS = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];
/** Pages can load slowly on a busy machine. */
const TIMEOUT_MS = 60_000;
const VERSION: string = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')).version;
const PAGES = join(projectRoot, 'dist', 'bundle', 'console');
/** Where to save screenshots; undefined to take none. */
export const SCREENSHOTS = process.env['SLUICE_SCREENSHOTS'];
const WINDOW = { width: 1280, height: 800 };

function findChromium(): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const candidates = PROGRAMS.flatMap((program) => folders.map((folder) => join(folder, program)));
  return candidates.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

const executablePath = findChromium();

/** Why the suite cannot run; false if it can. */
export const skipReason = executablePath === undefined && `SKIPPED: none of ${PROGRAMS.join(', ')} is installed`;

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath, args: ['--disable-gpu'], timeout: TIMEOUT_MS });
}

/** The console of a cluster. */
export interface AnyConsole extends AsyncDisposable {
  readonly url: string;
  /** Connects directly to the cluster, bypassing the console. */
  readonly client: Client;
}

/** The console of a broker that trusts every client. */
export interface ServedConsole extends AnyConsole {
  readonly broker: EmbeddedBroker;
  /** Clients that send their metrics. */
  readonly measured: MeasuredClient[];
}

const LOGIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';

/** The console of a broker with authentication and ACLs. */
export interface SecureConsole extends AnyConsole {
  /** Connects as another user. */
  connect(username: string, password: string): Client;
}

export const ADMIN = { username: 'admin', password: 'right' } as const;

export async function serveSecureConsole(
  options: { clock?: Clock; isReadOnly?: boolean } = {},
): Promise<SecureConsole> {
  const { username, password } = ADMIN;
  const broker = await startTestBroker({
    config: {
      listeners: 'SASL_PLAINTEXT://localhost:0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
      'sasl.jaas.config': `${LOGIN_MODULE} required username="${username}" password="${password}" user_${username}="${password}";`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': `User:${username}`,
      'connection.failed.authentication.delay.ms': '0',
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
    },
  });
  const brokers = `localhost:${broker.port}`;
  const client = new Client({ brokers, sasl: { mechanism: 'PLAIN', ...ADMIN } });
  const served = await openConsole({ bootstrapServers: brokers }, PAGES, { version: VERSION, ...options });
  return {
    url: served.url,
    client,
    connect: (name, secret) =>
      new Client({ brokers, sasl: { mechanism: 'SCRAM-SHA-256', username: name, password: secret } }),
    [Symbol.asyncDispose]: async () => {
      await served[Symbol.asyncDispose]();
      await client.close();
      await broker.close();
    },
  };
}

export async function serveConsole(
  topics: Readonly<Record<string, number>>,
  config: EmbeddedBrokerConfig,
): Promise<ServedConsole> {
  const broker = await startBroker({ topics, config });
  const client = new Client({ brokers: broker.bootstrapServers });
  const { history, close } = await openExampleHistory();
  const measured: MeasuredClient[] = [];
  const more = { version: VERSION, history, routes: clientRoutes(() => measured) };
  const served = await openConsole({ bootstrapServers: broker.bootstrapServers }, PAGES, more);
  return {
    url: served.url,
    broker,
    client,
    measured,
    [Symbol.asyncDispose]: async () => {
      await served[Symbol.asyncDispose]();
      await close();
      await client.close();
      await broker.close();
    },
  };
}

/** The console of brokers that a test has started for itself. */
export async function serveConsoleOf(brokers: string, clock?: Clock): Promise<AnyConsole> {
  const client = new Client({ brokers });
  const served = await openConsole({ bootstrapServers: brokers }, PAGES, { version: VERSION, clock });
  return {
    url: served.url,
    client,
    [Symbol.asyncDispose]: async () => {
      await served[Symbol.asyncDispose]();
      await client.close();
    },
  };
}

/** One page of one browser, which all tests use. */
export class ConsolePage implements AsyncDisposable {
  readonly page: Page;
  readonly #browser: Browser;
  /** The problems that `checkFaults` reports. */
  readonly #faults: string[] = [];
  #url = '';

  private constructor(browser: Browser, page: Page) {
    this.#browser = browser;
    this.page = page;
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('pageerror', (error) => this.#faults.push(`exception: ${error.message}`));
    page.on('console', (message) => {
      if (/Content Security Policy/.test(message.text())) this.#faults.push(message.text());
    });
    page.on('dialog', (dialog) => {
      this.#faults.push(`a script ran: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      if (!/^(data|blob):/.test(request.url()) && !request.url().startsWith(`${this.#url}/`)) {
        this.#faults.push(`request to another host: ${request.url()}`);
      }
    });
  }

  static async open(): Promise<ConsolePage> {
    const browser = await launchBrowser();
    const context = await browser.newContext({ viewport: WINDOW, colorScheme: 'light', reducedMotion: 'reduce' });
    return new ConsolePage(browser, await context.newPage());
  }

  /** Opens a view by its URL. */
  async open({ url }: Pick<AnyConsole, 'url'>, path: string): Promise<void> {
    // The page of the previous console would continue to send its requests.
    if (url !== this.#url) await this.page.goto('about:blank');
    this.#url = url;
    await this.page.goto(`${url}${path}`);
    await this.page.locator('main h1').waitFor();
  }

  /** The path and the parameters of the current view. */
  get view(): string {
    const { pathname, search } = new URL(this.page.url());
    return `${pathname}${search}`;
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  field(label: string): Locator {
    return this.page.getByLabel(label, { exact: true });
  }

  /** The row of a table that contains the text. */
  row(text: string): Locator {
    return this.page.locator('tbody tr', { hasText: text });
  }

  async logIn({ username, password }: typeof ADMIN): Promise<void> {
    await this.field('User').fill(username);
    await this.field('Password').fill(password);
    await this.button('Log in').click();
    await this.page.locator('.shell').waitFor();
  }

  /** Chooses an item from the menu of a topic. */
  async otherAction(name: string): Promise<void> {
    await this.button('Other actions').click();
    await this.page.getByRole('menuitem', { name }).click();
  }

  /** Confirms the open dialog. Returns the equivalent CLI command that the dialog showed, or its note that there is none. */
  async apply(action: string): Promise<string> {
    const dialog = this.page.locator('dialog');
    const command = await dialog.locator('.command pre').or(dialog.getByText('has no equivalent')).textContent();
    await dialog.getByRole('button', { name: action, exact: true }).click();
    await dialog.waitFor({ state: 'detached' });
    return command ?? '';
  }

  /** Saves the view in both themes if SLUICE_SCREENSHOTS names a directory. */
  async photograph(name: string): Promise<void> {
    if (SCREENSHOTS === undefined) return;
    for (const [colorScheme, suffix] of [
      ['dark', '-dark'],
      ['light', ''],
    ] as const) {
      await this.page.emulateMedia({ colorScheme });
      await this.screenshot(`${name}${suffix}`);
    }
  }

  /** Like `photograph`, but only in the current theme. */
  async screenshot(name: string): Promise<void> {
    if (SCREENSHOTS === undefined) return;
    mkdirSync(SCREENSHOTS, { recursive: true });
    await this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
  }

  /** Makes `checkFaults` fail. */
  addFault(fault: string): void {
    this.#faults.push(fault);
  }

  /** Fails if a page threw an exception, ran an injected script or sent a request to another host. */
  checkFaults(): void {
    assert.deepEqual(this.#faults.splice(0), []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}

/** State shared by the tests. Hooks initialize it, so it is available only while a test runs. */
export type Context = () => {
  readonly served: ServedConsole;
  readonly secure: SecureConsole;
  readonly page: ConsolePage;
};
