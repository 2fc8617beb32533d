/**
 * Compares the CPU time that clients need for each record. They take short turns in one process, and each ratio is the
 * median of the ratios of single rounds, so that it holds on a busy machine too. `clients.ts` measures throughput.
 *
 * A ratio says how many records the first client handles in the time that the second one needs for a single record: above
 * 1, the first one is faster.
 *
 * `--baseline DIRECTORY` adds the clients of another commit that was built there.
 *
 * usage: node dist/bench/client-ratios.js [--rounds N] [--records N] [--only LOAD,...] [--clients NAME,...]
 *          [--baseline DIRECTORY]
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Client } from '../src/index.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { fill } from './clients/fill-topic.ts';
import { confluent, kafkajs, sluiceKafkajs } from './clients/kafkajs.ts';
import { cpuMs, type LoadedClient, PRODUCING } from './clients/loaded-client.ts';
import { platformatic } from './clients/platformatic.ts';
import { sluice } from './clients/sluice.ts';
import { nodeFor } from './clients/successors.ts';
import { machine, median, table } from './results.ts';

const SIZES = [100, 1000] as const;
const TURN_CPU_MS = 50;
/** In these rounds V8 optimizes the clients. They do not count. */
const WARM_UP_ROUNDS = 3;
const BASELINE = 'baseline';
const BASELINE_KAFKAJS = 'baseline/kafkajs';
const RATIOS: readonly (readonly [string, string])[] = [
  ['sluice', 'confluent'],
  ['sluice', 'platformatic'],
  ['sluice', 'kafkajs'],
  ['sluice/kafkajs', 'kafkajs'],
  ['sluice', BASELINE],
  ['sluice/kafkajs', BASELINE_KAFKAJS],
];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    records: { type: 'string', default: '100000' },
    only: { type: 'string', default: [...Object.keys(PRODUCING), 'consume'].join() },
    clients: { type: 'string', default: 'sluice,sluice/kafkajs,confluent,platformatic,kafkajs' },
    baseline: { type: 'string' },
  },
});

/** Microseconds of CPU time for each record. */
type Turn = (client: LoadedClient) => Promise<number>;

function producing(load: keyof typeof PRODUCING, topic: string, value: Buffer): Turn {
  const { call, records } = PRODUCING[load];
  return async (client) => {
    const startedMs = cpuMs();
    let sent = 0;
    for (; cpuMs() - startedMs < TURN_CPU_MS; sent += records) await call(client, topic, value);
    return ((cpuMs() - startedMs) * 1000) / sent;
  };
}

function consuming(topic: string, records: number): Turn {
  return async (client) => ((await client.consume(topic, records)).cpuMs * 1000) / records;
}

/** Lets every client take a turn in each round. Returns a row of the table. */
async function compare(title: string, clients: ReadonlyMap<string, LoadedClient>, turn: Turn): Promise<string[]> {
  const costs = new Map([...clients.keys()].map((name) => [name, [] as number[]]));
  for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
    const order = round % 2 === 0 ? [...clients] : [...clients].reverse();
    for (const [name, client] of order) {
      const cost = await turn(client);
      if (round >= 0) costs.get(name)!.push(cost);
    }
  }
  const cells = [...costs.values()].map((each) => median(each).toFixed(2));
  const compared = ratiosOf(clients).map(([own, other]) => {
    const others = costs.get(other)!;
    return median(costs.get(own)!.map((cost, round) => others[round]! / cost)).toFixed(2);
  });
  return [title, ...cells, ...compared];
}

function ratiosOf(clients: ReadonlyMap<string, LoadedClient>): typeof RATIOS {
  return RATIOS.filter((pair) => pair.every((name) => clients.has(name)));
}

async function startClients(bootstrap: string): Promise<Map<string, LoadedClient>> {
  const known = { sluice, 'sluice/kafkajs': sluiceKafkajs, confluent, platformatic, kafkajs };
  const clients = new Map<string, LoadedClient>();
  for (const [name, start] of Object.entries(known)) {
    if (values.clients.split(',').includes(name)) clients.set(name, await start(bootstrap));
  }
  if (values.baseline === undefined) return clients;
  const source = join(values.baseline, 'dist', 'src');
  clients.set(BASELINE, await sluice(bootstrap, join(source, 'index.js')));
  if (clients.has('sluice/kafkajs')) {
    const { exports } = JSON.parse(readFileSync(join(values.baseline, 'package.json'), 'utf8'));
    const entry = join(values.baseline, exports['./kafkajs'].import.default);
    clients.set(BASELINE_KAFKAJS, await sluiceKafkajs(bootstrap, entry));
  }
  return clients;
}

const node = await nodeFor(values.clients.split(','));
if (realpathSync(node) !== realpathSync(process.execPath))
  process.exit(spawnSync(node, process.argv.slice(1), { stdio: 'inherit' }).status ?? 1);

// Each group has one member, so it need not wait for others.
const broker = await startSluice({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
const { bootstrap } = broker;
const clients = await startClients(bootstrap);
const rows: string[][] = [];
const admin = new Client({ brokers: bootstrap });
for (const load of values.only.split(',')) {
  for (const bytes of SIZES) {
    const topic = `${load}-${bytes}`;
    const records = Number(values.records);
    if (load === 'consume') await fill(admin, topic, bytes, records);
    else await admin.admin().createTopic({ name: topic, partitions: 1, replicationFactor: 1 });
    const turn =
      load === 'consume'
        ? consuming(topic, records)
        : producing(load as keyof typeof PRODUCING, topic, Buffer.alloc(bytes, 'x'));
    const row = await compare(`${load}, ${bytes} B`, clients, turn);
    console.error(row.join(' | '));
    rows.push(row);
  }
}
await admin.close();
await broker.remove();
const ratios = ratiosOf(clients).map(([own, other]) => `${own} : ${other}`);
console.log(`${machine()}\n\n${table(['µs of CPU for a record', ...clients.keys(), ...ratios], rows)}`);
process.exit(0);
