/** DescribeLogDirs (35), versions 1-5: the log directories with their logs and free space. */

import type { TopicPartition } from '../../../../common/base/units.ts';
import { type DescribeLogDirsResponse, describeLogDirs } from '../../../../common/protocol/apis/describe-log-dirs.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { cordonedDirectories } from '../../../config/cordoned-directories.ts';
import type { LogDirectoryState, ReadableLog } from '../../../storage/logs.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

type DirectoryResult = DescribeLogDirsResponse['results'][number];

export const handleDescribeLogDirs = (services: BrokerServices) =>
  handler(describeLogDirs, [onCluster(Operation.describe)], async (request): Promise<DescribeLogDirsResponse> => {
    const requested = request.topics === null ? undefined : partitionsByTopic(request.topics);
    const isRequested = ({ topic, partition }: TopicPartition): boolean =>
      requested === undefined || requested.get(topic)?.has(partition) === true;
    const unopenedIn = ({ unopened }: LogDirectoryState) => [...unopened.values()].filter(isRequested);
    if (services.replicas.hasUnopened)
      await services.replicas.untilChecked(services.logs.directories().flatMap(unopenedIn));
    const describe = async (directory: LogDirectoryState): Promise<DirectoryResult> => {
      // The protocol has no value for an unknown size.
      const unopened = unopenedIn(directory).flatMap(({ topic, partition, summary }) =>
        summary === undefined ? [] : describeLog({ topic, partition, size: summary.size }, 0, false),
      );
      const volume = directory.online ? await services.logs.volume(directory.path).catch(() => undefined) : undefined;
      if (volume === undefined) {
        return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, logDir: directory.path, topics: [] };
      }
      const topics = groupByTopic([
        ...(await TurnBudget.of(services.clock).map('DescribeLogDirs', directory.logs.filter(isRequested), (log) =>
          currentLog(log, services),
        )),
        ...unopened,
        ...directory.futures.filter(({ log }) => isRequested(log)).map(futureLog),
      ]);
      const isCordoned = cordonedDirectories(services.config()).includes(directory.path);
      return { logDir: directory.path, topics, isCordoned, ...volume };
    };
    return { results: await Promise.all(services.logs.directories().map(describe)) };
  });

type PartitionResult = DirectoryResult['topics'][number]['partitions'][number];

interface DescribedLog {
  readonly topic: string;
  readonly partition: PartitionResult;
}

function currentLog(log: ReadableLog, services: BrokerServices): DescribedLog {
  const found = services.replicas.find(log.topic, log.partition);
  // The lag behind the high watermark. The end offset of a current replica can be above it.
  const offsetLag = typeof found === 'number' ? 0 : Math.max(0, found.highWatermark - log.endOffset);
  return describeLog(log, offsetLag, false);
}

function futureLog({ log, lag }: LogDirectoryState['futures'][number]): DescribedLog {
  return describeLog(log, lag, true);
}

function describeLog(
  log: Pick<ReadableLog, 'topic' | 'partition' | 'size'>,
  offsetLag: number,
  isFutureKey: boolean,
): DescribedLog {
  return {
    topic: log.topic,
    partition: { partitionIndex: log.partition, partitionSize: log.size, offsetLag, isFutureKey },
  };
}

function groupByTopic(logs: readonly DescribedLog[]): DirectoryResult['topics'] {
  const topics = new Map<string, PartitionResult[]>();
  for (const { topic, partition } of logs) {
    topics.getOrInsert(topic, []).push(partition);
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }));
}

function partitionsByTopic(
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): Map<string, Set<number>> {
  const byTopic = new Map<string, Set<number>>();
  for (const { topic, partitions } of topics) {
    const own = byTopic.get(topic) ?? new Set<number>();
    for (const partition of partitions) own.add(partition);
    byTopic.set(topic, own);
  }
  return byTopic;
}
