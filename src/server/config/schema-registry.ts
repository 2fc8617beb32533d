/** Determines where the schema registry listens, and which listener's security settings it uses. */
import { formatEndpoint } from '../../common/base/endpoint.ts';
import { isLoopback } from '../../common/base/ip-address.ts';
import type { BrokerConfig } from './broker-config.ts';
import {
  brokerListeners,
  type Endpoint,
  interBrokerListener,
  requiresAuthentication,
  usesSasl,
  usesTls,
} from './listeners.ts';

const ADDRESS = 'sluice.schema.registry.listener';
const SECURITY_LISTENER = 'sluice.schema.registry.security.listener.name';
const CLEARTEXT = 'sluice.schema.registry.cleartext.login.enable';

/** Undefined if this node opens no port for the registry. */
export function registryAddress(config: BrokerConfig): { readonly host: string; readonly port: number } | undefined {
  if (!config.get('sluice.schema.registry.enable') || !config.get('process.roles').includes('broker')) return undefined;
  const text = config.get(ADDRESS);
  if (text === 'none') return undefined;
  const colon = text.lastIndexOf(':');
  return { host: text.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(text.slice(colon + 1)) };
}

/**
 * The listener whose TLS and authentication settings the registry uses. An unauthenticated listener is chosen over an
 * authenticated one only if it is configured explicitly. Undefined if the configuration is invalid.
 */
export function registrySecurityListener(config: BrokerConfig): Endpoint | undefined {
  const listeners = brokerListeners(config);
  if (!listeners.ok) return undefined;
  const name = config.get(SECURITY_LISTENER)?.toUpperCase();
  if (name !== undefined) return listeners.endpoints.find(({ listener }) => listener === name);
  const secured = listeners.endpoints.filter((endpoint) => requiresAuthentication(config, endpoint));
  const candidates = secured.length > 0 ? secured : listeners.endpoints;
  // The inter-broker listener often has credentials only for the brokers.
  return candidates.find(({ listener }) => listener !== interBrokerListener(config)) ?? candidates[0];
}

/** Returns one line per violated rule. */
export function registryViolations(config: BrokerConfig): string[] {
  const address = registryAddress(config);
  const listeners = brokerListeners(config);
  if (address === undefined || !listeners.ok) return [];
  const endpoint = registrySecurityListener(config);
  if (endpoint === undefined) {
    const names = listeners.endpoints.map(({ listener }) => listener).join(', ');
    return [`${SECURITY_LISTENER}=${config.get(SECURITY_LISTENER)}: not a listener for clients; allowed: ${names}`];
  }
  const hasTls = usesTls(endpoint.protocol) || config.get('sluice.http.ssl.keystore.location') !== null;
  if (!usesSasl(endpoint.protocol) || hasTls || isLoopback(address.host) || config.get(CLEARTEXT)) return [];
  return [
    `${ADDRESS}=${formatEndpoint(address)}: refused because passwords and tokens would cross the network in clear text. Enable TLS on the listener ${endpoint.listener}, or set sluice.http.ssl.keystore.location, or ${CLEARTEXT}=true.`,
  ];
}
