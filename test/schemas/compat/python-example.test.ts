/** Runs the Python program of docs/guides/schemas.md after the commands that precede it. Only the addresses are replaced. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/index.ts';
import { findSerializer } from '../../harness/clients/serializer-jobs.ts';
import { blocksOf, commandsOf } from '../../harness/manual/blocks.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../../harness/system/program.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

const PAGE = 'guides/schemas.md';

test("the Python example reads the CLI's Avro records, and the CLI decodes the example's record", async (context) => {
  const python = requireToolchain(context, await findSerializer('confluent-python'));
  if (python === undefined) return;
  const cwd = makeTemporaryDirectory('sluice-python-schemas');
  context.after(() => rmSync(cwd, { recursive: true }));
  await using broker = await startBroker({ schemaRegistry: true });
  const shell = (command: string) =>
    runSuccessfully('sh', ['-c', `sluice() { "${process.execPath}" "${MAIN}" "$@"; }\n${command}`], {
      workingDirectory: cwd,
      environment: { SLUICE_BROKERS: broker.bootstrapServers },
    });
  const commands = blocksOf(PAGE, 'Register and use a schema from the CLI', 'console').flatMap(commandsOf);
  for (const { command } of commands) await shell(command);

  const program = blocksOf(PAGE, 'Python with the schema registry', 'python')[0]!
    .replace('localhost:9092', broker.bootstrapServers)
    .replace('http://localhost:8081', broker.schemaRegistryUrl!);
  const env = { ...process.env, ...python.environment, no_proxy: '*' };
  const child = spawn(python.command, ['-u', '-c', program], { cwd, env });
  endWithThisProcess(child);
  let [printed, errors] = ['', ''];
  child.stdout.on('data', (text) => (printed += text));
  child.stderr.on('data', (text) => (errors += text));
  try {
    const expected = ["{'cents': 1990}", "{'cents': 250}", "{'cents': 500}"];
    await eventually(async () => assert.deepEqual(printed.trim().split('\n').sort(), expected, printed + errors), {
      timeoutMs: 60_000,
    });
  } finally {
    await endChild(child, 0);
  }
  assert.match(String((await shell(commands.at(-1)!.command)).stdout), /^\{"cents":500\}$/m);
});
