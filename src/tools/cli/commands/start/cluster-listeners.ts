/**
 * Derives the listeners of the additional brokers in `sluice start --brokers` from those of the first broker, with
 * shifted ports.
 */
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import type { BrokerConfig } from '../../../../server/config/broker-config.ts';
import {
  advertisedControllerListeners,
  advertisedListeners,
  brokerListeners,
  type Endpoint,
  interBrokerListener,
  type ListenersResult,
  parseListeners,
} from '../../../../server/config/listeners.ts';
import { registryAddress } from '../../../../server/config/schema-registry.ts';
import { httpAddress } from '../../../../server/node/http/http-address.ts';

/**
 * Returns `listeners`, and `advertised.listeners` if the first broker has them. `distance` is added to each port, except to 0, which
 * chooses a free one.
 */
export function listenerOptions(config: BrokerConfig, distance: number): string[] {
  const listeners = endpointsIn(brokerListeners(config));
  const moved = (endpoints: readonly Endpoint[]): string =>
    endpoints
      .map(({ listener, host, port }) => {
        return `${listener}://${formatEndpoint({ host, port: port === 0 ? 0 : port + distance })}`;
      })
      .join(',');
  const options = [`listeners=${moved(listeners)}`];
  if (config.get('advertised.listeners') === null) return options;
  return [...options, `advertised.listeners=${moved(endpointsIn(advertisedListeners(config, '')))}`];
}

/**
 * Each broker needs its own HTTP address. The default address is derived from the broker's port, so only a configured
 * one is shifted.
 */
export function httpListenerOptions(config: BrokerConfig, distance: number): string[] {
  const address = httpAddress(config);
  if (address === undefined || !address.isConfigured) return [];
  const { host, port } = address;
  return [`sluice.http.listener=${formatEndpoint({ host, port: port === 0 ? 0 : port + distance })}`];
}

/** Like `httpListenerOptions`, but skips the ports in `taken`. */
export function registryListenerOptions(
  config: BrokerConfig,
  distance: number,
  taken: readonly number[] = [],
): string[] {
  const address = registryAddress(config);
  if (address === undefined || address.port === 0) return [];
  let { port } = address;
  for (let left = distance; left > 0;) if (!taken.includes(++port)) left--;
  return [`sluice.schema.registry.listener=${formatEndpoint({ host: address.host, port })}`];
}

/** The ports of the HTTP listeners of `count` brokers whose other ports are `distance` apart. */
export function httpPorts(config: BrokerConfig, count: number, distance: number): number[] {
  const address = httpAddress(config);
  if (address === undefined) return [];
  return Array.from({ length: count }, (_, index) => address.port + index * (address.isConfigured ? 1 : distance));
}

/** The smallest multiple of `step` that gives `count` brokers distinct ports. */
export function portDistance(config: BrokerConfig, count: number, step = 1): number {
  const ports = [...new Set(endpointsIn(parseListeners(config)).map(({ port }) => port))];
  for (let distance = step; ; distance += step) {
    const all = ports.flatMap((port) => Array.from({ length: count }, (_, index) => port + index * distance));
    if (new Set(all).size === all.length) return distance;
  }
}

/** Where the other brokers reach the controller on the first one. `advertised` has the addresses that clients get. */
export function controllerAddress(config: BrokerConfig, advertised: readonly Endpoint[]): string {
  const name = interBrokerListener(config);
  const forBrokers = advertised.find(({ listener }) => listener === name) ?? advertised[0]!;
  const [forControllers] = endpointsIn(advertisedControllerListeners(config, forBrokers.host));
  // If the controller listener has port 0, its actual port is unknown here. The controller also responds on the
  // listener for brokers.
  return formatEndpoint(forControllers === undefined || forControllers.port === 0 ? forBrokers : forControllers);
}

/**
 * Omits the `inter.broker.listener.name` listener, unless it is the only one. `addresses` lists the advertised
 * listeners of one or more brokers as `host:port,...`, each broker's in the order of `config`.
 */
export function clientAddresses(config: BrokerConfig, addresses: string): string {
  const names = endpointsIn(advertisedListeners(config, '')).map(({ listener }) => listener);
  if (names.length < 2 || config.get('inter.broker.listener.name') === null) return addresses;
  const between = interBrokerListener(config);
  return addresses
    .split(',')
    .filter((_, index) => names[index % names.length] !== between)
    .join(',');
}

/** The configuration was checked when it was loaded. */
function endpointsIn(result: ListenersResult): readonly Endpoint[] {
  return result.ok ? result.endpoints : [];
}
