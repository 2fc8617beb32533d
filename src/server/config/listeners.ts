/**
 * Parses listeners: the addresses that a broker binds, their names and protocols, and the addresses that it advertises.
 * Does not open sockets or resolve host names.
 */
import { isLoopback } from '../../common/base/ip-address.ts';
import { splitList } from '../../common/base/text/split-list.ts';
import type { BrokerConfig } from './broker-config.ts';

export type SecurityProtocol = 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';

/** Ids of the protocols in registration records and DescribeCluster. */
export const SECURITY_PROTOCOL_IDS: Readonly<Record<SecurityProtocol, number>> = {
  PLAINTEXT: 0,
  SSL: 1,
  SASL_PLAINTEXT: 2,
  SASL_SSL: 3,
};

export function usesTls(protocol: SecurityProtocol): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL';
}

export function usesSasl(protocol: SecurityProtocol): boolean {
  return protocol === 'SASL_PLAINTEXT' || protocol === 'SASL_SSL';
}

export interface Endpoint {
  /** In upper case. */
  readonly listener: string;
  readonly protocol: SecurityProtocol;
  /** Empty for all interfaces. IPv6 addresses have no brackets. */
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
}

/** An error is one line that begins with the option. */
export type ListenersResult =
  { readonly ok: true; readonly endpoints: readonly Endpoint[] } | { readonly ok: false; readonly error: string };

const LISTENER = /^([^:/]+):\/\/\[?([0-9a-zA-Z\-%._:]*)\]?:(\d{1,5})$/;

/** Parses `listeners`. Names and ports must be unique, but an IPv4 and an IPv6 address can share a port. */
export function parseListeners(config: BrokerConfig): ListenersResult {
  const result = parseEndpoints(config, 'listeners', config.get('listeners'));
  if (!result.ok) return result;
  const clash = portClash(result.endpoints);
  return clash === undefined ? result : { ok: false, error: `listeners=${config.text('listeners')}: ${clash}` };
}

/** The listeners for clients and other brokers, excluding controller listeners. */
export function brokerListeners(config: BrokerConfig): ListenersResult {
  const result = parseListeners(config);
  if (!result.ok) return result;
  const endpoints = result.endpoints.filter(({ listener }) => !controllerNames(config).has(listener));
  if (endpoints.length > 0 || !config.get('process.roles').includes('broker')) return { ok: true, endpoints };
  return { ok: false, error: 'listeners: needs a listener that is not in controller.listener.names' };
}

/** The listeners of the controller, for brokers that follow it. */
export function controllerListeners(config: BrokerConfig): ListenersResult {
  const result = parseListeners(config);
  if (!result.ok) return result;
  const names = controllerNames(config);
  return { ok: true, endpoints: result.endpoints.filter(({ listener }) => names.has(listener)) };
}

/** The addresses at which other nodes reach the controller on this node. `machineName` replaces a wildcard host. */
export function advertisedControllerListeners(config: BrokerConfig, machineName: string): ListenersResult {
  const listeners = controllerListeners(config);
  const entries = config.get('advertised.listeners');
  const given = entries === null ? listeners : parseEndpoints(config, 'advertised.listeners', entries);
  if (!listeners.ok || !given.ok) return listeners.ok ? given : listeners;
  const endpoints = listeners.endpoints.map((endpoint) => {
    const { host, port } = given.endpoints.find(({ listener }) => listener === endpoint.listener) ?? endpoint;
    return { ...endpoint, port, host: isWildcard(host) ? machineName : host };
  });
  return { ok: true, endpoints };
}

/**
 * The addresses advertised to clients. Without `advertised.listeners`, these are the listeners' own, with `machineName`
 * in place of a wildcard host. `boundPorts` holds the actual ports of listeners configured with port 0.
 */
export function advertisedListeners(
  config: BrokerConfig,
  machineName: string,
  boundPorts: ReadonlyMap<string, number> = new Map(),
): ListenersResult {
  const advertised = config.get('advertised.listeners');
  const listeners = brokerListeners(config);
  if (!listeners.ok) return listeners;
  const given = advertised === null ? listeners : parseEndpoints(config, 'advertised.listeners', advertised);
  if (!given.ok) return given;
  const endpoints = given.endpoints
    .filter(({ listener }) => !controllerNames(config).has(listener))
    .map((endpoint) => ({
      ...endpoint,
      host: isWildcard(endpoint.host) ? machineName : endpoint.host,
      port: endpoint.port === 0 ? (boundPorts.get(endpoint.listener) ?? 0) : endpoint.port,
    }));
  return { ok: true, endpoints };
}

