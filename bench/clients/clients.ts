/**
 * Compares Sluice's client and sluice/kafkajs with Confluent's client, @platformatic/kafka and KafkaJS. The broker runs
 * on one core, and the clients alternate on another. Prints a table of medians, and all samples as JSON.
 *
 * `--baseline DIRECTORY` adds the client from another built checkout. `--profile DIRECTORY` writes a CPU profile of
 * each client. Producers run for `--seconds` of CPU time.
 *
 * usage: npm run bench -- clients [--rounds N] [--seconds N] [--records N] [--only LOAD,...] [--clients NAME,...]
 */
import { execFile, execFileSync } from 'node:child_process';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { Client } from '../../src/index.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';
import { fill } from './fill-topic.ts';
import { nodeFor } from './successors.ts';

const CLIENTS = ['sluice', 'sluice/kafkajs', 'confluent', 'platformatic', 'kafkajs'] as const;
const BASELINE = 'baseline';
/** Columns with the ratio of two clients. */
const RATIOS: readonly (readonly [string, string])[] = [
  ['sluice', 'confluent'],
  ['sluice', 'platformatic'],
  ['sluice', 'kafkajs'],
  ['sluice/kafkajs', 'kafkajs'],
  ['sluice', BASELINE],
  ['sluice/kafkajs', `${BASELINE}/kafkajs`],
];
const LOADS = ['single', 'concurrent', 'batch', 'consume'] as const;
const SIZES = [100, 1000] as const;
const TITLES: Readonly<Record<(typeof LOADS)[number], string>> = {
  single: 'one record per call, one call at a time',
  concurrent: 'one record per call, 100 calls at a time',
  batch: '100 records per call, one call at a time',
  consume: 'consume from the beginning, one by one',
};
const BROKER_CORE = 0;
const CLIENT_CORE = 1;
const MAX_MS = 120_000;

type Load = (typeof LOADS)[number];

interface Sample {
  readonly client: string;
  readonly load: Load;
  readonly bytes: number;
  readonly recordsPerSecond: number;
  /** Records per CPU second of the client, which does not depend on the load of the machine. */
  readonly recordsPerCpuSecond: number;
}

type Measure = 'recordsPerSecond' | 'recordsPerCpuSecond';

function parse() {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '3' },
      records: { type: 'string', default: '500000' },
      only: { type: 'string', default: LOADS.join() },
      clients: { type: 'string', default: CLIENTS.join() },
      profile: { type: 'string' },
      baseline: { type: 'string' },
    },
  });
  const clients: string[] = CLIENTS.filter((client) => values.clients.split(',').includes(client));
  if (values.baseline !== undefined) clients.push(BASELINE, `${BASELINE}/kafkajs`);
  return {
    profile: values.profile,
    baseline: values.baseline,
    rounds: Number(values.rounds),
    seconds: Number(values.seconds),
    records: Number(values.records),
    loads: LOADS.filter((load) => values.only.split(',').includes(load)),
    clients,
  };
}

const program = join(import.meta.dirname, `load${import.meta.filename.slice(-3)}`);

interface Run {
  readonly node: string;
  readonly client: string;
  readonly load: Load;
  readonly bytes: number;
  readonly bootstrap: string;
  readonly topic: string;
  /** Seconds to produce, or number of records to consume. */
  readonly amount: number;
  readonly profile: string | undefined;
  readonly baseline: string | undefined;
}

