/** Consumer lag, in records and in seconds, for the groups that this broker coordinates. A redrive group has pending dead letters instead. */

import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { type BrokerId, lagInRecords, type Offset, type TopicPartition } from '../../../../common/base/units.ts';
import type { Uuid } from '../../../../common/base/uuid.ts';
import { countOutside, parseRanges } from '../../../../common/records/redrive-ranges.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import { SCRAPE } from '../../../http/metrics/exposition.ts';
import { type GroupPosition, UnreadRecords } from '../../../inspect/unread-records.ts';
import { NO_LEADER } from '../../../metadata/image.ts';
import { Leaders } from '../../../replication/routing/leaders.ts';
import { readIdleLog } from '../../../storage/logs.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import { Lookups, MAX_LOOKUP_WAIT_MS } from './lookups.ts';

export interface PartitionLag {
  readonly topic: string;
  readonly partition: number;
  readonly committed: Offset;
  /** Undefined if the last lookup has not found the end of the partition. */
  readonly records: number | undefined;
  /** Undefined if it is not known yet how old the records are. */
  readonly seconds: number | undefined;
  /** Only for a redrive group. It includes the records of other groups in the same topic. */
  readonly deadLetters: number | undefined;
}

export type GroupLag = GroupWith<PartitionLag>;

interface GroupWith<Entry> {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly Entry[];
}

type Services = Pick<BrokerServices, 'brokerId' | 'groups' | 'replicas' | 'logs' | 'nodes' | 'quorum' | 'clock'>;

const TIMEOUT_MS = 2000;
/** The limit per broker and scrape. */
const MAX_READS = 2000;
/** Each yield costs an event loop iteration, so partitions with at most this many groups do not yield. */
const MAX_GROUPS_AT_ONCE = 10;

/** The last known values of one group in one partition. */
interface Measured {
  position?: GroupPosition;
  records?: number | undefined;
  unread?: UnreadRecords;
  seconds?: number | undefined;
  deadLetters?: number | undefined;
}

type Route = TopicPartition & { readonly topicId: Uuid; readonly broker: BrokerId };