/** Returns one line per error in `listeners` and `advertised.listeners` together. */
export function listenerViolations(config: BrokerConfig): string[] {
  const listeners = brokerListeners(config);
  if (!listeners.ok) return [listeners.error];
  if (!config.get('process.roles').includes('broker')) return [];
  const advertised = config.get('advertised.listeners');
  if (advertised === null) return interBrokerViolations(config, listeners.endpoints);
  const parsed = parseEndpoints(config, 'advertised.listeners', advertised);
  if (!parsed.ok) return [parsed.error];
  const names = new Set(listeners.endpoints.map(({ listener }) => listener));
  const shown = `advertised.listeners=${config.text('advertised.listeners')}`;
  const forClients = parsed.endpoints.filter(({ listener }) => !controllerNames(config).has(listener));
  const stray = forClients.find(({ listener }) => !names.has(listener));
  if (stray !== undefined) {
    return [`${shown}: ${stray.listener} is not in listeners; allowed: ${[...names].join(', ')}`];
  }
  if (forClients.some(({ host }) => host === '0.0.0.0' || host === '::')) {
    return [`${shown}: clients cannot connect to this address; set the host name or address of this machine`];
  }
  if (forClients.length === 0) return [`${shown}: needs a listener that is not in controller.listener.names`];
  return interBrokerViolations(config, forClients);
}

function interBrokerViolations(config: BrokerConfig, advertised: readonly Endpoint[]): string[] {
  const name = interBrokerListener(config);
  if (advertised.some(({ listener }) => listener === name)) return [];
  const options = ['inter.broker.listener.name', 'security.inter.broker.protocol'] as const;
  const configured = options.find((each) => config.sourceOf(each) !== 'default');
  // If neither option is set, other brokers use the first advertised listener.
  if (configured === undefined) return [];
  const names = advertised.map(({ listener }) => listener).join(', ');
  return [`${configured}=${config.text(configured)}: is not an advertised listener; allowed: ${names}`];
}

/** Returns the name of the inter-broker listener: the configured one, or the first with the configured protocol. */
export function interBrokerListener(config: BrokerConfig): string {
  const name = config.get('inter.broker.listener.name')?.toUpperCase();
  if (name !== undefined) return name;
  const protocol = config.get('security.inter.broker.protocol');
  const listeners = brokerListeners(config);
  const ofProtocol = listeners.ok ? listeners.endpoints.find((endpoint) => endpoint.protocol === protocol) : undefined;
  return ofProtocol?.listener ?? protocol;
}

/** The listeners that other machines can reach and whose clients need neither a password nor a certificate. */
export function unauthenticatedListeners(config: BrokerConfig): readonly Endpoint[] {
  const parsed = parseListeners(config);
  if (!parsed.ok) return [];
  return parsed.endpoints.filter((endpoint) => !isLoopback(endpoint.host) && !requiresAuthentication(config, endpoint));
}

export function requiresAuthentication(config: BrokerConfig, endpoint: Endpoint): boolean {
  return usesSasl(endpoint.protocol) || clientAuthOf(config, endpoint) === 'required';
}

/**
 * Whether the node authenticates clients and admits none from other machines without that, so its operator expects it to be
 * closed to them. An open listener on loopback, as for local tools, does not change that.
 */
export function authenticatesRemoteClients(config: BrokerConfig): boolean {
  const listeners = brokerListeners(config);
  if (!listeners.ok) return false;
  const open = listeners.endpoints.filter((endpoint) => !requiresAuthentication(config, endpoint));
  return open.length < listeners.endpoints.length && open.every(({ host }) => isLoopback(host));
}

/** Whether any client listener identifies users. The clients of a dedicated controller use its controller listeners. */
export function authenticatesAnyClient(config: BrokerConfig): boolean {
  const listeners = config.get('process.roles').includes('broker') ? brokerListeners(config) : parseListeners(config);
  const identifiesUsers = (endpoint: Endpoint) =>
    usesSasl(endpoint.protocol) || clientAuthOf(config, endpoint) !== 'none';
  return listeners.ok && listeners.endpoints.some(identifiesUsers);
}

/** The controller listeners that other machines can reach, and that are PLAINTEXT only because the map omits them. */
export function unmappedControllerListeners(config: BrokerConfig): readonly Endpoint[] {
  const mapped = mappedProtocols(config);
  if (typeof mapped === 'string') return [];
  return unauthenticatedListeners(config).filter(({ listener }) => !mapped.has(listener));
}

/** Whether clients need a certificate. As in Kafka, the general `ssl.client.auth` does not apply to SASL_SSL. */
export function clientAuthOf(
  config: BrokerConfig,
  { listener, protocol }: Pick<Endpoint, 'listener' | 'protocol'>,
): string {
  const applies =
    protocol === 'SSL' || (protocol === 'SASL_SSL' && config.hasExplicitValue(listenerClientAuth(listener)));
  return applies ? config.getForListener(listener, 'ssl.client.auth') : 'none';
}

