/** Smoke-tests the installed packages: the CLI, large batches, the console, and each library in both module formats. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MIN_NODE_VERSION } from '../../src/common/base/process/node-version.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../../test/harness/system/program.ts';
import { waitUntilServing } from '../../test/harness/system/running-broker.ts';
import { findRuntime, newestNodeVersion } from '../../test/harness/system/runtimes.ts';
import type { PackageNames } from '../build/packages.ts';

const TIMEOUT_MS = 60_000;
const LARGE_RECORDS = 10;
const LARGE_RECORD_BYTES = 500_000;

/** Starts a broker, writes a record to it, and prints the record. */
const LIBRARY_PROGRAM = `async function main({ startBroker }, { Client, string }, { Kafka }) {
  const broker = await startBroker({ topics: { orders: 1 } });
  const producer = new Kafka({ brokers: [broker.bootstrapServers] }).producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ value: 'lamp' }] });
  await producer.disconnect();
  const client = new Client({ brokers: broker.bootstrapServers });
  const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], value: string, until: 'end' });
  for await (const { value } of consumer) console.log(value);
  await client.close();
  await broker.close();
}`;

/** `names` has the packages that the project has installed. */
export async function smokeTest(
  project: string,
  version: string,
  names: Pick<PackageNames, 'full'> & Partial<PackageNames>,
  execPath = process.execPath,
): Promise<void> {
  const installed = join(project, 'node_modules', names.full);
  const main = join(installed, JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')).bin.sluice);
  const node = async (parameters: readonly string[], input = ''): Promise<string> => {
    const options = { workingDirectory: project, input, timeoutMs: TIMEOUT_MS };
    return (await runSuccessfully(execPath, parameters, options)).stdout.toString().trim();
  };

  for (const path of Object.values(names).flatMap((name) => [`${name}/LICENSE`, `${name}/NOTICE`])) {
    assert.ok(existsSync(join(project, 'node_modules', path)), `${path} is missing`);
  }
  assert.equal(await node([main, '--version']), version);
  const pairs = [names.full, names.client].filter(Boolean).map((name) => [name, `${name}/kafkajs`]);
  if (names.kafkajs !== undefined) pairs.push([names.full, names.kafkajs]);
  for (const [client, kafkajs] of pairs) {
    for (const [type, load] of Object.entries({ module: 'await import', commonjs: 'require' })) {
      const libraries = [names.full, client, kafkajs].map((name) => `${load}('${name}')`).join(', ');
      assert.equal(await node([`--input-type=${type}`], `${LIBRARY_PROGRAM}\nmain(${libraries});`), 'lamp');
    }
  }
  await smokeTestBroker([execPath, main], project);
}

/** Repeats `smokeTest` on the oldest supported Node and the newest of its line, and resolves with their versions. */
export async function smokeTestOtherNodes(project: string, version: string, names: PackageNames): Promise<string[]> {
  // The packages of Node that `findRuntime` installs do not cover Windows.
  if (process.platform === 'win32') return [];
  const tested: string[] = [];
  for (const nodeVersion of [`${MIN_NODE_VERSION}.0`, await newestNodeVersion(Number.parseInt(MIN_NODE_VERSION, 10))]) {
    console.log(`Trying the packages on Node v${nodeVersion}`);
    const node = await findRuntime('node', nodeVersion);
    if (node.value === undefined) throw new Error(node.reason);
    await smokeTest(project, version, names, node.value);
    tested.push(`v${nodeVersion}`);
  }
  return tested;
}

/** `command` runs the CLI. The broker stores its data in `directory`. */
export async function smokeTestBroker(command: readonly [string, ...string[]], directory: string): Promise<void> {
  const [program, ...leading] = command;
  const [port, httpPort] = await unusedPorts(2);
  const home = mkdtempSync(join(directory, 'broker-'));
  const start = ['start', '--port', `${port}`, '--set', `sluice.http.listener=localhost:${httpPort}`];
  const files = ['--data-dir', join(home, 'data'), '--set', `sluice.audit.log=${join(home, 'audit.log')}`];
  const child = spawn(program, [...leading, ...start, ...files, '--log-level', 'error'], {
    cwd: home,
    env: { ...process.env, CACHE_DIRECTORY: home },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  endWithThisProcess(child);
  try {
    await waitUntilServing({ child, port: port!, timeoutMs: TIMEOUT_MS });
    await smokeTestRecords([...command, '--brokers', `localhost:${port}`]);
    for (const path of ['/', '/assets/console.js', '/assets/console.css']) {
      const response = await fetch(`http://localhost:${httpPort}${path}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      assert.ok((await response.text()) !== '' && response.ok, `the console responds ${response.status} to ${path}`);
    }
  } finally {
    await endChild(child, TIMEOUT_MS);
  }
}

/** `command` runs the CLI against a new broker. Large batches take their own path through the broker's sockets and threads. */
export async function smokeTestRecords([program, ...leading]: readonly [string, ...string[]]): Promise<void> {
  const sluice = async (line: string, input = ''): Promise<string> =>
    String((await runSuccessfully(program, [...leading, ...line.split(' ')], { input, timeoutMs: TIMEOUT_MS })).stdout);
  await sluice('topics create orders --partitions 1');
  await sluice('produce orders --compression zstd', 'lamp\n');
  const large = Array.from({ length: LARGE_RECORDS }, () => `${randomBytes(LARGE_RECORD_BYTES / 2).toString('hex')}\n`);
  await sluice('produce orders --compression none', large.join(''));
  const received = await sluice(`consume orders --from-beginning --max ${1 + LARGE_RECORDS}`);
  assert.ok(received === `lamp\n${large.join('')}`, 'the consumed records differ from the produced ones');
}
