/**
 * Authenticates the clients of SASL listeners: SaslHandshake chooses the mechanism, and SaslAuthenticate carries its messages.
 * After a handshake of version 0, they arrive without a request header.
 */
import { type Clock, unmovedClock } from '../../../common/base/clock.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { sendHttpRequest } from '../../../common/network/oauth/http-request.ts';
import { trustedCertificates } from '../../../common/network/oauth/token-settings.ts';
import type { SaslAuthenticateResponse } from '../../../common/protocol/apis/sasl-authenticate.ts';
import type { SaslHandshakeResponse } from '../../../common/protocol/apis/sasl-handshake.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { tokenHmac } from '../../../common/security/delegation-token.ts';
import { signedTokenVerifier } from '../../../common/security/oauth/signed-tokens.ts';
import { unsecuredTokenVerifier } from '../../../common/security/oauth/unsecured-tokens.ts';
import { formatPrincipal, type Principal, parsePrincipal, userPrincipal } from '../../../common/security/principal.ts';
import { SaslFailure, type ServerExchange, type ServerStep } from '../../../common/security/sasl/exchange.ts';
import { OAUTHBEARER, OAuthBearerServer, type TokenVerifier } from '../../../common/security/sasl/oauthbearer.ts';
import { PlainServer } from '../../../common/security/sasl/plain.ts';
import {
  hmac,
  isScramMechanism,
  MIN_ITERATIONS,
  type ScramMechanism,
  saltPassword,
  saltPasswordSync,
  scramCode,
  scramKeys,
} from '../../../common/security/sasl/scram-keys.ts';
import { type ScramCredential, ScramServer } from '../../../common/security/sasl/scram-server.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { type Endpoint, type SecurityProtocol, usesSasl } from '../../config/listeners.ts';
import type { Connection } from '../../connections/connection.ts';
import type { Reply } from '../../connections/reply-queue.ts';
import { sessionKey } from '../../connections/session-slots.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { scramKey } from '../../metadata/security-image.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { principalOf, setPrincipal } from '../requests/connection-principal.ts';
import { CredentialWatch } from './credential-watch.ts';
import { scramCredentialsAt } from './outgoing-security.ts';
import { ProviderKeys } from './provider-keys.ts';
import { type SaslSettings, saslSettings } from './sasl-settings.ts';
import type { VerificationSettings } from './token-settings.ts';

interface Session {
  readonly mechanism: string;
  /** Undefined once authentication is complete. */
  exchange: ServerExchange | undefined;
  readonly hasRequestHeaders: boolean;
  /** The authentication failure that is already logged, so that it is not logged twice. */
  refusal?: SaslFailure;
  /** The monotonic time by which the client must re-authenticate. */
  expiresMs: number;
  /** Set if authentication began before the metadata was complete. Returns whether the credential still exists. */
  confirm?: () => boolean;
}

const SESSION = sessionKey<Session>('sasl');
/** `Session.confirm` of the last successful authentication, kept until the metadata has confirmed it. */
const UNCONFIRMED = sessionKey<Session['confirm']>('unconfirmed login');
const NO_BYTES = Buffer.alloc(0);

export interface SaslAuthenticatorDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly auditLog: AuditLog;
  readonly fileSystem: FileSystem;
  readonly image: () => MetadataImage;
  /** False while the users in `image` may be outdated or not committed. */
  readonly isComplete: () => boolean;
}

export interface SaslAuthenticatorOptions {
  readonly config: () => BrokerConfig;
  /** By listener name. */
  readonly protocols: ReadonlyMap<string, SecurityProtocol>;
}

export class SaslAuthenticator {
  readonly #options: SaslAuthenticatorOptions;
  readonly #dependencies: SaslAuthenticatorDependencies;
  readonly #logger: Logger;
  /** See `ScramServerOptions.secret`. */
  readonly #secret: Buffer;
  /** By listener name. Their options cannot change while the broker runs. */
  readonly #providerKeys = new Map<string, ProviderKeys>();
  readonly #credentials: CredentialWatch;

