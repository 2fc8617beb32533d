/** Authenticates schema registry requests, with the same credentials as one of the broker's listeners. */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { subjectOf } from '../../../common/network/tls-acceptor.ts';
import type { Access } from '../../../common/security/access.ts';
import { ANONYMOUS, type Principal, userPrincipal } from '../../../common/security/principal.ts';
import { SaslFailure } from '../../../common/security/sasl/exchange.ts';
import { mapPrincipal, parseMappingRules } from '../../../common/security/tls/principal-mapping.ts';
import { type HttpAuthentication, HttpCredentials } from '../../broker/authentication/http-credentials.ts';
import { clientAddressOf, setPrincipal } from '../../broker/requests/connection-principal.ts';
import type { BrokerServices } from '../../broker/services.ts';
import { clientAuthOf, type Endpoint, usesSasl } from '../../config/listeners.ts';
import { SessionSlots } from '../../connections/session-slots.ts';
import type { Exchange } from '../../http/listener.ts';
import { RegistryCode, RegistryError } from '../../registry/errors.ts';
import type { NodeContext } from '../node-context.ts';
import { AuthenticationCache } from './authentication-cache.ts';

export interface RegistryUser {
  readonly principal: Principal;
  /** The address that ACLs see. */
  readonly host: string;
  readonly access: Access;
}

/** The listener name in the audit log and metrics. Kafka listener names are upper case, so it cannot collide. */
export const REGISTRY_LISTENER = 'registry';
/** A broker's console identifies its browser with `ISSUER:SECRET`. See `address-tickets.ts`. */
const TICKET_HEADER = 'sluice-address-ticket';

export class RegistryUsers {
  readonly #endpoint: Endpoint;
  readonly #services: BrokerServices;
  readonly #logger: Logger;
  readonly #credentials: HttpCredentials;
  readonly #authentications: AuthenticationCache;
  readonly #certificateUsers = new WeakMap<Socket, Principal>();
  /** Access control caches its decisions in these sessions. */
  readonly #sessions = new WeakMap<Principal, SessionSlots>();

  constructor(endpoint: Endpoint, services: BrokerServices, { clock, config, logger, random }: NodeContext) {
    this.#endpoint = endpoint;
    this.#services = services;
    this.#logger = suppressRepeats(logger, clock);
    this.#credentials = new HttpCredentials(endpoint.listener, {
      clock,
      config,
      image: () => services.quorum.image(),
      authenticator: services.saslAuthenticator,
    });
    this.#authentications = new AuthenticationCache(
      (authorization) => this.#credentials.verify(authorization),
      random.bytes(32),
    );
  }

  /** Rejects with a RegistryError. */
  async identify(exchange: Exchange): Promise<RegistryUser> {
    const { request, sender } = exchange;
    const remoteAddress = sender.address ?? sender.peer;
    const byCertificate = this.#certificateUser(request.socket, remoteAddress);
    const principal = usesSasl(this.#endpoint.protocol)
      ? (await this.#authenticate(exchange)).principal
      : byCertificate;
    const ticket = request.headers[TICKET_HEADER];
    const state = ticket === undefined ? this.#sessionOf(principal) : await this.#redeem(String(ticket), principal);
    const client = { state, remoteAddress };
    return { principal, host: clientAddressOf(client), access: this.#services.accessControl.accessOf(client) };
  }

  async #authenticate({ request, response, sender }: Exchange): Promise<HttpAuthentication> {
    const { authorization } = request.headers;
    let message = 'Authenticate as a cluster user.';
    try {
      if (authorization !== undefined)
        return await this.#authentications.get(authorization, sender.address ?? sender.peer);
    } catch (error) {
      if (!(error instanceof SaslFailure)) throw error;
      this.#report(sender.address ?? sender.peer, /^bearer /i.test(authorization!) ? 'Bearer' : 'Basic', error);
      const { clock, config } = this.#services;
      await sleep(clock, config().getForListener(this.#endpoint.listener, 'connection.failed.authentication.delay.ms'));
      message = error.message;
    }
    const challenges = this.#credentials.schemes().map((scheme) => `${scheme} realm="Sluice"`);
    response.setHeader('www-authenticate', challenges);
    throw new RegistryError(RegistryCode.unauthorized, `Unauthorized. ${message}`);
  }

  #certificateUser(socket: Socket, host: string): Principal {
    let principal = this.#certificateUsers.get(socket);
    if (principal === undefined) {
      const found = this.#readCertificate(socket as TLSSocket);
      if (found instanceof SaslFailure) {
        this.#report(host, 'certificate', found);
        throw new RegistryError(RegistryCode.unauthorized, `Unauthorized. ${found.message}`);
      }
      principal = found;
      this.#certificateUsers.set(socket, principal);
    }
    return principal;
  }

  #readCertificate(socket: TLSSocket): Principal | SaslFailure {
    const config = this.#services.config();
    const clientAuth = clientAuthOf(config, this.#endpoint);
    if (clientAuth === 'none') return ANONYMOUS;
    const subject = subjectOf(socket);
    if (subject === undefined)
      return clientAuth === 'required' ? new SaslFailure('The client needs a certificate.') : ANONYMOUS;
    if (!socket.authorized) return new SaslFailure('The certificate is not trusted.', subject);
    if (usesSasl(this.#endpoint.protocol)) return ANONYMOUS;
    const rules = parseMappingRules(config.getForListener(this.#endpoint.listener, 'ssl.principal.mapping.rules'));
    const name = typeof rules === 'string' ? undefined : mapPrincipal(rules, subject);
    if (name !== undefined) return userPrincipal(name);
    return new SaslFailure('No rule in ssl.principal.mapping.rules matches the certificate.', subject);
  }

  #sessionOf(principal: Principal): SessionSlots {
    return this.#sessions.getOrInsertComputed(principal, () => newSession(principal));
  }

  async #redeem(ticket: string, principal: Principal): Promise<SessionSlots> {
    const [, issuer, secret = ''] = /^(\d{1,9}):([0-9a-f]+)$/.exec(ticket) ?? [];
    const state = newSession(principal);
    const shown = { issuer: Number(issuer), secret: Buffer.from(secret, 'hex') };
    if ((await this.#services.addressTickets.accept({ state }, shown)) !== null) return state;
    throw new RegistryError(
      RegistryCode.forbidden,
      `The ticket in the ${TICKET_HEADER} header was not confirmed by any broker.`,
    );
  }

  #report(host: string, method: string, { user, reason }: SaslFailure): void {
    const listener = REGISTRY_LISTENER;
    this.#services.auditLog.recordAuthenticationFailure({ user: user ?? null, host, listener }, { method, reason });
    this.#logger.warn('Authentication failed', { user: user && clipText(user), peer: host, listener, method, reason });
  }
}

function newSession(principal: Principal): SessionSlots {
  const state = new SessionSlots();
  setPrincipal({ state }, principal);
  return state;
}
