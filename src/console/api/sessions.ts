/** Sessions of users who have logged in. Each has its own connection to the cluster, so the cluster checks the user's ACLs. */
import { createHash } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { SluiceError } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import type { Access } from './access.ts';
import type { LoginRequest } from './api-types.ts';
import { LoginLimits } from './login-limits.ts';
import { invalidRequest, RequestError } from './request-error.ts';
import { UserConnection } from './user-connection.ts';

export interface UserSession {
  readonly user: string;
  readonly connection: UserConnection;
}

interface OpenSession extends UserSession {
  readonly startedMs: number;
  usedMs: number;
  /** When the last check of the password began. */
  checkedMs: number;
  isValid: Promise<boolean>;
}

/** Each session has a connection to every broker. */
const MAX_SESSIONS = 100;
const MAX_SESSIONS_OF_USER = 10;
const MAX_CONCURRENT_LOGINS = 4;
const MAX_IDLE_MS = 60 * 60_000;
const MAX_AGE_MS = 12 * 60 * 60_000;
const CHECK_EVERY_MS = 60_000;
/** A broker does not close the connections of a user who is deleted or gets another password. */
const MAX_UNCHECKED_READ_MS = 10_000;
const TOKEN_BYTES = 32;

export class Sessions {
  readonly #access: Access;
  readonly #dependencies: ClientDependencies;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #limits: LoginLimits;
  /** By the hash of the token, the least recently used one first. */
  readonly #sessions = new Map<string, OpenSession>();
  readonly #expiry: { cancel(): void };
  #logins = 0;

  constructor(access: Access, dependencies: ClientDependencies) {
    this.#access = access;
    this.#dependencies = dependencies;
    this.#clock = dependencies.clock;
    this.#random = dependencies.random;
    this.#limits = new LoginLimits(this.#clock);
    this.#expiry = this.#clock.every(CHECK_EVERY_MS, () => this.#endExpired(), { keepsProcessAlive: false });
  }

  /** Returns the token of the new session. `address` is that of the client. */
  async logIn({ user, password, mechanism }: LoginRequest, address: string): Promise<string> {
    const waitMs = this.#limits.waitMs(address);
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1000);
      throw new RequestError(429, 'TOO_MANY_LOGINS', 'Too many logins have failed.', `Try again in ${seconds} s.`);
    }
    if (this.#logins >= MAX_CONCURRENT_LOGINS) {
      throw new RequestError(429, 'TOO_MANY_LOGINS', 'Other users are logging in.', 'Try again.');
    }
    if (mechanism !== undefined && !this.#access.mechanisms.includes(mechanism)) {
      throw invalidRequest(`mechanism must be one of ${this.#access.mechanisms.join(', ')}`);
    }
    this.#logins++;
    try {
      const mechanisms = mechanism === undefined ? this.#access.mechanisms : [mechanism];
      const connection = await this.#connect(mechanisms, { username: user, password });
      if (connection === undefined) {
        this.#limits.failed(address, user);
        throw new RequestError(401, 'LOGIN_FAILED', 'The cluster does not accept this user and password.');
      }
      this.#limits.succeeded(address, user);
      return this.#add(user, connection);
    } finally {
      this.#logins--;
    }
  }

  /**
   * Undefined if the cluster refuses the user. Tries each mechanism, because the user may have a password for only one.
   */
  async #connect(
    mechanisms: readonly string[],
    credentials: { readonly username: string; readonly password: string },
  ): Promise<UserConnection | undefined> {
    for (const mechanism of mechanisms) {
      const sasl = { mechanism, ...credentials };
      const connection = new UserConnection({ ...this.#access.options, sasl }, this.#dependencies);
      try {
        await connection.cluster.connection('any');
        return connection;
      } catch (error) {
        await connection.close();
        if (!(error instanceof SluiceError) || error.code !== 'AUTHENTICATION_FAILED') throw error;
      }
    }
    return undefined;
  }

  #add(user: string, connection: UserConnection): string {
    const token = this.#random.bytes(TOKEN_BYTES).toString('base64url');
    const nowMs = this.#clock.monotonicMs();
    const ofUser = [...this.#sessions].filter(([, session]) => session.user === user);
    const oldest = ofUser.length >= MAX_SESSIONS_OF_USER ? ofUser[0] : undefined;
    if (oldest !== undefined) this.#end(oldest[0]);
    else if (this.#sessions.size >= MAX_SESSIONS) this.#end(this.#sessions.keys().next().value!);
    this.#sessions.set(keyOf(token), {
      user,
      connection,
      startedMs: nowMs,
      usedMs: nowMs,
      checkedMs: nowMs,
      isValid: Promise.resolve(true),
    });
    return token;
  }

  find(token: string | undefined): UserSession | undefined {
    if (token === undefined) return undefined;
    const key = keyOf(token);
    const session = this.#sessions.get(key);
    if (session === undefined) return undefined;
    if (this.#isExpired(session)) {
      this.#end(key);
      return undefined;
    }
    session.usedMs = this.#clock.monotonicMs();
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    return session;
  }

  /** Like `find`, but ends the session if the cluster no longer accepts its password. Each change needs a new check. */
  async findValid(
    token: string | undefined,
    { isChange }: { readonly isChange: boolean },
  ): Promise<UserSession | undefined> {
    const session = this.find(token) as OpenSession | undefined;
    if (session === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    if (isChange || nowMs - session.checkedMs > MAX_UNCHECKED_READ_MS) {
      session.checkedMs = nowMs;
      session.isValid = session.connection.mayLogIn();
    }
    if (await session.isValid) return session;
    this.end(token);
    return undefined;
  }

  end(token: string | undefined): void {
    if (token !== undefined) this.#end(keyOf(token));
  }

  #end(key: string): void {
    const session = this.#sessions.get(key);
    this.#sessions.delete(key);
    void session?.connection.close();
  }

  #isExpired({ startedMs, usedMs }: OpenSession): boolean {
    const nowMs = this.#clock.monotonicMs();
    return nowMs - usedMs > MAX_IDLE_MS || nowMs - startedMs > MAX_AGE_MS;
  }

  #endExpired(): void {
    for (const [key, session] of this.#sessions) if (this.#isExpired(session)) this.#end(key);
  }

  async close(): Promise<void> {
    this.#expiry.cancel();
    const open = [...this.#sessions.values()];
    this.#sessions.clear();
    await Promise.all(open.map(({ connection }) => connection.close()));
  }
}

/** The tokens themselves are not kept in memory. */
function keyOf(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
