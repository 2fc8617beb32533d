/** `sluice topics describe` */

import { availableOffsets, incompleteResult, isUnavailable } from '../../../../client/admin/availability.ts';
import type { ConfigEntry } from '../../../../client/admin/configs.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { describeTieredStorage, type TieredPartitionDescription } from '../../../../client/admin/tiered-storage.ts';
import type { TopicDescription } from '../../../../client/admin/topics.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { silentBroker } from '../../../../client/cluster/silent-brokers.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import { expiresByTime, reportFutureTimestamps } from '../../../inspect/checks/retention-checks.ts';
import { allOffsets } from '../../../inspect/cluster/all-offsets.ts';
import { readMinIsr } from '../../../inspect/cluster/min-isr.ts';
import { readAddingReplicas, silentReplicas } from '../../../inspect/cluster/replica-status.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { allowedTopics } from '../../input/allowed-topics.ts';
import { createFindings, formatFinding } from '../../output/findings.ts';
import { noteUnknownMinIsr } from '../../output/outcomes.ts';
import { formatTable, printJson, printLine, printMessage, printRows, type Row } from '../../output/output.ts';
import { formatTieredPartitions } from '../tier/status.ts';

interface DescribeTopicsOptions extends ClientOptions {
  readonly allConfigs: boolean;
  readonly underReplicated: boolean;
  readonly unavailable: boolean;
  readonly underMinIsr: boolean;
  readonly atMinIsr: boolean;
}

export async function describeTopics(names: readonly string[], options: DescribeTopicsOptions): Promise<void> {
  const { underReplicated, unavailable, underMinIsr, atMinIsr } = options;
  const isFiltered = underReplicated || unavailable || underMinIsr || atMinIsr;
  if (names.length === 0 && !isFiltered) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'no topic given: specify one, or use a filter such as --under-replicated',
    );
  }
  await using cluster = await openCluster(options, 'sluice-topics');
  const allowed = await allowedTopics(cluster, names, 'describe');
  if (isFiltered) await printFilteredPartitions(cluster, allowed, options);
  else await printTopics(cluster, allowed, options);
}

async function printFilteredPartitions(
  cluster: Cluster,
  names: readonly string[],
  options: DescribeTopicsOptions,
): Promise<void> {
  const admin = new Admin(cluster);
  const topics = names.length > 0 ? allOrThrow(await admin.describeTopics(names)) : await admin.listTopics();
  const all = topics.map(({ name }) => name);
  const minIsr = options.underMinIsr || options.atMinIsr ? await readMinIsr(admin, all) : new Map<string, number>();
  if (options.underMinIsr || options.atMinIsr) noteUnknownMinIsr(all, minIsr);
  const listed = topics.flatMap(({ partitions }) => partitions);
  const [silent, withAdding] = await Promise.all([
    silentReplicas(cluster, listed),
    readAddingReplicas(cluster, options.underReplicated ? listed : []),
  ]);
  const partitions = topics
    .flatMap(({ name: topic, partitions: list }) =>
      list.map(({ partition, leader, replicas, inSync }) => ({ topic, partition, leader, replicas, inSync })),
    )
    .filter((partition) => {
      const { topic } = partition;
      const health = partitionHealth(withAdding(topic, partition), { minIsr: minIsr.get(topic), silent });
      return (
        (options.unavailable && isUnavailable(partition, silent)) ||
        (options.underReplicated && health.isUnderReplicated) ||
        (options.underMinIsr && health.isUnderMinIsr) ||
        (options.atMinIsr && health.isAtMinIsr)
      );
    })
    .map((each) => (silent.has(each.leader) ? { ...each, unavailable: silentBroker(each.leader).message } : each));
  if (options.json) printJson(partitions);
  else if (partitions.length === 0) printMessage('no partition matches');
  else {
    const rows = partitions.map((each) => {
      return { ...each, replicas: each.replicas.join(','), inSync: each.inSync.join(',') };
    });
    printRows(rows, {
      json: false,
      columns: ['topic', 'partition', 'leader', 'replicas', 'inSync', ...unavailableColumn(rows)],
    });
    noteSilentReplicas(silent);
  }
}

