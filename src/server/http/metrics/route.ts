/** `GET /metrics`, for Prometheus. */
import type { Clock } from '../../../common/base/clock.ts';
import { isLoopback } from '../../../common/base/ip-address.ts';
import { isSameSecret } from '../../../common/security/sasl/exchange.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { checkHost } from '../guards.ts';
import type { Exchange } from '../listener.ts';
import { RequestError } from '../request-error.ts';
import { Download, sendDownload } from '../responses.ts';
import type { HttpRoute } from '../routes.ts';
import { CONTENT_TYPES, type Family, SCRAPE, writeExposition } from './exposition.ts';

/** Scraping thousands of partitions takes CPU time away from clients. */
const MAX_CONCURRENT_SCRAPES = 2;
/** Without this timeout, a client that stops reading would block other scrapes. */
const MAX_SCRAPE_SEND_MS = 30_000;

export interface MetricsRouteOptions {
  readonly metricsToken?: string | undefined;
  /** Whether topic and group names are hidden from anonymous clients. Other machines then need the token. */
  readonly isPrivate: () => boolean;
  readonly clock: Clock;
}

export function metricsRoute(collect: () => Promise<Iterable<Family>>, options: MetricsRouteOptions): HttpRoute {
  const { clock } = options;
  let scrapes = 0;
  const scrape = async ({ request, response }: Exchange): Promise<void> => {
    const format = request.headers.accept?.includes('application/openmetrics-text') ? 'openmetrics' : 'prometheus';
    const chunks = oneInEachTurn(writeExposition(await collect(), format), clock);
    const timer = clock.after(MAX_SCRAPE_SEND_MS, () => response.destroy(), { keepsProcessAlive: false });
    await sendDownload(response, new Download(CONTENT_TYPES[format], chunks)).finally(() => timer.cancel());
  };
  const handle = async (exchange: Exchange): Promise<void> => {
    if (scrapes >= MAX_CONCURRENT_SCRAPES) throw new RequestError(503, 'BUSY', 'Other scrapes are still running.');
    scrapes++;
    await scrape(exchange).finally(() => scrapes--);
  };
  return { method: 'GET', path: '/metrics', admit: (exchange) => admitScrape(exchange, options), handle };
}

function admitScrape(exchange: Exchange, { metricsToken: token, isPrivate }: MetricsRouteOptions): void {
  const { request, response, sender, isLocalListener } = exchange;
  if (token !== undefined) {
    const given = /^bearer +(\S+)$/i.exec(request.headers.authorization ?? '')?.[1] ?? '';
    if (isSameSecret(given, token)) return;
    response.setHeader('www-authenticate', 'Bearer');
    const text = 'Metrics require an Authorization: Bearer header with the value of sluice.http.metrics.token.';
    throw new RequestError(401, 'LOGIN_REQUIRED', text);
  }
  if (isPrivate() && (!isLoopback(sender.peer) || sender.proxy !== 'none')) {
    throw new RequestError(
      403,
      'LOCAL_ONLY',
      'This node authenticates its clients, so other machines need a token for its metrics. Set sluice.http.metrics.token.',
    );
  }
  // A reverse proxy for the console must not accidentally expose the metrics.
  if (sender.proxy === 'trusted' || (sender.proxy === 'untrusted' && isLocalListener)) {
    throw new RequestError(
      403,
      'LOCAL_ONLY',
      'Accessing metrics through a proxy requires a token. Set sluice.http.metrics.token.',
    );
  }
  checkHost(exchange);
}

/** Yields to the event loop between chunks, so that client requests can run. */
async function* oneInEachTurn(chunks: Iterable<string>, clock: Clock): AsyncGenerator<string> {
  for (const chunk of chunks) {
    yield chunk;
    await TurnBudget.of(clock).next(SCRAPE);
  }
}
