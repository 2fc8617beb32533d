/**
 * The console's HTTP API: validates each request, finds the user's cluster connection, calls the route handler and
 * sends the response.
 */
import { registryAddresses } from '../../../client/schemas/registry-options.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { percentDecoded } from '../../../common/base/text/percent-decoded.ts';
import { checkOrigin } from '../../../server/http/guards.ts';
import type { Exchange } from '../../../server/http/listener.ts';
import type { Logins } from '../../../server/http/login/logins.ts';
import type { SessionDependencies, UserSession } from '../../../server/http/login/sessions.ts';
import { RequestError, requestErrorOf } from '../../../server/http/request-error.ts';
import { Download, sendDownload, sendJson } from '../../../server/http/responses.ts';
import { findRoute, type Params, type RoutePattern } from '../../../server/http/router.ts';
import type { ConsoleSettings } from '../../../server/http/settings.ts';
import { readJson } from '../../../server/http/validation.ts';
import type { ErrorResponse, OidcLoginResponse, Session } from './api-types.ts';
import type { ConsoleConnection } from './console-connection.ts';
import { namingPermission } from './missing-permission.ts';
import { planRoutesOf, withPreviewCheck } from './plan-routes.ts';
import { ResponseTiming } from './response-timing.ts';
import type { Route } from './route.ts';
import type { SchemaProcesses } from './schemas/schema-processes.ts';
import type { SchemaSources } from './schemas/user-schemas.ts';
import { SHOWN_USER, UNATTENDED } from './session-headers.ts';

export interface ApiServerOptions extends ConsoleSettings {
  /** Version of the package. */
  readonly version: string;
  readonly routes: readonly Route[];
  readonly hasHistory: boolean;
  readonly schemaSources?: SchemaSources | undefined;
  readonly processes: SchemaProcesses;
  readonly logins: Logins<ConsoleConnection>;
}

interface JsonRoute extends RoutePattern {
  readonly handle: (exchange: Exchange, params: Params) => Promise<unknown>;
}

const UNEXPECTED = new RequestError(500, 'UNEXPECTED', 'The request failed.', 'See the console log for details.');

export class ApiServer {
  readonly #options: ApiServerOptions;
  readonly #dependencies: SessionDependencies;
  readonly #routes: readonly JsonRoute[];

