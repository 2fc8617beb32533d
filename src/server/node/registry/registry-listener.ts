/** The listener of the schema registry: admits a request, finds its user, and passes it to the routes. */
import type { TlsOptions } from 'node:tls';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { isLoopback } from '../../../common/base/ip-address.ts';
import { listenerTls } from '../../broker/authentication/tls-settings.ts';
import type { BrokerServices } from '../../broker/services.ts';
import { type Endpoint, requiresAuthentication, usesTls } from '../../config/listeners.ts';
import { registrySecurityListener } from '../../config/schema-registry.ts';
import { type Address, type Exchange, openHttpServer } from '../../http/listener.ts';
import { httpSettings } from '../../http/settings.ts';
import { RegistryCode, RegistryError } from '../../registry/errors.ts';
import { Registry } from '../../registry/registry.ts';
import { sendError } from '../../registry/responses.ts';
import type { NodeContext } from '../node-context.ts';
import { auditChange } from './registry-audit.ts';
import { RegistryUsers } from './registry-users.ts';
import { subjectAccess } from './subject-access.ts';

const REMEDY = 'Set sluice.schema.registry.listener to another address, for example localhost:8082.';

/** Rejects with SluiceError LISTENER_PORT_IN_USE or LISTENER_FAILED, or with an error of the key store. */
export async function openRegistryListener(
  address: Address,
  node: NodeContext,
  services: BrokerServices,
): Promise<void> {
  const { staticConfig, clock, logger, fileSystem, lifecycle } = node;
  const endpoint = registrySecurityListener(staticConfig)!;
  const registry = new Registry({
    store: services.registry.store,
    clock,
    logger,
    clusterId: () => node.logs.clusterId,
  });
  lifecycle.onStop(() => registry.close());
  const requests = new RegistryRequests(registry, endpoint, node, services);
  // Clients already trust the certificate of their listener.
  const readTls = usesTls(endpoint.protocol)
    ? (): TlsOptions => listenerTls(node.config(), endpoint, fileSystem)
    : undefined;
  const options = { ...address, ...httpSettings(staticConfig, fileSystem), readTls, remedy: REMEDY };
  const server = await openHttpServer(options, (exchange) => requests.handle(exchange), node);
  lifecycle.onStop(() => {
    services.registry.endpoint.open = undefined;
    return server.close();
  });
  const { url, port, certificateExpiry } = server;
  const scheme = url.slice(0, url.indexOf(':'));
  services.registry.endpoint.open = {
    scheme,
    host: address.host,
    port,
    certificateExpiry,
    responses: requests.responses,
  };
  logger.info('Schema registry started', { url });
  if (!isLoopback(address.host) && !requiresAuthentication(staticConfig, endpoint)) {
    logger.warn('Other machines can use the schema registry without authentication', {
      address: formatEndpoint({ host: address.host, port }),
      remedy: 'Let only trusted machines reach this port, or secure it as docs/guides/security.md describes.',
    });
  }
}

class RegistryRequests {
  readonly responses = new Map<number, number>([[200, 0]]);
  readonly #registry: Registry;
  readonly #services: BrokerServices;
  readonly #users: RegistryUsers;
  readonly #requiresAuthentication: boolean;
  readonly #advertisedHost: string | undefined;

  constructor(registry: Registry, endpoint: Endpoint, node: NodeContext, services: BrokerServices) {
    const advertised = node.staticConfig.get('sluice.schema.registry.advertised.url');
    this.#registry = registry;
    this.#services = services;
    this.#users = new RegistryUsers(endpoint, services, node);
    this.#requiresAuthentication = requiresAuthentication(node.staticConfig, endpoint);
    this.#advertisedHost = advertised === null ? undefined : new URL(advertised).hostname;
  }

  async handle(exchange: Exchange): Promise<void> {
    const { response } = exchange;
    let status = 500;
    try {
      await this.#serve(exchange);
      status = response.statusCode;
    } catch (error) {
      if (!(error instanceof RegistryError) || response.headersSent) throw error;
      status = error.status;
      sendError(response, error);
    } finally {
      this.responses.set(status, (this.responses.get(status) ?? 0) + 1);
    }
  }

  async #serve(exchange: Exchange): Promise<void> {
    const { servingGate, auditLog } = this.#services;
    this.#rejectPages(exchange);
    // Its users and ACLs may be out of date.
    if (!servingGate.isOpen)
      throw new RegistryError(
        RegistryCode.busy,
        'This broker is not serving clients at the moment. Try again, or use another broker.',
      );
    const user = await this.#users.identify(exchange);
    // Reads complete immediately, but changes wait for other brokers.
    const isRead = exchange.request.method === 'GET';
    if (!isRead) exchange.keepConnection();
    try {
      await this.#registry.serve(exchange, subjectAccess(user.access));
    } finally {
      if (!isRead) auditChange(auditLog, exchange, user);
    }
  }

  /**
   * Rejects browser requests. The registry serves no pages, so any page is cross-origin, and the browser would attach
   * the user's password or certificate. With DNS rebinding, a page can read without these headers, but Host still
   * carries its name.
   */
  #rejectPages({ request: { headers }, isLocalListener }: Exchange): void {
    if (headers.origin !== undefined || (headers['sec-fetch-site'] ?? 'none') !== 'none')
      throw new RegistryError(RegistryCode.forbidden, 'Web pages cannot use the schema registry.');
    if (!isLocalListener || this.#requiresAuthentication) return;
    const host = headers.host?.replace(/:\d+$/, '').toLowerCase() ?? '';
    if (host === 'localhost' || host === '127.0.0.1' || host === this.#advertisedHost || isLoopback(host)) return;
    throw new RegistryError(
      RegistryCode.forbidden,
      'This address serves only its own machine. Use localhost in the URL, or set sluice.schema.registry.advertised.url.',
    );
  }
}
