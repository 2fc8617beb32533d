/**
 * `sluice tier verify`. The leaders do the comparison, because they hold the remote log metadata and it is their view
 * of the store that matters.
 */

import { allOrThrow, existingOrThrow } from '../../../../client/admin/outcome.ts';
import { brokerError } from '../../../../client/base/errors.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { inParallel } from '../../../../common/base/scheduling/semaphore.ts';
import { formatBytes, formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import {
  sluiceQuery,
  type TierComparison,
  type TierCursor,
  type TierQuestion,
} from '../../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { EXPIRY_REMEDY } from '../../../../server/object-store/object-store.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { ExitCode } from '../../exit-codes.ts';
import { allowedTopics } from '../../input/allowed-topics.ts';
import { formatTable, printJson, printLine, printMessage } from '../../output/output.ts';

const FIRST_VERSION = 4;
const MAX_PARTITIONS_AT_ONCE = 8;
const MAX_PRINTED_FAULTS = 10;

interface Verified extends TopicPartition {
  segments: number;
  bytes: number;
  unknownSegments: number;
  readonly faults: TierComparison['faults'][number][];
  isEmpty: boolean;
  expiry: string | null;
  /** Why the comparison did not finish. */
  unavailable: string | null;
}

export async function verifyTier(topics: readonly string[], options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-tier');
  const tiered = await tieredPartitions(cluster, topics);
  const partitions = await inParallel(tiered, { limit: MAX_PARTITIONS_AT_ONCE }, (each) => verify(cluster, each));
  if (options.json) printJson({ partitions });
  else print(partitions);
  if (partitions.some(({ faults, unavailable }) => faults.length > 0 || unavailable !== null))
    process.exitCode = ExitCode.FAILED;
}

/** Selects by topic config, because the brokers' statistics omit partitions without a leader. */
async function tieredPartitions(cluster: Cluster, named: readonly string[]): Promise<TopicPartition[]> {
  const admin = new Admin(cluster);
  const wanted = named.length > 0 ? [...new Set(named)] : (await admin.listTopics()).map(({ name }) => name).sort();
  const names = await allowedTopics(cluster, wanted, 'describeConfigs');
  const configs = await admin.describeConfigs(names.map((name) => ({ type: 'topic', name })));
  const tiered = (named.length > 0 ? allOrThrow(configs) : existingOrThrow(configs))
    .filter(({ entries }) =>
      entries.some(({ name, value }) => name === 'remote.storage.enable' && value?.toLowerCase() === 'true'),
    )
    .map(({ name }) => name);
  const plain = named.find((name) => names.includes(name) && !tiered.includes(name));
  if (plain !== undefined || tiered.length === 0) {
    const message =
      plain === undefined ? 'no topic that you may describe is tiered' : `the topic ${plain} is not tiered`;
    throw new SluiceError('INVALID_ARGUMENT', message, {
      remedy: 'For attached topics and other buckets, use sluice tier list URL.',
    });
  }
  const described = allOrThrow(await admin.describeTopics(tiered));
  return described.flatMap(({ name, partitions }) => partitions.map(({ partition }) => ({ topic: name, partition })));
}

async function verify(cluster: Cluster, partition: TopicPartition): Promise<Verified> {
  const sum: Verified = {
    ...partition,
    segments: 0,
    bytes: 0,
    unknownSegments: 0,
    faults: [],
    isEmpty: false,
    expiry: null,
    unavailable: null,
  };
  try {
    for (let cursor: TierCursor | null = { offset: 0, page: null }; cursor !== null;) {
      const step: TierComparison = await askLeader(cluster, { ...partition, cursor });
      for (const count of ['segments', 'bytes', 'unknownSegments'] as const) sum[count] += step[count];
      sum.faults.push(...step.faults);
      sum.isEmpty ||= step.isEmpty;
      sum.expiry ??= step.expiry;
      cursor = step.next;
    }
  } catch (error) {
    if (!(error instanceof SluiceError) || error.code === 'CLUSTER_AUTHORIZATION_FAILED') throw error;
    sum.unavailable = error.message;
  }
  return sum;
}

function askLeader(cluster: Cluster, tierQuestion: TierQuestion): Promise<TierComparison> {
  const { topic, partition } = tierQuestion;
  return cluster.retrying({ onFailure: () => cluster.forgetTopic(topic) }, async () => {
    const leader = (await cluster.topic(topic)).partitions[partition]?.leader ?? -1;
    if (leader < 0) throw new SluiceError('LEADER_NOT_AVAILABLE', 'it has no leader');
    const connection = await cluster.connection(leader);
    if (!connection.versions.serves(sluiceQuery) || connection.versions.choose(sluiceQuery) < FIRST_VERSION) {
      throw new SluiceError(
        'UNSUPPORTED_VERSION',
        `its leader, broker ${leader}, runs Apache Kafka or an older Sluice`,
      );
    }
    const { errorCode, tierComparison, tierFailure } = await connection.request(sluiceQuery, { tierQuestion });
    if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, `broker ${leader}`);
    if (tierComparison !== null) return tierComparison;
    throw new SluiceError('OBJECT_STORE_UNAVAILABLE', `broker ${leader}: ${tierFailure ?? 'it has no store'}`);
  });
}

function print(partitions: readonly Verified[]): void {
  const rows = partitions.map(({ topic, partition, segments, bytes, faults, unknownSegments: unknown }) => {
    return { topic, partition, segments, size: formatBytes(bytes), faults: faults.length, unknown };
  });
  printLine(formatTable(rows, ['topic', 'partition', 'segments', 'size', 'faults', 'unknown']));
  for (const each of partitions) {
    for (const line of linesOf(each))
      printMessage(visibleText(`${partitionName(each.topic, each.partition)}: ${line}`));
  }
  const expiry = partitions.find((each) => each.expiry !== null)?.expiry;
  if (expiry) printMessage(`${visibleText(expiry)}\n  ${EXPIRY_REMEDY}`);
  if (partitions.some(({ faults }) => faults.length > 0))
    printMessage('see docs/runbooks/recovery.md for how to recover from lost objects');
}

function* linesOf({ faults, isEmpty, unknownSegments, unavailable }: Verified): Iterable<string> {
  if (unavailable !== null) yield `not verified: ${unavailable}`;
  if (isEmpty)
    yield 'the store has none of its segments. Check the bucket and the prefix in sluice.remote.storage.url.';
  for (const { startOffset, endOffset, isOnDisk, problem } of faults.slice(0, MAX_PRINTED_FAULTS)) {
    yield `offsets ${startOffset} to ${endOffset - 1}${isOnDisk ? ', which are still on disk' : ''}: ${problem}`;
  }
  if (faults.length > MAX_PRINTED_FAULTS) yield `--json shows all ${faults.length} faults`;
  if (unknownSegments > 0)
    yield `the store has ${formatCounted(unknownSegments, 'segment')} missing from the remote log metadata, possibly from a clone or a lost log`;
}
