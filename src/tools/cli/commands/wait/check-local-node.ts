/**
 * A container's health check. It needs no credentials and avoids the advertised addresses, which are meant for external
 * clients.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Endpoint } from '../../../../client/base/bootstrap.ts';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { sharedHttpClient } from '../../../../common/base/http-client/http-client.ts';
import { endpointsOf } from '../../../../server/broker/served-endpoints.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import { isWildcard, parseListeners } from '../../../../server/config/listeners.ts';
import { httpAddress } from '../../../../server/node/http/http-address.ts';

const MAX_RESPONSE_BYTES = 2 ** 20;

/** Rejects with a retriable SluiceError unless the node is ready. Without an HTTP listener, open ports are enough. */
export async function checkLocalNode(config: BrokerConfig, signal: AbortSignal): Promise<void> {
  const address = httpAddress(config);
  try {
    if (address !== undefined && address.port !== 0) return await askIfReady(config, address, signal);
    for (const endpoint of endpointsOf(parseListeners(config))) {
      const socket = connect({ ...reachable(endpoint), signal });
      await once(socket, 'connect').finally(() => socket.destroy());
    }
  } catch (cause) {
    if (cause instanceof SluiceError) throw cause;
    throw new SluiceError('BROKER_UNREACHABLE', `the node does not respond: ${messageOf(cause)}`, { retriable: true });
  }
}

async function askIfReady(config: BrokerConfig, address: Endpoint, signal: AbortSignal): Promise<void> {
  const scheme = config.get('sluice.http.ssl.keystore.location') === null ? 'http' : 'https';
  const url = new URL(`${scheme}://${formatEndpoint(reachable(address))}/health/ready`);
  // Skip verification: the certificate is issued for the external name, and the request carries no secrets and stays
  // inside the container.
  const request = { url, method: 'GET', tls: { rejectUnauthorized: false }, isDirect: true, signal };
  const { status, text } = await sharedHttpClient.send({ ...request, maxTextBytes: MAX_RESPONSE_BYTES });
  if (status !== 200) throw new SluiceError('NOT_READY', text.trim(), { retriable: true });
}

export function reachable({ host, port }: Endpoint): Endpoint {
  return { host: isWildcard(host) ? 'localhost' : host, port };
}
