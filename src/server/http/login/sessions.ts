/**
 * Sessions of logged-in users. Each session has its own cluster connection, so the cluster enforces that user's ACLs.
 */

import { createHash } from 'node:crypto';
import type { SaslCredentials } from '../../../client/base/credentials.ts';
import type { ClientDependencies } from '../../../client/cluster/dependencies.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { limitLines } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { parseToken } from '../../../common/security/oauth/json-web-token.ts';
import { invalidRequest, RequestError } from '../request-error.ts';
import type { Origin, Sender } from '../sender.ts';
import type { Access, Target } from './access.ts';
import { AddressGuard } from './address-guard.ts';
import { LoginLimits } from './login-limits.ts';
import type { ProviderTokens } from './oidc-login.ts';
import type { ConnectionClass, UserConnection } from './user-connection.ts';

export interface UserSession<Connection> {
  /** Null if the cluster does not require authentication. */
  readonly user: string | null;
  readonly connection: Connection;
}

export interface PasswordLogin {
  readonly user: string;
  readonly password: string;
  readonly mechanism?: string;
}

export interface FailedLogin {
  readonly method: 'password' | 'oidc';
  /** The name as sent by the browser. Undefined if the identity provider did not supply one. */
  readonly user: string | undefined;
  readonly sender: Sender;
  readonly reason: string;
}

export interface SessionDependencies extends ClientDependencies {
  readonly logger: Logger;
  /** Lets a broker write the failure to its audit log. */
  readonly onFailedLogin?: ((failure: FailedLogin) => void) | undefined;
}

export interface SessionUse {
  readonly isChange: boolean;
  /** The page sent the request by itself, so it does not postpone the idle timeout. */
  readonly isUnattended?: boolean;
  readonly origin: Origin;
}

/** Why the console ended a session. `unknown` is for a restart, and for an eviction in favor of newer sessions. */
export type SessionEnd = 'idle' | 'age' | 'credentials' | 'unknown';

/** What a session needs to reconnect. */
interface Login {
  readonly user: string;
  /** Includes the credentials. */
  readonly target: Target;
  readonly tokens?: ProviderTokens;
}

interface OpenSession<Connection> extends Login {
  /** Keyed by browser address, which can change during a session. In LRU order. */
  readonly connections: Map<string, Connection>;
  readonly startedMs: number;
  usedMs: number;
  /** When the last check of the credentials began. */
  checkedMs: number;
  isValid: Promise<boolean>;
}

/** Each session has a connection to every broker. */
const MAX_SESSIONS = 100;
const MAX_SESSIONS_OF_USER = 10;
const MAX_REMEMBERED_ENDS = 1000;
const MAX_CONCURRENT_LOGINS = 4;
const MAX_IDLE_MS = 60 * 60_000;
const MAX_AGE_MS = 12 * 60 * 60_000;
const CHECK_EVERY_MS = 60_000;
/**
 * Credentials must be rechecked, because brokers do not close a user's connections when the user is deleted or the
 * password changes.
 */
const MAX_UNCHECKED_READ_MS = 10_000;
const TOKEN_BYTES = 32;
/** A browser may alternate between IPv4 and IPv6. */
const MAX_ADDRESSES_OF_SESSION = 2;

export class Sessions<Connection extends UserConnection> {
  readonly #access: Access;
  readonly #connectionClass: ConnectionClass<Connection>;
  readonly #dependencies: SessionDependencies;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #limits: LoginLimits;
  /** Keyed by token hash, in LRU order. */
  readonly #sessions = new Map<string, OpenSession<Connection>>();
  /** Keyed by token hash. */
  readonly #ends = new BoundedMap<string, SessionEnd>(MAX_REMEMBERED_ENDS);
  readonly #expiry: { cancel(): void };
  #logins = 0;

  constructor(access: Access, connectionClass: ConnectionClass<Connection>, dependencies: SessionDependencies) {
    this.#connectionClass = connectionClass;
    this.#access = access;
    this.#dependencies = dependencies;
    this.#clock = dependencies.clock;
    this.#logger = limitLines(dependencies.logger, this.#clock);
    this.#limits = new LoginLimits(this.#clock);
    this.#expiry = this.#clock.every(CHECK_EVERY_MS, () => this.#endExpired(), { keepsProcessAlive: false });
  }

