/** The planner's view of a cluster, which tracks broker loads as it tries out moves. */
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';

export const MEASURES = ['stored', 'traffic', 'requests'] as const;
export type Measure = (typeof MEASURES)[number];
/** Bytes on disk, bytes per second over the network, and requests per second. */
export type Load = Record<Measure, number>;

export interface BrokerState {
  readonly id: BrokerId;
  readonly rack: string | null;
  readonly host: string;
  /** Whether the broker's host may hold only one replica of each partition. */
  readonly isHostExclusive: boolean;
  /** The broker receives no load, because the operator excluded it or cordoned all of its directories. */
  readonly isExcluded: boolean;
  /** How long the broker has been offline. Undefined if it is active. */
  readonly awayMs: number | undefined;
  /** Undefined if the broker has not reported its load. */
  readonly disks: readonly DiskState[] | undefined;
  /** How many reassignments to this broker were recently canceled for lack of progress. */
  readonly recentStalls?: number;
}

export interface DiskState {
  readonly totalBytes: number;
  readonly usedBytes: number;
  readonly isCordoned: boolean;
  /** The names of the partitions on this disk. */
  readonly partitions: ReadonlySet<string>;
}

export interface PartitionState extends TopicPartition {
  readonly name: string;
  /** During a reassignment, the target replicas. */
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  /** Negative if the partition has no leader. */
  readonly leader: BrokerId;
  readonly adding: readonly BrokerId[];
  readonly removing: readonly BrokerId[];
  /** `never` if the topic is excluded, and `for repairs` if the partition was moved recently. */
  readonly moves: 'freely' | 'for repairs' | 'never';
  /** Brokers that lack the object store that the partition needs, or to which its reassignment recently stalled. */
  readonly unfitTargets?: readonly BrokerId[];
  /** 1 if a similar partition's reassignment has stalled, and higher if this partition's has. */
  readonly stallRisk?: number;
  /** Undefined if no in-sync replica has reported its size. */
  readonly bytes: number | undefined;
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly requestsPerSecond: number;
}

export interface ClusterState {
  /** The active brokers, plus any others that host replicas. */
  readonly brokers: readonly BrokerState[];
  readonly partitions: readonly PartitionState[];
  /** Why only the replicas of offline brokers may be moved now, if the caller knows of a reason. */
  readonly wait: string | undefined;
}

export interface PlanSettings {
  readonly tolerancePercent: number;
  readonly minTolerance: Load;
  readonly maxDiskPercent: number;
  /** Negative if replicas are never replaced. */
  readonly maxAwayMs: number;
  readonly maxReplicasPerBroker: number;
}

export interface Move {
  /** `leader` copies no data. A `copy` of the leader's replica also moves the leadership. */
  readonly kind: 'leader' | 'copy';
  readonly partition: PartitionState;
  readonly from: BrokerId;
  readonly to: BrokerId;
  readonly cause: 'away' | 'disk' | 'rack' | Measure;
  readonly reason: string;
}

export type Step = Pick<Move, 'kind' | 'partition' | 'from' | 'to'>;

/**
 * Reassignments stay this far below a disk's limit, so that a replica does not have to move again soon after arriving.
 */
const DISK_MARGIN_PERCENT = 5;

export class ClusterModel {
  readonly active: readonly BrokerState[];
  /** The active brokers that accept load. Only these are balanced. */
  readonly open: readonly BrokerState[];
  readonly average = noLoad();
  /** How far a broker may deviate from the average. Also the unit in which different measures are compared. */
  readonly tolerance = noLoad();
  readonly moves: Move[] = [];
  readonly #settings: PlanSettings;
  readonly #brokers = new Map<BrokerId, { state: BrokerState; load: Load; replicas: number; capacityBytes: number }>();
  readonly #moved = new Set<PartitionState>();

  constructor({ brokers, partitions }: ClusterState, settings: PlanSettings) {
    this.#settings = settings;
    this.active = brokers.filter(({ awayMs }) => awayMs === undefined);
    this.open = this.active.filter(({ isExcluded, disks }) => !isExcluded && disks !== undefined);
    for (const state of brokers) {
      this.#brokers.set(state.id, { state, load: noLoad(), replicas: 0, capacityBytes: capacityOf(state, settings) });
    }
    for (const partition of partitions) {
      const leader = partition.removing.includes(partition.leader) ? partition.replicas[0] : partition.leader;
      for (const id of partition.replicas) {
        const broker = this.#brokers.get(id)!;
        add(broker.load, replicaLoad(partition, id === leader), 1);
        broker.replicas++;
        if (partition.adding.includes(id)) broker.capacityBytes -= partition.bytes ?? 0;
      }
    }
    for (const { id } of this.open) add(this.average, this.loadOf(id), 1 / this.open.length);
    for (const measure of MEASURES) {
      const relative = (this.average[measure] * settings.tolerancePercent) / 100;
      this.tolerance[measure] = Math.max(relative, settings.minTolerance[measure]);
    }
  }

