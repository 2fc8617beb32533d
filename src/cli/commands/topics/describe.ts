/** `sluice topics describe` */
import { messageOf, SluiceError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/units.ts';
import { Admin } from '../../../client/admin/admin.ts';
import { readMinIsr, requiredIsrSize } from '../../../client/admin/min-isr.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { TopicDescription } from '../../../client/admin/topics.ts';
import { abortAfter } from '../../connection/abort-after.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { formatTable, printJson, printLine, printMessage, printRows, type Row } from '../../output/output.ts';

export interface DescribeTopicsOptions extends ClientOptions {
  readonly allConfigs: boolean;
  readonly underReplicated: boolean;
  readonly unavailable: boolean;
  readonly underMinIsr: boolean;
  readonly atMinIsr: boolean;
}

const OFFSETS_TIMEOUT_MS = 6000;

export async function describeTopics(names: readonly string[], options: DescribeTopicsOptions): Promise<void> {
  const { underReplicated, unavailable, underMinIsr, atMinIsr } = options;
  const isFiltered = underReplicated || unavailable || underMinIsr || atMinIsr;
  if (names.length === 0 && !isFiltered) {
    throw new SluiceError('INVALID_ARGUMENT', 'no topic given: name one, or use a filter such as --under-replicated');
  }
  await using cluster = await openCluster(options, 'sluice-topics');
  const admin = new Admin(cluster);
  if (isFiltered) await printFilteredPartitions(admin, names, options);
  else await printTopics(admin, names, options);
}

async function printFilteredPartitions(
  admin: Admin,
  names: readonly string[],
  options: DescribeTopicsOptions,
): Promise<void> {
  const all = names.length > 0 ? names : (await admin.listTopics()).map(({ name }) => name);
  const topics = allOrThrow(await admin.describeTopics(all));
  const minIsr = options.underMinIsr || options.atMinIsr ? await readMinIsr(admin, all) : new Map<string, number>();
  const partitions = topics
    .flatMap(({ name: topic, partitions: list }) =>
      list.map(({ partition, leader, replicas, inSync }) => ({ topic, partition, leader, replicas, inSync })),
    )
    .filter((partition) => {
      const { leader, replicas, inSync } = partition;
      const required = requiredIsrSize(partition, minIsr);
      return (
        (options.unavailable && leader < 0) ||
        (options.underReplicated && inSync.length < replicas.length) ||
        (options.underMinIsr && inSync.length < required) ||
        (options.atMinIsr && inSync.length === required)
      );
    });
  if (options.json) printJson(partitions);
  else if (partitions.length === 0) printMessage('no partition matches');
  else {
    const rows = partitions.map((each) => {
      return { ...each, replicas: each.replicas.join(','), inSync: each.inSync.join(',') };
    });
    printRows(rows, { json: false, columns: ['topic', 'partition', 'leader', 'replicas', 'inSync'] });
  }
}

async function printTopics(admin: Admin, names: readonly string[], options: DescribeTopicsOptions): Promise<void> {
  const topics = allOrThrow(await admin.describeTopics(names));
  const configs = allOrThrow(await admin.describeConfigs(names.map((name) => ({ type: 'topic' as const, name }))));
  const described = await Promise.all(
    topics.map(async (topic, index) => ({
      name: topic.name,
      id: topic.id,
      partitions: await readPartitions(admin, topic),
      configs: configs[index]!.entries.filter((entry) => options.allConfigs || entry.source === 'topic').map(
        ({ name, value, source }): Row => ({ name, value, source }),
      ),
    })),
  );
  if (options.json) printJson(described);
  else for (const topic of described) printTopic(topic);
}

interface DescribedPartition {
  readonly partition: number;
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  /** Null if there is no leader or it does not respond. */
  readonly startOffset: number | null;
  readonly endOffset: number | null;
}

/** Asks each leader separately, so that one that does not respond hides only the offsets of its own partitions. */
async function readPartitions(admin: Admin, topic: TopicDescription): Promise<DescribedPartition[]> {
  const withLeader = topic.partitions.filter(({ leader }) => leader >= 0);
  const starts = new Map<number, number>();
  const ends = new Map<number, number>();
  const readOffsets = async (leader: BrokerId): Promise<void> => {
    const partitions = withLeader.filter((each) => each.leader === leader).map(({ partition }) => partition);
    const listOffsets = (at: 'earliest' | 'latest', signal: AbortSignal) =>
      admin.listOffsets(
        partitions.map((partition) => ({ topic: topic.name, partition, at })),
        { signal },
      );
    try {
      const [first, last] = await abortAfter(OFFSETS_TIMEOUT_MS, (signal) =>
        Promise.all([listOffsets('earliest', signal), listOffsets('latest', signal)]),
      );
      for (const { partition, offset } of first) starts.set(partition, Number(offset));
      for (const { partition, offset } of last) ends.set(partition, Number(offset));
    } catch (error) {
      printMessage(`cannot read the offsets of ${topic.name} from broker ${leader}: ${messageOf(error)}`);
    }
  };
  await Promise.all([...new Set(withLeader.map(({ leader }) => leader))].map(readOffsets));
  return topic.partitions.map(({ partition, leader, leaderEpoch, replicas, inSync }) => ({
    partition,
    leader,
    leaderEpoch,
    replicas,
    inSync,
    startOffset: starts.get(partition) ?? null,
    endOffset: ends.get(partition) ?? null,
  }));
}

function printTopic(topic: {
  readonly name: string;
  readonly id: string;
  readonly partitions: readonly DescribedPartition[];
  readonly configs: readonly Row[];
}): void {
  printLine(`${topic.name}  (id ${topic.id})`);
  const columns = ['partition', 'leader', 'leaderEpoch', 'replicas', 'inSync', 'startOffset', 'endOffset'];
  const rows = topic.partitions.map((each) => {
    return { ...each, replicas: each.replicas.join(','), inSync: each.inSync.join(',') };
  });
  printLine(formatTable(rows, columns));
  if (topic.configs.length > 0) printLine(formatTable(topic.configs, ['name', 'value', 'source']));
}
