/**
 * The HTTP listener of a broker:
 *
 *     /metrics        for Prometheus
 *     /health/live    200 while the process responds
 *     /health/ready   200 while the broker serves clients, otherwise 503
 *     /health/quorum  200 while the cluster has an active controller, otherwise 503
 *     /api/...        the API of the web console
 *     other paths     the pages of the web console
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock, Timer } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import { isSameSecret } from '../security/sasl/exchange.ts';
import type { BrokerStatus } from './broker-status.ts';
import {
  type Address,
  type Exchange,
  type HttpServer,
  openHttpServer,
  sendPlainText as respond,
} from './http-server.ts';
import type { HttpSettings } from './http-settings.ts';
import { isAllowedHost, isLoopback } from './loopback-hosts.ts';
import { MetricsCollector } from './metrics/collect.ts';
import { CONTENT_TYPES, type Format, writeExposition } from './metrics/exposition.ts';
import { quorumHealth } from './quorum-health.ts';
import type { WebConsole } from './web-console.ts';

export interface HttpListenerDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: BrokerStatus;
  /** Loads the web console at its first request. Without this there is none. */
  readonly loadConsole?: () => Promise<WebConsole>;
}

/** A scrape of thousands of partitions takes time that clients need. */
const MAX_CONCURRENT_SCRAPES = 2;
/** Otherwise a client that does not read would keep other scrapes out. */
const MAX_SCRAPE_SEND_MS = 30_000;

/** Rejects with SluiceError LISTENER_PORT_IN_USE or LISTENER_FAILED, or with an error of the key store. */
export async function openHttpListener(
  options: Address & HttpSettings,
  dependencies: HttpListenerDependencies,
): Promise<HttpServer> {
  const routes = new Routes(options, dependencies);
  const remedy = 'Set sluice.http.listener to another address, or to none.';
  const server = await openHttpServer({ ...options, remedy }, (exchange) => routes.handle(exchange), dependencies);
  return {
    url: server.url,
    close: async () => {
      await routes.close();
      await server.close();
    },
  };
}

class Routes {
  readonly #isLocal: boolean;
  readonly #metricsToken: string | undefined;
  readonly #dependencies: HttpListenerDependencies;
  #collector: MetricsCollector | undefined;
  #console: Promise<WebConsole> | undefined;
  #scrapes = 0;

  constructor({ host, metricsToken }: Address & HttpSettings, dependencies: HttpListenerDependencies) {
    this.#isLocal = isLoopback(host);
    this.#metricsToken = metricsToken;
    this.#dependencies = dependencies;
  }

  async close(): Promise<void> {
    this.#collector?.close();
    await (await this.#console?.catch(() => undefined))?.close();
  }

  async handle(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    const { status, loadConsole } = this.#dependencies;
    const [path = '/'] = (request.url ?? '/').split('?', 1);
    if (loadConsole !== undefined && !/^\/(metrics|health\/.*)$/.test(path)) {
      this.#console ??= loadConsole();
      await (await this.#console).handle(exchange);
      return;
    }
    if (!(path === '/metrics' ? this.#admitScrape(exchange) : this.#admitHost(exchange))) return;
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      respond(response, 405, 'Only GET is possible here.', { allow: 'GET, HEAD' });
      return;
    }
    switch (path) {
      case '/health/live':
        respond(response, 200, 'The process responds.');
        return;
      case '/health/ready':
        respond(response, status.phase === 'ready' ? 200 : 503, status.reason);
        return;
      case '/health/quorum': {
        const { isHealthy, text } =
          status.services === undefined ? { isHealthy: false, text: status.reason } : quorumHealth(status.services);
        respond(response, isHealthy ? 200 : 503, text);
        return;
      }
      case '/metrics':
        await this.#sendMetrics(request, response);
        return;
      default:
        respond(response, 404, 'There are /metrics, /health/live, /health/ready and /health/quorum.');
    }
  }

  /** Responds if it returns false. The console decides for itself, because with a login it may have any name. */
  #admitHost({ request, response }: Exchange): boolean {
    if (!this.#isLocal || isAllowedHost(request.headers.host)) return true;
    respond(response, 403, 'This address serves only its own machine. Use localhost in the URL.');
    return false;
  }

  /** Responds if it returns false. */
  #admitScrape(exchange: Exchange): boolean {
    const { request, response, sender } = exchange;
    if (this.#metricsToken !== undefined) {
      const given = /^bearer +(\S+)$/i.exec(request.headers.authorization ?? '')?.[1] ?? '';
      if (isSameSecret(given, this.#metricsToken)) return true;
      const text = 'The metrics need the header Authorization: Bearer, with the value of sluice.http.metrics.token.';
      respond(response, 401, text, { 'www-authenticate': 'Bearer' });
      return false;
    }
    // A proxy for the console must not publish the metrics by accident.
    if (sender.proxy === 'trusted' || (sender.proxy === 'untrusted' && this.#isLocal)) {
      respond(response, 403, 'Through a proxy, the metrics need a token. Set sluice.http.metrics.token.');
      return false;
    }
    return this.#admitHost(exchange);
  }

  async #sendMetrics(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, clock } = this.#dependencies;
    if (status.services === undefined) {
      respond(response, 503, status.reason);
      return;
    }
    if (this.#scrapes >= MAX_CONCURRENT_SCRAPES) {
      respond(response, 503, 'Other scrapes are still running.');
      return;
    }
    this.#scrapes++;
    let timer: Timer | undefined;
    try {
      this.#collector ??= new MetricsCollector(status.services, status);
      const format: Format = request.headers.accept?.includes('application/openmetrics-text')
        ? 'openmetrics'
        : 'prometheus';
      const families = await this.#collector.collect();
      timer = clock.after(MAX_SCRAPE_SEND_MS, () => response.destroy(), { keepsProcessAlive: false });
      response.writeHead(200, { 'content-type': CONTENT_TYPES[format] });
      if (request.method === 'GET') {
        for (const chunk of writeExposition(families, format)) {
          if (response.destroyed) return;
          if (!response.write(chunk)) await untilDrained(response);
          else await new Promise<void>((resolve) => clock.afterTurn(resolve));
        }
      }
      response.end();
    } finally {
      timer?.cancel();
      this.#scrapes--;
    }
  }
}

function untilDrained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done);
      response.off('close', done);
      resolve();
    };
    response.on('drain', done);
    response.on('close', done);
  });
}
