/** The web console: its pages, and the API that they use. */

import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { Exchange } from '../../server/http/listener.ts';
import { CALLBACK_PATH, type LoginOptions, Logins } from '../../server/http/login/logins.ts';
import type { SessionDependencies } from '../../server/http/login/sessions.ts';
import { RequestError, requestErrorOf } from '../../server/http/request-error.ts';
import { sendPlainText } from '../../server/http/responses.ts';
import { type HttpRoute, serveRoutes } from '../../server/http/routes.ts';
import { ApiServer } from './api/api-server.ts';
import { ConsoleConnection } from './api/console-connection.ts';
import { pictureRoutes } from './api/picture/routes.ts';
import { withExportOutcomes } from './api/records/export-outcomes.ts';
import { recordRoutes } from './api/records/routes.ts';
import type { Route } from './api/route.ts';
import { schemaRoutes } from './api/schemas/routes.ts';
import { SchemaProcesses } from './api/schemas/schema-processes.ts';
import type { SchemaSources } from './api/schemas/user-schemas.ts';
import { brokerRoutes } from './api/views/brokers.ts';
import { clusterClientRoutes } from './api/views/clients.ts';
import { configRoutes } from './api/views/configs.ts';
import { drainRoutes } from './api/views/drain.ts';
import { groupRoutes } from './api/views/groups.ts';
import { jobRoutes } from './api/views/jobs.ts';
import { manualRoutes } from './api/views/manual.ts';
import { mirrorRoutes } from './api/views/mirrors.ts';
import { problemRoutes } from './api/views/problems.ts';
import { queueRoutes } from './api/views/queues.ts';
import { reassignmentRoutes } from './api/views/reassignments.ts';
import { securityRoutes } from './api/views/security.ts';
import { topicRoutes } from './api/views/topics.ts';
import { transactionRoutes } from './api/views/transactions.ts';
import { visibilityRoutes } from './api/views/visibility.ts';
import type { HistoryReader } from './history/history.ts';
import { historyRoutes } from './history/routes.ts';
import { Pages } from './pages.ts';

export interface WebConsoleOptions extends LoginOptions {
  /** Version of the package. */
  readonly version: string;
  /** The directory with the built pages. */
  readonly pagesDirectory: string;
  /** The directory with the manual, to which findings link. */
  readonly manualDirectory: string;
  /** Throughput and lag of the last 24 hours. */
  readonly history?: HistoryReader | undefined;
  /** Default: the registry of the cluster, if it has one. */
  readonly schemaSources?: SchemaSources | undefined;
  /** Routes that override the default routes with the same path. */
  readonly routes?: readonly Route[];
}

export interface WebConsoleDependencies extends SessionDependencies {
  readonly fileSystem: Pick<FileSystem, 'exists' | 'list' | 'readFile'>;
}

export const ROUTES: readonly Route[] = [
  ...brokerRoutes,
  ...topicRoutes,
  ...pictureRoutes,
  ...withExportOutcomes(recordRoutes),
  ...schemaRoutes,
  ...groupRoutes,
  ...queueRoutes,
  ...jobRoutes,
  ...configRoutes,
  ...problemRoutes,
  ...reassignmentRoutes,
  ...drainRoutes,
  ...mirrorRoutes,
  ...transactionRoutes,
  ...securityRoutes,
  ...visibilityRoutes,
  ...clusterClientRoutes,
];

export class WebConsole {
  readonly #logins: Logins<ConsoleConnection>;
  readonly #processes: SchemaProcesses;
  readonly #pages: Pages;
  readonly #basePath: string;
  readonly #routes: readonly HttpRoute[];

  constructor(options: WebConsoleOptions, dependencies: WebConsoleDependencies) {
    const { pagesDirectory, history, routes = [], basePath = '' } = options;
    const logins = new Logins(options, ConsoleConnection, dependencies);
    const manual = manualRoutes(options.manualDirectory, dependencies.fileSystem);
    const all = [...routes, ...ROUTES, ...manual, ...(history === undefined ? [] : historyRoutes(history))];
    const processes = new SchemaProcesses(dependencies.clock);
    const api = new ApiServer(
      { ...options, routes: all, hasHistory: history !== undefined, logins, processes },
      dependencies,
    );
    this.#logins = logins;
    this.#processes = processes;
    this.#pages = new Pages(pagesDirectory, basePath, dependencies.fileSystem);
    this.#basePath = basePath;
    const table: HttpRoute[] = [
      { method: '*', path: `${basePath}/api/*`, handle: (exchange) => api.handle(exchange) },
      { method: 'GET', path: `${basePath}${CALLBACK_PATH}`, handle: (exchange) => this.#finishLogin(exchange) },
      { method: 'GET', path: `${basePath}/*`, handle: (exchange) => this.#sendPage(exchange) },
    ];
    if (basePath !== '') table.push({ method: '*', path: '/*', handle: (exchange) => this.#redirect(exchange) });
    // Skip the default host check. The routes call `checkClient` instead, because a console with authentication accepts
    // any host name.
    this.#routes = table.map((route) => ({ ...route, admit: () => undefined }));
  }

  handle(exchange: Exchange): Promise<void> {
    return serveRoutes(this.#routes, exchange);
  }

  async close(): Promise<void> {
    await Promise.all([this.#logins.close(), this.#processes.close()]);
  }

  async #finishLogin(exchange: Exchange): Promise<void> {
    await this.#logins.finishOidc(exchange).catch((error: unknown) => {
      const known = requestErrorOf(error);
      if (known === undefined) throw error;
      throw new RequestError(
        known.status,
        known.code,
        known.message,
        known.remedy ?? 'Open the console again to log in.',
      );
    });
  }

  async #sendPage(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    const path = exchange.path.slice(this.#basePath.length);
    const access = await this.#logins.checkClient(exchange).catch((error: unknown) => {
      // If the cluster does not respond, the page shows that.
      if (error instanceof RequestError && error.status === 403) throw error;
    });
    // Prefetch the cluster state while the browser loads the page, except on the groups page, where it would delay a
    // long list. If a login is required, `/api/session` prefetches instead.
    if (
      access?.needsLogin === false &&
      request.method === 'GET' &&
      !path.startsWith('/assets/') &&
      path !== '/groups'
    ) {
      this.#logins
        .sessionOf(exchange, { isChange: false })
        .then((session) => session?.connection.snapshots.read())
        .catch(() => undefined);
    }
    this.#pages.send(request, response, path);
  }

  #redirect({ response, path }: Exchange): void {
    const location = `${this.#basePath}/`;
    const isEntry = path === '/' || path === this.#basePath;
    if (isEntry) response.setHeader('location', location);
    sendPlainText(response, isEntry ? 302 : 404, `The console is at ${location}`);
  }
}
