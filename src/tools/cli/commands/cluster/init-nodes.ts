/** Computes the addresses and configuration of each node in a new secure cluster. */

import { isIP } from 'node:net';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { isLoopback } from '../../../../common/base/ip-address.ts';
import { isWildcard } from '../../../../server/config/listeners.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { AUTHORITY, BROKER } from '../certificates/create.ts';

export interface NewNode {
  readonly id: number;
  readonly host: string;
  readonly isController: boolean;
  readonly ports: Readonly<Record<'CLIENT' | 'CONTROLLER' | 'INTERNAL' | 'http', number>>;
  /** Whether the machine has other nodes too. */
  readonly sharesMachine: boolean;
}

export interface SharedSettings {
  /** The user name that all nodes share. Its random suffix prevents assigning it to a client by accident. */
  readonly nodeUser: string;
  /** The value of `sluice.initial.scram.credentials`. */
  readonly initialUsers: string;
  readonly metricsToken: string;
  readonly dataDirectory: string | undefined;
}

export const ADMIN = 'admin';
const CONTROLLERS = 3;
const MAX_REPLICAS = 3;
const MAX_NODES = 100;
const PORT_STEP = 10;
const MAX_PORT = 65_535;
const MAX_HOST_LENGTH = 253;
/** The last label must not be numeric, because resolvers would treat the name as an IP address. */
const HOST_NAME = /^(?:[a-z0-9_][a-z0-9_-]*\.)*(?!\d+$)[a-z0-9_][a-z0-9_-]*$/;

/** Throws SluiceError INVALID_ARGUMENT. */
export function planNodes(
  given: readonly string[],
  first: { readonly port: number; readonly httpPort: number },
): NewNode[] {
  if (given.length > MAX_NODES) throw new SluiceError('INVALID_ARGUMENT', `specify at most ${MAX_NODES} hosts`);
  const hosts = given.length === 0 ? ['localhost'] : given.map(hostOf);
  const local = hosts.find(isLoopback);
  if (local !== undefined && !hosts.every(isLoopback))
    throw invalidArgument('--host', local, 'specify an address that the other nodes can reach');
  const machines = hosts.map((host) => (isLoopback(host) ? 'localhost' : host));
  // A two-controller quorum tolerates no failures, and either controller could stop the cluster.
  const controllers = hosts.length < CONTROLLERS ? 1 : CONTROLLERS;
  const positions = machines.map(
    (machine, index) => machines.slice(0, index).filter((each) => each === machine).length,
  );
  const preferred = [...hosts.keys()].sort((one, other) => positions[one]! - positions[other]!).slice(0, controllers);
  return hosts.map((host, index) => {
    const distance = positions[index]! * PORT_STEP;
    const port = first.port + distance;
    const ports = { CLIENT: port, CONTROLLER: port + 1, INTERNAL: port + 2, http: first.httpPort + distance };
    const sharesMachine = machines.filter((each) => each === machines[index]).length > 1;
    return { id: index + 1, host, isController: preferred.includes(index), ports, sharesMachine };
  });
}

/** Throws SluiceError INVALID_ARGUMENT. */
export function checkPorts(nodes: readonly NewNode[]): void {
  // Nodes at the same position on their machines have the same ports.
  const ports = [...new Map(nodes.map((node) => [node.ports.CLIENT, Object.values(node.ports)])).values()].flat();
  const wrong = ports.find((port, index) => port > MAX_PORT || ports.indexOf(port) !== index);
  if (wrong === undefined) return;
  const message = wrong > MAX_PORT ? `a listener would get port ${wrong}` : `two listeners would get port ${wrong}`;
  throw new SluiceError('INVALID_ARGUMENT', message, { remedy: 'Choose another --port or --http-port.' });
}

function hostOf(text: string): string {
  const host = text.toLowerCase().replace(/^\[(.*:.*)\]$/, '$1');
  const isValid = isIP(host) === 0 ? host.length <= MAX_HOST_LENGTH && HOST_NAME.test(host) : !host.includes('%');
  if (!isValid) throw invalidArgument('--host', text, 'specify one host name or address, without a port');
  const shortest = isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host;
  if (isWildcard(shortest)) throw invalidArgument('--host', text, 'specify an address that clients can connect to');
  return shortest;
}

/** Returns the contents of `server.properties`. Paths are relative to the node's directory. */
export function nodeProperties(node: NewNode, nodes: readonly NewNode[], shared: SharedSettings): string {
  const { id, host, ports, isController } = node;
  // Bind to all interfaces: a machine's local address may differ from the one that others use, and its own name may
  // resolve to loopback.
  const bound = isLoopback(host) ? host : '';
  const names = isController ? (['CLIENT', 'CONTROLLER', 'INTERNAL'] as const) : (['CLIENT', 'INTERNAL'] as const);
  const listeners = (at: string): string =>
    names.map((name) => `${name}://${formatEndpoint({ host: at, port: ports[name] })}`).join(',');
  const voters = nodes
    .filter((each) => each.isController)
    .map((each) => `${each.id}@${formatEndpoint({ host: each.host, port: each.ports.CONTROLLER })}`);
  const replicas = Math.min(MAX_REPLICAS, nodes.length);
  // An explicit 1 would turn off the derived minimum ISR when the cluster grows.
  const minIsr = replicas === MAX_REPLICAS ? 'min.insync.replicas=2\n' : '';
  const httpHost = bound || '::';
  return `# Start this node from this directory: sluice start --config server.properties
node.id=${id}
process.roles=${isController ? 'broker,controller' : 'broker'}
controller.quorum.voters=${voters.join(',')}
log.dirs=${propertyValue(dataDirectoryOf(node, shared))}
default.replication.factor=${replicas}
${minIsr}
listeners=${listeners(bound)}
advertised.listeners=${listeners(host)}
listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
ssl.keystore.location=${BROKER}.pem
ssl.truststore.location=${AUTHORITY.certificate}

# Nodes authenticate with their certificates. No rule matches other certificates, so those are rejected.
listener.name.controller.ssl.client.auth=required
listener.name.internal.ssl.client.auth=required
ssl.principal.mapping.rules=RULE:^CN=${BROKER}$/${shared.nodeUser}/

# Clients authenticate with a password, and need an ACL for every operation.
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=false
super.users=User:${ADMIN};User:${shared.nodeUser}
${isController ? `# Creates the admin user when the cluster first starts, or after all disks are lost.\nsluice.initial.scram.credentials=${shared.initialUsers}\n` : ''}
sluice.http.listener=${formatEndpoint({ host: httpHost, port: ports.http })}
sluice.http.ssl.keystore.location=${BROKER}.pem
sluice.http.metrics.token=${shared.metricsToken}
`;
}

function dataDirectoryOf({ id, sharesMachine }: NewNode, { dataDirectory }: SharedSettings): string {
  if (dataDirectory === undefined) return 'data';
  return sharesMachine ? `${dataDirectory.replace(/[\\/]+$/, '')}/node-${id}` : dataDirectory;
}

/** Escapes a value for a Java properties file. */
export function propertyValue(text: string): string {
  return text
    .replaceAll('\\', '\\\\')
    .replaceAll('\n', '\\n')
    .replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
