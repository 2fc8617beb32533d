/**
 * Remembers how exports ended. The browser saves an export without involving the page, so the page gives each export an
 * ID and asks for its outcome here.
 */
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { invalidRequest, requestErrorOf } from '../../../../server/http/request-error.ts';
import { Download } from '../../../../server/http/responses.ts';
import type { FilterFailures } from '../../../inspect/search/filter-failures.ts';
import type { ApiRequest, Route } from '../route.ts';
import type { ExportOutcome } from './export-types.ts';

const MAX_OUTCOMES = 50;
const INTERRUPTED = {
  code: 'INTERRUPTED',
  message: 'The download was canceled, or lost its connection.',
  remedy: null,
};
const UNEXPECTED = { code: 'UNEXPECTED', message: 'An unexpected error occurred.', remedy: 'See the console log.' };

/** The chunks of an export. They return the records on which its filter could not be evaluated. */
export type ExportedLines = AsyncGenerator<string, FilterFailures | undefined, void>;

/** By connection, so that users do not see each other's errors. */
const outcomes = new WeakMap<Cluster, Map<string, ExportOutcome>>();

/** Tracks the export route among `routes`, and adds the route that reports outcomes. */
export function withExportOutcomes(routes: readonly Route[]): Route[] {
  const tracked = (route: Route): Route =>
    route.path.endsWith('/export') ? { ...route, handle: (request) => trackExport(request, route.handle) } : route;
  return [...routes.map(tracked), { method: 'GET', path: '/api/exports/:id', handle: exportOutcome }];
}

async function exportOutcome({ cluster, params }: ApiRequest): Promise<ExportOutcome> {
  return outcomes.get(cluster)?.get(params['id']!) ?? { state: 'unknown' };
}

/** Records the outcome if the request has an `id`. */
async function trackExport(request: ApiRequest, handle: Route['handle']): Promise<unknown> {
  const { cluster, query, signal, logger } = request;
  const id = query.get('id');
  if (id === null) return handle(request);
  if (!/^[\w-]{1,64}$/.test(id)) throw invalidRequest('id must be 1 to 64 letters, digits, hyphens or underscores');
  const byId = outcomes.get(cluster) ?? new Map<string, ExportOutcome>();
  outcomes.set(cluster, byId.set(id, { state: 'running' }));
  if (byId.size > MAX_OUTCOMES) byId.delete(byId.keys().next().value!);
  const finish = (outcome: ExportOutcome): void => {
    if (byId.get(id)?.state === 'running') byId.set(id, outcome);
  };
  const fail = (error: unknown): never => {
    const known = signal.aborted ? INTERRUPTED : requestErrorOf(error);
    if (known === undefined) logger.error('Export failed', { reason: String(error) });
    const { code, message, remedy } = known ?? UNEXPECTED;
    finish({ state: 'failed', error: { code, message, remedy } });
    throw error;
  };
  const { contentType, chunks, fileName } = (await handle(request).catch(fail)) as Download;
  async function* tracked(): AsyncGenerator<string | Buffer, void, void> {
    try {
      finish({ state: 'done', filterFailures: yield* chunks as ExportedLines });
    } catch (error) {
      fail(error);
    } finally {
      finish({ state: 'failed', error: INTERRUPTED });
    }
  }
  return new Download(contentType, tracked(), fileName);
}
