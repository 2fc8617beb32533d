/**
 * Chooses the replicas to add or remove for a new replication factor. Unlike a rebalance, it moves a replica only if its broker
 * is no longer registered, because the controller rejects any assignment that includes such a broker.
 */

import { type PlannedBroker, type PlannedReassignment, planLeaders } from '../../../../client/admin/rebalance-plan.ts';
import type { ClusterPartition, ClusterState } from '../../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { type BrokerId, partitionName } from '../../../../common/base/units.ts';

type State = Pick<ClusterState, 'brokers' | 'partitions' | 'cordonedBrokers'>;

/** Throws INVALID_REPLICATION_FACTOR if too few brokers can take a new replica, or LEADER_NOT_AVAILABLE. */
export function planReplicaChanges(
  state: State,
  topic: string,
  factor: number,
  unregistered: readonly BrokerId[] = [],
): PlannedReassignment[] {
  const partitions = state.partitions.filter((each) => each.topic === topic);
  const brokers = new Map(state.brokers.map((each) => [each.id, each]));
  const isUp = (id: BrokerId): boolean => brokers.get(id)?.fenced === false;
  const isOpen = (id: BrokerId): boolean => isUp(id) && !state.cordonedBrokers?.includes(id);
  const open = state.brokers.filter(({ id }) => isOpen(id));
  const [total, ofTopic] = [new ReplicaCounts(state.partitions), new ReplicaCounts(partitions)];
  /** Replicas on one host fail together, so hosts matter even more than racks. */
  const crowding = (id: BrokerId, chosen: readonly BrokerId[]): number[] =>
    (['host', 'rack'] as const).map(
      (place) => chosen.filter((other) => brokers.get(other)?.[place] === brokers.get(id)?.[place]).length,
    );
  /** The topic comes first, because otherwise an empty broker would get a replica of each of its partitions. */
  const load = (id: BrokerId): number[] => [ofTopic.of(id), total.of(id), id];

  const raise = ({ partition }: ClusterPartition, replicas: readonly BrokerId[]): BrokerId[] => {
    const candidates = open.map(({ id }) => id).filter((id) => !replicas.includes(id));
    const possible = replicas.length + candidates.length;
    if (possible < factor) throw tooFewBrokers(partitionName(topic, partition), factor, possible);
    return extend(replicas, candidates, factor, (id, chosen) => [...crowding(id, chosen), ...load(id)]);
  };
  const settled = new ReplicaCounts(partitions.filter(({ replicas }) => replicas.length === factor));
  const holders = open.filter(({ id }) => ofTopic.of(id) > 0).length;
  const fairShare = Math.ceil((partitions.length * factor) / Math.max(1, holders));
  /** The current leader does not count, because a restart moves leaders for minutes, and the result is permanent. */
  const lower = ({ inSync }: ClusterPartition, replicas: readonly BrokerId[]): BrokerId[] => {
    const kept = extend([], replicas, factor, (id, chosen) => [
      Number(!inSync.includes(id)),
      ...crowding(id, chosen),
      Number(!isOpen(id)),
      Number(!isUp(id)),
      Number(settled.of(id) >= fairShare),
      Number(id !== replicas[0]),
      ...load(id),
    ]);
    return replicas.filter((id) => kept.includes(id));
  };

  const moves = partitions
    .filter(({ replicas }) => replicas.length !== factor)
    .map((each) => {
      const { partition, replicas, inSync, bytes } = each;
      const registered = replicas.filter((id) => !unregistered.includes(id));
      const removesReplicas = registered.length < replicas.length || factor < replicas.length;
      if (removesReplicas && !registered.some((id) => inSync.includes(id)))
        throw noInSyncReplica(partitionName(topic, partition));
      const target = registered.length < factor ? raise(each, registered) : lower(each, registered);
      for (const counts of [total, ofTopic]) counts.add(replicas, -1);
      for (const counts of [total, ofTopic, settled]) counts.add(target, 1);
      return { topic, partition, replicas, bytes, target };
    });
  return withBalancedLeaders(moves, open);
}

/** Otherwise a topic that was created on one broker would keep all of its leaders there. */
function withBalancedLeaders(
  moves: readonly PlannedReassignment[],
  open: readonly PlannedBroker[],
): PlannedReassignment[] {
  const raised = moves.filter(({ replicas, target }) => target.length > replicas.length);
  const { moves: reordered } = planLeaders(
    open,
    raised.map((move) => ({ ...move, replicas: move.target })),
  );
  const targets = new Map(reordered.map(({ partition, target }) => [partition, target]));
  return moves.map((move) => ({ ...move, target: targets.get(move.partition) ?? move.target }));
}

/** Adds the candidate with the lowest rank until there are `count` brokers. Earlier elements of a rank take precedence. */
function extend(
  given: readonly BrokerId[],
  candidates: readonly BrokerId[],
  count: number,
  rankOf: (id: BrokerId, chosen: readonly BrokerId[]) => number[],
): BrokerId[] {
  const chosen = [...given];
  while (chosen.length < count) {
    const ranked = candidates.filter((id) => !chosen.includes(id)).map((id) => ({ id, rank: rankOf(id, chosen) }));
    const best = ranked.reduce((left, right) => (isLess(right.rank, left.rank) ? right : left));
    chosen.push(best.id);
  }
  return chosen;
}

function isLess(left: readonly number[], right: readonly number[]): boolean {
  const at = left.findIndex((value, index) => value !== right[index]);
  return at >= 0 && left[at]! < right[at]!;
}

class ReplicaCounts {
  readonly #counts = new Map<BrokerId, number>();

  constructor(partitions: readonly ClusterPartition[]) {
    for (const { replicas } of partitions) this.add(replicas, 1);
  }

  of(id: BrokerId): number {
    return this.#counts.get(id) ?? 0;
  }

  add(ids: readonly BrokerId[], change: 1 | -1): void {
    for (const id of ids) this.#counts.set(id, this.of(id) + change);
  }
}

function tooFewBrokers(name: string, factor: number, available: number): SluiceError {
  const message = `a replication factor of ${factor} requires that many brokers, but only ${available} are available for ${name}`;
  return new SluiceError('INVALID_REPLICATION_FACTOR', message);
}

function noInSyncReplica(name: string): SluiceError {
  const message = `${name} has no in-sync replica, so it is unknown which of its replicas can be removed safely`;
  return new SluiceError('LEADER_NOT_AVAILABLE', message, { remedy: 'Start its brokers, and run the command again.' });
}
