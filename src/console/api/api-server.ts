/** Serves the API of the console over HTTP: checks requests, finds the user's connection, calls the route and sends the response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import { type Exchange, sendPlainText } from '../http-server.ts';
import type { ConsoleSettings } from '../http-settings.ts';
import type { Access } from './access.ts';
import type { OidcLoginResponse, Session } from './api-types.ts';
import { Cookies } from './cookies.ts';
import { type LoginExchange, LoginRoutes } from './login-routes.ts';
import { objectIn } from './request-body.ts';
import { errorResponse, invalidRequest, RequestError } from './request-error.ts';
import { checkLocal, checkOrigin } from './request-guard.ts';
import { type ApiRequest, Download, JsonText, type Route } from './route.ts';
import { Router } from './router.ts';
import { type SessionDependencies, Sessions, type UserSession } from './sessions.ts';
import { UserConnection } from './user-connection.ts';

export interface ApiServerOptions extends ConsoleSettings {
  /** Version of the package. */
  readonly version: string;
  readonly routes: readonly Route[];
  readonly hasHistory: boolean;
  /** Called again if it fails, because the cluster may not run yet. */
  readonly findAccess: () => Promise<Access>;
}

export type ApiServerDependencies = SessionDependencies;

interface RequestedPath {
  /** Without the path of the console. */
  readonly path: string;
  readonly query: string;
}

const MAX_BODY_BYTES = 2 ** 20;
/** Anybody can send a login, on each of many connections. */
const MAX_LOGIN_BYTES = 16 * 1024;
const BODY_TIMEOUT_MS = 10_000;
const HEADERS = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'cross-origin-resource-policy': 'same-origin',
} as const;

export class ApiServer {
  readonly #options: ApiServerOptions;
  readonly #dependencies: ApiServerDependencies;
  readonly #router: Router;
  readonly #logins: LoginRoutes;
  #access: Promise<Access> | undefined;
  #sessions: Sessions | undefined;
  /** For a cluster without a login. */
  #shared: UserConnection | undefined;
  #isClosed = false;

  constructor(options: ApiServerOptions, dependencies: ApiServerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#router = new Router(options.routes);
    this.#logins = new LoginRoutes(options, dependencies);
  }

  /** Throws a RequestError if this client may not use the console at all. */
  async checkClient(exchange: Exchange): Promise<Access> {
    const access = await this.#findAccess();
    if (!access.needsLogin) checkLocal(toGuardedRequest(exchange));
    return access;
  }

