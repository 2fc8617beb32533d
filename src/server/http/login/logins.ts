/** Maps each request to the cluster connection it may use, and starts and ends sessions. */
import { text } from '../../../client/base/arguments.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { checkLocal, checkSecureOrigin } from '../guards.ts';
import type { Exchange } from '../listener.ts';
import { invalidRequest, RequestError } from '../request-error.ts';
import type { ConsoleSettings } from '../settings.ts';
import { checkedBody, readJson } from '../validation.ts';
import type { Access } from './access.ts';
import { Cookies } from './cookies.ts';
import type { OidcLogin } from './oidc-login.ts';
import {
  type PasswordLogin,
  type SessionDependencies,
  type SessionEnd,
  Sessions,
  type SessionUse,
  type UserSession,
} from './sessions.ts';
import type { ConnectionClass, UserConnection } from './user-connection.ts';

export interface LoginOptions extends ConsoleSettings {
  /** Retried after a failure, because the cluster may not be running yet. */
  readonly findAccess: () => Promise<Access>;
}

/** Outside `/api`, which rejects cross-site requests. */
export const CALLBACK_PATH = '/oidc/callback';
/** A path and parameters in printable ASCII that cannot name another host. It must fit into a cookie. */
const VIEW = /^\/(?!\/)[!-[\]-~]{0,2000}$/;
/** Kept small, because unauthenticated clients can send logins on many connections at once. */
const MAX_LOGIN_BYTES = 16 * 1024;

/** Methods reject with a RequestError. All except `finishOidc` trust the Origin header, so call `checkOrigin` first. */
export class Logins<Connection extends UserConnection> {
  readonly #options: LoginOptions;
  readonly #basePath: string;
  readonly #connectionClass: ConnectionClass<Connection>;
  readonly #dependencies: SessionDependencies;
  #access: Promise<Access> | undefined;
  #oidc: Promise<OidcLogin> | undefined;
  #sessions: Sessions<Connection> | undefined;
  /** The shared connection to a cluster that does not require authentication. */
  #shared: Connection | undefined;
  #isClosed = false;

  constructor(options: LoginOptions, connectionClass: ConnectionClass<Connection>, dependencies: SessionDependencies) {
    this.#options = options;
    this.#basePath = options.basePath ?? '';
    this.#connectionClass = connectionClass;
    this.#dependencies = dependencies;
  }