  /** Returns the token of the new session. Tries each mechanism, because the user may have a password for only one. */
  logIn({ user, password, mechanism }: PasswordLogin, sender: Sender): Promise<string> {
    const { mechanisms } = this.#access;
    return this.#attempt({ method: 'password', user, sender }, async () => {
      if (mechanisms.length === 0)
        throw invalidRequest('password login is disabled for this console', 'Use single sign-on.');
      if (mechanism !== undefined && !mechanisms.includes(mechanism))
        throw invalidRequest(`mechanism must be one of ${mechanisms.join(', ')}`);
      for (const each of mechanism === undefined ? (this.#access.mechanismsFor?.(user) ?? mechanisms) : [mechanism]) {
        const target = withCredentials(this.#access, { mechanism: each, username: user, password });
        const token = await this.#begin({ user, target }, sender);
        if (token !== undefined) return token;
      }
      throw new RequestError(401, 'LOGIN_FAILED', 'Authentication failed: invalid username or password.');
    });
  }

  /** Like `logIn`. The brokers verify the access token and take the user's name from it. */
  logInWithProvider(obtainTokens: () => Promise<ProviderTokens>, sender: Sender): Promise<string> {
    const listener = this.#access.tokens!;
    const attempt = { method: 'oidc' as const, user: undefined as string | undefined, sender };
    return this.#attempt(attempt, async () => {
      const tokens = await obtainTokens();
      const claim = parseToken(await tokens.accessToken())?.claims[listener.userClaim];
      attempt.user = typeof claim === 'string' ? claim : undefined;
      const target = withCredentials(listener, { mechanism: 'OAUTHBEARER', token: () => tokens.accessToken() });
      const token = await this.#begin({ user: attempt.user ?? '', target, tokens }, sender);
      if (token !== undefined) return token;
      throw new RequestError(
        401,
        'LOGIN_FAILED',
        'The cluster rejected the access token from the identity provider.',
        'It must be a JWT with the issuer and audience that the brokers expect. See the broker log for details.',
      );
    });
  }

  /** Applies login rate limits and reports failures. */
  async #attempt(attempt: Omit<FailedLogin, 'reason'>, logIn: () => Promise<string>): Promise<string> {
    const address = attempt.sender.address ?? attempt.sender.peer;
    // Include the method, so that an OIDC login cannot clear failed password guesses for a user with the same name.
    const name = (): string => `${attempt.method} ${attempt.user}`;
    try {
      this.#checkLimits(address);
      this.#logins++;
      const token = await logIn().finally(() => this.#logins--);
      this.#limits.succeeded(address, name());
      return token;
    } catch (error) {
      if (error instanceof RequestError && error.code === 'LOGIN_FAILED') this.#limits.failed(address, name());
      this.reportFailure({ ...attempt, reason: messageOf(error) });
      throw error;
    }
  }

  #checkLimits(address: string): void {
    const waitMs = this.#limits.waitMs(address);
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1000);
      throw new RequestError(429, 'TOO_MANY_LOGINS', 'Too many failed login attempts.', `Try again in ${seconds} s.`);
    }
    if (this.#logins >= MAX_CONCURRENT_LOGINS) {
      throw new RequestError(429, 'TOO_MANY_LOGINS', 'Too many logins are in progress.', 'Try again.');
    }
  }

  /** Logged here because brokers only see some failed logins, and attribute those to the console's address. */
  reportFailure(failure: FailedLogin): void {
    const { method, user, sender, reason } = failure;
    this.#dependencies.onFailedLogin?.(failure);
    const fields = {
      method,
      user: user && clipText(user),
      address: sender.address ?? sender.peer,
      reason,
    };
    this.#logger.warn('Console login failed', fields);
  }

  /** Returns the session token, or undefined if the cluster rejects the credentials. */
  async #begin(login: Login, origin: Origin): Promise<string | undefined> {
    const connection = this.#connect(login, origin);
    try {
      // Authenticate first, so that only a user with valid credentials can learn that host-based ACLs apply.
      if (this.#access.hostAcls?.kind !== 'broker' || origin.address === undefined)
        await connection.cluster.connection('any');
      await connection.guarded(() => connection.cluster.connection('any'));
      return this.#add(login, new Map([[originKey(origin), connection]]));
    } catch (error) {
      await connection.close();
      if (error instanceof SluiceError && error.code === 'AUTHENTICATION_FAILED') return undefined;
      throw error;
    }
  }

  #connect({ user, target, tokens }: Login, origin: Origin): Connection {
    const { hostAcls } = this.#access;
    // Treat an OIDC user's name as unknown, because other brokers may read it from a different claim.
    const guard = hostAcls && new AddressGuard(hostAcls, tokens === undefined ? user : undefined, origin);
    return new this.#connectionClass(target, this.#dependencies, guard);
  }

  #add(login: Login, connections: Map<string, Connection>): string {
    const token = this.#dependencies.random.bytes(TOKEN_BYTES).toString('base64url');
    const nowMs = this.#clock.monotonicMs();
    const ofUser = [...this.#sessions].filter(([, session]) => session.user === login.user);
    const oldest = ofUser.length >= MAX_SESSIONS_OF_USER ? ofUser[0] : undefined;
    if (oldest !== undefined) this.#end(oldest[0]);
    else if (this.#sessions.size >= MAX_SESSIONS) this.#end(this.#sessions.keys().next().value!);
    const times = { startedMs: nowMs, usedMs: nowMs, checkedMs: nowMs };
    this.#sessions.set(keyOf(token), { ...login, ...times, connections, isValid: Promise.resolve(true) });
    return token;
  }

  /** Looks up a session, and ends it if the cluster no longer accepts its credentials. Every mutation rechecks them. */
  async find(
    token: string | undefined,
    { isChange, isUnattended = false, origin }: SessionUse,
  ): Promise<UserSession<Connection> | undefined> {
    const key = keyOf(token ?? '');
    const session = this.#sessions.get(key);
    if (session === undefined) return undefined;
    this.#endIfExpired(key, session);
    if (this.#sessions.has(key) && !(await this.#isValid(session, { isChange, origin }))) this.#end(key, 'credentials');
    // The session may also have ended during the check.
    if (!this.#sessions.delete(key)) return undefined;
    if (!isUnattended) session.usedMs = this.#clock.monotonicMs();
    this.#sessions.set(key, session);
    return { user: session.user, connection: this.#connectionOf(session, origin) };
  }

  async #isValid(session: OpenSession<Connection>, { isChange, origin }: SessionUse): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs();
    if (isChange || nowMs - session.checkedMs > MAX_UNCHECKED_READ_MS) {
      session.checkedMs = nowMs;
      session.isValid = this.#connectionOf(session, origin).mayLogIn();
    }
    const hasToken = session.tokens?.accessToken().then(
      () => true,
      () => false,
    );
    return (await session.isValid) && (await hasToken) !== false;
  }

  #connectionOf(session: OpenSession<Connection>, origin: Origin): Connection {
    const address = originKey(origin);
    const { connections } = session;
    const connection = connections.get(address) ?? this.#connect(session, origin);
    connections.delete(address);
    connections.set(address, connection);
    if (connections.size > MAX_ADDRESSES_OF_SESSION) {
      const [oldAddress, old] = connections.entries().next().value!;
      connections.delete(oldAddress);
      void old.close();
    }
    return connection;
  }

  /** Returns the tokens of the identity provider, if the session has them. */
  end(token: string | undefined, reason?: SessionEnd): ProviderTokens | undefined {
    return this.#end(keyOf(token ?? ''), reason)?.tokens;
  }

  whyEnded(token: string): SessionEnd | undefined {
    return this.#ends.get(keyOf(token));
  }

  #end(key: string, reason?: SessionEnd): OpenSession<Connection> | undefined {
    const session = this.#sessions.get(key);
    if (this.#sessions.delete(key) && reason !== undefined) this.#ends.set(key, reason);
    for (const connection of session?.connections.values() ?? []) void connection.close();
    return session;
  }

  #endIfExpired(key: string, { startedMs, usedMs }: OpenSession<Connection>): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - usedMs > MAX_IDLE_MS) this.#end(key, 'idle');
    else if (nowMs - startedMs > MAX_AGE_MS) this.#end(key, 'age');
  }

  #endExpired(): void {
    for (const [key, session] of this.#sessions) this.#endIfExpired(key, session);
  }

  async close(): Promise<void> {
    this.#expiry.cancel();
    const open = [...this.#sessions.values()].flatMap(({ connections }) => [...connections.values()]);
    this.#sessions.clear();
    await Promise.all(open.map((connection) => connection.close()));
  }
}

function originKey({ address, peer }: Origin): string {
  return address ?? `behind ${peer}`;
}

function withCredentials({ options, currentTls }: Target, sasl: SaslCredentials): Target {
  return { options: { ...options, sasl }, currentTls };
}

/** Sessions are keyed by hash, so that the tokens themselves are not kept in memory. */
function keyOf(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
