/** `sluice perf latency` */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { PartitionReader } from '../../../../client/consumer/fetching/reader.ts';
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { byteCount, wholeNumber } from '../../input/arguments.ts';
import { parseAcks } from '../../input/producer-options.ts';
import { printJson, printLine, printMessage } from '../../output/output.ts';
import { startProgress } from '../../output/progress.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { latencyLines, percentilesLine } from './kafka-report.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { Pace } from './pace.ts';

interface PerfLatencyOptions extends ClientOptions {
  readonly records: string;
  readonly size: string;
  readonly acks: string;
  readonly rate?: string;
}

const PARTITION = 0;
const RECORD_TIMEOUT_MS = 30_000;
/** Warm-up records are not measured, because they include connection setup and JIT compilation. */
const WARM_UP_RECORDS = 100;

export async function perfLatency(topic: string, options: PerfLatencyOptions): Promise<void> {
  const records = wholeNumber('--records', options.records, 1);
  const valueBytes = byteCount('--size', options.size);
  const rate = options.rate === undefined ? Number.POSITIVE_INFINITY : wholeNumber('--rate', options.rate, 1);
  await using cluster = await openCluster(options, 'sluice-perf');
  await createTopicIfMissing(cluster, topic);
  await using producer = new ProducerCore(cluster, { acks: parseAcks(options.acks), lingerMs: 0 });
  await using reader = await PartitionReader.open(cluster, {
    partitions: [{ topic, partition: PARTITION }],
    from: 'latest',
  });
  const received = reader[Symbol.asyncIterator]();
  const histogram = new LatencyHistogram();
  const progress = startProgress(records, systemClock);
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
  };
  using _ = { [Symbol.dispose]: onStopSignal(stop) };
  let pace = new Pace(systemClock, rate);
  for (let index = -WARM_UP_RECORDS; index < records && !isStopped; index++) {
    if (index === 0) pace = new Pace(systemClock, rate);
    if (index >= 0) await pace.wait(index);
    const value = systemRandom.bytes(valueBytes);
    const sentMs = systemClock.monotonicMs();
    const acknowledged = producer.send({ topic, partition: PARTITION, value });
    const [{ value: record }] = await Promise.all([nextWithTimeout(received), acknowledged]);
    if (record === undefined || record.value?.equals(value) !== true) {
      throw new SluiceError('FOREIGN_RECORD', `another producer is writing to ${topic}`, {
        remedy: 'Use a topic that has no other producers.',
      });
    }
    if (index < 0) continue;
    histogram.record(systemClock.monotonicMs() - sentMs);
    progress.update(index, () => `${histogram.summary().avg.toFixed(3)} ms on average`);
  }
  progress.end();
  printReport(topic, histogram, options);
}

async function createTopicIfMissing(cluster: Cluster, topic: string): Promise<void> {
  const admin = new Admin(cluster);
  const topics = await admin.listTopics();
  if (!topics.some(({ name }) => name === topic)) await admin.createTopic({ name: topic, partitions: 1 });
}

function nextWithTimeout<T>(iterator: AsyncIterator<T, void>): Promise<IteratorResult<T, void>> {
  return withTimeout(systemClock, RECORD_TIMEOUT_MS, iterator.next(), () => {
    throw new SluiceError('RECORD_LOST', `a record did not arrive within ${RECORD_TIMEOUT_MS / 1000} s`);
  });
}

function printReport(topic: string, histogram: LatencyHistogram, { json }: PerfLatencyOptions): void {
  const latencyMs = histogram.summary();
  if (json) {
    printJson({ topic, records: histogram.count, latencyMs });
    return;
  }
  printMessage(percentilesLine(latencyMs));
  for (const line of latencyLines(latencyMs)) printLine(line);
}