  /** Prefetches the cluster snapshot while the browser loads the page. With a login, `/api/session` does that. */
  prepare(access: Access): void {
    if (!access.needsLogin && !this.#isClosed)
      void this.#sharedConnection(access)
        .snapshots.read()
        .catch(() => undefined);
  }

  async handle(exchange: Exchange, target: RequestedPath): Promise<void> {
    try {
      checkOrigin(toGuardedRequest(exchange));
      const access = await this.checkClient(exchange);
      if (target.path === '/api/session') await this.#handleSession(access, exchange);
      else if (target.path === '/api/session/oidc') await this.#beginOidc(access, exchange);
      else await this.#handleRoute(access, exchange, target);
    } catch (error) {
      this.#sendError(exchange, error);
    }
  }

  /** The browser returns from the identity provider, so an error is a text for the user. */
  async handleCallback(exchange: Exchange, query: string): Promise<void> {
    const { response } = exchange;
    try {
      const access = await this.checkClient(exchange);
      await this.#logins.finishOidc(new URLSearchParams(query), response, this.#loginOf(access, exchange));
    } catch (error) {
      const known = errorResponse(error);
      if (known === undefined) throw error;
      const { message, remedy } = known.body.error;
      sendPlainText(response, known.status, `${message}\n${remedy ?? 'Open the console again to log in.'}`);
    }
  }

  #findAccess(): Promise<Access> {
    this.#access ??= this.#options.findAccess().catch((error: unknown) => {
      this.#access = undefined;
      throw error;
    });
    return this.#access;
  }

  async #handleSession(access: Access, exchange: Exchange): Promise<void> {
    const { request, response, sender } = exchange;
    const describe = async (token: string | undefined): Promise<Session> => {
      const use = { isChange: false, origin: sender };
      return this.#describeSession(
        access,
        access.needsLogin ? await this.#sessionsOf(access).find(token, use) : undefined,
      );
    };
    if (request.method === 'GET' || request.method === 'HEAD') {
      sendJson(response, await describe(this.#cookiesOf(exchange).get('session')));
      return;
    }
    const login = this.#loginOf(access, exchange);
    if (request.method === 'POST') {
      const body = objectIn(await readJson(request, this.#dependencies, MAX_LOGIN_BYTES));
      sendJson(response, await describe(await this.#logins.logIn(body, login)));
    } else if (request.method === 'DELETE') {
      const logoutUrl = await this.#logins.logOut(request.headers.origin!, login);
      sendJson(response, { ...(await describe(undefined)), logoutUrl });
    } else throw methodNotAllowed(response, ['GET', 'POST', 'DELETE']);
  }

  async #beginOidc(access: Access, exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    if (request.method !== 'POST') throw methodNotAllowed(response, ['POST']);
    const login = this.#loginOf(access, exchange);
    const body = objectIn(await readJson(request, this.#dependencies, MAX_LOGIN_BYTES));
    // `checkOrigin` has compared the origin with the host.
    const url = await this.#logins.beginOidc(body, request.headers.origin!, login);
    sendJson(response, { url } satisfies OidcLoginResponse);
  }

  #loginOf(access: Access, exchange: Exchange): LoginExchange {
    if (!access.needsLogin) throw new RequestError(404, 'NO_LOGIN', 'This console needs no login.');
    return { sessions: this.#sessionsOf(access), sender: exchange.sender, cookies: this.#cookiesOf(exchange) };
  }

  #cookiesOf({ request, response, sender }: Exchange): Cookies {
    return new Cookies(request, response, { basePath: this.#options.basePath ?? '', isSecure: sender.isSecure });
  }

  async #describeSession(access: Access, session: UserSession | undefined): Promise<Session> {
    const { bootstrapServers } = access.options;
    const bootstrap = typeof bootstrapServers === 'string' ? bootstrapServers : bootstrapServers.join(',');
    const { version, hasHistory } = this.#options;
    const connection = access.needsLogin ? session?.connection : this.#sharedConnection(access);
    const features = await connection?.guarded(() => connection.features());
    // Prefetch the lists that the page requests next. If that fails, the next request reports it.
    connection?.snapshots.read().catch(() => undefined);
    return {
      login: access.needsLogin ? (session === undefined ? 'required' : 'done') : 'none',
      user: session?.user ?? null,
      mechanisms: access.mechanisms,
      cluster: { id: connection?.cluster.clusterId ?? null, bootstrap },
      version,
      isReadOnly: this.#options.isReadOnly === true,
      hasOidc: access.tokens !== undefined,
      features: {
        ...(features ?? { transactions: false, users: false, acls: false, quotas: false }),
        history: connection !== undefined && hasHistory,
      },
    };
  }

  async #handleRoute(access: Access, exchange: Exchange, { path, query }: RequestedPath): Promise<void> {
    const { request, response } = exchange;
    const method = request.method === 'HEAD' ? 'GET' : (request.method ?? '');
    const found = this.#router.find(method, path);
    if ('allowed' in found) {
      if (found.allowed.length > 0) throw methodNotAllowed(response, found.allowed);
      throw new RequestError(404, 'NOT_FOUND', 'The API has no such route.');
    }
    const { route, params } = found;
    if (method !== 'GET' && this.#options.isReadOnly === true) {
      const remedy = 'Use the command line, or a console without sluice.console.read.only.';
      throw new RequestError(403, 'READ_ONLY', 'This console makes no changes.', remedy);
    }
    const connection = await this.#connectionOf(access, exchange, { isChange: method !== 'GET' });
    const { cluster, admin, snapshots } = connection;
    exchange.keepConnection();
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const { clock, logger } = this.#dependencies;
    const body = method === 'GET' || route.body === 'stream' ? undefined : await readJson(request, this.#dependencies);
    const apiRequest: ApiRequest = {
      params,
      body,
      stream: request,
      cluster,
      admin,
      snapshots,
      clock,
      logger,
      query: new URLSearchParams(query),
      signal: closed.signal,
    };
    const result = await connection
      .guarded(() => route.handle(apiRequest))
      .finally(() => {
        if (method !== 'GET') snapshots.changed();
      });
    if (result instanceof Download) await sendDownload(request, response, result);
    else if (result instanceof JsonText) sendText(response, 200, result.text);
    else sendJson(response, result ?? {});
  }

  async #connectionOf(
    access: Access,
    exchange: Exchange,
    { isChange }: { readonly isChange: boolean },
  ): Promise<UserConnection> {
    if (!access.needsLogin) return this.#sharedConnection(access);
    const token = this.#cookiesOf(exchange).get('session');
    const session = await this.#sessionsOf(access).find(token, { isChange, origin: exchange.sender });
    if (session !== undefined) return session.connection;
    throw new RequestError(401, 'LOGIN_REQUIRED', 'The session has ended.', 'Log in again.');
  }

  #sessionsOf(access: Access): Sessions {
    this.#checkOpen();
    this.#sessions ??= new Sessions(access, this.#dependencies);
    return this.#sessions;
  }

  #sharedConnection(access: Access): UserConnection {
    this.#checkOpen();
    this.#shared ??= new UserConnection(access, this.#dependencies);
    return this.#shared;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new RequestError(503, 'STOPPING', 'The console stops.');
  }

  #sendError(exchange: Exchange, error: unknown): void {
    const { request, response } = exchange;
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const isRefused = error instanceof SluiceError && error.code === 'AUTHENTICATION_FAILED';
    if (isRefused) this.#sessions?.end(this.#cookiesOf(exchange).get('session'));
    // The client has closed the connection before the end of its body.
    if (request.errored !== null && error === request.errored) return;
    const known = errorResponse(
      isRefused ? new RequestError(401, 'LOGIN_REQUIRED', error.message, 'Log in again.') : error,
    );
    if (known === undefined) {
      this.#dependencies.logger.error('A request to the console failed', {
        method: request.method,
        path: request.url?.split('?')[0],
        reason: error instanceof Error ? error.stack : messageOf(error),
      });
    }
    const failure = {
      code: 'UNEXPECTED',
      message: 'The request failed.',
      remedy: 'The log of the console has the reason.',
    };
    // A body that was not read would be taken for the next request.
    if (!request.complete) response.setHeader('connection', 'close');
    sendText(response, known?.status ?? 500, JSON.stringify(known?.body ?? { error: failure }));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#sessions?.close(), this.#shared?.close()]);
  }
}

