/**
 * Compares the clients' CPU time per record. The clients alternate in short time slices in one process, and each result
 * is the median of the per-round ratios, so it is reliable even on a busy machine. A ratio above 1 means that the first
 * client is that many times faster than the second. To measure throughput, use the `clients` benchmark.
 *
 * `--baseline DIRECTORY` adds the clients from another built checkout.
 *
 * usage: npm run bench -- client-ratios [--rounds N] [--records N] [--only LOAD,...] [--clients NAME,...]
 *          [--baseline DIRECTORY]
 */
import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Client } from '../../src/index.ts';
import { machine, median, table } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';
import { confluent, kafkajs, sluiceKafkajs } from './kafkajs.ts';
import type { LoadedClient } from './loaded-client.ts';
import { platformatic } from './platformatic.ts';
import { sluice } from './sluice.ts';
import { nodeFor } from './successors.ts';
import {
  CLIENT_LOAD_NAMES,
  type ClientLoad,
  prepareTurn,
  RECORD_BYTES,
  speedRatio,
  type Turn,
  takeTurns,
} from './turns.ts';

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
    only: { type: 'string', default: CLIENT_LOAD_NAMES.join() },
    clients: { type: 'string', default: 'sluice,sluice/kafkajs,confluent,platformatic,kafkajs' },
    baseline: { type: 'string' },
  },
});

/** Returns a row of the table. */
async function compare(title: string, clients: ReadonlyMap<string, LoadedClient>, turn: Turn): Promise<string[]> {
  await takeTurns(clients, turn, turn.warmUpRounds);
  const costs = await takeTurns(clients, turn, Number(values.rounds));
  const cells = [...costs.values()].map((each) => median(each).toFixed(2));
  return [title, ...cells, ...ratiosOf(clients).map(([own, other]) => speedRatio(costs, own, other).toFixed(2))];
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
  clients.set(BASELINE, await sluice(bootstrap, values.baseline));
  if (clients.has('sluice/kafkajs')) clients.set(BASELINE_KAFKAJS, await sluiceKafkajs(bootstrap, values.baseline));
  return clients;
}

const node = await nodeFor(values.clients.split(','));
if (realpathSync(node) !== realpathSync(process.execPath))
  process.exit(spawnSync(node, process.argv.slice(1), { stdio: 'inherit' }).status ?? 1);

// Each group has one member, so it need not wait for others.
const broker = await startWithoutFsync({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
const { bootstrap } = broker;
const clients = await startClients(bootstrap);
const rows: string[][] = [];
const admin = new Client({ brokers: bootstrap });
for (const load of values.only.split(',') as ClientLoad[]) {
  for (const bytes of RECORD_BYTES) {
    const turn = await prepareTurn(admin, { load, bytes, topic: `${load}-${bytes}`, records: Number(values.records) });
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
