/** How far the groups of this broker's coordinator are behind, in records and in seconds. */

import { getOrCreate, groupBy } from '../../../../common/base/collections/maps.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import type { BrokerId, Offset } from '../../../../common/base/units.ts';
import { lagInRecords } from '../../../../common/base/units.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import { SCRAPE } from '../../../http/metrics/exposition.ts';
import { type GroupPosition, UnreadRecords } from '../../../inspect/lag/unread-records.ts';
import { Leaders, type Route } from '../../../replication/leaders/leaders.ts';
import { Partition } from '../../../replication/partition.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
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

export type GroupLag = GroupWith<PartitionLag>;

interface GroupWith<Entry> {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly Entry[];
}

type Services = Pick<BrokerServices, 'brokerId' | 'groups' | 'replicas' | 'nodes' | 'quorum' | 'clock'>;

const OPTIONS = { timeoutMs: 2000, allowsFollowers: true };
/** From each broker, for one scrape. */
const MAX_READS = 2000;

/** The last known values of one group in one partition. */
interface Measured {
  position?: GroupPosition;
  unread?: UnreadRecords;
  seconds?: number | undefined;
}

type Query = { readonly route: Route; readonly committed: Offset; readonly measured: Measured };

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
    const measuredNow = new Map<string, Measured>();
    const all: Query[] = [];
    const progress = await this.#mapPartitions(
      groups.progress(),
      ({ topic, partition, offset: committed }, groupId) => {
        const key = `${quorum.image().topics.byName.get(topic)?.id} ${partition} ${groupId}`;
        const measured = this.#measured.get(key) ?? {};
        measuredNow.set(key, measured);
        const route = this.#offsets.route({ topic, partition });
        if (typeof route !== 'number') all.push({ route, committed, measured });
        return { topic, partition, committed, measured };
      },
    );
    this.#measured = measuredNow;
    const byBroker = groupBy(all, ({ route }) => route.broker);
    const lookups = Array.from(byBroker, async ([broker, queries]) => {
      await this.#lookups.run(`offsets ${broker}`, () => this.#readBounds(queries));
      await this.#lookups.run(`times ${broker}`, () => this.#readSeconds(broker, queries));
    });
    await withTimeout(clock, MAX_LOOKUP_WAIT_MS, Promise.all(lookups));
    return this.#mapPartitions(progress, ({ topic, partition, committed, measured: { position, unread, seconds } }) => {
      const records = position && lagInRecords(committed, position.end);
      // A record gets older while its broker is away.
      const current = position?.committed === committed ? unread?.secondsOf(position) : undefined;
      return { topic, partition, committed, records, seconds: records === 0 ? 0 : (current ?? seconds) };
    });
  }

  async #mapPartitions<From, To>(
    groups: readonly GroupWith<From>[],
    map: (partition: From, groupId: string) => To,
  ): Promise<GroupWith<To>[]> {
    const budget = TurnBudget.of(this.#services.clock);
    const mapped: GroupWith<To>[] = [];
    for (const group of groups) {
      mapped.push({
        ...group,
        partitions: await budget.map(SCRAPE, group.partitions, (each) => map(each, group.groupId)),
      });
    }
    return mapped;
  }

  async #readBounds(queries: readonly Query[]): Promise<void> {
    const readOne = async (ofPartition: readonly Query[]): Promise<void> => {
      const [leaders, { route }] = [this.#offsets, ofPartition[0]!];
      const [start, end] = await Promise.all([leaders.offset(route, 'earliest'), leaders.offset(route, 'latest')]);
      if (typeof start === 'number' || typeof end === 'number') return;
      const { topic, topicId, partition } = route;
      for (const { committed, measured } of ofPartition)
        measured.position = { topic, topicId, partition, committed, start: start.offset, end: end.offset };
    };
    const byPartition = groupBy(queries, ({ route }) => `${route.partition} ${route.topic}`);
    const reads = await TurnBudget.of(this.#services.clock).map(SCRAPE, byPartition.values(), (each) => {
      const read = readOne(each);
      // It can fail before the last slice, and is awaited only after that.
      read.catch(() => undefined);
      return read;
    });
    await Promise.all(reads);
  }

  async #readSeconds(broker: BrokerId, queries: readonly Query[]): Promise<void> {
    const { brokerId, replicas, clock } = this.#services;
    const unread = getOrCreate(this.#unread, broker, () => new UnreadRecords(clock));
    const positions = queries.flatMap(({ measured }) => measured.position ?? []);
    for (const { measured } of queries) measured.unread = unread;
    const measuredAt = queries.map(({ measured }) => ({ measured, at: measured.position }));
    try {
      await unread.find(unread.retain(positions, MAX_READS), async (position, read) => {
        const local = broker === brokerId && replicas.find(position.topic, position.partition);
        if (local instanceof Partition && local.log.writer?.isStalled) return undefined;
        const fetched = await this.#reads.readIsolated(position, read);
        return typeof fetched === 'number' ? undefined : fetched;
      });
    } finally {
      for (const { measured, at } of measuredAt) measured.seconds = at && unread.secondsOf(at);
    }
  }
}