function toGuardedRequest({ request: { method = '', headers, socket }, sender }: Exchange) {
  const forwardedFor = sender.proxy === 'none' ? undefined : (sender.address ?? '');
  return { method, headers, localAddress: socket.localAddress, forwardedFor };
}

function methodNotAllowed(response: ServerResponse, allowed: readonly string[]): RequestError {
  response.setHeader('allow', allowed.join(', '));
  return new RequestError(405, 'METHOD_NOT_ALLOWED', `This route has only ${allowed.join(', ')}.`);
}

async function readJson(
  request: IncomingMessage,
  { clock }: Pick<ClientDependencies, 'clock'>,
  maxBytes = MAX_BODY_BYTES,
): Promise<unknown> {
  if (!/^application\/json(;|$)/i.test(request.headers['content-type'] ?? '')) {
    throw new RequestError(415, 'WRONG_CONTENT_TYPE', 'The content type must be application/json.');
  }
  const tooLarge = new RequestError(413, 'BODY_TOO_LARGE', `The request is larger than ${maxBytes / 1024} KiB.`);
  if (Number(request.headers['content-length'] ?? 0) > maxBytes) throw tooLarge;
  const timer = clock.after(BODY_TIMEOUT_MS, () => request.socket.destroy(), { keepsProcessAlive: false });
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > maxBytes) throw tooLarge;
      chunks.push(chunk);
    }
  } finally {
    timer.cancel();
  }
  if (size === 0) return {};
  try {
    return JSON.parse(Buffer.concat(chunks).toString('utf8'));
  } catch {
    throw invalidRequest('the body is not valid JSON');
  }
}

function sendJson(response: ServerResponse, value: unknown): void {
  sendText(response, 200, JSON.stringify(value));
}

function sendText(response: ServerResponse, status: number, text: string): void {
  const body = Buffer.from(text);
  response.writeHead(status, {
    ...HEADERS,
    'content-type': 'application/json; charset=utf-8',
    'content-length': body.length,
  });
  response.end(body);
}

async function sendDownload(request: IncomingMessage, response: ServerResponse, download: Download): Promise<void> {
  const { contentType, chunks, fileName } = download;
  response.writeHead(200, {
    ...HEADERS,
    'content-type': contentType,
    ...(fileName === undefined ? {} : { 'content-disposition': disposition(fileName) }),
  });
  if (request.method === 'HEAD') {
    response.end();
    return;
  }
  // The browser learns that the search has begun.
  response.flushHeaders();
  for await (const chunk of chunks) {
    if (response.destroyed) return;
    if (!response.write(chunk)) await untilDrained(response);
  }
  response.end();
}

/** The name can have any character (RFC 6266). */
function disposition(fileName: string): string {
  const plain = fileName.replace(/[^\w.-]/g, '_');
  const encoded = encodeURIComponent(fileName).replace(/['()*]/g, (each) => `%${each.charCodeAt(0).toString(16)}`);
  return `attachment; filename="${plain}"; filename*=UTF-8''${encoded}`;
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