  constructor(options: ApiServerOptions, dependencies: SessionDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    const ofUsers = [...options.routes.map(withPreviewCheck), ...planRoutesOf(options.routes)].map(
      (route): JsonRoute => {
        return { ...route, handle: (exchange, params) => this.#call(route, exchange, params) };
      },
    );
    this.#routes = [...this.#sessionRoutes(), ...ofUsers];
  }

  async handle(exchange: Exchange): Promise<void> {
    const { request, response, path } = exchange;
    const { logins, basePath = '' } = this.#options;
    try {
      checkOrigin(exchange);
      await logins.checkClient(exchange);
      const { ofPath, route, params } = findRoute(this.#routes, request.method, path.slice(basePath.length));
      if (ofPath.length === 0) throw new RequestError(404, 'NOT_FOUND', 'No such API route.');
      if (route === undefined) {
        const allowed = ofPath.map(({ method }) => method).join(', ');
        response.setHeader('allow', allowed);
        throw new RequestError(405, 'METHOD_NOT_ALLOWED', `This route only supports ${allowed}.`);
      }
      const result = await route.handle(exchange, params);
      if (result instanceof Download) await sendDownload(response, result);
      else sendJson(response, 200, result === undefined ? {} : result);
    } catch (error) {
      if (response.headersSent) response.destroy();
      else this.#sendError(exchange, logins.onFailure(exchange, error));
    }
  }

  #sessionRoutes(): JsonRoute[] {
    const { logins } = this.#options;
    const describe = async (exchange: Exchange): Promise<Session> => {
      const session = await this.#sessionOf(exchange, { isChange: false });
      const ended = session === undefined ? logins.whyEnded(exchange) : undefined;
      return { ...(await this.#describe(exchange, session)), ended };
    };
    const logIn = async (exchange: Exchange) => this.#describe(exchange, await logins.logIn(exchange));
    const logOut = async (exchange: Exchange) => {
      const logoutUrl = await logins.logOut(exchange);
      return { ...(await this.#describe(exchange, undefined)), logoutUrl };
    };
    const beginOidc = async (exchange: Exchange): Promise<OidcLoginResponse> => ({
      url: await logins.beginOidc(exchange),
    });
    return [
      { method: 'GET', path: '/api/session', handle: describe },
      { method: 'POST', path: '/api/session', handle: logIn },
      { method: 'DELETE', path: '/api/session', handle: logOut },
      { method: 'POST', path: '/api/session/oidc', handle: beginOidc },
    ];
  }

  #sessionOf(
    exchange: Exchange,
    { isChange }: { readonly isChange: boolean },
  ): Promise<UserSession<ConsoleConnection> | undefined> {
    const { logins, isReadOnly } = this.#options;
    // A read-only console may be a wall display, which nobody touches.
    const isUnattended = isReadOnly !== true && UNATTENDED in exchange.request.headers;
    return logins.sessionOf(exchange, { isChange, isUnattended });
  }

  async #describe(exchange: Exchange, session: UserSession<ConsoleConnection> | undefined): Promise<Session> {
    const { version, hasHistory, logins } = this.#options;
    const access = await logins.checkClient(exchange);
    const { bootstrapServers, tls, sasl } = access.options;
    const isSecured = access.needsLogin || Boolean(tls) || sasl !== undefined;
    const bootstrap = typeof bootstrapServers === 'string' ? bootstrapServers : bootstrapServers.join(',');
    const connection = session?.connection;
    const registry = this.#options.schemaSources?.registry;
    const features = await connection?.guarded(() => connection.features());
    // Prefetch the lists that the page requests next. If that fails, the next request reports it.
    connection?.snapshots.read().catch(() => undefined);
    return {
      login: access.needsLogin ? (session === undefined ? 'required' : 'done') : 'none',
      user: session?.user ?? null,
      mechanisms: access.mechanisms,
      cluster: { id: connection?.cluster.clusterId ?? null, bootstrap, isSecured },
      registry:
        connection &&
        registry &&
        registryAddresses(registry)
          .map(({ url }) => url)
          .join(),
      version,
      isReadOnly: this.#options.isReadOnly === true,
      hasOidc: access.tokens !== undefined,
      features: {
        ...(features ?? { transactions: false, users: false, acls: false, quotas: false }),
        history: connection !== undefined && hasHistory,
      },
    };
  }

  async #call(route: Route, exchange: Exchange, params: Params): Promise<unknown> {
    const { request: stream, response, query } = exchange;
    const { clock, logger } = this.#dependencies;
    const isChange = route.method !== 'GET';
    if (isChange && this.#options.isReadOnly === true) {
      const remedy = 'Use the command line, or a console without sluice.console.read.only.';
      throw new RequestError(403, 'READ_ONLY', 'This console is read-only.', remedy);
    }
    const { schemaSources: sources = {}, processes } = this.#options;
    const session = await this.#sessionOf(exchange, { isChange });
    if (session === undefined)
      throw new RequestError(401, 'LOGIN_REQUIRED', 'Your session has expired.', 'Log in again.');
    const { connection, user } = session;
    checkShownUser(exchange, user);
    const { cluster, admin, snapshots } = connection;
    const schemas = connection.schemas({ sources, processes, hasLoggedIn: user !== null });
    exchange.keepConnection();
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const body = isChange && route.body !== 'stream' ? await readJson(stream, clock) : undefined;
    const timing = new ResponseTiming(clock);
    const request = {
      params,
      query,
      body,
      stream,
      cluster,
      admin,
      snapshots: timing.watch(snapshots),
      noteReadAt: timing.noteReadAt,
      schemas,
      clock,
      logger,
      signal: closed.signal,
    };
    return connection
      .guarded(() => route.handle(request))
      .catch((error: unknown) => Promise.reject(route.method === 'GET' ? namingPermission(error, route.needs) : error))
      .finally(() => {
        response.setHeader('server-timing', timing.header);
        if (isChange && route.plan !== 'changes nothing') snapshots.changed();
      });
  }

  #sendError({ request, response, path }: Exchange, error: unknown): void {
    // The client disconnected before it finished sending the body.
    if (request.errored !== null && error === request.errored) return;
    const known = requestErrorOf(error);
    if (known === undefined) {
      const reason = error instanceof Error ? error.stack : messageOf(error);
      this.#dependencies.logger.error('Console request failed', { method: request.method, path, reason });
    }
    // Close the connection, or the unread body would be parsed as the next request.
    if (!request.complete) response.setHeader('connection', 'close');
    const { status, code, message, remedy } = known ?? UNEXPECTED;
    sendJson(response, status, { error: { code, message, remedy } } satisfies ErrorResponse);
  }
}

/** After a 401, the page reloads its session and shows the current user. */
function checkShownUser({ request, query }: Exchange, user: string | null): void {
  const header = request.headers[SHOWN_USER];
  const shown = header === undefined ? query.get(SHOWN_USER) : percentDecoded(String(header));
  if (shown === null || shown === user) return;
  throw new RequestError(401, 'USER_CHANGED', 'Another user has logged in in this browser.', 'Reload the page.');
}