async function run({ node, client, load, bytes, bootstrap, topic, amount, profile, baseline }: Run): Promise<Sample> {
  const flags =
    profile === undefined
      ? []
      : [
          '--cpu-prof',
          '--cpu-prof-dir',
          profile,
          '--cpu-prof-name',
          `${client.replace('/', '-')}-${load}-${bytes}.cpuprofile`,
        ];
  const name = client.replace(BASELINE, 'sluice');
  const parameters = [...flags, program, name, load, String(bytes), bootstrap, topic, String(amount)];
  if (name !== client) parameters.push(baseline!);
  const command = ['-c', String(CLIENT_CORE), node, ...parameters];
  const { stdout } = await promisify(execFile)('taskset', command, { timeout: MAX_MS });
  const { records, ms, cpuMs } = JSON.parse(stdout) as { records: number; ms: number; cpuMs: number };
  const rates = { recordsPerSecond: (records / ms) * 1000, recordsPerCpuSecond: (records / cpuMs) * 1000 };
  return { client, load, bytes, ...rates };
}

const median = (values: readonly number[]): number =>
  [...values].sort((left, right) => left - right)[values.length >> 1]!;

function table(samples: readonly Sample[], measure: Measure, { loads, clients }: ReturnType<typeof parse>): string {
  const rate = (client: string, load: Load, bytes: number): number => {
    const found = samples.filter((each) => each.client === client && each.load === load && each.bytes === bytes);
    return median(found.map((each) => each[measure]));
  };
  const ratios = RATIOS.filter((pair) => pair.every((client) => clients.includes(client)));
  const rows = loads.flatMap((load) =>
    SIZES.map((bytes) => {
      const shown = clients.map((client) => Math.round(rate(client, load, bytes)).toLocaleString('en'));
      const compared = ratios.map(([own, other]) => (rate(own, load, bytes) / rate(other, load, bytes)).toFixed(2));
      return `| ${TITLES[load]}, ${bytes} B | ${[...shown, ...compared].join(' | ')} |`;
    }),
  );
  const title = measure === 'recordsPerSecond' ? 'records per second' : 'records per CPU second of the client';
  const heads = [title, ...clients, ...ratios.map(([own, other]) => `${own} : ${other}`)];
  return [`| ${heads.join(' | ')} |`, `|---|${'---:|'.repeat(heads.length - 1)}`, ...rows].join('\n');
}

async function main(): Promise<void> {
  const options = parse();
  const node = await nodeFor(options.clients);
  // Each group has one member, so it need not wait for others.
  const broker = await startWithoutFsync({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
  execFileSync('taskset', ['-a', '-p', '-c', String(BROKER_CORE), String(broker.child.pid)]);
  const client = new Client({ brokers: broker.bootstrap });
  const samples: Sample[] = [];
  try {
    for (const bytes of SIZES) {
      if (options.loads.includes('consume')) await fill(client, `consumed-${bytes}`, bytes, options.records);
      await client.admin().createTopic({ name: `produced-${bytes}`, partitions: 1, replicationFactor: 1 });
    }
    for (let round = 0; round < options.rounds; round++) {
      for (const load of options.loads) {
        for (const bytes of SIZES) {
          // The machine is cooler for the client that runs first, so the order alternates.
          for (const name of round % 2 === 0 ? options.clients : options.clients.toReversed()) {
            const topic = `${load === 'consume' ? 'consumed' : 'produced'}-${bytes}`;
            const amount = load === 'consume' ? options.records : options.seconds;
            const { bootstrap } = broker;
            const { profile, baseline } = options;
            const sample = await run({ node, client: name, load, bytes, bootstrap, topic, amount, profile, baseline });
            console.error(
              `${round + 1} ${name} ${load} ${bytes}: ${Math.round(sample.recordsPerSecond)} ${Math.round(sample.recordsPerCpuSecond)}`,
            );
            samples.push(sample);
          }
        }
      }
    }
  } finally {
    await client.close();
    await broker.remove();
  }
  console.log(
    `${options.rounds} rounds, ${cpus().length} cores, Node ${execFileSync(node, ['--version']).toString().trim()}`,
  );
  for (const measure of ['recordsPerSecond', 'recordsPerCpuSecond'] as const) {
    console.log(`\n${table(samples, measure, options)}`);
  }
  console.log(`\n${JSON.stringify(samples)}`);
}

await main();
