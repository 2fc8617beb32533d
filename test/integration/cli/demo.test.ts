/** `sluice demo`, run to its end and interrupted. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, it } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const INPUT = join(projectRoot, 'LICENSE');

let home = '';
let sluice: SluiceCommand;

before(() => {
  home = makeTemporaryDirectory('sluice-demo');
  sluice = new SluiceCommand({ cwd: home });
});

after(() => {
  rmSync(home, { recursive: true, force: true });
});

it('shows a consumer group, independent groups, a killed worker and an offset reset, and exits', async () => {
  const args = ['demo', INPUT, '--port', '0', '--data-dir', join(home, 'whole'), '--exit', '--speed', '12'];
  const { code, stdout, stderr } = await sluice.run(args);
  assert.equal(code, 0, `${stdout}\n${stderr}`);
  const expected = [
    /The web console is at http:\/\/localhost:\d+/,
    /consumed every line exactly once, in order and unchanged/,
    /demo-orders has 30 orders in Avro, and rejects a record without a schema/,
    /group workers: two workers share the partitions/,
    /adding worker-3/,
    /worker-1 is killed/,
    /the other workers continue at the committed offsets of worker-1/,
    /✓ the workers received every line/,
    /✓ audit and search each received every line/,
    /the offsets of audit are reset/,
    /✓ audit read the whole topic again: [\d,]+ lines/,
  ];
  let position = 0;
  for (const pattern of expected) {
    const distance = stdout.slice(position).search(pattern);
    assert.notEqual(distance, -1, `${pattern} is missing or out of order:\n${stdout}`);
    position += distance;
  }
  // On a busy machine, the third worker may join before the first of these lines.
  assert.match(
    stdout,
    /sent; workers: worker-1 [\d,]+ \| worker-2 [\d,]+( \| worker-3 [\d,]+)?, lag/,
    'the partitions of each worker',
  );
});

it("preserves the user's topics and groups that have the same names as the demo's", async () => {
  const dataDirectory = join(home, 'shared');
  const topics = ['demo', 'demo-orders', 'demo-emails', 'dlq.demo-emails'];
  const withBroker = async (use: (command: SluiceCommand) => Promise<void>): Promise<void> => {
    await using broker = await startTestBroker({ dataDirectory });
    await use(new SluiceCommand({ brokers: `127.0.0.1:${broker.port}` }));
  };
  await withBroker(async (command) => {
    for (const topic of topics) await command.output(['produce', topic], { input: 'mine\n' });
    for (const group of ['workers', 'audit-2'])
      await command.output(['groups', 'reset-offsets', group, '--topic', 'demo', '--to-latest', '--execute']);
  });
  const stdout = await sluice.output([
    'demo',
    INPUT,
    '--port',
    '0',
    '--data-dir',
    dataDirectory,
    '--exit',
    '--speed',
    '50',
  ]);
  assert.match(stdout, /writes to demo-3.*audit-3 read the whole topic again/s);
  await withBroker(async (command) => {
    assert.equal(await command.output(['consume', ...topics, '--offset', ':end']), 'mine\n'.repeat(topics.length));
    const groups = await command.output(['groups', 'describe', 'workers', 'audit-2']);
    assert.deepEqual(groups.match(/^\S+ +demo\S* +0 +1/gm)?.length, 2, groups);
  });
});

it('uses other ports if 9092 and 8081 are in use, and exits cleanly on SIGINT', async () => {
  const otherServers = [9092, 8081].map((port) => createServer().listen(port, '127.0.0.1'));
  // An error means that another process uses the port already, which is as good.
  await Promise.all(
    otherServers.map((server) => new Promise((resolve) => server.once('listening', resolve).once('error', resolve))),
  );
  const demo = sluice.begin(['demo', INPUT, '--data-dir', join(home, 'interrupted')]);
  for await (const line of createInterface({ input: demo.stdout })) {
    if (line.includes('producing 1,000 lines')) demo.signal('SIGINT');
  }
  const { code, stdout, stderr } = await demo.ended;
  assert.deepEqual([code, stderr], [0, ''], stdout);
  assert.match(stdout, /clients connect to \S+:(?!9092)\d+/);
  assert.match(stdout, /the schema registry is at \S+:(?!8081)\d+/);
  for (const server of otherServers) server.close();
});
