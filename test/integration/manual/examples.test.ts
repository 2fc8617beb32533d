/** Runs every program in examples/ and checks its output. The programs import `sluice` by name, as a user's program does. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { format, promisify } from 'node:util';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';
import { FROM_SOURCE } from '../../harness/system/paths.ts';

const FOLDER = join(import.meta.dirname, '..', '..', '..', 'examples');

/** In this order, because later examples read what earlier ones wrote. */
const EXPECTED: Readonly<Record<string, RegExp>> = {
  produce: /^order-1 is at 0:0\n3 more are acknowledged\n$/,
  consume: /^assigned: 0\n0:0 order-1 2 × lamp\n0:1 order-2 1 × desk\n.*\n.*\n0:4 order-1 is deleted\n$/,
  replay: /^5 records of the last hour, some bytes\n$/,
  backpressure: /^20000 acknowledged, 0 failed\nin few batches\n$/,
  admin: /^invoices: TOPIC_ALREADY_EXISTS\n4 partitions\naccounting continues at offset 0\n$/,
  errors:
    /^RECORD_TOO_LARGE, cannot be retried: .*\nassigned errors\n0: true\n1: DESERIALIZATION_FAILED: not json\n2: true\n$/,
  transactions: /^3 invoices: 1 × lamp, 2 × desk, 3 × chair\n$/,
  embedded: /^hello\n$/,
};

let broker: EmbeddedBroker;
before(async () => {
  broker = await startBroker({
    config: { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '1' },
  });
  process.env['SLUICE_BROKERS'] = broker.bootstrapServers;
});
after(() => {
  delete process.env['SLUICE_BROKERS'];
  return broker?.close();
});

test('there is an expected output for every example', () => {
  const found = readdirSync(FOLDER).filter((file) => file.endsWith('.ts'));
  assert.deepEqual(
    found.sort(),
    Object.keys(EXPECTED)
      .map((name) => `${name}.ts`)
      .sort(),
  );
});

/** Examples that leave handlers for signals or unhandled errors installed, and so need a process of their own. */
const IN_OWN_PROCESS = new Set(['consume', 'errors']);

async function runAsProcess(path: string): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [FROM_SOURCE, path]);
  assert.equal(stderr, '');
  return stdout;
}

async function runInThisProcess(path: string, context: TestContext): Promise<string> {
  let printed = '';
  context.mock.method(console, 'log', (...values: unknown[]) => {
    printed += `${format(...values)}\n`;
  });
  await import(pathToFileURL(path).href);
  return printed;
}

for (const [name, output] of Object.entries(EXPECTED)) {
  test(`the example ${name} prints its expected output`, async (context) => {
    const path = join(FOLDER, `${name}.ts`);
    assert.match(await (IN_OWN_PROCESS.has(name) ? runAsProcess(path) : runInThisProcess(path, context)), output);
  });
}
