/** `sluice start --brokers` prints the command that starts a stopped broker again. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';
import { argumentsOf } from '../../harness/sluice/suggestions.ts';

test('the printed command brings a broker back, and contains no secret', { timeout: 180_000 }, async (context) => {
  const cwd = makeTemporaryDirectory('sluice-restart');
  const started: { child: ChildProcess; closed: Promise<unknown> }[] = [];
  const run = (args: readonly string[]) => {
    const child = spawn(process.execPath, [MAIN, ...args], { cwd });
    started.push({ child, closed: once(child, 'close') });
    return child;
  };
  context.after(async () => {
    for (const { child } of started) child.kill('SIGKILL');
    await Promise.all(started.map(({ closed }) => closed));
    rmSync(cwd, { recursive: true, force: true });
  });
  const cluster = run(
    'start --brokers 2 --host 127.0.0.1 --port 0 --json --log-level silent --set ssl.key.password=sesame'.split(' '),
  );
  const { addresses } = JSON.parse((await once(cluster.stdout, 'data'))[0]);
  process.kill(Number.parseInt(readFileSync(join(cwd, 'sluice-data-2', '.lock.owner'), 'utf8'), 10), 'SIGTERM');
  let output = '';
  const command = await new Promise<string>((resolve) =>
    cluster.stderr.on('data', (data) => {
      output += data;
      const found = /To start broker 2 again.*\n +(sluice start .*)\n/.exec(output);
      if (found) resolve(found[1]!);
    }),
  );
  assert.doesNotMatch(output, /sesame/);
  await once(run(argumentsOf(command.replace('[hidden]', 'sesame'))).stdout, 'data');
  await using client = new Client({ brokers: addresses[0] });
  await eventually(() =>
    client.admin().createTopic({ name: 'orders', replicationFactor: 2, configs: { 'min.insync.replicas': '2' } }),
  );
  assert.equal((await client.producer().send({ topic: 'orders', value: 'lamp' })).offset, 0n);
});
