/** The interface of a fault, which can be injected into a cluster and healed again. All choices come from a seed. */
import type { Random } from '../../../src/common/base/random.ts';
import type { Broker } from '../../harness/cluster/broker.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { ClusterView } from '../../harness/cluster/cluster-view.ts';

export interface FaultWorld {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly group: string;
  readonly random: Random;
  /** Brokers that get no faults: a cluster with one voter elects no leaders without it. */
  readonly protectedBrokers: ReadonlySet<number>;
  /** Brokers with an active fault. Each broker has only one at a time. */
  readonly faultyBrokers: Set<number>;
  /** Partitions whose reassignment is not finished, by number. */
  readonly reassigned: Map<number, ReplicaAssignment>;
}

export interface ReplicaAssignment {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
}

export interface ActiveFault {
  /** Written to the history: the brokers, and how the fault works. */
  readonly details: Readonly<Record<string, unknown>>;
  heal(): Promise<void>;
}

export interface FaultKind {
  readonly name: string;
  /** How often the fault is chosen, relative to the others. */
  readonly weight: number;
  /** Whether a healthy cluster accepts writes to every partition while the fault lasts. */
  allowsWrites(cluster: Cluster): boolean;
  /** Whether the fault can be injected into this cluster on this machine. */
  isSupported(cluster: Cluster): boolean;
  /** Returns undefined if no broker is suitable now. */
  inject(world: FaultWorld): Promise<ActiveFault | undefined>;
}

export const always = (): boolean => true;
export const never = (): boolean => false;

export function pick<T>(random: Random, candidates: readonly T[]): T | undefined {
  return candidates[random.below(candidates.length)];
}

/** Running nodes without a fault, dedicated controllers too. */
export function healthyBrokers({ cluster, faultyBrokers, protectedBrokers }: FaultWorld): Broker[] {
  return cluster.nodes.filter(
    ({ id, running, suspended }) => running && !suspended && !faultyBrokers.has(id) && !protectedBrokers.has(id),
  );
}

/** Marks a broker as faulty until the returned function is called. */
export function markFaulty({ faultyBrokers }: FaultWorld, { id }: Broker): () => void {
  faultyBrokers.add(id);
  return () => faultyBrokers.delete(id);
}

export type BrokerRole = 'leader' | 'follower' | 'controller' | 'coordinator' | 'any';

/** Returns a healthy broker with this role. If that is unknown, it returns any healthy broker, except for leaders. */
export async function pickBroker(role: BrokerRole, world: FaultWorld): Promise<Broker | undefined> {
  const healthy = healthyBrokers(world);
  const id = await findBrokerId(role, world);
  const found = healthy.find((broker) => broker.id === id);
  if (found !== undefined || role === 'leader') return found;
  return pick(world.random, healthy);
}

async function findBrokerId(role: BrokerRole, world: FaultWorld): Promise<number | undefined> {
  const { cluster, topic, group, random, faultyBrokers } = world;
  if (role === 'coordinator') return cluster.coordinator(group);
  if (role === 'any') return undefined;
  const view = await cluster.view(topic, [...faultyBrokers]);
  if (view === undefined) return undefined;
  if (role === 'controller') return view.controller;
  const partition = pick(random, view.partitions);
  if (role === 'leader') return partition?.leader;
  return partition?.replicas.find((replica) => replica !== partition.leader && !faultyBrokers.has(replica));
}

export interface BrokerFaultShape {
  readonly name: string;
  readonly weight: number;
  /** The roles that the broker can have; one is chosen each time. */
  readonly roles: readonly BrokerRole[];
  /** Default: always. */
  readonly allowsWrites?: (cluster: Cluster) => boolean;
  readonly isSupported?: (cluster: Cluster) => boolean;
  /** The fault removes a replica. Kafka survives that if another replica is in sync, so all others must be. */
  readonly needsAllReplicas?: boolean;
  inject(broker: Broker, world: FaultWorld): InjectedBrokerFault | Promise<InjectedBrokerFault>;
}

interface InjectedBrokerFault {
  /** Written to the history in addition to the broker. */
  readonly details?: Readonly<Record<string, unknown>>;
  heal(): void | Promise<void>;
}

/** Creates a fault of a single broker, which gets no other fault meanwhile. */
export function brokerFault(shape: BrokerFaultShape): FaultKind {
  const { name, weight, roles, allowsWrites = always, isSupported = always, needsAllReplicas = false, inject } = shape;
  return {
    name,
    weight,
    allowsWrites,
    isSupported: (cluster) => isSupported(cluster) && (!needsAllReplicas || survivesLostReplica(cluster)),
    inject: async (world) => {
      if (needsAllReplicas && !(await hasAllReplicas(world))) return undefined;
      const broker = await pickBroker(pick(world.random, roles)!, world);
      if (broker === undefined) return undefined;
      const clearFault = markFaulty(world, broker);
      const { details, heal } = await inject(broker, world);
      return {
        details: { broker: broker.id, ...details },
        heal: async () => {
          await heal();
          clearFault();
        },
      };
    },
  };
}

/** Without directory ids and eligible leader replicas, the controller may elect a broker that has lost its data. */
export function survivesLostReplica({ layout }: Cluster): boolean {
  return layout.origin !== 'kafka-older';
}

/** Starts the broker if it does not run. */
export async function restart({ cluster }: FaultWorld, broker: Broker): Promise<void> {
  if (!broker.running) await cluster.startBroker(broker);
}

/** Whether no broker is faulty and all replicas are in sync. */
export async function hasAllReplicas({ cluster, topic, faultyBrokers }: FaultWorld): Promise<boolean> {
  if (faultyBrokers.size > 0) return false;
  const view: ClusterView | undefined = await cluster.view(topic);
  if (view === undefined || view.partitions.length === 0) return false;
  return view.partitions.every(({ inSync, replicas }) => inSync.length === replicas.length);
}