/** The per-listener options that SASL_SSL listeners would need, since the broker-wide `ssl.client.auth` skips them. */
export function missingClientAuthOptions(config: BrokerConfig): string[] {
  const parsed = parseListeners(config);
  if (!parsed.ok || config.get('ssl.client.auth') === 'none') return [];
  const names = parsed.endpoints
    .filter(({ protocol }) => protocol === 'SASL_SSL')
    .map(({ listener }) => listenerClientAuth(listener));
  return names.filter((name) => !config.hasExplicitValue(name));
}

/** Whether the broker-wide `ssl.client.auth` applies to a listener of this node, or of controllers that may share its file. */
export function usesGeneralClientAuth(config: BrokerConfig): boolean {
  const [parsed, protocols] = [parseListeners(config), securityProtocols(config)];
  if (!parsed.ok || typeof protocols === 'string') return false;
  return [...parsed.endpoints.map(({ listener }) => listener), ...controllerNames(config)].some(
    (name) => protocols.get(name) === 'SSL' && !config.hasExplicitValue(listenerClientAuth(name)),
  );
}

function listenerClientAuth(listener: string): string {
  return `listener.name.${listener.toLowerCase()}.ssl.client.auth`;
}

/** Returns `listeners` with the names and ports of `advertised.listeners`, at another host. */
export function listenersAt(advertised: string, host: string): string {
  const address = host.includes(':') ? `[${host}]` : host;
  return advertised.replace(/:\/\/(\[[^\]]*\]|[^:,]*):/g, () => `://${address}:`);
}

export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || host === '::';
}

/** Returns the protocol by listener name, or an error. As in Kafka, listeners of controllers are PLAINTEXT by default. */
export function securityProtocols(config: BrokerConfig): ReadonlyMap<string, SecurityProtocol> | string {
  const map = mappedProtocols(config);
  if (typeof map === 'string') return map;
  for (const name of controllerNames(config)) {
    if (!map.has(name)) map.set(name, 'PLAINTEXT');
  }
  return map;
}

function mappedProtocols(config: BrokerConfig): Map<string, SecurityProtocol> | string {
  const text = config.get('listener.security.protocol.map');
  const map = new Map<string, SecurityProtocol>();
  for (const entry of splitList(text)) {
    const [name, protocol, ...more] = entry.split(':').map((part) => part.trim());
    if (name === undefined || protocol === undefined || more.length > 0 || !isProtocol(protocol)) {
      const allowed = Object.keys(SECURITY_PROTOCOL_IDS).join(', ');
      return `listener.security.protocol.map=${text}: allowed: NAME:PROTOCOL pairs with one of: ${allowed}`;
    }
    map.set(name.toUpperCase(), protocol);
  }
  return map;
}

function isProtocol(text: string): text is SecurityProtocol {
  return Object.hasOwn(SECURITY_PROTOCOL_IDS, text);
}

function controllerNames(config: BrokerConfig): ReadonlySet<string> {
  return new Set(config.get('controller.listener.names'));
}

function parseEndpoints(config: BrokerConfig, option: string, entries: readonly string[]): ListenersResult {
  const protocols = securityProtocols(config);
  if (typeof protocols === 'string') return { ok: false, error: protocols };
  const endpoints: Endpoint[] = [];
  for (const entry of entries) {
    const match = LISTENER.exec(entry);
    const port = Number(match?.[3]);
    if (match === null || port > 65535) {
      return { ok: false, error: `${option}=${entry}: allowed: NAME://host:port` };
    }
    const listener = match[1]!.toUpperCase();
    const protocol = protocols.get(listener);
    if (protocol === undefined) {
      const error = `${option}=${entry}: no protocol for ${listener}; name it in listener.security.protocol.map`;
      return { ok: false, error };
    }
    endpoints.push({ listener, protocol, host: match[2]!, port });
  }
  const names = endpoints.map(({ listener }) => listener);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) return { ok: false, error: `${option}=${entries.join(',')}: ${twice} appears twice` };
  return { ok: true, endpoints };
}

function portClash(endpoints: readonly Endpoint[]): string | undefined {
  for (const [index, endpoint] of endpoints.entries()) {
    if (endpoint.port === 0) continue;
    const clash = endpoints.slice(index + 1).find((other) => other.port === endpoint.port);
    if (clash === undefined) continue;
    const families = new Set([addressFamily(endpoint.host), addressFamily(clash.host)]);
    if (families.size === 2 && !families.has(0)) continue;
    return `${endpoint.listener} and ${clash.listener} have the same port, ${endpoint.port}`;
  }
  return undefined;
}

/** Returns 4 or 6 for an address, and 0 for a host name or all interfaces. */
function addressFamily(host: string): number {
  if (/^\d+\.\d+\.\d+\.\d+$/.test(host)) return 4;
  return host.includes(':') ? 6 : 0;
}
