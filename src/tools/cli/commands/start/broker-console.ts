/**
 * A broker's built-in web console. Its code is loaded on first use, because most brokers never serve a console request.
 */
import { systemDependencies } from '../../../../client/cluster/dependencies.ts';
import { systemClock, type Timer } from '../../../../common/base/clock.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import type { Exchange } from '../../../../server/http/listener.ts';
import type { FailedLogin } from '../../../../server/http/login/sessions.ts';
import { RequestError } from '../../../../server/http/request-error.ts';
import type { HttpRoute } from '../../../../server/http/routes.ts';
import { consoleSettings } from '../../../../server/http/settings.ts';
import type { BrokerStatus } from '../../../../server/node/http/broker-status.ts';
import type { NodeConsole } from '../../../../server/node/http/node-http.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import type { KnownTopics } from '../../../console/history/cluster-sampler.ts';
import type { History, HistoryReader } from '../../../console/history/history.ts';
import type { WebConsole } from '../../../console/web-console.ts';

/** The history loads this long after the broker is ready, so that waiting clients are served first. */
const HISTORY_DELAY_MS = 5000;

export class BrokerConsole implements NodeConsole {
  /**
   * The console does its own admission checks, because it may be reached under any host name when it requires a login.
   */
  readonly routes: readonly HttpRoute[] = [
    { method: '*', path: '/*', admit: () => undefined, handle: (exchange) => this.#handle(exchange) },
  ];
  readonly #status: BrokerStatus;
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  #console: Promise<WebConsole> | undefined;
  #timer: Timer | undefined;
  #history: Promise<History | undefined> | undefined;
  #topicsAtStart: KnownTopics | undefined;
  #encodeSample: (() => Buffer) | undefined;

  constructor(status: BrokerStatus, config: BrokerConfig, logger: Logger) {
    this.#status = status;
    this.#config = config;
    this.#logger = logger;
  }

  onReady(): void {
    const topics = this.#status.services?.quorum.image().topics.byName.values();
    this.#topicsAtStart = topics && {
      atMs: systemClock.monotonicMs(),
      ids: new Set(Array.from(topics, ({ id }) => id)),
    };
    this.#timer = systemClock.after(HISTORY_DELAY_MS, () => void this.#openHistory(), { keepsProcessAlive: false });
  }

  async watchCharts(): Promise<void> {
    (await this.#openHistory())?.watch();
  }

  sample(): Buffer | undefined {
    return this.#encodeSample?.();
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    // A load failure has already been reported to the request that triggered the load.
    await (await this.#console?.catch(() => undefined))?.close();
    await (await this.#history)?.close();
  }

  async #handle(exchange: Exchange): Promise<void> {
    this.#console ??= this.#load().catch((error: unknown) => {
      // The next request tries again.
      this.#console = undefined;
      throw error;
    });
    await (await this.#console).handle(exchange);
  }

  async #load(): Promise<WebConsole> {
    const status = this.#status;
    const [{ brokerAccess }, { clientRoutes }, { createConsole }] = await Promise.all([
      import('../../../console/broker-access.ts'),
      import('../../../console/api/views/clients.ts'),
      import('../console/create-console.ts'),
    ]);
    const routes = clientRoutes(() => status.services?.clientMetrics.clients() ?? []);
    // A page can request the console during broker startup, before the history exists.
    const history: HistoryReader = {
      read: async (...query) => (await this.#requireHistory()).read(...query),
      sourcesOf: async (total) => (await this.#requireHistory()).sourcesOf(total),
    };
    void this.#openHistory();
    const onFailedLogin = ({ method, user, sender, reason }: FailedLogin): void => {
      const actor = { user: user ?? null, host: sender.address ?? sender.peer, listener: 'console' };
      status.services?.auditLog.recordAuthenticationFailure(actor, { method, reason });
    };
    return createConsole(
      (dependencies) => brokerAccess(status, dependencies),
      { logger: this.#logger, onFailedLogin },
      { ...consoleSettings(this.#config, disk), history, routes },
    );
  }

  async #requireHistory(): Promise<History> {
    const history = await this.#openHistory();
    if (history !== undefined) return history;
    throw new RequestError(503, 'NO_HISTORY', 'This node keeps no metrics history. Check its log for the reason.');
  }

  /** Returns undefined while the broker is starting. */
  async #openHistory(): Promise<History | undefined> {
    if (this.#status.broker === undefined) return undefined;
    const publish = (encode: (() => Buffer) | undefined): void => {
      this.#encodeSample = encode;
    };
    const fileSystem = this.#status.services?.logs.fileSystem ?? disk;
    const dependencies = { ...systemDependencies, fileSystem, logger: this.#logger };
    this.#history ??= import('../../../console/history/cluster-history.ts')
      .catch((error: unknown) => {
        // The cause may be transient, such as a lack of file descriptors, so the next request tries again.
        this.#history = undefined;
        throw error;
      })
      .then(({ brokerHistory }) => brokerHistory(this.#status, publish, dependencies, this.#topicsAtStart))
      .catch((error: unknown) => {
        this.#logger.warn("Cannot open the console's metrics history", { reason: messageOf(error) });
        return undefined;
      });
    return this.#history;
  }
}
