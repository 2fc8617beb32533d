/**
 * Plans an even distribution of replicas across brokers with as few moves as possible, in three steps:
 *
 * 1. Move replicas off drained or removed brokers, and off hosts and racks that hold two replicas of a partition while
 * another holds none.
 * 2. Move one replica at a time from the broker with the most replicas to the one with the fewest.
 * 3. Reorder replica lists to balance preferred leaders.
 *
 * Planning again after a plan has been executed yields an empty plan.
 */
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';

export interface PlannedBroker {
  readonly id: BrokerId;
  readonly rack: string | null;
  readonly host: string;
}

export interface PlannedPartition extends TopicPartition {
  /** Broker ids, starting with the preferred leader. */
  readonly replicas: readonly BrokerId[];
  /** Size of one replica; undefined if it is unknown. */
  readonly bytes: number | undefined;
}

export interface PlannedReassignment extends PlannedPartition {
  /** Broker ids after the move, starting with the preferred leader. */
  readonly target: readonly BrokerId[];
}

export interface RebalancePlan {
  /** Partitions whose replicas, or their order, change. */
  readonly moves: readonly PlannedReassignment[];
  /** Partitions that keep a replica on a broker that should have none, because no other broker is available. */
  readonly stuck: readonly PlannedPartition[];
}

/**
 * Only `brokers` may hold replicas, so replicas elsewhere are moved to them. Partitions gain replicas up to
 * `minReplicas`, if there are enough brokers, and lose any beyond `maxReplicas`.
 */
export function planRebalance(
  brokers: readonly PlannedBroker[],
  partitions: readonly PlannedPartition[],
  { minReplicas = 1, maxReplicas = Infinity }: { readonly minReplicas?: number; readonly maxReplicas?: number } = {},
): RebalancePlan {
  const plan = new Plan(brokers, partitions);
  plan.removeReplicas(maxReplicas);
  plan.clearOtherBrokers();
  plan.addReplicas(minReplicas);
  plan.spreadReplicas();
  plan.balanceReplicas();
  plan.balanceLeaders();
  return plan.result();
}

/** Reorders replicas to balance the preferred leaders among `brokers`, and nothing else. */
export function planLeaders(brokers: readonly PlannedBroker[], partitions: readonly PlannedPartition[]): RebalancePlan {
  const plan = new Plan(brokers, partitions);
  plan.balanceLeaders();
  return plan.result();
}

/** Moves the replicas of all other brokers to `brokers`, and nothing else. */
export function planDrain(brokers: readonly PlannedBroker[], partitions: readonly PlannedPartition[]): RebalancePlan {
  const plan = new Plan(brokers, partitions);
  plan.clearOtherBrokers();
  return plan.result();
}

interface Draft extends PlannedPartition {
  readonly target: BrokerId[];
  /** The placement of the target replicas, which alone determines the possible moves. */
  spread: Spread;
  /** The topic's index in each broker's per-topic counts. */
  readonly topicIndex: number;
  /** The partition's position when sorted by size. */
  readonly rank: number;
}

interface Location {
  /** The same for all brokers with the same rack and shared host. */
  readonly index: number;
  readonly rack: string | null;
  /** Undefined if the broker is alone on its host. */
  readonly sharedHost: string | undefined;
}

/** How the replicas of a partition are spread over hosts and racks. */
interface Spread {
  /** Identifies the locations, regardless of their order. */
  readonly key: string;
  readonly locations: readonly Location[];
  /** Higher is better. */
  readonly score: number;
  /** Caches the score after one replica moves, keyed by the two location indexes. The same moves are scored often. */
  readonly scoresAfterMove: Map<number, number>;
}

/** The penalty for two replicas on one host. They would fail together, so it outweighs any number of racks. */
const HOST_WEIGHT = 1_000_000;
/** The location of brokers that are drained or removed. */
const UNKNOWN_LOCATION: Location = { index: 0, rack: null, sharedHost: undefined };

