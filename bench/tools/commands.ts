/**
 * Compares the CPU time of everyday commands and of the console with that of kcat, jq and grep, for JSON records of
 * 230 B in six partitions. The console's time includes the broker and its child processes. Needs bash, kcat, jq and curl.
 *
 * usage: npm run bench -- commands [--records N] [--rounds N] [--only TEXT,...]
 *   --records  default 1000000
 *   --rounds   default 3
 *   --only     runs only the rows whose name contains one of these texts
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { MAIN, startSluice } from '../../test/harness/sluice/sluice-process.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { endedChildrenCpuSeconds, treeCpuSeconds } from '../harness/process-usage.ts';
import { formatNumber, machine, median, table } from '../harness/results.ts';

const { values: flags } = parseArgs({
  options: {
    records: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
  },
});
const records = Number(flags.records);
const PARTITIONS = 6;
const RARE_INTERVAL = 4999;
const RARE_RECORDS = Math.ceil(records / RARE_INTERVAL);
const SEARCH_LIMIT = 1000;
const LIST_LIMIT = 1000;

interface Row {
  readonly name: string;
  readonly own: string;
  readonly peer: string;
  /** How many lines the command must print. */
  readonly lines?: number;
  /** The highest acceptable ratio to the peer. */
  readonly goal?: number;
  /** Writes the row's input, unless that is the topic `orders`. */
  readonly prepare?: () => Promise<unknown>;
}

const consume = (topic: string): string => `sluice consume ${topic} --from-beginning --exit`;
const KCAT = 'kcat -C -t orders -e -q';
const KCAT_JQ = `${KCAT} | jq -c 'select(.rare)'`;
const KCAT_PRODUCE = 'kcat -P -t copy -l orders';
const FILTER = `--filter 'value.rare == true'`;

const AVRO = `{"type": "record", "name": "Order", "fields": [
  {"name": "id", "type": "long"},
  {"name": "customer", "type": {"type": "record", "name": "Customer", "fields": [
    {"name": "id", "type": "string"}, {"name": "city", "type": "string"}]}},
  {"name": "cents", "type": "int"}, {"name": "rare", "type": "boolean"}, {"name": "note", "type": "string"}]}`;
const PROTOBUF = `syntax = "proto3";
  message Order { int64 id = 1; Customer customer = 2; int32 cents = 3; bool rare = 4; string note = 5; }
  message Customer { string id = 1; string city = 2; }`;

const ROWS: readonly Row[] = [
  { name: 'consume', own: consume('orders'), peer: KCAT, lines: records, goal: 1.25 },
  { name: 'consume -f json', own: `${consume('orders')} -f json`, peer: `${KCAT} -J`, lines: records, goal: 1 },
  {
    name: 'consume --grep',
    own: `${consume('orders')} --grep '"rare":true'`,
    peer: `${KCAT} | grep '"rare":true'`,
    lines: RARE_RECORDS,
    goal: 1.25,
  },
  { name: 'consume --filter', own: `${consume('orders')} ${FILTER}`, peer: KCAT_JQ, lines: RARE_RECORDS, goal: 0.6 },
  {
    name: 'console search',
    own: `api 'orders/records?from=oldest&limit=${SEARCH_LIMIT}&filter=value.rare%3D%3Dtrue' | grep '"type":"record"'`,
    peer: KCAT_JQ,
    lines: Math.min(RARE_RECORDS, SEARCH_LIMIT),
    goal: 0.75,
  },
  {
    name: 'consume --columns',
    own: `${consume('orders')} -f csv --columns id,customer.city,cents`,
    peer: `${KCAT} | jq -r '[.id, .customer.city, .cents] | @csv'`,
    lines: records + 1,
  },
  { name: 'console export', own: 'api orders/export', peer: `${KCAT} -J`, lines: records },
  {
    name: 'log verify',
    own: 'sluice log verify stopped',
    peer: 'cksum stopped/orders-*/*.log',
    prepare: fillStoppedBroker,
  },
  { name: 'produce', own: 'sluice produce copy orders', peer: KCAT_PRODUCE, goal: 1.5 },
  {
    name: 'console import',
    own: `api 'copy/import?format=lines' -X POST -T orders -H "Origin: $CONSOLE" -H 'Content-Type: application/octet-stream'`,
    peer: KCAT_PRODUCE,
  },
  decodedFilter('avro', 'order.avsc', AVRO),
  decodedFilter('protobuf', 'order.proto', PROTOBUF),
  {
    name: 'dead letters: list',
    own: `sluice groups dead-letters reader --topic dead --limit ${LIST_LIMIT}`,
    peer: `kcat -C -t dead -e -q -J -o -${LIST_LIMIT}`,
    lines: Math.min(records, LIST_LIMIT) + 1,
    prepare: fillDeadLetters,
  },
  {
    // A dead letter that names no group belongs to every group, so each round redrives all of them.
    name: 'dead letters: redrive',
    own: 'sluice groups redrive "group-$$" --topic dead --to copy --yes',
    peer: 'kcat -C -t dead -e -q | kcat -P -t copy -z gzip',
    prepare: fillDeadLetters,
  },
];