  /** Rejects if this client may not use the cluster at all. */
  async checkClient(exchange: Exchange): Promise<Access> {
    this.#access ??= this.#options.findAccess().catch((error: unknown) => {
      this.#access = undefined;
      throw error;
    });
    const access = await this.#access;
    if (!access.needsLogin) checkLocal(exchange, this.#options);
    if (this.#isClosed) throw new RequestError(503, 'STOPPING', 'The console is shutting down.');
    return access;
  }

  /** Returns undefined if the sender must log in first. Without authentication, all requests share one connection. */
  async sessionOf(exchange: Exchange, use: Omit<SessionUse, 'origin'>): Promise<UserSession<Connection> | undefined> {
    const access = await this.checkClient(exchange);
    if (access.needsLogin) {
      return this.#sessions?.find(this.#cookiesOf(exchange).get('session'), { ...use, origin: exchange.sender });
    }
    this.#shared ??= new this.#connectionClass(access, this.#dependencies);
    return { user: null, connection: this.#shared };
  }

  /** For a sender without a session. Undefined if it has never logged in, or has logged out. */
  whyEnded(exchange: Exchange): SessionEnd | undefined {
    const token = this.#cookiesOf(exchange).get('session');
    return token === undefined ? undefined : (this.#sessions?.whyEnded(token) ?? 'unknown');
  }

  /** Reads the user and the password from the body. */
  async logIn(exchange: Exchange): Promise<UserSession<Connection> | undefined> {
    const sessions = await this.#sessionsFor(exchange);
    checkSecureOrigin(exchange);
    const body = await readJson(exchange.request, this.#dependencies.clock, MAX_LOGIN_BYTES);
    const login = checkedBody<PasswordLogin>(body, { user: text, password: text }, { mechanism: text });
    const token = await sessions.logIn(login, exchange.sender);
    this.#replaceSession(exchange, token);
    return sessions.find(token, { isChange: false, origin: exchange.sender });
  }

  /** Returns the URL of the identity provider's login page. */
  async beginOidc(exchange: Exchange): Promise<string> {
    await this.#sessionsFor(exchange);
    const body = await readJson(exchange.request, this.#dependencies.clock, MAX_LOGIN_BYTES);
    const { view = '/' } = checkedBody<{ readonly view?: string }>(body, {}, { view: text });
    if (!view.startsWith('/')) throw invalidRequest('view must be a path');
    const oidc = await this.#loadOidc();
    const { url, cookie } = await oidc.begin(this.#urlOf(exchange, CALLBACK_PATH), VIEW.test(view) ? view : '/');
    this.#cookiesOf(exchange).set('login', cookie);
    return url;
  }

  /** Handles the callback from the identity provider, and redirects the browser to the view where the login started. */
  async finishOidc(exchange: Exchange): Promise<void> {
    const { response, sender, query } = exchange;
    const sessions = await this.#sessionsFor(exchange);
    const oidc = await this.#loadOidc();
    const cookies = this.#cookiesOf(exchange);
    const attempt = oidc.attemptOf(cookies.get('login'), query);
    if (attempt === undefined) {
      const reason = 'This login was not started in this browser, or it took too long.';
      sessions.reportFailure({ method: 'oidc', user: undefined, sender, reason });
      throw new RequestError(400, 'LOGIN_FAILED', reason);
    }
    cookies.remove('login');
    this.#replaceSession(exchange, await sessions.logInWithProvider(() => oidc.finish(attempt, query), sender));
    const location = `${this.#basePath}${attempt.view}`;
    response.writeHead(303, { location, 'cache-control': 'no-store', 'referrer-policy': 'no-referrer' }).end();
  }

  /** Returns the identity provider's logout URL, if there is one. */
  async logOut(exchange: Exchange): Promise<string | undefined> {
    const cookies = this.#cookiesOf(exchange);
    const tokens = (await this.#sessionsFor(exchange)).end(cookies.get('session'));
    cookies.remove('session');
    return tokens?.logOut(this.#urlOf(exchange, '/'));
  }

  /** Ends the session if the cluster rejected its credentials. Returns the error to send in the response. */
  onFailure(exchange: Exchange, error: unknown): unknown {
    if (!(error instanceof SluiceError) || error.code !== 'AUTHENTICATION_FAILED') return error;
    this.#sessions?.end(this.#cookiesOf(exchange).get('session'), 'credentials');
    return new RequestError(401, 'LOGIN_REQUIRED', error.message, 'Log in again.');
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#sessions?.close(), this.#shared?.close()]);
  }

  async #sessionsFor(exchange: Exchange): Promise<Sessions<Connection>> {
    const access = await this.checkClient(exchange);
    if (!access.needsLogin) throw new RequestError(404, 'NO_LOGIN', 'This console does not require a login.');
    this.#sessions ??= new Sessions(access, this.#connectionClass, this.#dependencies);
    return this.#sessions;
  }

  #replaceSession(exchange: Exchange, token: string): void {
    const cookies = this.#cookiesOf(exchange);
    this.#sessions?.end(cookies.get('session'));
    cookies.set('session', token);
  }

  #cookiesOf(exchange: Exchange): Cookies {
    return new Cookies(exchange, this.#basePath);
  }

  /** Using the Origin header is safe, because the provider only accepts registered redirect URIs. */
  #urlOf({ request }: Exchange, path: string): string {
    return `${new URL(request.headers.origin!).origin}${this.#basePath}${path}`;
  }

  #loadOidc(): Promise<OidcLogin> {
    const { oidc } = this.#options;
    if (oidc === undefined)
      throw new RequestError(404, 'NO_LOGIN', 'Single sign-on is not configured for this console.');
    this.#oidc ??= import('./oidc-login.ts').then((loaded) => new loaded.OidcLogin(oidc, this.#dependencies));
    return this.#oidc;
  }
}
