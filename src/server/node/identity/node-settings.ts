/** A node's configured role in a KRaft quorum. */

import { hostname } from 'node:os';
import { type Address, formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { isLocalHost } from '../../broker/local-address.ts';
import { endpointsOf } from '../../broker/served-endpoints.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { type ConfiguredVoter, controllerChoice } from '../../config/controller-quorum.ts';
import { advertisedControllerListeners, controllerListeners } from '../../config/listeners.ts';
import type { Endpoint, Voter, VoterSet } from '../../metadata/quorums/raft/voters.ts';
import type { NodeSettings } from './identity.ts';

export interface QuorumSettings {
  readonly node: NodeSettings;
  /** In the order of their ids. */
  readonly voters: VoterSet;
  readonly bootstrapServers: readonly Address[];
  /** The name of the listener that controllers connect to. */
  readonly listener: string;
  /** This node as a voter. It has no endpoints without a controller listener. */
  readonly self: Voter;
  /** The address of the only controller, for a node that is not that controller. */
  readonly onlyController: Address | undefined;
}

const DEFAULT_LISTENER = 'CONTROLLER';

export function nodeIdOf(config: BrokerConfig): BrokerId {
  return Math.max(0, config.get('node.id'));
}

/** Rejects with SluiceError INVALID_CONFIG. */
export async function quorumSettings(config: BrokerConfig): Promise<QuorumSettings> {
  const result = controllerChoice(config);
  if (!result.ok) throw new SluiceError('INVALID_CONFIG', result.error);
  const { choice } = result;
  if (choice.kind === 'quorum') {
    rejectForeignAddress(config, choice.voters);
    return settingsOf(config, choice);
  }
  if (choice.kind === 'other') {
    const { id, address } = choice;
    // With `kraft.version` 1 the log names the voter, but has no address if it lacks a controller listener.
    const named = { voters: id === undefined ? [] : [{ id, ...address }], servers: [address] };
    return { ...settingsOf(config, { ...named, isController: false }), onlyController: address };
  }
  const { named } = choice;
  const settings = settingsOf(config, { voters: [], servers: named === undefined ? [] : [named], isController: true });
  if (named !== undefined && !(await isLocalAddress(config, named))) {
    return { ...settings, node: { ...settings.node, otherController: formatEndpoint(named) } };
  }
  return { ...settings, voters: [settings.self], node: { ...settings.node, voters: [settings.self.id] } };
}

/**
 * Rejects a listener address that belongs to another voter, as happens when a config file is copied and only
 * `listeners` is changed.
 */
function rejectForeignAddress(config: BrokerConfig, voters: readonly ConfiguredVoter[]): void {
  const nodeId = nodeIdOf(config);
  const own = endpointsOf(controllerListeners(config));
  const voter = voters.find(({ host, port }) => own.some((each) => each.host === host && each.port === port));
  if (voter === undefined || voter.id === nodeId) return;
  const message = `node.id=${nodeId}: this node listens at ${formatEndpoint(voter)}, which controller.quorum.voters gives to node ${voter.id}`;
  throw new SluiceError('INVALID_CONFIG', message, { remedy: `Set node.id=${voter.id}, or correct listeners.` });
}

interface NamedControllers {
  readonly voters: readonly ConfiguredVoter[];
  readonly servers: readonly Address[];
  readonly isController: boolean;
}

function settingsOf(config: BrokerConfig, { voters: named, servers, isController }: NamedControllers): QuorumSettings {
  const nodeId = nodeIdOf(config);
  const listener = config.get('controller.listener.names')[0] ?? DEFAULT_LISTENER;
  const voters = named
    .map(({ id, host, port }) => voterAt(id, [{ name: listener, host, port }]))
    .sort((left, right) => left.id - right.id);
  const advertised = endpointsOf(advertisedControllerListeners(config, hostname()));
  // Port 0 is skipped, because the actual port changes on every startup.
  const endpoints = advertised.flatMap(({ listener: name, host, port }) => (port === 0 ? [] : [{ name, host, port }]));
  // `controller.quorum.voters` has the address at which the others reach this controller. While the cluster moves to another
  // listener, some of them use that one.
  const own = voters.find(({ id }) => id === nodeId)?.endpoints;
  const localEndpoints = own === undefined ? endpoints : [...own, ...endpoints.filter(({ name }) => name !== listener)];
  return {
    node: {
      nodeId,
      isController,
      isBroker: config.get('process.roles').includes('broker'),
      hasControllerListener: advertised.length > 0,
      voters: voters.map(({ id }) => id),
    },
    voters,
    bootstrapServers: servers,
    listener,
    self: voterAt(nodeId, isController || own !== undefined ? localEndpoints : []),
    onlyController: undefined,
  };
}

function voterAt(id: BrokerId, endpoints: readonly Endpoint[]): Voter {
  return { id, directoryId: ZERO_UUID, endpoints, kraftVersions: { min: 0, max: 0 } };
}

async function isLocalAddress(config: BrokerConfig, { host, port }: Address): Promise<boolean> {
  // With NAT or a port mapping, other nodes use the advertised address.
  const listeners = [...config.get('listeners'), ...(config.get('advertised.listeners') ?? [])];
  if (listeners.some((listener) => listener.endsWith(`//${formatEndpoint({ host, port })}`))) return true;
  return listeners.some((listener) => listener.endsWith(`:${port}`)) && isLocalHost(host);
}