const home = makeTemporaryDirectory('sluice-bench-commands');
const [port, httpPort, registryPort] = (await unusedPorts(3)) as [number, number, number];
const broker = await startSluice({
  port,
  dataDirectory: join(home, 'data'),
  settings: {
    'num.partitions': String(PARTITIONS),
    'sluice.schema.registry.listener': `127.0.0.1:${registryPort}`,
    'sluice.schema.registry.enable': 'true',
    'sluice.http.listener': `127.0.0.1:${httpPort}`,
  },
});
try {
  await writeFile(join(home, 'orders'), linesOf(orderOf));
  await shell('sluice topics create copy && kcat -P -t orders -l orders');
  const rows = ROWS.filter(({ name }) => flags.only.split(',').some((text) => name.includes(text)));
  for (const prepare of new Set(rows.map((row) => row.prepare))) await prepare?.();
  const results: string[][] = [];
  for (const row of rows) {
    results.push(await compare(row));
    console.error(results.at(-1)!.slice(0, 4).join(', '));
  }
  console.log(`${machine()}; ${records} records`);
  console.log(table(['command', 'CPU seconds', 'peer', 'ratio', 'range', 'goal', 'met'], results));
} finally {
  await broker.remove();
  rmSync(home, { recursive: true, force: true });
}

async function compare({ name, own, peer, lines, goal }: Row): Promise<string[]> {
  const pairs: { readonly own: number; readonly peer: number }[] = [];
  for (let round = 0; round < Number(flags.rounds); round++)
    pairs.push({ own: await cpuSecondsOf(own, lines), peer: await cpuSecondsOf(peer) });
  const ratios = pairs.map((pair) => pair.own / pair.peer);
  const ratio = median(ratios);
  return [
    name,
    formatNumber(median(pairs.map((pair) => pair.own))),
    formatNumber(median(pairs.map((pair) => pair.peer))),
    formatNumber(ratio),
    `${formatNumber(Math.min(...ratios))} to ${formatNumber(Math.max(...ratios))}`,
    ...(goal === undefined ? ['', ''] : [`at most ${goal}`, ratio <= goal ? 'yes' : 'no']),
  ];
}

async function cpuSecondsOf(command: string, lines?: number): Promise<number> {
  const used = () => endedChildrenCpuSeconds() + (command.startsWith('api ') ? treeCpuSeconds(broker.child.pid!) : 0);
  const before = used();
  const printed = Number(await shell(`${command} | wc -l`));
  if (lines !== undefined) assert.equal(printed, lines, command);
  return used() - before;
}

async function shell(command: string): Promise<string> {
  const functions = `
    sluice() { "$NODE" "$MAIN" "$@"; }
    kcat() { command kcat -b "$SLUICE_BROKERS" "$@"; }
    api() { curl -fsS "$CONSOLE/api/topics/$1" "\${@:2}"; }`;
  const env = {
    ...process.env,
    NODE: process.execPath,
    MAIN,
    CONSOLE: `http://localhost:${httpPort}`,
    SLUICE_BROKERS: broker.bootstrap,
    XDG_CONFIG_HOME: home,
    XDG_STATE_HOME: home,
  };
  const args = ['-o', 'pipefail', '-c', `${functions}\n${command}`];
  return (await promisify(execFile)('bash', args, { cwd: home, env })).stdout;
}

/** kcat cannot decode these records, so the peer searches the same orders as JSON. */
function decodedFilter(topic: string, file: string, schema: string): Row {
  return {
    name: `consume --decode --filter: ${topic}`,
    own: `${consume(topic)} --decode ${FILTER}`,
    peer: KCAT_JQ,
    lines: RARE_RECORDS,
    prepare: async () => {
      await writeFile(join(home, file), schema);
      await shell(`sluice schemas register ${topic}-value ${file} && sluice produce ${topic} orders --schema latest`);
    },
  };
}

async function fillStoppedBroker(): Promise<void> {
  const settings = { 'num.partitions': String(PARTITIONS), 'sluice.http.listener': 'none' };
  const other = await startSluice({ dataDirectory: join(home, 'stopped'), settings });
  try {
    await shell(`SLUICE_BROKERS=${other.bootstrap} kcat -P -t orders -l orders`);
  } finally {
    await other.remove();
  }
}

async function fillDeadLetters(): Promise<void> {
  const deadLetterOf = (id: number): object => {
    const source = { topic: 'copy', partition: id % PARTITIONS, offset: id, error: 'the payment was declined' };
    const headers = Object.entries(source).map(([name, value]) => ({ key: `dead-letter-${name}`, value: `${value}` }));
    return { value: JSON.stringify(orderOf(id)), headers };
  };
  await writeFile(join(home, 'dead'), linesOf(deadLetterOf));
  await shell('sluice produce dead dead --format json');
}

function orderOf(id: number): object {
  const hex = randomBytes(68).toString('hex');
  const customer = { id: hex.slice(0, 16), city: 'Bonn' };
  return { id, customer, cents: randomInt(100_000), rare: id % RARE_INTERVAL === 0, note: hex.slice(16) };
}

function* linesOf(objectOf: (id: number) => object): Generator<string> {
  const linesPerWrite = 1000;
  for (let first = 0; first < records; first += linesPerWrite) {
    const length = Math.min(linesPerWrite, records - first);
    yield Array.from({ length }, (_, index) => `${JSON.stringify(objectOf(first + index))}\n`).join('');
  }
}
