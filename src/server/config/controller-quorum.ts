/**
 * Determines the controllers of a cluster without ZooKeeper: this node, another one, or several. Ambiguous options are
 * errors, because a node with the wrong controllers would start a cluster of its own.
 */
import type { Address } from '../../common/base/endpoint.ts';
import type { BrokerConfig } from './broker-config.ts';

/** An entry of `controller.quorum.voters`. */
export interface ConfiguredVoter extends Address {
  readonly id: number;
}

export type ControllerChoice =
  /** This node. `named` is its address in the configuration, to be compared with the addresses of this machine. */
  | { readonly kind: 'self'; readonly named?: Address }
  /** Another node. Its id is known only if `controller.quorum.voters` is set. */
  | { readonly kind: 'other'; readonly id: number | undefined; readonly address: Address }
  /** A quorum. If `voters` is empty, the voters come from the metadata log, and this node bootstraps from `servers`. */
  | {
      readonly kind: 'quorum';
      readonly voters: readonly ConfiguredVoter[];
      readonly servers: readonly Address[];
      readonly isController: boolean;
    };

/** An error is one line that begins with the option. */
export type ControllerResult =
  { readonly ok: true; readonly choice: ControllerChoice } | { readonly ok: false; readonly error: string };

const VOTER = /^(\d+)@(.+)$/;
const ADDRESS = /^\[?([^\]/@]+)\]?:(\d{1,5})$/;

export function usesZooKeeper(config: BrokerConfig): boolean {
  return (config.get('zookeeper.connect') ?? '') !== '';
}

/** Only for nodes without ZooKeeper. */
export function controllerChoice(config: BrokerConfig): ControllerResult {
  const voters = config.get('controller.quorum.voters');
  return voters.length > 0 ? choiceByVoters(config, voters) : choiceByAddress(config);
}

function choiceByVoters(config: BrokerConfig, voters: readonly string[]): ControllerResult {
  const shown = `controller.quorum.voters=${voters.join(',')}`;
  if (voters.length > 1) return quorumOfVoters(config, voters, shown);
  const [, id, hostAndPort = ''] = VOTER.exec(voters[0]!) ?? [];
  const address = addressIn(hostAndPort);
  if (id === undefined || address === undefined) return rejected(`${shown}: allowed: id@host:port`);
  const nodeId = config.get('node.id');
  const role = controllerRole(config);
  if (Number(id) === nodeId) {
    // With a controller listener, Apache Kafka nodes can follow this node.
    if (role !== 'no' && hasControllerListener(config)) return quorumOfVoters(config, voters, shown);
    if (role !== 'no') return { ok: true, choice: { kind: 'self' } };
    return rejected(
      `process.roles=broker: contradicts ${shown}, which names this node (node.id=${nodeId}). Set process.roles=broker,controller, or the id of the controller.`,
    );
  }
  if (role !== 'yes') return { ok: true, choice: { kind: 'other', id: Number(id), address } };
  return rejected(
    `process.roles=broker,controller: refused because ${shown} names another node as the only controller (this one has node.id=${nodeId}). Set process.roles=broker.`,
  );
}

function choiceByAddress(config: BrokerConfig): ControllerResult {
  const servers = config.get('controller.quorum.bootstrap.servers');
  const role = controllerRole(config);
  if (servers.length === 0) {
    if (role !== 'no') return { ok: true, choice: { kind: 'self' } };
    return rejected(
      'process.roles=broker: needs a controller. Name it in controller.quorum.voters or controller.quorum.bootstrap.servers, or set process.roles=broker,controller.',
    );
  }
  const shown = `controller.quorum.bootstrap.servers=${servers.join(',')}`;
  if (servers.length > 1) return quorumAt(config, servers, shown);
  const address = addressIn(servers[0]!);
  if (address === undefined) return rejected(`${shown}: allowed: host:port`);
  if (role === 'no') return { ok: true, choice: { kind: 'other', id: undefined, address } };
  return { ok: true, choice: { kind: 'self', named: address } };
}