class Plan {
  readonly #locations: ReadonlyMap<BrokerId, Location>;
  readonly #rackCount: number;
  /** Interned by key, so that partitions with replicas in the same locations share one object. */
  readonly #spreads = new Map<string, Spread>();
  readonly #drafts: Draft[];
  /** The partitions with a replica on each broker, grouped by spread key and sorted smallest first. */
  readonly #byBroker = new Map<BrokerId, Map<string, Draft[]>>();
  readonly #counts = new Map<BrokerId, number>();
  /** Number of replicas of each topic on a broker. */
  readonly #topicCounts = new Map<BrokerId, Int32Array>();

  constructor(brokers: readonly PlannedBroker[], partitions: readonly PlannedPartition[]) {
    const sorted = [...brokers].sort((left, right) => left.id - right.id);
    const hosts = sorted.map(({ host }) => host);
    const isShared = (host: string): boolean => hosts.indexOf(host) !== hosts.lastIndexOf(host);
    const distinct = new Map<string, Location>();
    this.#locations = new Map(
      sorted.map(({ id, rack, host }) => {
        const sharedHost = isShared(host) ? host : undefined;
        const name = JSON.stringify([rack, sharedHost]);
        const location = distinct.getOrInsertComputed(name, () => ({ index: distinct.size + 1, rack, sharedHost }));
        return [id, location];
      }),
    );
    this.#rackCount = new Set(sorted.map(({ rack }) => rack)).size;
    const topics = new Map<string, number>();
    for (const { topic } of partitions) if (!topics.has(topic)) topics.set(topic, topics.size);
    for (const id of this.#locations.keys()) {
      this.#byBroker.set(id, new Map());
      this.#counts.set(id, 0);
      this.#topicCounts.set(id, new Int32Array(topics.size));
    }
    // A partition of unknown size may be the largest, and may have no leader to copy from.
    const sizeOf = (index: number): number => partitions[index]!.bytes ?? Number.MAX_SAFE_INTEGER;
    const bySize = [...partitions.keys()].sort((left, right) => sizeOf(left) - sizeOf(right));
    const ranks = new Int32Array(partitions.length);
    for (const [rank, index] of bySize.entries()) ranks[index] = rank;
    this.#drafts = partitions.map(({ topic, partition, replicas, bytes }, index) => {
      const target = [...replicas];
      const topicIndex = topics.get(topic)!;
      // Avoid object spread: V8 would give each draft its own hidden class, slowing down every access.
      return {
        topic,
        partition,
        replicas,
        bytes,
        target,
        spread: this.#spreadOf(target),
        topicIndex,
        rank: ranks[index]!,
      };
    });
    for (const draft of bySize.map((index) => this.#drafts[index]!)) {
      for (const id of draft.target) {
        this.#groupOf(draft, id)?.push(draft);
        this.#count(draft, id, 1);
      }
    }
  }

  #locationOf(id: BrokerId): Location {
    return this.#locations.get(id) ?? UNKNOWN_LOCATION;
  }

  #spreadOf(target: readonly BrokerId[]): Spread {
    const locations = target.map((id) => this.#locationOf(id)).sort((left, right) => left.index - right.index);
    const key = locations.map(({ index }) => index).join();
    return this.#spreads.getOrInsertComputed(key, () => ({
      key,
      locations,
      score: scoreOf(locations),
      scoresAfterMove: new Map(),
    }));
  }

  /** The broker's partitions with the same spread as this one. Undefined if the broker should hold no replicas. */
  #groupOf({ spread }: Draft, id: BrokerId): Draft[] | undefined {
    const bySpread = this.#byBroker.get(id);
    if (bySpread?.has(spread.key) === false) bySpread.set(spread.key, []);
    return bySpread?.get(spread.key);
  }

  #count({ topicIndex }: Draft, id: BrokerId, change: 1 | -1): void {
    const topicCounts = this.#topicCounts.get(id);
    if (topicCounts === undefined) return;
    topicCounts[topicIndex]! += change;
    this.#counts.set(id, this.#total(id) + change);
  }

  /** Omit `from` to add a replica, or `to` to remove one. */
  #move(draft: Draft, from: BrokerId | undefined, to: BrokerId | undefined): void {
    // After a move within a rack, the partition stays in the same groups on its other brokers.
    const keepsSpread = from !== undefined && to !== undefined && this.#locationOf(from) === this.#locationOf(to);
    for (const id of keepsSpread ? [from] : draft.target) {
      const group = this.#groupOf(draft, id);
      group?.splice(positionOf(draft, group), 1);
    }
    if (from === undefined) draft.target.push(to!);
    else if (to === undefined) draft.target.splice(draft.target.indexOf(from), 1);
    else draft.target[draft.target.indexOf(from)] = to;
    if (!keepsSpread) draft.spread = this.#spreadOf(draft.target);
    for (const id of keepsSpread ? [to] : draft.target) {
      const group = this.#groupOf(draft, id);
      group?.splice(positionOf(draft, group), 0, draft);
    }
    if (from !== undefined) this.#count(draft, from, -1);
    if (to !== undefined) this.#count(draft, to, 1);
  }

  /** Broker IDs, sorted by replica count and then by ID. */
  #byCount(): BrokerId[] {
    return [...this.#locations.keys()].sort((left, right) => this.#total(left) - this.#total(right) || left - right);
  }

  #total(id: BrokerId): number {
    return this.#counts.get(id)!;
  }

  /**
   * Prefers to remove a replica on a broker that should hold none, then the one whose removal leaves the best spread,
   * then the one on the broker with the most replicas. In a tie, the preferred leader is kept.
   */
  removeReplicas(maxReplicas: number): void {
    for (const draft of this.#drafts) {
      const rankOf = (id: BrokerId): number[] => {
        if (!this.#locations.has(id)) return [Infinity];
        return [this.#spreadOf(draft.target.filter((other) => other !== id)).score, this.#total(id)];
      };
      while (draft.target.length > maxReplicas) {
        const from = draft.target.reduce((best, id) => (isLess(rankOf(id), rankOf(best)) ? best : id));
        this.#move(draft, from, undefined);
      }
    }
  }

  clearOtherBrokers(): void {
    for (const draft of this.#drafts) {
      for (const from of draft.target.filter((id) => !this.#locations.has(id))) {
        const to = this.#bestBroker(draft, from);
        if (to !== undefined) this.#move(draft, from, to);
      }
    }
  }

  addReplicas(minReplicas: number): void {
    for (const draft of this.#drafts) {
      while (draft.target.length < minReplicas) {
        const to = this.#bestBroker(draft, undefined);
        if (to === undefined) break;
        this.#move(draft, undefined, to);
      }
    }
  }

  /** Moves replicas of partitions that have two on one host or in one rack while another one has none. */
  spreadReplicas(): void {
    for (const draft of this.#drafts) {
      while (!this.#isSpread(draft)) {
        const improvements = draft.target.flatMap((from) => {
          const to = this.#bestBroker(draft, from);
          return to !== undefined && this.#scoreAfterMove(draft, from, to) > draft.spread.score ? [{ from, to }] : [];
        });
        const best = improvements.at(-1);
        if (best === undefined) break;
        this.#move(draft, best.from, best.to);
      }
    }
  }

  /** Whether the spread is already optimal, which lets most partitions skip the search. */
  #isSpread({ spread, target }: Draft): boolean {
    return spread.score >= Math.min(target.length, this.#rackCount);
  }

  /** Omit `from` to score adding a replica. */
  #scoreAfterMove({ spread }: Draft, from: BrokerId | undefined, to: BrokerId): number {
    const added = this.#locationOf(to);
    if (from === undefined) return scoreOf([...spread.locations, added]);
    const removed = this.#locationOf(from);
    if (removed === added) return spread.score;
    const move = removed.index * (this.#locations.size + 1) + added.index;
    return spread.scoresAfterMove.getOrInsertComputed(move, () =>
      scoreOf([...spread.locations.toSpliced(spread.locations.indexOf(removed), 1), added]),
    );
  }

  /**
   * Picks the broker that gives the best spread. Ties go to the broker with the fewest replicas overall, and then to
   * the one with the fewest replicas of the topic.
   */
  #bestBroker(draft: Draft, from: BrokerId | undefined): BrokerId | undefined {
    let best: { id: BrokerId; rank: readonly number[] } | undefined;
    for (const id of this.#byCount()) {
      if (draft.target.includes(id)) continue;
      const ofTopic = this.#topicCounts.get(id)![draft.topicIndex]!;
      const rank = [-this.#scoreAfterMove(draft, from, id), this.#total(id), ofTopic];
      if (best === undefined || isLess(rank, best.rank)) best = { id, rank };
    }
    return best?.id;
  }

  balanceReplicas(): void {
    for (;;) {
      const path = this.#findMoves();
      if (path === undefined) return;
      // Apply the moves in reverse, so that each one sees its source broker as the search did.
      for (let at = path.length - 2; at >= 0; at--) {
        const draft = this.#bestCandidate(path[at]!, path[at + 1]!);
        if (draft === undefined) return;
        this.#move(draft, path[at]!, path[at + 1]!);
      }
    }
  }

  /**
   * Finds a chain of moves that shifts one replica from a broker to another that has at least two fewer. This is
   * usually a single move, but rack constraints can require intermediate steps.
   */
  #findMoves(): BrokerId[] | undefined {
    const byCount = this.#byCount();
    for (const fullest of byCount.toReversed()) {
      const maxTotal = this.#total(fullest) - 2;
      if (this.#total(byCount[0]!) > maxTotal) return undefined;
      if (this.#isMovable(fullest, byCount[0]!)) return [fullest, byCount[0]!];
      const path = shortestPath(
        fullest,
        (id) => this.#total(id) <= maxTotal,
        (from) => byCount.filter((to) => to !== from && this.#isMovable(from, to)),
      );
      if (path !== undefined) return path;
    }
    return undefined;
  }

  #isMovable(from: BrokerId, to: BrokerId): boolean {
    return this.#groupsToMove(from, to).some((group) => group.some(({ target }) => !target.includes(to)));
  }

  /** The best replica to move: the smallest one of the topic in which `from` has the largest surplus over `to`. */
  #bestCandidate(from: BrokerId, to: BrokerId): Draft | undefined {
    const fromCounts = this.#topicCounts.get(from)!;
    const toCounts = this.#topicCounts.get(to)!;
    let maxSurplus = Number.NEGATIVE_INFINITY;
    for (let topic = 0; topic < fromCounts.length; topic++) {
      if (fromCounts[topic]! > 0) maxSurplus = Math.max(maxSurplus, fromCounts[topic]! - toCounts[topic]!);
    }
    let best: Draft | undefined;
    let bestSurplus = Number.NEGATIVE_INFINITY;
    for (const group of this.#groupsToMove(from, to)) {
      for (const draft of group) {
        // The group is sorted by size, so no later partition in it can be better.
        if (bestSurplus === maxSurplus && draft.rank > best!.rank) break;
        const surplus = fromCounts[draft.topicIndex]! - toCounts[draft.topicIndex]!;
        if (surplus < bestSurplus || (surplus === bestSurplus && draft.rank > best!.rank)) continue;
        if (draft.target.includes(to)) continue;
        best = draft;
        bestSurplus = surplus;
      }
    }
    return best;
  }

  /** The partitions on `from` that can move to `to` without worsening their spread, grouped by spread. */
  #groupsToMove(from: BrokerId, to: BrokerId): Draft[][] {
    return [...this.#byBroker.get(from)!.values()].filter(([first]) => {
      return first !== undefined && this.#scoreAfterMove(first, from, to) >= first.spread.score;
    });
  }

  /** Changes only the order of replicas, which moves no data. */
  balanceLeaders(): void {
    const leaders = new Map([...this.#locations.keys()].map((id) => [id, new LedPartitions()]));
    for (const draft of this.#drafts) leaders.get(draft.target[0]!)?.add(draft);
    const count = (id: BrokerId): number => leaders.get(id)!.size;
    for (;;) {
      const byCount = [...leaders.keys()].sort((left, right) => count(left) - count(right) || left - right);
      let path: BrokerId[] | undefined;
      for (const fullest of byCount.toReversed()) {
        if (count(byCount[0]!) > count(fullest) - 2) break;
        path = shortestPath(
          fullest,
          (id) => count(id) <= count(fullest) - 2,
          (from) => byCount.filter((to) => to !== from && leaders.get(from)!.findWith(to) !== undefined),
        );
        if (path !== undefined) break;
      }
      if (path === undefined) return;
      for (let at = path.length - 2; at >= 0; at--) {
        const [from, to] = [path[at]!, path[at + 1]!];
        const draft = leaders.get(from)!.findWith(to)!;
        leaders.get(from)!.delete(draft);
        draft.target.splice(draft.target.indexOf(to), 1);
        draft.target.unshift(to);
        leaders.get(to)!.add(draft);
      }
    }
  }

  result(): RebalancePlan {
    const changed = this.#drafts.filter(
      ({ replicas, target }) => target.length !== replicas.length || target.some((id, at) => id !== replicas[at]),
    );
    return {
      moves: changed.map(({ topic, partition, replicas, bytes, target }) => ({
        topic,
        partition,
        replicas,
        bytes,
        target,
      })),
      stuck: this.#drafts.filter(({ target }) => target.some((id) => !this.#locations.has(id))).map(partitionOf),
    };
  }
}

/** The partitions for which one broker is the preferred leader, indexed by follower. */
class LedPartitions {
  size = 0;
  readonly #byFollower = new Map<BrokerId, Set<Draft>>();

  add(draft: Draft): void {
    this.size++;
    for (const follower of draft.target.slice(1)) {
      const drafts = this.#byFollower.get(follower) ?? new Set();
      this.#byFollower.set(follower, drafts.add(draft));
    }
  }

  delete(draft: Draft): void {
    this.size--;
    for (const follower of draft.target.slice(1)) this.#byFollower.get(follower)?.delete(draft);
  }

  /** Finds a partition that `follower` could lead instead. */
  findWith(follower: BrokerId): Draft | undefined {
    for (const draft of this.#byFollower.get(follower) ?? []) return draft;
    return undefined;
  }
}

function partitionOf({ topic, partition, replicas, bytes }: PlannedPartition): PlannedPartition {
  return { topic, partition, replicas, bytes };
}

/** Binary search for the draft's index, or its insertion point, in a list sorted by size. */
function positionOf({ rank }: Draft, sorted: readonly Draft[]): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]!.rank < rank) low = middle + 1;
    else high = middle;
  }
  return low;
}

function scoreOf(locations: readonly Location[]): number {
  const racks = new Set(locations.map(({ rack }) => rack)).size;
  const shared = locations.flatMap(({ sharedHost }) => (sharedHost === undefined ? [] : [sharedHost]));
  const onSameHost = shared.length - new Set(shared).size;
  return racks - onSameHost * HOST_WEIGHT;
}

/** Breadth-first search. */
function shortestPath(
  start: BrokerId,
  isEnd: (id: BrokerId) => boolean,
  next: (id: BrokerId) => readonly BrokerId[],
): BrokerId[] | undefined {
  const cameFrom = new Map<BrokerId, BrokerId | undefined>([[start, undefined]]);
  for (const id of cameFrom.keys()) {
    if (isEnd(id)) {
      const path: BrokerId[] = [];
      for (let at: BrokerId | undefined = id; at !== undefined; at = cameFrom.get(at)) path.unshift(at);
      return path;
    }
    for (const to of next(id)) if (!cameFrom.has(to)) cameFrom.set(to, id);
  }
  return undefined;
}

function isLess(left: readonly number[], right: readonly number[]): boolean {
  for (const [at, value] of left.entries()) if (value !== right[at]) return value < right[at]!;
  return false;
}
