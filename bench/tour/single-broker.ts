/** Measures one broker's startup time, throughput and memory usage. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../src/index.ts';
import type { NodeProcesses } from '../../test/harness/sluice/node-processes.ts';
import { firstAcknowledgement } from '../harness/first-record.ts';
import { formatNumber, median } from '../harness/results.ts';
import { portOf, RECORD_BYTES, roundsOf, type Tour, withNodes } from './tour-context.ts';

const STARTS = 5;
const PARTITIONS = 6;
const BATCH_BYTES = 128 * 1024;
const RECORDS_PER_SEND = 1000;
const SENDS_IN_FLIGHT = 4;
const MEMORY_SAMPLE_MS = 250;
/** A run ends at whichever limit comes first, so neither a slow machine nor a small disk holds up the tour. */
const WARM_UP = { topic: 'warm-up', maxRecords: 200_000, maxMs: 3000 };
const MEASURED = { topic: 'throughput', maxRecords: 800_000, maxMs: 8000 };

export async function measureSingleBroker(tour: Tour): Promise<void> {
  const startupsMs: number[] = [];
  while (startupsMs.length < roundsOf(tour, STARTS)) startupsMs.push(await withNodes({ count: 1 }, startBroker));
  tour.report('Startup, until the first acknowledged record', `${formatNumber(median(startupsMs) / 1000)} s`);

  await withNodes({ count: 1 }, async (nodes) => {
    await startBroker(nodes);
    tour.report('Memory usage after startup', `${Math.round(await residentMebibytes(nodes))} MiB`);
    const client = tour.connect(nodes.address(1));
    const workload = (async () => {
      await writeAndRead(client, WARM_UP, tour.scale);
      return writeAndRead(client, MEASURED, tour.scale);
    })();
    const [{ produced, consumed }, peak] = await Promise.all([workload, peakMebibytes(nodes, workload)]);
    await client.close();
    tour.report('Produce throughput, 128 KiB batches, fsynced', formatThroughput(produced));
    tour.report('Consume throughput', formatThroughput(consumed));
    tour.report('Peak memory usage under that workload', `${Math.round(peak)} MiB`);
  });
}

/** Returns the milliseconds until the first record is acknowledged. */
async function startBroker(nodes: NodeProcesses): Promise<number> {
  const startedAt = performance.now();
  const [, acknowledgedAt] = await Promise.all([nodes.start(1), firstAcknowledgement(portOf(nodes, 1))]);
  return acknowledgedAt - startedAt;
}

/** The metrics endpoint works on every operating system, unlike /proc. */
async function residentMebibytes(nodes: NodeProcesses): Promise<number> {
  const { text: metrics } = await nodes.get(1, '/metrics');
  const bytes = /^process_resident_memory_bytes\S* (\S+)$/m.exec(metrics)?.[1];
  if (bytes === undefined) throw new Error('the broker does not report its memory usage');
  return Number(bytes) / 2 ** 20;
}

async function peakMebibytes(nodes: NodeProcesses, workload: Promise<unknown>): Promise<number> {
  const finished = workload.then(() => true);
  let peak = 0;
  for (let isFinished = false; !isFinished;) {
    isFinished = await Promise.race([finished, sleep(MEMORY_SAMPLE_MS, false)]);
    peak = Math.max(peak, await residentMebibytes(nodes));
  }
  return peak;
}

/** Returns records per second. */
async function writeAndRead(client: Client, { topic, maxRecords, maxMs }: typeof MEASURED, scale: number) {
  await client.admin().createTopic({ name: topic, partitions: PARTITIONS });
  const producer = client.producer({ batchBytes: BATCH_BYTES });
  const records = Array.from({ length: RECORDS_PER_SEND }, () => ({ topic, value: randomBytes(RECORD_BYTES) }));
  const startedAt = performance.now();
  let sent = 0;
  const sendRepeatedly = async (): Promise<void> => {
    do {
      sent += records.length;
      await producer.sendAll(records);
    } while (sent < maxRecords * scale && performance.now() - startedAt < maxMs * scale);
  };
  await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, sendRepeatedly));
  const writtenAt = performance.now();

  let received = 0;
  const consumer = client.consumer({ offsetReset: 'earliest', until: 'end' });
  consumer.assign(Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition })));
  for await (const batch of consumer.batches()) received += batch.records.length;
  const readAt = performance.now();
  if (received !== sent) throw new Error(`sent ${sent} records, but received ${received}`);
  return { produced: (1000 * sent) / (writtenAt - startedAt), consumed: (1000 * sent) / (readAt - writtenAt) };
}

function formatThroughput(recordsPerSecond: number): string {
  const rounded = Number(recordsPerSecond.toPrecision(3));
  return `${formatNumber(rounded)} records/s (${formatNumber((rounded * RECORD_BYTES) / 1e6)} MB/s)`;
}