interface Query {
  readonly route: Route;
  readonly committed: Offset;
  readonly redriveMetadata: string | undefined;
  readonly measured: Measured;
}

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
    // Offsets come from leaders, because a restarted follower's high watermark is from an old checkpoint.
    this.#offsets = new Leaders(dependencies, { timeoutMs: TIMEOUT_MS, connectionClass: 'monitoring' });
    this.#reads = new Leaders(dependencies, {
      timeoutMs: TIMEOUT_MS,
      allowsFollowers: true,
      isPeek: true,
      connectionClass: 'lagReads',
    });
    this.#lookups = new Lookups(services.clock);
  }

  async read(): Promise<GroupLag[]> {
    const { groups, quorum, clock } = this.#services;
    const measuredNow = new Map<string, Measured>();
    const byBroker = new Map<BrokerId, Query[]>();
    const progress = await this.#mapPartitions(
      groups.progress(),
      ({ topic, partition, offset: committed, redriveMetadata }, groupId) => {
        const known = quorum.image().topics.byName.get(topic);
        const key = `${known?.id} ${partition} ${redriveMetadata === undefined} ${groupId}`;
        const measured = this.#measured.get(key) ?? {};
        measuredNow.set(key, measured);
        const broker = known?.partitions[partition]?.leader ?? NO_LEADER;
        if (known === undefined || broker === NO_LEADER) measured.records = measured.deadLetters = undefined;
        else
          byBroker
            .getOrInsert(broker, [])
            .push({ route: { topic, partition, topicId: known.id, broker }, committed, redriveMetadata, measured });
        return { topic, partition, committed, measured };
      },
    );
    this.#measured = measuredNow;
    const lookups = Array.from(byBroker, async ([broker, queries]) => {
      await this.#lookups.run(`offsets ${broker}`, () => this.#readBounds(queries));
      await this.#lookups.run(`times ${broker}`, () => this.#readSeconds(broker, queries));
    });
    await withTimeout(clock, MAX_LOOKUP_WAIT_MS, Promise.all(lookups));
    return this.#mapPartitions(progress, ({ topic, partition, committed, measured }) => {
      const { position, records, unread, deadLetters } = measured;
      // A record keeps aging while its broker is down.
      const current = position?.committed === committed ? unread?.secondsOf(position) : undefined;
      const seconds = records === 0 ? 0 : (current ?? measured.seconds);
      // Without the end offset, only the age of a known unread record is reliable.
      return {
        topic,
        partition,
        committed,
        records,
        deadLetters,
        seconds: records === undefined ? current || undefined : seconds,
      };
    });
  }

  async #mapPartitions<From, To>(
    groups: Iterable<GroupWith<From>>,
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
    const budget = TurnBudget.of(this.#services.clock);
    const readOne = async (ofPartition: readonly Query[]): Promise<void> => {
      const { route } = ofPartition[0]!;
      const bounds = await this.#boundsOf(route).catch(() => undefined);
      const { topic, topicId, partition } = route;
      if (ofPartition.length > MAX_GROUPS_AT_ONCE && budget.isSpent()) await budget.next(SCRAPE);
      for (const { committed, redriveMetadata, measured } of ofPartition) {
        if (redriveMetadata !== undefined) {
          measured.deadLetters =
            bounds &&
            countOutside(parseRanges(redriveMetadata, bounds.end), Math.max(committed, bounds.start), bounds.end);
          continue;
        }
        // Use the offset committed before the lookup. With a later one, a slow lookup would make every lag 0.
        measured.records = bounds && lagInRecords(committed, bounds.end);
        if (bounds !== undefined)
          measured.position = { topic, topicId, partition, committed, start: bounds.start, end: bounds.end };
      }
    };
    const byPartition = new Map<string, Query[]>();
    await budget.map(SCRAPE, queries, (each) =>
      byPartition.getOrInsert(`${each.route.partition} ${each.route.topic}`, []).push(each),
    );
    await Promise.all(await budget.map(SCRAPE, byPartition.values(), readOne));
  }

  /** Opens no log. Rejects if another broker does not respond. */
  async #boundsOf(route: Route): Promise<Pick<GroupPosition, 'start' | 'end'> | undefined> {
    const unopened = this.#services.replicas.findUnopened(route.topic, route.partition);
    if (unopened !== undefined) {
      const { summary } = unopened;
      return summary && { start: summary.startOffset, end: summary.endOffset };
    }
    const leaders = this.#offsets;
    const [start, end] = await Promise.all([leaders.offset(route, 'earliest'), leaders.offset(route, 'latest')]);
    return typeof start === 'number' || typeof end === 'number' ? undefined : { start: start.offset, end: end.offset };
  }

  async #readSeconds(broker: BrokerId, queries: readonly Query[]): Promise<void> {
    const { replicas, logs, clock } = this.#services;
    const unread = this.#unread.getOrInsertComputed(broker, () => new UnreadRecords(clock));
    const budget = TurnBudget.of(clock);
    const positions: GroupPosition[] = [];
    const measuredAt = await budget.map(SCRAPE, queries, ({ measured }) => {
      measured.unread = unread;
      if (measured.position !== undefined) positions.push(measured.position);
      return { measured, at: measured.position };
    });
    try {
      await unread.find(await budget.run(SCRAPE, unread.retain(positions, MAX_READS)), async (position, read) => {
        if (budget.isSpent()) await budget.next(SCRAPE);
        const unopened = replicas.findUnopened(position.topic, position.partition);
        if (unopened !== undefined) return logs.peek(unopened.log, (log) => readIdleLog(log, read));
        if (replicas.findOpen(position.topic, position.partition)?.log.writer?.isStalled) return undefined;
        const fetched = await this.#reads.readIsolated(position, read);
        return typeof fetched === 'number' ? undefined : fetched;
      });
    } finally {
      await budget.map(SCRAPE, measuredAt, ({ measured, at }) => {
        measured.seconds = at && unread.secondsOf(at);
      });
    }
  }
}
