/** How far the groups of this broker's coordinator are behind, in records and in seconds. */

import { withTimeout } from '../../../base/scheduling/waiting.ts';
import type { BrokerId, Offset } from '../../../base/units.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import { type GroupPosition, UnreadRecords } from '../../../inspect/lag/unread-records.ts';
import { Leaders, type Route } from '../../../replication/leaders/leaders.ts';
import { Partition } from '../../../replication/partition.ts';
import { Lookups, MAX_LOOKUP_WAIT_MS } from './lookups.ts';

export interface PartitionLag {
  readonly topic: string;
  readonly partition: number;
  readonly committed: Offset;
  /** Undefined if the leader of the partition has never responded. */
  readonly records: number | undefined;
  /** Undefined if it is not known yet how old the records are. */
  readonly seconds: number | undefined;
}

export interface GroupLag {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly PartitionLag[];
}

type Services = Pick<BrokerServices, 'brokerId' | 'groups' | 'replicas' | 'nodes' | 'quorum' | 'clock'>;

const OPTIONS = { timeoutMs: 2000, allowsFollowers: true };
/** From each broker, for one scrape. */
const MAX_READS = 2000;

/** The last known values of one group in one partition. */
interface Measured {
  bounds?: Pick<GroupPosition, 'start' | 'end'>;
  seconds?: number | undefined;
}

type Query = Route & { readonly committed: Offset; readonly measured: Measured };

export class GroupLags {
  readonly #services: Services;
  readonly #offsets: Leaders;
  readonly #reads: Leaders;
  readonly #lookups: Lookups<string>;
  readonly #unread = new Map<BrokerId, UnreadRecords>();
  #measured = new Map<string, Measured>();

  constructor(services: Services) {
    const dependencies = { ...services, image: () => services.quorum.image(), brokers: services.nodes.brokers };
    this.#services = services;
    this.#offsets = new Leaders(dependencies, { ...OPTIONS, lane: 'monitoring' });
    this.#reads = new Leaders(dependencies, { ...OPTIONS, lane: 'lagReads' });
    this.#lookups = new Lookups(services.clock);
  }

  async read(): Promise<GroupLag[]> {
    const { groups, quorum, clock } = this.#services;
    const previous = this.#measured;
    this.#measured = new Map();
    const byBroker = new Map<BrokerId, Query[]>();
    const progress = groups.progress().map((group) => ({
      ...group,
      partitions: group.partitions.map(({ topic, partition, offset: committed }) => {
        const key = `${quorum.image().topics.byName.get(topic)?.id} ${partition} ${group.groupId}`;
        const measured = previous.get(key) ?? {};
        this.#measured.set(key, measured);
        const route = this.#offsets.route({ topic, partition });
        if (typeof route !== 'number') {
          if (!byBroker.has(route.broker)) byBroker.set(route.broker, []);
          byBroker.get(route.broker)!.push({ ...route, committed, measured });
        }
        return { topic, partition, committed, measured };
      }),
    }));
    const lookups = Array.from(byBroker, async ([broker, queries]) => {
      await this.#lookups.run(`offsets ${broker}`, () => this.#readBounds(queries));
      await this.#lookups.run(`times ${broker}`, () => this.#readSeconds(broker, queries));
    });
    await withTimeout(clock, MAX_LOOKUP_WAIT_MS, Promise.all(lookups));
    return progress.map((group) => ({
      ...group,
      partitions: group.partitions.map(({ measured: { bounds, seconds }, ...each }) => {
        const records = bounds && Math.max(0, bounds.end - each.committed);
        return { ...each, records, seconds: records === 0 ? 0 : seconds };
      }),
    }));
  }

  async #readBounds(queries: readonly Query[]): Promise<void> {
    const leaders = this.#offsets;
    const readOne = async (query: Query): Promise<void> => {
      const [start, end] = await Promise.all([leaders.offset(query, 'earliest'), leaders.offset(query, 'latest')]);
      if (typeof start === 'number' || typeof end === 'number') return;
      query.measured.bounds = { start: start.offset, end: end.offset };
    };
    await Promise.all(queries.map(readOne));
  }

  async #readSeconds(broker: BrokerId, queries: readonly Query[]): Promise<void> {
    const unread = this.#unread.get(broker) ?? new UnreadRecords(this.#services.clock);
    this.#unread.set(broker, unread);
    const positions = queries.flatMap((each) => (each.measured.bounds ? [{ ...each, ...each.measured.bounds }] : []));
    const missing = unread.retain(positions, MAX_READS);
    const readable = missing.filter(({ local }) => !(local instanceof Partition && local.log.isStalled));
    try {
      await unread.find(readable, async (position, offset) => {
        const batches = await this.#reads.read(position, { offset, maxBytes: 1 });
        return typeof batches === 'number' ? undefined : batches;
      });
    } finally {
      for (const each of positions) each.measured.seconds = unread.secondsOf(each);
    }
  }
}