function quorumOfVoters(config: BrokerConfig, entries: readonly string[], shown: string): ControllerResult {
  const voters: ConfiguredVoter[] = [];
  for (const entry of entries) {
    const [, id, hostAndPort = ''] = VOTER.exec(entry) ?? [];
    const address = addressIn(hostAndPort);
    if (id === undefined || address === undefined)
      return rejected(`${shown}: allowed: id@host:port, separated by commas`);
    if (voters.some((voter) => voter.id === Number(id))) return rejected(`${shown}: ${id} appears twice`);
    voters.push({ id: Number(id), ...address });
  }
  const nodeId = config.get('node.id');
  const isVoter = voters.some(({ id }) => id === nodeId);
  const role = controllerRole(config);
  if (isVoter && role === 'no') {
    return rejected(
      `process.roles=broker: contradicts ${shown}, which names this node (node.id=${nodeId}). Set process.roles=broker,controller.`,
    );
  }
  if (!isVoter && role === 'yes') {
    return rejected(
      `process.roles=${config.text('process.roles')}: refused because ${shown} does not name this node (node.id=${nodeId}). Add it, or set process.roles=broker.`,
    );
  }
  return withListener(config, { kind: 'quorum', voters, servers: [], isController: isVoter });
}

function quorumAt(config: BrokerConfig, entries: readonly string[], shown: string): ControllerResult {
  const servers = entries.map(addressIn);
  if (servers.includes(undefined)) return rejected(`${shown}: allowed: host:port, separated by commas`);
  const role = controllerRole(config);
  if (role === 'default') {
    return rejected(
      `${shown}: needs process.roles, because these addresses do not say whether this node is a controller`,
    );
  }
  const isController = role === 'yes';
  return withListener(config, { kind: 'quorum', voters: [], servers: servers as Address[], isController });
}

/** Other controllers must be able to reach this one before it serves clients, so it needs a controller listener. */
function withListener(config: BrokerConfig, choice: ControllerChoice & { readonly kind: 'quorum' }): ControllerResult {
  if (!choice.isController || hasControllerListener(config)) return { ok: true, choice };
  return rejected(
    'controller.listener.names: needs a name in listeners, for example controller.listener.names=CONTROLLER and listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
  );
}

function hasControllerListener(config: BrokerConfig): boolean {
  const names = config.get('controller.listener.names');
  const listeners = config.get('listeners').map((entry) => entry.split('://')[0]!.trim().toUpperCase());
  return names.some((name) => listeners.includes(name));
}

/** Returns one line per error in the roles of the node and the addresses of its controllers. */
export function controllerViolations(config: BrokerConfig): string[] {
  if (config.get('zookeeper.metadata.migration.enable')) return migrationViolations(config);
  if (config.get('sluice.zookeeper.migration.confirm')) {
    return ['sluice.zookeeper.migration.confirm=true: needs zookeeper.metadata.migration.enable=true'];
  }
  const result = usesZooKeeper(config) ? undefined : controllerChoice(config);
  if (result?.ok === false) return [result.error];
  if (config.get('process.roles').includes('broker') || result?.choice.kind === 'quorum') return [];
  if (result?.choice.kind === 'self' && result.choice.named !== undefined && hasControllerListener(config)) return [];
  return [
    'process.roles=controller: refused because a single controller is also a broker, unless it has a controller listener whose address is in controller.quorum.bootstrap.servers or controller.quorum.voters. Add those, or set process.roles=broker,controller.',
  ];
}

/** A migration from ZooKeeper needs every node to list the controllers in `controller.quorum.voters`. */
function migrationViolations(config: BrokerConfig): string[] {
  const shown = 'zookeeper.metadata.migration.enable=true';
  if (!usesZooKeeper(config)) return [`${shown}: needs zookeeper.connect. Remove both options after the migration.`];
  const result = controllerChoice(config);
  if (!result.ok) return [result.error];
  if (result.choice.kind === 'quorum' && result.choice.voters.length > 0) return [];
  return [
    `${shown}: needs the controllers in controller.quorum.voters, for example 1@host1:9093,2@host2:9093,3@host3:9093`,
  ];
}

/**
 * Whether `process.roles` contains `controller`. If the option is not set, `controller.quorum.voters` decides whether this
 * node is a controller.
 */
function controllerRole(config: BrokerConfig): 'yes' | 'no' | 'default' {
  if (config.sourceOf('process.roles') === 'default') return 'default';
  return config.get('process.roles').includes('controller') ? 'yes' : 'no';
}

function rejected(error: string): ControllerResult {
  return { ok: false, error };
}

function addressIn(text: string): Address | undefined {
  const match = ADDRESS.exec(text.trim());
  const port = Number(match?.[2]);
  return match === null || port < 1 || port > 65535 ? undefined : { host: match[1]!, port };
}
