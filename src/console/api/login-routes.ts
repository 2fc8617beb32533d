/** The requests that begin and end sessions. */
import type { ServerResponse } from 'node:http';
import type { ClientDependencies } from '../../client/dependencies.ts';
import type { Sender } from '../http-sender.ts';
import type { ConsoleSettings } from '../http-settings.ts';
import type { Cookies } from './cookies.ts';
import type { OidcLogin } from './oidc-login.ts';
import { type JsonObject, optional, textIn } from './request-body.ts';
import { invalidRequest, RequestError } from './request-error.ts';
import type { Sessions } from './sessions.ts';

export interface LoginExchange {
  readonly sessions: Sessions;
  readonly sender: Sender;
  readonly cookies: Cookies;
}

/** Not below `/api`, which refuses requests that come from other sites. */
export const CALLBACK_PATH = '/oidc/callback';
/** A path and parameters in printable ASCII that cannot name another host. It must fit into a cookie. */
const VIEW = /^\/(?!\/)[!-[\]-~]{0,2000}$/;

export class LoginRoutes {
  readonly #settings: ConsoleSettings;
  readonly #dependencies: ClientDependencies;
  #oidc: Promise<OidcLogin> | undefined;

  constructor(settings: ConsoleSettings, dependencies: ClientDependencies) {
    this.#settings = settings;
    this.#dependencies = dependencies;
  }

  /** Returns the token of the session. */
  async logIn(body: JsonObject, exchange: LoginExchange): Promise<string> {
    const login = { user: textIn(body, 'user'), password: textIn(body, 'password') };
    const mechanism = optional(textIn, body, 'mechanism');
    const request = mechanism === undefined ? login : { ...login, mechanism };
    return replaceSession(exchange, await exchange.sessions.logIn(request, exchange.sender));
  }

  /** Returns the page of the provider. `origin` is that of the console's pages; the provider accepts only those that it knows. */
  async beginOidc(body: JsonObject, origin: string, { cookies }: LoginExchange): Promise<string> {
    const view = optional(textIn, body, 'view') ?? '/';
    if (!view.startsWith('/')) throw invalidRequest('view must be a path');
    const oidc = await this.#loadOidc();
    const { url, cookie } = await oidc.begin(this.#urlOf(origin, CALLBACK_PATH), VIEW.test(view) ? view : '/');
    cookies.set('login', cookie);
    return url;
  }

  async finishOidc(query: URLSearchParams, response: ServerResponse, exchange: LoginExchange): Promise<void> {
    const { sessions, sender, cookies } = exchange;
    const oidc = await this.#loadOidc();
    const attempt = oidc.attemptOf(cookies.get('login'), query);
    if (attempt === undefined) {
      const reason = 'This browser has not begun this login, or it took too long.';
      sessions.reportFailure({ method: 'oidc', user: undefined, sender, reason });
      throw new RequestError(400, 'LOGIN_FAILED', reason);
    }
    cookies.remove('login');
    replaceSession(exchange, await sessions.logInWithProvider(() => oidc.finish(attempt, query), sender));
    const location = `${this.#settings.basePath ?? ''}${attempt.view}`;
    response.writeHead(303, { location, 'cache-control': 'no-store', 'referrer-policy': 'no-referrer' }).end();
  }

  /** Returns the page that logs the user out at the provider too, if there is one. */
  async logOut(origin: string, { sessions, cookies }: LoginExchange): Promise<string | undefined> {
    const tokens = sessions.end(cookies.get('session'));
    cookies.remove('session');
    return tokens?.logOut(this.#urlOf(origin, '/'));
  }

  #urlOf(origin: string, path: string): string {
    return `${new URL(origin).origin}${this.#settings.basePath ?? ''}${path}`;
  }

  #loadOidc(): Promise<OidcLogin> {
    const { oidc } = this.#settings;
    if (oidc === undefined) throw new RequestError(404, 'NO_LOGIN', 'This console has no identity provider.');
    this.#oidc ??= import('./oidc-login.ts').then((loaded) => new loaded.OidcLogin(oidc, this.#dependencies));
    return this.#oidc;
  }
}

function replaceSession({ sessions, cookies }: LoginExchange, token: string): string {
  sessions.end(cookies.get('session'));
  cookies.set('session', token);
  return token;
}
