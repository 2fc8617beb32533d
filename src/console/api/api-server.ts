/** Serves the API of the console over HTTP: checks requests, finds the user's connection, calls the route and sends the response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { ClientDependencies } from '../../client/dependencies.ts';
import type { Access } from './access.ts';
import type { Session } from './api-types.ts';
import { objectIn, optional, textIn } from './request-body.ts';
import { errorResponse, invalidRequest, RequestError } from './request-error.ts';
import { checkLocal, checkOrigin } from './request-guard.ts';
import { type ApiRequest, Download, JsonText, type Route } from './route.ts';
import { Router } from './router.ts';
import { Sessions, type UserSession } from './sessions.ts';
import { UserConnection } from './user-connection.ts';

export interface ApiServerOptions {
  /** Version of the package. */
  readonly version: string;
  readonly routes: readonly Route[];
  readonly hasHistory: boolean;
  /** Called again if it fails, because the cluster may not run yet. */
  readonly findAccess: () => Promise<Access>;
}

export interface ApiServerDependencies extends ClientDependencies {
  readonly logger: Logger;
}

const MAX_BODY_BYTES = 2 ** 20;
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
  #access: Promise<Access> | undefined;
  #sessions: Sessions | undefined;
  /** For a cluster without a login. */
  #shared: UserConnection | undefined;
  #isClosed = false;

  constructor(options: ApiServerOptions, dependencies: ApiServerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#router = new Router(options.routes);
  }

  /** Throws a RequestError if this client may not use the console at all. */
  async checkClient(request: IncomingMessage): Promise<Access> {
    const access = await this.#findAccess();
    if (!access.needsLogin) checkLocal(toGuardedRequest(request));
    return access;
  }

  /** Prefetches the cluster snapshot while the browser loads the page. With a login, `/api/session` does that. */
  prepare(access: Access): void {
    if (!access.needsLogin && !this.#isClosed)
      void this.#sharedConnection(access)
        .snapshots.read()
        .catch(() => undefined);
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      checkOrigin(toGuardedRequest(request));
      const access = await this.checkClient(request);
      const [path = '', query = ''] = (request.url ?? '').split(/\?(.*)/s, 2);
      if (path === '/api/session') await this.#handleSession(access, request, response);
      else await this.#handleRoute(access, { request, response, path, query });
    } catch (error) {
      this.#sendError(request, response, error);
    }
  }

  #findAccess(): Promise<Access> {
    this.#access ??= this.#options.findAccess().catch((error: unknown) => {
      this.#access = undefined;
      throw error;
    });
    return this.#access;
  }

  async #handleSession(access: Access, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const cookie = cookieName(request);
    const token = cookieIn(request, cookie);
    if (request.method === 'GET' || request.method === 'HEAD') {
      const session = access.needsLogin ? this.#sessionsOf(access).find(token) : undefined;
      sendJson(response, await this.#describeSession(access, session));
      return;
    }
    if (!access.needsLogin) throw new RequestError(404, 'NO_LOGIN', 'This console needs no login.');
    const sessions = this.#sessionsOf(access);
    if (request.method === 'POST') {
      const body = objectIn(await readJson(request, this.#dependencies));
      const login = { user: textIn(body, 'user'), password: textIn(body, 'password') };
      const mechanism = optional(textIn, body, 'mechanism');
      const address = request.socket.remoteAddress ?? '';
      const started = await sessions.logIn({ ...login, ...(mechanism === undefined ? {} : { mechanism }) }, address);
      sessions.end(token);
      response.setHeader('set-cookie', sessionCookie(request, `${cookie}=${started}`));
      sendJson(response, await this.#describeSession(access, sessions.find(started)));
    } else if (request.method === 'DELETE') {
      sessions.end(token);
      response.setHeader('set-cookie', sessionCookie(request, `${cookie}=; Max-Age=0`));
      sendJson(response, await this.#describeSession(access, undefined));
    } else throw methodNotAllowed(response, ['GET', 'POST', 'DELETE']);
  }

  async #describeSession(access: Access, session: UserSession | undefined): Promise<Session> {
    const { bootstrapServers } = access.options;
    const bootstrap = typeof bootstrapServers === 'string' ? bootstrapServers : bootstrapServers.join(',');
    const { version, hasHistory } = this.#options;
    const connection = access.needsLogin ? session?.connection : this.#sharedConnection(access);
    const features = await connection?.features();
    // Prefetch the lists that the page requests next. If that fails, the next request reports it.
    connection?.snapshots.read().catch(() => undefined);
    return {
      login: access.needsLogin ? (session === undefined ? 'required' : 'done') : 'none',
      user: session?.user ?? null,
      mechanisms: access.mechanisms,
      cluster: { id: connection?.cluster.clusterId ?? null, bootstrap },
      version,
      features: {
        ...(features ?? { transactions: false, users: false, acls: false, quotas: false }),
        history: connection !== undefined && hasHistory,
      },
    };
  }

  async #handleRoute(
    access: Access,
    exchange: {
      readonly request: IncomingMessage;
      readonly response: ServerResponse;
      readonly path: string;
      readonly query: string;
    },
  ): Promise<void> {
    const { request, response, path, query } = exchange;
    const method = request.method === 'HEAD' ? 'GET' : (request.method ?? '');
    const found = this.#router.find(method, path);
    if ('allowed' in found) {
      if (found.allowed.length > 0) throw methodNotAllowed(response, found.allowed);
      throw new RequestError(404, 'NOT_FOUND', 'The API has no such route.');
    }
    const { route, params } = found;
    const { cluster, admin, snapshots } = await this.#connectionOf(access, request, { isChange: method !== 'GET' });
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const { clock, logger } = this.#dependencies;
    const body = method === 'GET' || route.body === 'stream' ? undefined : await readJson(request, this.#dependencies);
    const apiRequest: ApiRequest = {
      ...{ params, body, stream: request, cluster, admin, snapshots, clock, logger },
      query: new URLSearchParams(query),
      signal: closed.signal,
    };
    const result = await route.handle(apiRequest).finally(() => {
      if (method !== 'GET') snapshots.changed();
    });
    if (result instanceof Download) await sendDownload(request, response, result);
    else if (result instanceof JsonText) sendText(response, 200, result.text);
    else sendJson(response, result ?? {});
  }

  async #connectionOf(
    access: Access,
    request: IncomingMessage,
    use: { readonly isChange: boolean },
  ): Promise<UserConnection> {
    if (!access.needsLogin) return this.#sharedConnection(access);
    const session = await this.#sessionsOf(access).findValid(cookieIn(request, cookieName(request)), use);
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
    this.#shared ??= new UserConnection(access.options, this.#dependencies);
    return this.#shared;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new RequestError(503, 'STOPPING', 'The console stops.');
  }

  #sendError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const isRefused = error instanceof SluiceError && error.code === 'AUTHENTICATION_FAILED';
    if (isRefused) this.#sessions?.end(cookieIn(request, cookieName(request)));
    const known = errorResponse(
      isRefused ? new RequestError(401, 'LOGIN_REQUIRED', error.message, 'Log in again.') : error,
    );
    if (known === undefined) {
      this.#dependencies.logger.error('A request to the console failed', {
        ...{ method: request.method, path: request.url?.split('?')[0] },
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

function toGuardedRequest({ method = '', headers, socket }: IncomingMessage) {
  return { method, headers, localAddress: socket.localAddress };
}

function methodNotAllowed(response: ServerResponse, allowed: readonly string[]): RequestError {
  response.setHeader('allow', allowed.join(', '));
  return new RequestError(405, 'METHOD_NOT_ALLOWED', `This route has only ${allowed.join(', ')}.`);
}

/** Browsers send a cookie to all ports of a host, and each broker on this machine has its own console. */
function cookieName({ headers }: IncomingMessage): string {
  return `sluice-session-${/:(\d+)$/.exec(headers.host ?? '')?.[1] ?? 'default'}`;
}

function cookieIn({ headers }: IncomingMessage, name: string): string | undefined {
  const pairs = (headers.cookie ?? '').split(';').map((pair) => pair.trim());
  return pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1) || undefined;
}

function sessionCookie({ headers }: IncomingMessage, pair: string): string {
  const isSecure = headers['x-forwarded-proto'] === 'https';
  return `${pair}; Path=/; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
}

async function readJson(request: IncomingMessage, { clock }: Pick<ClientDependencies, 'clock'>): Promise<unknown> {
  if (!/^application\/json(;|$)/i.test(request.headers['content-type'] ?? '')) {
    throw new RequestError(415, 'WRONG_CONTENT_TYPE', 'The content type must be application/json.');
  }
  const tooLarge = new RequestError(413, 'BODY_TOO_LARGE', 'The request is larger than 1 MiB.');
  if (Number(request.headers['content-length'] ?? 0) > MAX_BODY_BYTES) throw tooLarge;
  const timer = clock.after(BODY_TIMEOUT_MS, () => request.destroy(), { keepsProcessAlive: false });
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > MAX_BODY_BYTES) throw tooLarge;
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
