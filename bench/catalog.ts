/** The benchmarks that `npm run bench -- NAME` runs. */

export interface Benchmark {
  /** The directory of bench/ that contains NAME.ts. */
  readonly directory: string;
  /** Replaces NAME in the file name. */
  readonly file?: string;
  readonly description: string;
  readonly nodeFlags?: readonly string[];
  /** The benchmark accepts `--smoke` and `--out`, and is part of `all`. */
  readonly isInReport?: boolean;
}

export const DEFAULT_BENCHMARK = 'broker';

export const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  broker: {
    directory: 'broker',
    file: 'main',
    description: 'The main suite: Sluice compared with Apache Kafka, NATS JetStream and minimal servers',
    isInReport: true,
  },
  tour: {
    directory: 'tour',
    description: 'Startup, throughput, latency, memory and failover in about a minute (needs only Node.js)',
  },
  'zero-copy': {
    directory: 'storage',
    description: 'The cost of sending a file to a socket, with and without sendfile',
    isInReport: true,
  },
  'disk-access': {
    directory: 'storage',
    description: 'Sequential and random I/O with a warm and a cold page cache',
    isInReport: true,
  },
  'cloud-volume': { directory: 'storage', description: 'What fsync costs on a default cloud volume (requires root)' },
  compression: { directory: 'storage', description: 'Compression ratio and CPU time of each codec on JSON events' },
  restore: { directory: 'storage', description: 'Restore throughput compared with copying the same files' },
  tiered: { directory: 'tiered', description: 'Uploads to tiered storage and remote reads, compared with Kafka' },
  mirror: { directory: 'mirror', description: 'Mirroring throughput, memory and latency, compared with MirrorMaker 2' },
  brokers: { directory: 'queues', description: 'Throughput compared with RabbitMQ and ActiveMQ', isInReport: true },
  'job-queues': {
    directory: 'queues',
    description: 'Job throughput and latency compared with Kafka, BullMQ and RabbitMQ',
    isInReport: true,
  },
  cores: { directory: 'cluster', description: 'Throughput of one versus two broker processes', isInReport: true },
  replication: { directory: 'cluster', description: 'Downtime for real clients when leaders are killed' },
  'hung-leader': {
    directory: 'cluster',
    description: 'Downtime for a producer and a consumer when their leader hangs',
  },
  'distant-clients': {
    directory: 'cluster',
    description: 'Throughput of a container over a high-latency link (requires root)',
  },
  scaling: {
    directory: 'scale',
    description: 'How performance scales with record size, batch size, partitions, clients and stored data',
    isInReport: true,
  },
  partitions: { directory: 'scale', description: 'Startup, shutdown and crash recovery with many partitions' },
  'cluster-size': { directory: 'scale', description: 'Idle traffic and failover work of 10 and 100 simulated brokers' },
  groups: { directory: 'scale', description: 'The cost of large consumer groups' },
  schemas: { directory: 'scale', description: 'Startup and lookups with many stored schemas' },
  'large-requests': { directory: 'scale', description: 'CPU time and memory for the largest request of each API' },
  console: { directory: 'scale', description: 'The overhead of an open console page (requires Chromium)' },
  'console-lists': { directory: 'scale', description: 'Long lists and searches in the console (requires Chromium)' },
  clients: { directory: 'clients', description: 'Client throughput compared with other Node.js clients' },
  'client-ratios': { directory: 'clients', description: 'CPU time per record compared with other Node.js clients' },
  'live-traffic': { directory: 'clients', description: 'p99 latency of a bulk-insert handler, compared with KafkaJS' },
  'key-order': { directory: 'clients', description: 'Per-key concurrency compared with a sequential loop' },
  'uneven-partitions': { directory: 'clients', description: 'How an idle partition affects a consumer with a backlog' },
  recovery: { directory: 'clients', description: 'Client recovery from faults, compared with KafkaJS (requires nft)' },
  'crashed-consumer': { directory: 'clients', description: 'How long a group stalls when a member is killed' },
  serializers: { directory: 'clients', description: 'CPU time of the serializers compared with common libraries' },
  'csv-import': { directory: 'clients', description: 'Time and memory of produce for CSV, compared with JSON lines' },
  commands: { directory: 'tools', description: 'CPU time of the CLI and the console, compared with kcat, jq and grep' },
  'test-cluster': {
    directory: 'testing',
    description: 'The cost of a test with sluice/testing, compared with starting Kafka',
    nodeFlags: ['--expose-gc'],
  },
  'test-reset': { directory: 'testing', description: 'A franz-go test and a reset, compared with kfake (requires Go)' },
  'request-cost': { directory: 'profiling', description: 'Allocations, CPU time or instructions per Produce request' },
  profile: { directory: 'profiling', description: 'Runs another benchmark under perf, and summarizes the CPU time' },
};

/** Relative to the repository. */
export function sourceOf(name: string): string {
  const { directory, file = name } = BENCHMARKS[name]!;
  return `bench/${directory}/${file}.ts`;
}
