/** The memory that an import needs depends neither on the size of the file nor on its content. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { promisify } from 'node:util';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { PartitionReader } from '../../../src/client/consumer/fetching/reader.ts';
import { ProducerCore } from '../../../src/client/producer/producer-core.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { MAIN, startSluice } from '../../harness/sluice/sluice-process.ts';
import { unusedPort } from '../../harness/system/ports.ts';
import type { RunningBroker } from '../../harness/system/running-broker.ts';

const RECORDS = 500_000;
const MIB = 2 ** 20;
const environment = { SLUICE_BROKER_MEMORY_BYTES: String(256 * MIB) };
/** Less than the exported file, so a command that kept its rows would abort. */
const HEAP_MIB = 48;
const home = makeTemporaryDirectory('sluice-large-imports');
let broker: RunningBroker;
let cluster: Cluster;
let origin: string;

before(async () => {
  const address = `127.0.0.1:${await unusedPort()}`;
  origin = `http://${address}`;
  broker = await startSluice({ environment, settings: { 'sluice.http.listener': address } });
  cluster = new Cluster({ bootstrapServers: broker.bootstrap });
  for (const topic of ['source', 'by-cli', 'by-console', 'wrong'])
    await sluice('topics', 'create', topic, '--partitions', '1');
});

after(async () => {
  await cluster.close();
  await broker.remove();
  rmSync(home, { recursive: true, force: true });
});

function sluice(...args: string[]) {
  const line = [`--max-old-space-size=${HEAP_MIB}`, MAIN, ...args, '--brokers', broker.bootstrap];
  return promisify(execFile)(process.execPath, line, { cwd: home, env: { ...process.env, XDG_CONFIG_HOME: home } });
}

async function importInConsole(topic: string, format: string, body: Buffer | string): Promise<string> {
  const url = `${origin}/api/topics/${topic}/import?format=${format}&id=test`;
  const headers = { origin, 'content-type': 'application/octet-stream' };
  // A console that rejects the file closes the connection during the upload.
  await fetch(url, { method: 'POST', body, headers }).catch(() => undefined);
  const outcome = await fetch(url, { method: 'DELETE', headers: { origin, 'content-type': 'application/json' } });
  return outcome.text();
}

function assertBrokerFits(): void {
  if (process.platform !== 'linux') return;
  const peakMiB = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${broker.child.pid}/status`, 'utf8'))![1]) / 1024;
  assert.ok(peakMiB <= 256, `the broker has used ${peakMiB} MiB`);
}

async function digestOf(topic: string): Promise<string> {
  const hash = createHash('sha256');
  const hex = (bytes: Buffer | null) => bytes?.toString('hex');
  let count = 0;
  const reader = await PartitionReader.open(cluster, { partitions: [topic], until: 'end' });
  for await (const { key, value, headers, timestamp } of reader) {
    hash.update(`${hex(key)} ${hex(value)} ${timestamp} ${headers.map((each) => `${each.key}=${hex(each.value)}`)}\n`);
    count++;
  }
  return `${count} ${hash.digest('hex')}`;
}

it('a wrong file is rejected within the memory budget', async () => {
  const array = (length: number) =>
    JSON.stringify(Array.from({ length }, (_, id) => ({ key: `k${id}`, value: { id } })));
  for (const [format, body, why] of [
    ['jsonl', array(1_200_000), /line 1: a line is longer than/],
    ['jsonl', array(150_000), /line 1: a line is not an object/],
    ['jsonl', `[${'{},'.repeat(2 * MIB)}{}]`, /line 1: the JSON has more than/],
    ['jsonl', '['.repeat(6 * MIB), /line 1: the JSON is nested/],
    ['csv', array(150_000), /line 1: /],
    ['csv', `a,b\n1${','.repeat(6 * MIB)}`, /line 2: the row is too large/],
    ['csv', `a,b\n1,"${'open\n'.repeat(8 * MIB)}`, /line 2: a quoted cell has no closing quote/],
  ] as const) {
    assert.match(await importInConsole('wrong', format, body), why);
    assertBrokerFits();
  }
  writeFileSync(join(home, 'deep.json'), `{"value":${'['.repeat(10 * MIB)}${']'.repeat(10 * MIB)}}`);
  await assert.rejects(sluice('produce', 'wrong', 'deep.json', '-f', 'json'), { stderr: /deep.json:1: .* nested/ });
});

it('500,000 records survive a CSV export and an import byte for byte', async () => {
  const odd = [null, '', 'null', "'", '=1+1', '00042', 'base64:', ' a ', 'a,"b"\r\n;\r', '서울', Buffer.of(0, 0xff)];
  await using producer = new ProducerCore(cluster);
  const startMs = Date.now() - RECORDS;
  for (let id = 0; id < RECORDS; id++) {
    const value = id % 7 === 0 ? odd[id % 11]! : JSON.stringify({ id, note: 'a lamp, green '.repeat(5) });
    const headers = id % 13 === 0 ? [{ key: 'trace', value: odd[id % 11]! }] : [];
    const key = id % 3 === 0 ? odd[id % 11]! : `k${id}`;
    if (!producer.write({ topic: 'source', key, value, headers, timestamp: startMs + id })) await producer.drained();
  }
  await producer.flush();
  await sluice('consume', 'source', '--offset', ':end', '--format', 'csv', '--output', 'export.csv');
  assert.ok(statSync(join(home, 'export.csv')).size > HEAP_MIB * MIB);
  await sluice('produce', 'by-cli', 'export.csv', '--format', 'csv');
  assert.match(await importInConsole('by-console', 'csv', readFileSync(join(home, 'export.csv'))), /"records":500000/);
  assertBrokerFits();
  const expected = await digestOf('source');
  assert.match(expected, /^500000 /);
  assert.deepEqual([await digestOf('by-cli'), await digestOf('by-console')], [expected, expected]);
});
