/** Opens the HTTP listener of a broker without delaying its start. */
import { systemClock, type Timer } from '../../../base/clock.ts';
import { disk } from '../../../base/disk.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { systemDependencies } from '../../../client/dependencies.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import type { FailedLogin } from '../../../console/api/sessions.ts';
import { BrokerStatus } from '../../../console/broker-status.ts';
import type { History } from '../../../console/history/history.ts';
import { type HttpAddress, httpAddress } from '../../../console/http-address.ts';
import type { HttpServer } from '../../../console/http-server.ts';
import {
  type ConsoleSettings,
  checkHttpStores,
  consoleSettings,
  httpSettings,
} from '../../../console/http-settings.ts';
import type { WebConsole, WebConsoleOptions } from '../../../console/web-console.ts';
import type { RunningNode } from '../../../node/node.ts';

/**
 * The listener opens after this time even if the broker is not ready, so that health checks get a response during log
 * recovery. Most brokers are ready earlier.
 */
const MAX_DELAY_MS = 500;
/** The console's history loads this long after the broker is ready, so that waiting clients are served first. */
const HISTORY_DELAY_MS = 5000;

export class BrokerHttp {
  readonly status = new BrokerStatus();
  readonly #address: HttpAddress | undefined;
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  #timer: Timer | undefined;
  #historyTimer: Timer | undefined;
  #history: Promise<History | undefined> | undefined;
  #opening: Promise<HttpServer | undefined> | undefined;
  #isClosed = false;

  constructor(config: BrokerConfig, logger: Logger) {
    this.#address = httpAddress(config);
    this.#config = config;
    this.#logger = logger;
  }

  /** Rejects if a configured address or store cannot be used. */
  async start(): Promise<void> {
    if (this.#address !== undefined) await checkHttpStores(this.#config, disk);
    if (this.#address?.isConfigured === true) await this.#open(this.#address);
    else this.#timer = systemClock.after(MAX_DELAY_MS, () => this.#openDefault(), { keepsProcessAlive: false });
  }

  onReady(broker: RunningNode): void {
    this.status.broker = broker;
    this.#openDefault();
    if (this.#address === undefined) return;
    const options = { keepsProcessAlive: false };
    this.#historyTimer = systemClock.after(HISTORY_DELAY_MS, () => void this.#openHistory(), options);
  }

  /** Undefined while the broker starts. */
  #openHistory(): Promise<History | undefined> {
    if (this.status.broker === undefined || this.#isClosed) return Promise.resolve(undefined);
    this.#history ??= loadHistory(this.status, this.#logger).catch((error: unknown) => {
      this.#logger.warn('The console keeps no history', { reason: messageOf(error) });
      return undefined;
    });
    return this.#history;
  }

  /** The user did not ask for this address, so another program that uses it must not prevent the start. */
  #openDefault(): void {
    this.#timer?.cancel();
    if (this.#address === undefined || this.#opening !== undefined || this.#isClosed) return;
    this.#open(this.#address).catch((error: unknown) => {
      this.#logger.warn('There are no metrics over HTTP', {
        reason: messageOf(error),
        remedy: 'Set sluice.http.listener to another address, or to none.',
      });
    });
  }

  async #open(address: HttpAddress): Promise<void> {
    const { status } = this;
    const logger = this.#logger;
    const loadConsole = async (): Promise<WebConsole> =>
      loadBrokerConsole(status, logger, { ...consoleSettings(this.#config, disk), history: await this.#openHistory() });
    this.#opening = import('../../../console/http-listener.ts').then(({ openHttpListener }) =>
      openHttpListener(
        { ...address, ...httpSettings(this.#config, disk) },
        { clock: systemClock, logger, status, loadConsole },
      ),
    );
    const listener = await this.#opening;
    if (listener !== undefined) logger.info('The console, metrics and health checks are served', { url: listener.url });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#historyTimer?.cancel();
    const listener = await this.#opening?.catch(() => undefined);
    await listener?.close();
    await (await this.#history)?.close();
  }
}

/** Imports the console's code on first use, because on most brokers nobody opens the console. */
async function loadBrokerConsole(
  status: BrokerStatus,
  logger: Logger,
  options: ConsoleSettings & Pick<WebConsoleOptions, 'history'>,
): Promise<WebConsole> {
  const [{ brokerAccess }, { clientRoutes }, { createConsole }] = await Promise.all([
    import('../../../console/broker-access.ts'),
    import('../../../console/api/views/clients.ts'),
    import('../console/create-console.ts'),
  ]);
  const routes = clientRoutes(() => status.services?.clientMetrics.clients() ?? []);
  const onFailedLogin = ({ method, user, sender, reason }: FailedLogin): void => {
    const actor = { user: user ?? null, host: sender.address ?? sender.peer, listener: 'console' };
    status.services?.auditLog.recordFailedLogin(actor, { method, reason });
  };
  return createConsole(
    (dependencies) => brokerAccess(status, dependencies),
    { logger, onFailedLogin },
    { ...options, routes },
  );
}

async function loadHistory(status: BrokerStatus, logger: Logger): Promise<History | undefined> {
  const { brokerHistory } = await import('../../../console/history/cluster-history.ts');
  return brokerHistory(status, { ...systemDependencies, fileSystem: disk, logger });
}
