/** Tries each entry of an installed package once: the command, the console, and the library in both module formats. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SOFTWARE } from '../src/client/api-versions.ts';
import { unusedPorts } from '../test/harness/system/ports.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../test/harness/system/program.ts';
import { waitUntilServing } from '../test/harness/system/running-broker.ts';

const TIMEOUT_MS = 60_000;

/** Prints the record that it has written to a broker of its own. */
const LIBRARY_PROGRAM = `async function main({ Client, startBroker, string }, { Kafka }) {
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

export async function smokeTest(project: string, version: string): Promise<void> {
  const installed = join(project, 'node_modules', 'sluice');
  const main = join(installed, JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')).bin.sluice);
  const node = async (parameters: readonly string[], input = ''): Promise<string> => {
    const options = { workingDirectory: project, input, timeoutMs: TIMEOUT_MS };
    return (await runSuccessfully(process.execPath, parameters, options)).stdout.toString().trim();
  };

  for (const name of ['LICENSE', 'NOTICE', 'dist/kafkajs/NOTICE']) {
    assert.ok(existsSync(join(installed, name)), `the package lacks ${name}`);
  }
  assert.equal(await node([main, '--version']), version);
  assert.equal(SOFTWARE.clientSoftwareVersion, version, 'src/client/api-versions.ts has another version');
  const imports = `await main(await import('sluice'), await import('sluice/kafkajs'));`;
  const requires = `main(require('sluice'), require('sluice/kafkajs'));`;
  assert.equal(await node(['--input-type=module'], `${LIBRARY_PROGRAM}\n${imports}`), 'lamp');
  assert.equal(await node(['--input-type=commonjs'], `${LIBRARY_PROGRAM}\n${requires}`), 'lamp');

  const [port, httpPort] = await unusedPorts(2);
  const start = ['start', '--port', `${port}`, '--set', `sluice.http.listener=localhost:${httpPort}`];
  const child = spawn(process.execPath, [main, ...start, '--log-level', 'error'], {
    cwd: project,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  endWithThisProcess(child);
  try {
    await waitUntilServing({ child, port: port!, timeoutMs: TIMEOUT_MS });
    const sluice = [main, '--brokers', `localhost:${port}`];
    await node([...sluice, 'topics', 'create', 'orders']);
    await node([...sluice, 'produce', 'orders', '--compression', 'zstd'], 'lamp\n');
    assert.equal(await node([...sluice, 'consume', 'orders', '--from-beginning', '--max', '1']), 'lamp');
    for (const path of ['/', '/assets/console.js', '/assets/console.css']) {
      const response = await fetch(`http://localhost:${httpPort}${path}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      assert.ok((await response.text()) !== '' && response.ok, `the console responds ${response.status} to ${path}`);
    }
  } finally {
    await endChild(child, TIMEOUT_MS);
  }
}
