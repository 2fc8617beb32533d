/**
 * Measures how throughput grows with the number of broker processes on one machine (`sluice start --brokers N`). The number of
 * clients stays the same; each writes to its own topic, and topics are spread evenly over the brokers without replicas.
 * Clients and brokers share the cores, so the table also shows the brokers' share of the CPU time.
 *
 * usage: npm run bench -- cores [--brokers 1,2] [--clients 2] [--rounds 3] [--megabytes 2000] [--smoke] [--out DIRECTORY]
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { findDrain } from '../harness/generators.ts';
import { createTopic } from '../harness/new-topic.ts';
import { childrenOf, cpuSeconds } from '../harness/process-usage.ts';
import { type Frames, replay, writeFrames } from '../harness/recorded-frames.ts';
import { formatNumber, median, table, writeResults } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

interface Shape {
  readonly label: string;
  readonly recordBytes: number;
  readonly recordsPerBatch: number;
  readonly inFlight: number;
  /** Share of --megabytes to send, because small requests take longer. */
  readonly share: number;
  /** Requests that the client sends with one system call, so that it leaves the cores to the brokers. */
  readonly perSend?: number;
}

const SHAPES: readonly Shape[] = [
  { label: '1 KB, batches of 128 KiB', recordBytes: 1000, recordsPerBatch: 130, inFlight: 5, share: 1 },
  { label: '100 B, one per request', recordBytes: 100, recordsPerBatch: 1, inFlight: 500, share: 0.02 },
  {
    label: '100 B, one per request, 100 requests sent together',
    recordBytes: 100,
    recordsPerBatch: 1,
    inFlight: 500,
    share: 0.04,
    perSend: 100,
  },
];
const PARTITIONS = 4;
const WARM_UP_SHARE = 0.1;
const FIRST_BROKER_ID = 1;
const MEGABYTE = 1e6;
const GIGABYTE = 1e9;

interface Sample {
  readonly brokers: number;
  readonly measure: string;
  readonly unit: string;
  readonly perSecond: number;
  readonly cpuSecondsPerGigabyte: number;
  /** CPU of all brokers; 1 is one core. */
  readonly cores: number;
}

interface Client {
  readonly port: number;
  readonly topic: string;
  readonly frames: Frames;
}

interface Setting {
  readonly brokers: number;
  readonly clients: number;
  readonly megabytes: number;
}

async function measure(setting: Setting): Promise<Sample[]> {
  const home = makeTemporaryDirectory('sluice-bench-cores');
  const broker = await startWithoutFsync({ brokers: setting.brokers });
  try {
    await broker.ready;
    const pids = [broker.child.pid!, ...childrenOf(broker.child.pid!)];
    const samples: Sample[] = [];
    for (const shape of SHAPES) {
      const clients = await prepare(shape, { ...setting, home, port: broker.port });
      samples.push(...(await measureShape(shape, clients, { ...setting, pids })));
    }
    return samples;
  } finally {
    await broker.remove();
    rmSync(home, { recursive: true, force: true });
  }
}

/** Creates a topic for each client on one broker. The client sends only to this broker. */
async function prepare(
  { recordBytes, recordsPerBatch, perSend = 1 }: Shape,
  { brokers, clients, home, port }: Setting & { readonly home: string; readonly port: number },
): Promise<Client[]> {
  const prepared: Client[] = [];
  for (let index = 0; index < clients; index++) {
    const topic = `cores-${recordsPerBatch}-${perSend}-${index}`;
    const on = { brokerId: FIRST_BROKER_ID + (index % brokers), port: port + (index % brokers) };
    await createTopic(port, { name: topic, partitions: PARTITIONS, on });
    const spec = { topic, partitions: PARTITIONS, recordBytes, recordsPerBatch, copies: perSend };
    const frames = writeFrames(join(home, topic), spec);
    prepared.push({ port: on.port, topic, frames });
  }
  return prepared;
}

async function measureShape(
  { label, recordBytes, inFlight, share, perSend }: Shape,
  clients: readonly Client[],
  { brokers, megabytes, pids }: Setting & { readonly pids: readonly number[] },
): Promise<Sample[]> {
  const requests = Math.ceil((megabytes * share * MEGABYTE) / clients.length / clients[0]!.frames.valueBytes);
  const warmUpRequests = Math.ceil(requests * WARM_UP_SHARE);
  const records = (requests + warmUpRequests) * clients[0]!.frames.recordsPerRequest;
  const cpu = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const drain = await findDrain();
  const timed = async (kind: string, run: (client: Client) => Promise<void>): Promise<Sample> => {
    const [before, started] = [cpu(), performance.now()];
    await Promise.all(clients.map(run));
    const [used, seconds] = [cpu() - before, (performance.now() - started) / 1000];
    const bytes = records * recordBytes * clients.length;
    const batched = share === 1;
    return {
      brokers,
      measure: `${kind} ${label}`,
      unit: batched ? 'MB/s' : 'records/s',
      perSecond: batched ? bytes / MEGABYTE / seconds : (records * clients.length) / seconds,
      cpuSecondsPerGigabyte: used / (bytes / GIGABYTE),
      cores: used / seconds,
    };
  };
  const produce = async ({ port, frames }: Client): Promise<void> => {
    await replay({ port, frames, requests, warmUpRequests, inFlight, perSend });
  };
  const fetch = async ({ port, topic }: Client): Promise<void> => {
    await drain({ bootstrap: `127.0.0.1:${port}`, topic, partitions: PARTITIONS, records });
  };
  return [await timed('produce', produce), await timed('fetch', fetch)];
}

function render(samples: readonly Sample[], settings: readonly number[]): string {
  const measures = [...new Set(samples.map((sample) => sample.measure))];
  const rows = measures.flatMap((name) =>
    settings.map((brokers) => {
      const found = samples.filter((sample) => sample.measure === name && sample.brokers === brokers);
      const of = (value: (sample: Sample) => number): number => median(found.map(value));
      const rate = `${formatNumber(of(({ perSecond }) => perSecond))} ${found[0]!.unit}`;
      return [
        name,
        String(brokers),
        rate,
        formatNumber(of(({ cores }) => cores)),
        formatNumber(of(({ cpuSecondsPerGigabyte }) => cpuSecondsPerGigabyte)),
      ];
    }),
  );
  return table(['', 'brokers', 'all clients', 'cores used by brokers', 'their CPU, s/GB'], rows);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      brokers: { type: 'string', default: '1,2' },
      clients: { type: 'string', default: '2' },
      rounds: { type: 'string' },
      megabytes: { type: 'string' },
      smoke: { type: 'boolean', default: false },
      out: { type: 'string' },
    },
  });
  const settings = values.brokers.split(',').map(Number);
  const clients = Number(values.clients);
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 3));
  const megabytes = Number(values.megabytes ?? (values.smoke ? 20 : 2000));
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const brokers of round % 2 === 0 ? settings : settings.toReversed())
      samples.push(...(await measure({ brokers, clients, megabytes })));
  }
  const title = `Processes: ${clients} clients, ${rounds} rounds`;
  writeResults({ name: 'cores', title, markdown: render(samples, settings), json: samples }, values.out);
}

await main();