async function printTopics(cluster: Cluster, names: readonly string[], options: DescribeTopicsOptions): Promise<void> {
  const admin = new Admin(cluster);
  const topics = allOrThrow(await admin.describeTopics(names));
  const configs = await readConfigs(admin, names);
  const tiered = await readTiered(
    cluster,
    names.filter((_, index) =>
      configs[index]?.some(({ name, value }) => name === 'remote.storage.enable' && value === 'true'),
    ),
  );
  const described = await Promise.all(
    topics.map(async (topic, index) => ({
      name: topic.name,
      id: topic.id,
      partitions: await readPartitions(cluster, topic),
      configs: (configs[index] ?? [])
        .filter((entry) => options.allConfigs || entry.source === 'topic')
        .map(({ name, value, source }): Row => ({ name, value, source })),
      ...(configs[index] === undefined && { configsUnavailable: CONFIGS_DENIED }),
      ...(tiered.has(topic.name) && { tier: tiered.get(topic.name)! }),
    })),
  );
  if (options.json) return printJson(described);
  for (const topic of described) printTopic(topic);
  const expiring = topics.filter(
    (_, index) =>
      configs[index] !== undefined && expiresByTime(new Map(configs[index].map(({ name, value }) => [name, value]))),
  );
  const [silent, newest] = await Promise.all([
    silentReplicas(
      cluster,
      topics.flatMap(({ partitions }) => partitions),
    ),
    allOffsets(cluster, expiring, 'newest'),
  ]);
  noteSilentReplicas(silent);
  const findings = createFindings(options);
  reportFutureTimestamps(newest, cluster.dependencies.clock.wallMs(), findings);
  for (const finding of findings.all) printMessage(formatFinding(finding));
}

const CONFIGS_DENIED = 'the user lacks DescribeConfigs on the topic';

/** Returns each topic's configs, or undefined if the user can describe the topic but not its configs. */
async function readConfigs(admin: Admin, names: readonly string[]): Promise<(readonly ConfigEntry[] | undefined)[]> {
  const outcomes = await admin.describeConfigs(names.map((name) => ({ type: 'topic' as const, name })));
  return outcomes.map((outcome) => {
    if (outcome.ok) return outcome.entries;
    if (outcome.error.code !== 'TOPIC_AUTHORIZATION_FAILED') throw outcome.error;
    printMessage(`the configs of ${outcome.name} are not shown: ${CONFIGS_DENIED}`);
    return undefined;
  });
}

function noteSilentReplicas(silent: ReadonlySet<number>): void {
  for (const id of silent) printMessage(`${silentBroker(id).message}, although the metadata still lists it as in sync`);
}

/** Remote sizes require more permissions than the rest of the description, so they are omitted if unavailable. */
async function readTiered(
  cluster: Cluster,
  topics: readonly string[],
): Promise<Map<string, TieredPartitionDescription[]>> {
  if (topics.length === 0) return new Map();
  try {
    return Map.groupBy((await describeTieredStorage(cluster, { topics })).partitions, ({ topic }) => topic);
  } catch (error) {
    printMessage(`cannot read the sizes in object storage: ${messageOf(error)}`);
    return new Map();
  }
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
  /** Why the offsets are missing. */
  readonly unavailable?: string;
}

async function readPartitions(
  cluster: Cluster,
  { name: topic, partitions }: TopicDescription,
): Promise<DescribedPartition[]> {
  const wanted = partitions.map(({ partition }) => ({ topic, partition }));
  const find = async (at: 'earliest' | 'latest') => {
    const { results, unavailable } = await availableOffsets(cluster, wanted, at);
    return { offsets: new Map(results.map(({ partition, offset }) => [partition, offset])), unavailable };
  };
  const [starts, ends] = await Promise.all([find('earliest'), find('latest')]);
  const unavailable = [
    ...ends.unavailable,
    ...starts.unavailable.filter(({ partition }) => ends.offsets.has(partition)),
  ];
  if (unavailable.length > 0) printMessage(incompleteResult(unavailable).message);
  const reasons = new Map(unavailable.map(({ partition, error }) => [partition, { unavailable: error.message }]));
  return partitions.map(({ partition, leader, leaderEpoch, replicas, inSync }) => ({
    partition,
    leader,
    leaderEpoch,
    replicas,
    inSync,
    startOffset: starts.offsets.get(partition) ?? null,
    endOffset: ends.offsets.get(partition) ?? null,
    ...reasons.get(partition),
  }));
}

function unavailableColumn(rows: readonly object[]): string[] {
  return rows.some((row) => 'unavailable' in row) ? ['unavailable'] : [];
}

function printTopic(topic: {
  readonly name: string;
  readonly id: string;
  readonly partitions: readonly DescribedPartition[];
  readonly configs: readonly Row[];
  readonly tier?: readonly TieredPartitionDescription[];
}): void {
  printLine(`${topic.name}  (id ${topic.id})`);
  const columns = ['partition', 'leader', 'leaderEpoch', 'replicas', 'inSync', 'startOffset', 'endOffset'];
  const rows = topic.partitions.map((each) => {
    return { ...each, replicas: each.replicas.join(','), inSync: each.inSync.join(',') };
  });
  printLine(formatTable(rows, [...columns, ...unavailableColumn(rows)]));
  if (topic.tier !== undefined) printLine(formatTieredPartitions(topic.tier));
  if (topic.configs.length > 0) printLine(formatTable(topic.configs, ['name', 'value', 'source']));
}
