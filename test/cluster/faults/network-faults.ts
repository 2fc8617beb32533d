/** Network faults: links that lose all packets in one or both directions, and slow links. */
import type { Broker } from '../../harness/cluster/broker.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Host, Link } from '../../harness/cluster/network.ts';
import { always, brokerFault, type FaultKind, never, pick } from './fault.ts';

const canCut = ({ network }: Cluster): boolean => network.cuttable;
const canCutEnsemble = (cluster: Cluster): boolean => canCut(cluster) && cluster.ensembleHosts.length > 0;

type HostSelector = (cluster: Cluster, broker: Broker) => readonly Host[];
type Direction = 'both' | 'out' | 'in';

const peers: HostSelector = ({ nodes }, broker) =>
  nodes.filter((each) => each !== broker).map(({ environment }) => environment.host);
const ensemble: HostSelector = ({ ensembleHosts }) => ensembleHosts;
const clients: HostSelector = ({ network }) => [network.hub];
const everyone: HostSelector = (cluster, broker) => [
  ...peers(cluster, broker),
  ...ensemble(cluster, broker),
  ...clients(cluster, broker),
];
const servers: HostSelector = (cluster, broker) => [...peers(cluster, broker), ...ensemble(cluster, broker)];

function links(host: Host, others: readonly Host[], directions: Direction): Link[] {
  const out = others.map((other) => ({ from: host, to: other }));
  const back = others.map((other) => ({ from: other, to: host }));
  return directions === 'both' ? [...out, ...back] : directions === 'out' ? out : back;
}

/** Returns the function that restores the links. */
async function cut({ network }: Cluster, cutLinks: readonly Link[]): Promise<{ heal(): Promise<void> }> {
  for (const link of cutLinks) await network.cut(link);
  return {
    heal: async () => {
      for (const link of cutLinks) await network.restore(link);
    },
  };
}

interface PartitionShape {
  readonly name: string;
  readonly weight: number;
  readonly others: HostSelector;
  readonly directions: Direction;
  readonly isSupported?: (cluster: Cluster) => boolean;
}

function partition({ name, weight, others, directions, isSupported = canCut }: PartitionShape): FaultKind {
  return brokerFault({
    name,
    weight,
    roles: ['leader', 'controller', 'any'],
    // A leader without clients stays the leader, because other brokers still reach it.
    allowsWrites: others === clients ? never : always,
    isSupported,
    inject: (victim, { cluster }) => cut(cluster, links(victim.environment.host, others(cluster, victim), directions)),
  });
}

/** The two brokers cannot reach each other, but both reach everyone else. */
const twoBrokersDisconnected = brokerFault({
  name: 'two brokers apart',
  weight: 2,
  roles: ['leader'],
  isSupported: canCut,
  inject: async (victim, { cluster, random }) => {
    const other = pick(random, peers(cluster, victim))!;
    return { details: { from: other.name }, ...(await cut(cluster, links(victim.environment.host, [other], 'both'))) };
  },
});

const slowLink = brokerFault({
  name: 'slow link',
  weight: 2,
  roles: ['leader', 'follower'],
  isSupported: canCut,
  inject: async ({ environment: { host } }, { cluster: { network } }) => {
    const means = await network.slow(host);
    return { details: { means }, heal: () => network.restoreSpeed(host) };
  },
});

export const NETWORK_FAULTS: readonly FaultKind[] = [
  partition({ name: 'cut off from everyone', weight: 3, others: everyone, directions: 'both' }),
  partition({ name: 'cut off from all servers', weight: 3, others: servers, directions: 'both' }),
  partition({ name: 'cut off from brokers', weight: 3, others: peers, directions: 'both' }),
  partition({ name: 'cut off from clients', weight: 1, others: clients, directions: 'both' }),
  partition({ name: 'not heard by servers', weight: 2, others: servers, directions: 'out' }),
  partition({ name: 'does not hear servers', weight: 2, others: servers, directions: 'in' }),
  partition({ name: 'not heard by brokers', weight: 2, others: peers, directions: 'out' }),
  partition({ name: 'does not hear brokers', weight: 2, others: peers, directions: 'in' }),
  partition({
    name: 'cut off from ZooKeeper',
    weight: 3,
    others: ensemble,
    directions: 'both',
    isSupported: canCutEnsemble,
  }),
  twoBrokersDisconnected,
  slowLink,
];
