import { formatEndpoint } from '../../common/base/endpoint.ts';
import { isLoopback } from '../../common/base/ip-address.ts';
import { hasNativeCrc32c } from '../../common/records/crc32c.ts';
import { authenticatesRemoteClients, missingClientAuthOptions, unauthenticatedListeners } from '../config/listeners.ts';
import { libc } from '../system/process/libc.ts';
import { httpAddress } from './http/http-address.ts';
import type { NodeContext } from './node-context.ts';

/** Logs that the broker has started, and what its operator should know about the configuration. */
export function logBrokerStart({ nodeId, logs, logger, config, staticConfig }: NodeContext): void {
  const sending = libc === undefined ? 'copying (koffi is not installed or does not support this system)' : 'sendfile';
  logger.info('Broker started', { brokerId: nodeId, clusterId: logs.clusterId, sending });
  if (!hasNativeCrc32c()) logger.warn('Checksums are slow, because the package @node-rs/crc32 cannot be loaded');
  const open = unauthenticatedListeners(config()).map(({ listener, host, port }) => {
    return `${listener}://${formatEndpoint({ host, port })}`;
  });
  if (open.length > 0) {
    const remedy = 'Let only trusted machines reach these ports, or secure them as docs/guides/security.md describes.';
    logger.warn('Other machines can use this broker without authentication', { listeners: open, remedy });
  }
  const isHttpExposed = !isLoopback(httpAddress(config())?.host ?? 'localhost');
  if (isHttpExposed && authenticatesRemoteClients(config()) && config().get('sluice.http.metrics.token') === null) {
    const remedy = 'Set sluice.http.metrics.token, and have Prometheus send it (docs/reference/metrics.md).';
    logger.warn('Other machines cannot scrape /metrics, because clients must authenticate and no token is set', {
      remedy,
    });
  }
  const missing = missingClientAuthOptions(config());
  if (missing.length > 0) {
    const remedy = `If their clients need a certificate too, set ${missing.join(' and ')}.`;
    logger.warn('ssl.client.auth does not apply to listeners with SASL', { remedy });
  }
  const ignored = staticConfig.withoutEffect().map(({ name, why }) => `${name}: ${why}`);
  if (ignored.length > 0) logger.warn('Some options have no effect', { options: ignored });
  for (const [variable, intended] of staticConfig.misspeltVariables) {
    logger.warn('Ignoring an unrecognized environment variable', { variable, didYouMean: intended });
  }
}
