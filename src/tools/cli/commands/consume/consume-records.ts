/** Prints records, either by reading partitions directly or as a member of a consumer group. */

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { ConsumerEvents } from '../../../../client/consumer/consumer-events.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { containerMemoryBytes } from '../../../../server/system/process/memory-limits.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { allowedTopics } from '../../input/allowed-topics.ts';
import { wholeNamePattern } from '../../input/name-selection.ts';
import { searches } from '../../input/record-filter.ts';
import { printMessage } from '../../output/output.ts';
import { formatCounted } from '../../output/progress.ts';
import { ignoreClosedOutput } from '../../output/record-writer.ts';
import { allowHeapGrowth } from '../../tune-v8.ts';
import { type ConsumeOptions, isForReading, readSettingsOf } from './consume-options.ts';
import type { DecodedOutput, Decoding } from './decoding.ts';
import { consumeAsMember } from './read-as-member.ts';
import { readPartitions } from './read-partitions.ts';
import { RecordPrinter } from './record-printer.ts';

export async function consumeRecords(topics: readonly string[], options: ConsumeOptions): Promise<void> {
  const decoding = await openDecoding(options);
  const settings = readSettingsOf(options);
  await using printer = new RecordPrinter(settings, decoding);
  const patterns = options.regex ? topics.map(wholeNamePattern) : undefined;
  if (printer.max === 0) {
    if (options.formatter === undefined) printMessage('note: --max 0 prints no records; omit --max to print all');
    return;
  }
  await using cluster = await openCluster(options, 'sluice-consume');
  decoding?.connect(cluster);
  // In a container, V8 may have chosen a slower growth to stay within the memory limit.
  if (containerMemoryBytes() === Number.POSITIVE_INFINITY) allowHeapGrowth();
  using _ = reportTierWaits();
  try {
    if (options.group !== undefined) {
      await consumeAsMember(cluster, patterns === undefined ? topics : anyOf(topics), settings, printer);
    } else {
      const names = patterns === undefined ? topics : await matchingTopics(cluster, patterns);
      if (!(await readPartitions(cluster, await allowedTopics(cluster, names, 'read'), settings, printer))) return;
    }
    // A group member waits for missing topics, so it can finish without error even though none exists. That does not
    // count as a result.
    if (printer.count > 0 || options.group === undefined || (await hasTopics(cluster, topics, patterns)))
      await printer.close();
  } catch (error) {
    ignoreClosedOutput(error);
  }
  printer.explainResult();
  if (options.formatter === undefined) printMessage(formatCounted(printer.count, 'record'));
}

/** Undefined if nothing needs decoded records. */
async function openDecoding(options: ConsumeOptions): Promise<Decoding | undefined> {
  const output = decodedOutput(options, process.stdout.isTTY === true);
  const isSearched = options.decode !== false && (searches(options, 'key') || searches(options, 'value'));
  if (output === 'off' && (options.filter ?? options.search) === undefined && !isSearched) return undefined;
  return (await import('./decoding.ts')).Decoding.open(options, output);
}

/** JSON, pipes and files get the stored bytes by default, so that their content does not depend on a reachable registry. */
export function decodedOutput(options: ConsumeOptions, isTerminal: boolean): DecodedOutput {
  const { decode, columns, registry, schemaFile, keySchemaFile } = options;
  if (decode === false) return 'off';
  if (decode || (columns ?? registry) !== undefined || schemaFile.length + keySchemaFile.length > 0) return 'asked';
  return isForReading(options, isTerminal) ? 'offered' : 'off';
}

async function matchingTopics(cluster: Cluster, patterns: readonly RegExp[]): Promise<string[]> {
  const topics = (await new Admin(cluster).listTopics())
    .filter(({ name, internal }) => !internal && patterns.some((regex) => regex.test(name)))
    .map(({ name }) => name);
  if (topics.length > 0) return topics;
  throw new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', 'no topic matches', {
    remedy: 'Run sluice topics list to see all topics.',
  });
}

async function hasTopics(
  cluster: Cluster,
  names: readonly string[],
  patterns: readonly RegExp[] | undefined,
): Promise<boolean> {
  if (patterns === undefined) return names.some((name) => (cluster.lastKnownTopic(name)?.partitions.length ?? 0) > 0);
  return (await matchingTopics(cluster, patterns).catch(recoverWith([]))).length > 0;
}

/** Without anchors, because the consumer matches whole names, and warns if only parts of them match. */
function anyOf(patterns: readonly string[]): RegExp {
  return new RegExp(patterns.join('|'), 'u');
}

function reportTierWaits(): Disposable {
  const name = 'sluice:consumer:waiting-for-tier';
  const report = (message: unknown): void => {
    const { topic, partition, position } = message as ConsumerEvents['waiting-for-tier'];
    printMessage(
      `${topic}-${partition}: offset ${position} is only in object storage, which is slow or unavailable; waiting`,
    );
  };
  subscribe(name, report);
  return { [Symbol.dispose]: () => void unsubscribe(name, report) };
}
