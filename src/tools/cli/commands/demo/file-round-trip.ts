/** The first part of the demo: sends the lines of a file, reads them back and compares them. */
import { createHash, type Hash } from 'node:crypto';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { PartitionReader } from '../../../../client/consumer/fetching/reader.ts';
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { readChunks, readLines } from '../../../../server/system/files/byte-source.ts';
import { colours } from '../../output/colours.ts';
import { printLine } from '../../output/output.ts';
import { formatBytes, formatCount } from '../../output/progress.ts';
import { processAgeMs } from '../start/ready-brokers.ts';

export const PARTITIONS = 6;
/** Enough to measure the throughput, and few enough for a short demo. */
const MAX_LINES = 200_000;
/** Kafka's default. The demo's broker has unlimited default retention. */
const RETENTION_MS = 7 * 24 * 3_600_000;

interface Digest {
  readonly lines: number;
  readonly bytes: number;
  /** The SHA-256 hash of the lines of each partition. */
  readonly hashes: readonly string[];
}

/** Creates the topic. Throws DEMO_FAILED if the consumed lines differ from the produced ones. */
export async function roundTripFile(cluster: Cluster, topic: string, file: string, signal: AbortSignal): Promise<void> {
  const configs = { 'retention.ms': String(RETENTION_MS) };
  await new Admin(cluster).createTopic({ name: topic, partitions: PARTITIONS, configs }, { signal });
  const produced = await produceFile(cluster, topic, file, signal);
  const consumed = await consumeTopic(cluster, topic, signal);
  if (JSON.stringify(consumed) !== JSON.stringify(produced)) {
    throw new SluiceError('DEMO_FAILED', 'the consumed lines differ from the produced ones');
  }
  printLine(`  ${colours.green('✓')} consumed every line exactly once, in order and unchanged`);
}

async function produceFile(cluster: Cluster, topic: string, file: string, signal: AbortSignal): Promise<Digest> {
  const digest = new PartitionDigest();
  const startedMs = systemClock.monotonicMs();
  await using producer = new ProducerCore(cluster, { compression: 'lz4', batchBytes: 256 * 1024 });
  let firstAcknowledged: Promise<number> | undefined;
  send: for await (const lines of readLines(readChunks(file))) {
    for (const value of lines) {
      if (digest.lines === MAX_LINES || signal.aborted) break send;
      const partition = digest.lines % PARTITIONS;
      digest.add(partition, value);
      firstAcknowledged ??= producer.send({ topic, partition, value }).then(processAgeMs);
      if (digest.lines > 1 && !producer.write({ topic, partition, value })) await producer.drained();
    }
  }
  await producer.flush();
  const seconds = (systemClock.monotonicMs() - startedMs) / 1000;
  const firstMs = (await firstAcknowledged) ?? 0;
  printLine(`  ${colours.bold(file)}: ${formatCount(digest.lines)} lines, ${formatBytes(digest.bytes)}`);
  printLine(`  first record acknowledged ${firstMs} ms after the process started`);
  printLine(
    `  produced in ${seconds.toFixed(3)} s: ${formatCount(digest.lines / seconds)} records/s (lz4, acks=all, idempotent)`,
  );
  return digest.result();
}

async function consumeTopic(cluster: Cluster, topic: string, signal: AbortSignal): Promise<Digest> {
  const digest = new PartitionDigest();
  const startedMs = systemClock.monotonicMs();
  await using reader = await PartitionReader.open(cluster, { partitions: [topic], until: 'end', signal });
  for await (const record of reader) digest.add(record.partition, record.value ?? Buffer.alloc(0));
  const seconds = (systemClock.monotonicMs() - startedMs) / 1000;
  printLine(`  consumed in ${seconds.toFixed(3)} s: ${formatCount(digest.lines / seconds)} records/s`);
  return digest.result();
}

class PartitionDigest {
  lines = 0;
  bytes = 0;
  readonly #hashes: readonly Hash[] = Array.from({ length: PARTITIONS }, () => createHash('sha256'));

  add(partition: number, value: Uint8Array): void {
    this.lines++;
    this.bytes += value.length + 1;
    this.#hashes[partition]!.update(value).update('\n');
  }

  result(): Digest {
    return { lines: this.lines, bytes: this.bytes, hashes: this.#hashes.map((hash) => hash.digest('hex')) };
  }
}
