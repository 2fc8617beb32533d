/** `sluice start --container --brokers N` with a volume mounted at the data directory. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { mountSmallDisk } from '../harness/cluster/small-disk.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { SluiceProcess } from '../harness/sluice/sluice-process.ts';
import { unusedConsecutivePorts } from '../harness/system/ports.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';

const skip = !insideSandbox() && 'mounting a volume needs a sandbox';

test('all brokers of a container keep their data in its volume', { skip }, async (context) => {
  const root = makeTemporaryDirectory('sluice-volume');
  const data = join(root, 'var/lib/kafka/data');
  const volume = mountSmallDisk(data, 2 ** 30)!;
  const port = await unusedConsecutivePorts(2);
  const brokers = `127.0.0.1:${port}`;
  const environment = {
    SLUICE_CONTAINER_ROOT: root,
    KAFKA_LISTENERS: `PLAINTEXT://${brokers}`,
    KAFKA_SLUICE_HTTP_LISTENER: 'none',
  };
  const start = () => new SluiceProcess(['--container', '--brokers', '2'], { environment });
  let sluice = start();
  context.after(async () => {
    await sluice.end('SIGTERM');
    volume.unmount();
    rmSync(root, { recursive: true });
  });
  assert.ok((await sluice.ready).includes(join(data, '-N')));
  {
    await using client = new Client({ brokers });
    await client.admin().createTopic({ name: 'orders', assignments: [[2]] });
    await client.producer().send({ topic: 'orders', value: 'kept' });
  }
  await sluice.end('SIGTERM');
  assert.deepEqual(readdirSync(join(data, '..')), ['data']);
  assert.ok(existsSync(join(data, '-2', 'orders-0')));

  sluice = start();
  await sluice.ready;
  assert.equal(
    await new SluiceCommand({ brokers }).output(['consume', 'orders', '--from-beginning', '--exit']),
    'kept\n',
  );
  assert.doesNotMatch(sluice.log(), /not a log|outside the volume/);
});
