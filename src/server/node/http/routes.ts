/** The table of the routes that a node serves over HTTP. */
import type { Clock } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type Address, type HttpServer, openHttpServer } from '../../http/listener.ts';
import { type HttpRoute, serveRoutes } from '../../http/routes.ts';
import type { HttpSettings } from '../../http/settings.ts';
import type { BrokerStatus } from './broker-status.ts';
import { nodeHealthRoutes } from './health.ts';
import { nodeMetricsRoutes } from './metrics/collect.ts';

export interface RouteContext extends HttpSettings {
  /** The listener opens before the node has its services. */
  readonly status: BrokerStatus;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** One entry for each group of routes. The first path that matches decides. */
export const ROUTES: ((context: RouteContext) => readonly HttpRoute[])[] = [nodeHealthRoutes, nodeMetricsRoutes];

/**
 * Serves `ROUTES`, and after them the `routes` of a higher module. Rejects with SluiceError LISTENER_PORT_IN_USE or
 * LISTENER_FAILED, or with an error of the key store.
 */
export async function openHttpListener(
  options: Address & HttpSettings,
  dependencies: Omit<RouteContext, keyof HttpSettings> & { readonly routes?: readonly HttpRoute[] | undefined },
): Promise<HttpServer> {
  const routes = [
    ...ROUTES.flatMap((create) => create({ ...options, ...dependencies })),
    ...(dependencies.routes ?? []),
  ];
  const remedy = 'Set sluice.http.listener to another address, or to none.';
  const server = await openHttpServer(
    { ...options, remedy },
    (exchange) => serveRoutes(routes, exchange),
    dependencies,
  );
  dependencies.status.httpCertificateExpiry = server.certificateExpiry;
  const close = async (): Promise<void> => {
    await server.close();
    for (const route of routes) await route.close?.();
  };
  return { url: server.url, port: server.port, close };
}
