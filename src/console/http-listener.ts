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
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerStatus } from './broker-status.ts';
import { type Address, type HttpServer, openHttpServer, sendPlainText as respond } from './http-server.ts';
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

/** Rejects with SluiceError LISTENER_PORT_IN_USE or LISTENER_FAILED. */
export async function openHttpListener(address: Address, dependencies: HttpListenerDependencies): Promise<HttpServer> {
  const routes = new Routes(address, dependencies);
  const remedy = 'Set sluice.http.listener to another address, or to none.';
  const handle = (request: IncomingMessage, response: ServerResponse) => routes.handle(request, response);
  const server = await openHttpServer(address, handle, { logger: dependencies.logger, remedy });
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
  readonly #dependencies: HttpListenerDependencies;
  #collector: MetricsCollector | undefined;
  #console: Promise<WebConsole> | undefined;
  #scrapes = 0;

  constructor(address: Address, dependencies: HttpListenerDependencies) {
    this.#isLocal = isLoopback(address.host);
    this.#dependencies = dependencies;
  }

  async close(): Promise<void> {
    this.#collector?.close();
    await (await this.#console?.catch(() => undefined))?.close();
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.#isLocal && !isAllowedHost(request.headers.host)) {
      respond(response, 403, 'This address serves only its own machine. Use localhost in the URL.');
      return;
    }
    const { status, loadConsole } = this.#dependencies;
    const [path = '/'] = (request.url ?? '/').split('?', 1);
    if (loadConsole !== undefined && !/^\/(metrics|health\/.*)$/.test(path)) {
      this.#console ??= loadConsole();
      await (await this.#console).handle(request, response);
      return;
    }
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
    try {
      this.#collector ??= new MetricsCollector(status.services, status);
      const format: Format = request.headers.accept?.includes('application/openmetrics-text')
        ? 'openmetrics'
        : 'prometheus';
      const families = await this.#collector.collect();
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
