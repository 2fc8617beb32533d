/** The web console: its pages, and the API that they use. */
import type { FileSystem } from '../base/file-system.ts';
import type { Access } from './api/access.ts';
import { ApiServer, type ApiServerDependencies } from './api/api-server.ts';
import { CALLBACK_PATH } from './api/login-routes.ts';
import { recordRoutes } from './api/records/routes.ts';
import { RequestError } from './api/request-error.ts';
import type { Route } from './api/route.ts';
import { brokerRoutes } from './api/views/brokers.ts';
import { clusterClientRoutes } from './api/views/clients.ts';
import { configRoutes } from './api/views/configs.ts';
import { groupRoutes } from './api/views/groups.ts';
import { problemRoutes } from './api/views/problems.ts';
import { quorumRoutes } from './api/views/quorum.ts';
import { reassignmentRoutes } from './api/views/reassignments.ts';
import { securityRoutes } from './api/views/security.ts';
import { topicRoutes } from './api/views/topics.ts';
import { transactionRoutes } from './api/views/transactions.ts';
import type { History } from './history/history.ts';
import { historyRoutes } from './history/routes.ts';
import { type Exchange, sendPlainText } from './http-server.ts';
import type { ConsoleSettings } from './http-settings.ts';
import { Pages } from './pages.ts';

export interface WebConsoleOptions extends ConsoleSettings {
  /** Version of the package. */
  readonly version: string;
  /** The directory with the built pages. */
  readonly pagesDirectory: string;
  /** Finds out how the console connects to the cluster, and whether its users have to log in. */
  readonly findAccess: () => Promise<Access>;
  /** Throughput and lag of the last 24 hours. */
  readonly history?: History | undefined;
  /** Routes that this console has instead of others with the same path. */
  readonly routes?: readonly Route[];
}

export interface WebConsoleDependencies extends ApiServerDependencies {
  readonly fileSystem: Pick<FileSystem, 'exists' | 'list' | 'readFile'>;
}

export const ROUTES: readonly Route[] = [
  ...brokerRoutes,
  ...topicRoutes,
  ...recordRoutes,
  ...groupRoutes,
  ...configRoutes,
  ...problemRoutes,
  ...quorumRoutes,
  ...reassignmentRoutes,
  ...transactionRoutes,
  ...securityRoutes,
  ...clusterClientRoutes,
];

export class WebConsole {
  readonly #api: ApiServer;
  readonly #pages: Pages;
  readonly #basePath: string;

  constructor(options: WebConsoleOptions, dependencies: WebConsoleDependencies) {
    const { pagesDirectory, history, routes = [], basePath = '' } = options;
    const all = [...routes, ...ROUTES, ...(history === undefined ? [] : historyRoutes(history))];
    this.#api = new ApiServer({ ...options, routes: all, hasHistory: history !== undefined }, dependencies);
    this.#pages = new Pages(pagesDirectory, basePath, dependencies.fileSystem);
    this.#basePath = basePath;
  }

  async handle(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    const [fullPath = '/', query = ''] = (request.url ?? '/').split(/\?(.*)/s, 2);
    if (!fullPath.startsWith(`${this.#basePath}/`)) {
      const location = `${this.#basePath}/`;
      const isEntry = fullPath === '/' || fullPath === this.#basePath;
      sendPlainText(response, isEntry ? 302 : 404, `The console is at ${location}`, isEntry ? { location } : {});
      return;
    }
    const path = fullPath.slice(this.#basePath.length);
    if (path.startsWith('/api/')) {
      await this.#api.handle(exchange, { path, query });
      return;
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      sendPlainText(response, 405, 'Only GET is possible here.', { allow: 'GET, HEAD' });
      return;
    }
    if (path === CALLBACK_PATH) {
      await this.#api.handleCallback(exchange, query);
      return;
    }
    // If the cluster does not respond, the page shows that.
    const refusal = await this.#api.checkClient(exchange).then(
      (access) => {
        // Prefetches the state of the cluster while the browser loads the page. That would delay a long list of groups.
        if (request.method === 'GET' && !path.startsWith('/assets/') && path !== '/groups') this.#api.prepare(access);
      },
      (error: unknown) => (error instanceof RequestError && error.status === 403 ? error : undefined),
    );
    if (refusal === undefined) this.#pages.send(request, response, path);
    else sendPlainText(response, refusal.status, `${refusal.message}\n${refusal.remedy ?? ''}`);
  }

  close(): Promise<void> {
    return this.#api.close();
  }
}