  broker(id: BrokerId): BrokerState {
    return this.#brokers.get(id)!.state;
  }

  loadOf(id: BrokerId): Readonly<Load> {
    return this.#brokers.get(id)!.load;
  }

  replicaCount(id: BrokerId): number {
    return this.#brokers.get(id)!.replicas;
  }

  /** The deviation from the average, in multiples of the tolerance. */
  deviation(id: BrokerId, measure: Measure): number {
    return (this.loadOf(id)[measure] - this.average[measure]) / this.tolerance[measure];
  }

  /** A partition moves at most once per plan, and needs a leader to copy from. */
  mayRepair(partition: PartitionState): boolean {
    const { moves, leader, adding, removing, bytes } = partition;
    if (moves === 'never' || leader < 0 || bytes === undefined) return false;
    return adding.length + removing.length === 0 && !this.#moved.has(partition);
  }

  /**
   * All replicas must be in sync, so that an optional move never touches an under-replicated partition. The replica on
   * `onFullDisk` is exempt, because it cannot catch up on a full disk.
   */
  mayImprove(partition: PartitionState, onFullDisk?: BrokerId): boolean {
    const { moves, isr, replicas } = partition;
    const isInSync = isr.length === replicas.length || replicas.every((id) => id === onFullDisk || isr.includes(id));
    return moves === 'freely' && isInSync && this.mayRepair(partition);
  }

  /** The target must be one of `open`. */
  mayCopy({ partition, from, to }: Step): boolean {
    const { state, capacityBytes, replicas } = this.#brokers.get(to)!;
    if (partition.replicas.includes(to) || partition.unfitTargets?.includes(to)) return false;
    if (capacityBytes < partition.bytes! || replicas >= this.#settings.maxReplicasPerBroker) return false;
    return (
      !state.isHostExclusive || partition.replicas.every((id) => id === from || this.broker(id).host !== state.host)
    );
  }

  /** The change in the number of distinct racks or hosts among the partition's replicas: -1, 0 or 1. */
  spreadChange({ partition, from, to }: Step, place: 'rack' | 'host'): number {
    const isAlone = (id: BrokerId): number =>
      Number(
        partition.replicas.every((other) => other === from || this.broker(other)[place] !== this.broker(id)[place]),
      );
    return isAlone(to) - isAlone(from);
  }

  keepsSpread(step: Step): boolean {
    return this.spreadChange(step, 'rack') >= 0 && this.spreadChange(step, 'host') >= 0;
  }

  /** For each measure, half of the amount by which the step reduces the sum of squared deviations. */
  gain(step: Step): Load {
    const gain = shiftedLoad(step);
    for (const measure of MEASURES) {
      const size = gain[measure] / this.tolerance[measure];
      gain[measure] = size * (this.deviation(step.from, measure) - this.deviation(step.to, measure) - size);
    }
    return gain;
  }

  apply(move: Move): void {
    const [from, to] = [this.#brokers.get(move.from)!, this.#brokers.get(move.to)!];
    const shifted = shiftedLoad(move);
    add(from.load, shifted, -1);
    add(to.load, shifted, 1);
    if (move.kind === 'copy') {
      from.replicas--;
      to.replicas++;
      to.capacityBytes -= shifted.stored;
    }
    this.#moved.add(move.partition);
    this.moves.push(move);
  }
}

/** The load that a step shifts from one broker to the other. */
export function shiftedLoad({ kind, partition, from }: Omit<Step, 'to'>): Load {
  const load = replicaLoad(partition, from === partition.leader);
  if (kind === 'leader') add(load, replicaLoad(partition, false), -1);
  return load;
}

export function sumOf({ stored, traffic, requests }: Load): number {
  return stored + traffic + requests;
}

/** Every replica receives the records. The leader also sends them to its followers and to consumers. */
function replicaLoad(partition: PartitionState, isLeader: boolean): Load {
  const { bytes: stored = 0, bytesInPerSecond, bytesOutPerSecond, requestsPerSecond, replicas } = partition;
  if (!isLeader) return { stored, traffic: bytesInPerSecond, requests: 0 };
  return { stored, traffic: bytesInPerSecond * replicas.length + bytesOutPerSecond, requests: requestsPerSecond };
}

/**
 * The broker chooses a new replica's directory, so use the one with the least space. -Infinity if the broker accepts no
 * replicas.
 */
function capacityOf({ disks = [] }: BrokerState, { maxDiskPercent }: PlanSettings): number {
  const share = (maxDiskPercent - DISK_MARGIN_PERCENT) / 100;
  const capacities = disks
    .filter(({ isCordoned }) => !isCordoned)
    .map((disk) => disk.totalBytes * share - disk.usedBytes);
  return capacities.length === 0 ? -Infinity : Math.min(...capacities);
}

function noLoad(): Load {
  return { stored: 0, traffic: 0, requests: 0 };
}

function add(sum: Load, load: Readonly<Load>, factor: number): void {
  sum.stored += load.stored * factor;
  sum.traffic += load.traffic * factor;
  sum.requests += load.requests * factor;
}