  constructor(options: SaslAuthenticatorOptions, dependencies: SaslAuthenticatorDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#logger = suppressRepeats(dependencies.logger, dependencies.clock);
    this.#secret = dependencies.random.bytes(32);
    this.#credentials = new CredentialWatch({
      clock: dependencies.clock,
      logger: this.#logger,
      token: (id) => dependencies.image().security.delegationTokens.get(id),
      nodeUser: (listener) => scramCredentialsAt(options.config(), listener)?.username,
    });
  }

  onMetadataChange({ deletedScramCredentials }: MetadataDelta): void {
    // Until then, a deletion may be older than the connection. `Session.confirm` covers that time.
    if (this.#dependencies.isComplete()) this.#credentials.onDeleted(deletedScramCredentials);
  }

  /** Starts loading the identity providers' keys, so that they are ready before the first client connects. */
  prepare(endpoints: readonly Endpoint[]): void {
    for (const { listener, protocol } of endpoints) if (usesSasl(protocol)) this.#prepareTokens(listener);
  }

  #prepareTokens(listener: string): void {
    const { tokens } = saslSettings(this.#options.config(), listener);
    if (tokens?.kind === 'signed') this.#keysOf(listener, tokens);
    if (tokens?.kind === 'unsecured') {
      this.#logger.warn('Clients can authenticate as any user because unsigned tokens are accepted', {
        listener,
        remedy: 'Set sasl.oauthbearer.jwks.endpoint.url.',
      });
    }
  }

  close(): void {
    for (const keys of this.#providerKeys.values()) keys.close();
    this.#credentials.close();
  }

  handshake(connection: Connection, mechanism: string, version: number): SaslHandshakeResponse {
    const { listenerName: listener } = connection;
    const protocol = this.#options.protocols.get(listener);
    if (protocol === undefined || !usesSasl(protocol))
      return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] };
    const settings = saslSettings(this.#options.config(), listener);
    const { mechanisms } = settings;
    const previous = connection.state.get(SESSION);
    const changesMechanism = previous !== undefined && connection.authenticated && previous.mechanism !== mechanism;
    if (!mechanisms.includes(mechanism) || changesMechanism) {
      this.#dependencies.auditLog.countAuthenticationFailure(listener);
      connection.close();
      return { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms };
    }
    const exchange = this.#exchange(mechanism, connection, settings);
    const expiresMs = previous?.expiresMs ?? Number.POSITIVE_INFINITY;
    connection.state.set(SESSION, { mechanism, exchange, hasRequestHeaders: version > 0, expiresMs });
    return { errorCode: ErrorCode.NONE, mechanisms };
  }

  #exchange(mechanism: string, connection: Connection, { plainUsers, tokens }: SaslSettings): ServerExchange {
    if (isScramMechanism(mechanism)) return this.#scram(mechanism, connection);
    if (mechanism === OAUTHBEARER) return new OAuthBearerServer(this.tokenVerifier(connection.listenerName, tokens!));
    return new PlainServer(plainUsers);
  }

  tokenVerifier(listener: string, settings: VerificationSettings): TokenVerifier {
    const { clock } = this.#dependencies;
    if (settings.kind === 'unsecured') return unsecuredTokenVerifier(settings.jaas, { clock });
    return signedTokenVerifier(settings.rules, { clock, source: this.#keysOf(listener, settings) });
  }

  #keysOf(listener: string, { keys: options, jaas }: VerificationSettings & { readonly kind: 'signed' }): ProviderKeys {
    const known = this.#providerKeys.get(listener);
    if (known !== undefined) return known;
    const ca = trustedCertificates(jaas, this.#dependencies);
    const dependencies = { ...this.#dependencies, logger: this.#logger, send: sendHttpRequest };
    const keys = new ProviderKeys({ ...options, ca }, dependencies);
    this.#providerKeys.set(listener, keys);
    return keys;
  }

  #scram(mechanism: ScramMechanism, connection: Connection): ScramServer {
    const { state, listenerName } = connection;
    const { image, isComplete } = this.#dependencies;
    const findCredential = async (name: string, { isToken }: { readonly isToken: boolean }) => {
      const user = isToken ? undefined : this.#findUser(name, mechanism);
      const confirm = (): boolean =>
        user === undefined
          ? image().security.delegationTokens.has(name)
          : this.#isCurrent(user, mechanism, listenerName);
      if (!isComplete()) state.get(SESSION)!.confirm = confirm;
      const found = isToken ? await this.#findToken(name, mechanism) : user;
      if (found === undefined || found.problem !== undefined) return found;
      const key = scramKey({ name, mechanism: scramCode(mechanism) });
      const used = isToken ? ({ kind: 'token', id: name } as const) : ({ kind: 'password', key } as const);
      this.#credentials.onOffered(connection, { ...used, user: found.principal.name });
      return found;
    };
    return new ScramServer({ mechanism, findCredential, secret: this.#secret }, this.#dependencies);
  }

  /** Whether the user still has the password of this credential. */
  #isCurrent(used: ScramCredential, mechanism: ScramMechanism, listener: string): boolean {
    const current = this.#findUser(used.principal.name, mechanism);
    if (current === undefined) return false;
    if (current.storedKey.equals(used.storedKey)) return true;
    // In a new cluster, each node generates its own salt for the inter-node user.
    const own = scramCredentialsAt(this.#options.config(), listener);
    if (own?.username !== used.principal.name) return false;
    return [used, current].every(({ salt, iterations, storedKey }) => {
      const salted = saltPasswordSync(mechanism, { password: own.password, salt, iterations });
      return scramKeys(mechanism, salted).storedKey.equals(storedKey);
    });
  }

  /** Derives the keys even for an unknown token, so that the response time does not show whether it exists. */
  async #findToken(id: string, mechanism: ScramMechanism): Promise<ScramCredential | undefined> {
    const secretKey = this.#options.config().get('delegation.token.secret.key');
    if (!secretKey) return undefined;
    const salt = hmac(mechanism, this.#secret, id).subarray(0, 16);
    const iterations = MIN_ITERATIONS;
    const password = tokenHmac(secretKey, id).toString('base64');
    const keys = scramKeys(mechanism, await saltPassword(mechanism, { password, salt, iterations }));
    const token = this.#dependencies.image().security.delegationTokens.get(id);
    if (token === undefined) return undefined;
    const { owner, expirationTimestamp: expiresAtMs } = token;
    const principal = { ...userPrincipal(parsePrincipal(owner)?.name ?? owner), tokenAuthenticated: true };
    const problem = expiresAtMs <= this.#dependencies.clock.wallMs() ? 'the delegation token has expired' : undefined;
    return { ...keys, salt, iterations, principal, expiresAtMs, problem };
  }

  #findUser(name: string, mechanism: ScramMechanism): ScramCredential | undefined {
    const { scramCredentials } = this.#dependencies.image().security;
    const stored = scramCredentials.get(scramKey({ name, mechanism: scramCode(mechanism) }));
    return stored === undefined ? undefined : { ...stored, principal: userPrincipal(name) };
  }

  async authenticate(connection: Connection, message: Buffer): Promise<SaslAuthenticateResponse> {
    const session = connection.state.get(SESSION);
    if (session?.exchange === undefined) {
      const errorMessage = 'SaslAuthenticate must follow a SaslHandshake request on a SASL listener.';
      return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, errorMessage, authBytes: NO_BYTES };
    }
    try {
      const step = await session.exchange.next(message);
      if (step.refusal !== undefined) this.#report(connection, session, step.refusal);
      const sessionLifetimeMs = step.principal === undefined ? 0 : this.#complete(connection, session, step);
      return { errorCode: ErrorCode.NONE, errorMessage: null, authBytes: step.response, sessionLifetimeMs };
    } catch (error) {
      if (!(error instanceof SaslFailure)) throw error;
      await this.#fail(connection, session, error);
      return { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage: error.message, authBytes: NO_BYTES };
    }
  }

  /** Returns how long the session lasts; 0 for no limit. */
  #complete(connection: Connection, session: Session, { principal, expiresAtMs }: ServerStep): number {
    if (connection.authenticated) this.#checkSameUser(principalOf(connection), principal!);
    session.exchange = undefined;
    setPrincipal(connection, principal!);
    connection.authenticated = true;
    connection.state.set(UNCONFIRMED, session.confirm);
    this.#credentials.onAccepted(connection);
    const { clock } = this.#dependencies;
    const { listenerName } = connection;
    const configured = this.#options
      .config()
      .getForListener(listenerName, 'connections.max.reauth.ms', session.mechanism);
    const limits = [
      ...(configured > 0 ? [configured] : []),
      ...(expiresAtMs === undefined ? [] : [Math.max(1, expiresAtMs - unmovedClock(clock).wallMs())]),
    ];
    const lifetimeMs = limits.length === 0 ? 0 : Math.min(...limits);
    session.expiresMs = lifetimeMs === 0 ? Number.POSITIVE_INFINITY : clock.monotonicMs() + lifetimeMs;
    return lifetimeMs;
  }

  #checkSameUser(before: Principal, after: Principal): void {
    if (formatPrincipal(before) === formatPrincipal(after)) return;
    const change = `${formatPrincipal(before)} to ${formatPrincipal(after)}`;
    throw new SaslFailure(`Cannot change principals during re-authentication from ${change}`, after.name);
  }

  /** Delays the response to slow down password guessing, then closes the connection. */
  async #fail(connection: Connection, session: Session, failure: SaslFailure): Promise<void> {
    if (session.refusal !== failure) this.#report(connection, session, failure);
    const { listenerName: listener } = connection;
    const delayMs = this.#options.config().getForListener(listener, 'connection.failed.authentication.delay.ms');
    await sleep(this.#dependencies.clock, delayMs);
    connection.authenticated = false;
    connection.close();
  }

  #report(connection: Connection, session: Session, failure: SaslFailure): void {
    const { remoteAddress: host, remotePort: port, listenerName: listener } = connection;
    const { mechanism } = session;
    const { user, reason } = failure;
    session.refusal = failure;
    this.#dependencies.auditLog.recordAuthenticationFailure(
      { user: user ?? null, host, listener },
      { method: mechanism, reason },
    );
    this.#logger.warn('Authentication failed', {
      user: user && clipText(user),
      peer: formatEndpoint({ host, port }),
      listener,
      mechanism,
      reason,
    });
  }

  /** Handles a message without a request header. Undefined if the frame is a request. */
  handleBareMessage(frame: Buffer, connection: Connection): Promise<Reply> | undefined {
    const session = connection.state.get(SESSION);
    if (session?.exchange === undefined || session.hasRequestHeaders) return undefined;
    return this.authenticate(connection, frame).then(({ errorCode, authBytes }) => {
      if (errorCode !== ErrorCode.NONE) return 'close';
      const size = Buffer.alloc(4);
      size.writeInt32BE(authBytes.length);
      return [size, Buffer.from(authBytes)];
    });
  }

  /** Whether the client is overdue for re-authentication. */
  hasExpired({ state }: Connection): boolean {
    const session = state.get(SESSION);
    if (session === undefined) return false;
    const confirm = state.get(UNCONFIRMED);
    if (confirm !== undefined && this.#dependencies.isComplete()) {
      if (!confirm()) return true;
      state.set(UNCONFIRMED, undefined);
    }
    return session.expiresMs <= this.#dependencies.clock.monotonicMs();
  }
}
