/** Serves the metrics of a node. Nothing is measured for them before the first scrape. */
import type { Clock } from '../../../base/clock.ts';
import { metricsRoute } from '../../../http/metrics/route.ts';
import { RequestError } from '../../../http/request-error.ts';
import type { HttpRoute } from '../../../http/routes.ts';
import type { HttpSettings } from '../../../http/settings.ts';
import type { BrokerStatus } from '../broker-status.ts';
import { MetricsCollector } from './collect.ts';

export function nodeMetricsRoutes(
  context: HttpSettings & { readonly status: BrokerStatus; readonly clock: Clock },
): HttpRoute[] {
  const { status } = context;
  let collector: MetricsCollector | undefined;
  const collect = () => {
    if (status.services === undefined) throw new RequestError(503, 'STARTING', status.reason);
    collector ??= new MetricsCollector(status.services, status);
    return collector.collect();
  };
  return [{ ...metricsRoute(collect, context), close: () => collector?.close() }];
}
