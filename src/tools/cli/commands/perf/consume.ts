/** `sluice perf consume` */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { FetchedBatch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { parseOffsetRange, resolveOffsetRange, whyEmptyRange } from '../../input/offset-range.ts';
import { duration } from '../../input/times.ts';
import { printJson, printLine, printMessage, reportError } from '../../output/output.ts';
import { formatCount, startProgress } from '../../output/progress.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { IdleLimit, StalledReadError } from '../consume/idle-limit.ts';
import { createMember, openPartitions, type RecordSource } from '../consume/record-source.ts';
import { CONSUMER_HEADING, type ConsumerTimes, consumerLine, MIB, ratesOf } from './kafka-report.ts';

interface PerfConsumeOptions extends ClientOptions {
  readonly records?: string;
  readonly offset: string;
  readonly idle: string;
  readonly group?: string;
}

interface BatchSource extends RecordSource<FetchedBatch> {
  /** The number of records, if it is known. */
  readonly total: number | undefined;
}

export async function perfConsume(topic: string, options: PerfConsumeOptions): Promise<void> {
  const maxRecords = options.records === undefined ? undefined : wholeNumber('--records', options.records, 1);
  const idleMs = duration('--idle', options.idle);
  const clock = systemClock;
  await using cluster = await openCluster(options, 'sluice-perf');
  const startedAtMs = clock.wallMs();
  const startedMs = clock.monotonicMs();
  const source =
    options.group === undefined
      ? await readPartitions(cluster, topic, options, maxRecords)
      : joinGroup(cluster, topic, options);
  let firstBatchMs: number | undefined;
  let lastBatchMs = startedMs;
  const count = { records: 0, bytes: 0 };
  const progress = startProgress(source.total ?? maxRecords, clock);
  const end = (): void => void source.close();
  using _ = { [Symbol.dispose]: onStopSignal(end) };
  try {
    for await (const batch of new IdleLimit(clock, idleMs, source).batches()) {
      lastBatchMs = clock.monotonicMs();
      firstBatchMs ??= lastBatchMs;
      countRecords(batch, count, maxRecords);
      const { recordsPerSecond, mibPerSecond } = ratesOf({ ...count, seconds: (lastBatchMs - startedMs) / 1000 });
      progress.update(
        count.records,
        () => `${formatCount(recordsPerSecond)} records/s, ${mibPerSecond.toFixed(1)} MiB/s`,
      );
      if (maxRecords !== undefined && count.records >= maxRecords) break;
    }
  } catch (error) {
    if (!(error instanceof StalledReadError)) throw error;
    // The report still covers the records that have arrived.
    reportError(error);
  }
  progress.end();
  await source.close();
  // The time from the last batch until the idle timeout does not count.
  const seconds = (lastBatchMs - startedMs) / 1000;
  const joinMs = (firstBatchMs ?? startedMs) - startedMs;
  const times = { ...count, seconds, startedMs: startedAtMs, endedMs: startedAtMs + seconds * 1000, joinMs };
  printReport(topic, times, options);
}

async function readPartitions(
  cluster: Cluster,
  topic: string,
  options: PerfConsumeOptions,
  maxRecords: number | undefined,
): Promise<BatchSource> {
  const partitions = (await cluster.topic(topic)).partitions.map(({ partition }) => ({ topic, partition }));
  const range = parseOffsetRange(options.offset, systemClock.wallMs());
  const atEnd =
    'reading starts and stops at the end of the log; use --offset start, or --records to wait for new records';
  const note = whyEmptyRange(range, systemClock.wallMs(), maxRecords === undefined ? atEnd : undefined);
  if (note !== undefined) printMessage(`note: ${note}`);
  const ranges = await resolveOffsetRange(new Admin(cluster), partitions, range, {
    isolation: 'read_uncommitted',
    stopAtEnd: maxRecords === undefined,
  });
  const total = ranges.reduce((sum, { from, until }) => sum + Math.max(0, until - from), 0);
  return { ...(await openPartitions(cluster, ranges)), total: Number.isFinite(total) ? total : undefined };
}

function joinGroup(cluster: Cluster, topic: string, { group, offset }: PerfConsumeOptions): BatchSource {
  const offsetReset = offset === 'end' ? 'latest' : 'earliest';
  const { consumer, status } = createMember(cluster, { groupId: group, offsetReset, isolation: 'read_uncommitted' });
  consumer.subscribe(topic);
  return { batches: consumer.batches(), total: undefined, status, close: () => consumer.close() };
}

/** Counts the bytes of keys and values, as Kafka's tool does. */
function countRecords(
  batch: FetchedBatch,
  count: { records: number; bytes: number },
  maxRecords = Number.POSITIVE_INFINITY,
): void {
  const cursor = batch.cursor();
  while (count.records < maxRecords && cursor.next()) {
    if (!batch.includes(cursor.offset)) continue;
    count.records++;
    count.bytes += Math.max(0, cursor.keyLength) + Math.max(0, cursor.valueLength);
  }
}

function printReport(topic: string, times: ConsumerTimes, { json }: PerfConsumeOptions): void {
  const { records, bytes, seconds, joinMs } = times;
  if (json) {
    printJson({ topic, records, bytes, seconds, ...ratesOf(times), mib: bytes / MIB, joinMs: Math.round(joinMs) });
  } else {
    printLine(CONSUMER_HEADING);
    printLine(consumerLine(times));
  }
}
