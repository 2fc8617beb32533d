/** `sluice consume --tail` */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

let cluster: TestCluster;
let sluice: SluiceCommand;
const values = async (line: string) => (await sluice.output(line.split(' '))).split('\n').filter(Boolean).join(' ');

before(async () => {
  cluster = await startCluster({ topics: { orders: 4, refunds: 1, empty: 2, gaps: 2, large: 1 } });
  sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
  // Each value is its timestamp. The newest record of all is not among the last three of its partition.
  const times = { orders: [[99, 1, 2, 3, 30], [10, 21, 20, 22], [5]], refunds: [[25]] };
  const baseMs = Date.now() - 1000;
  const records = Object.entries(times).flatMap(([topic, partitions]) =>
    partitions.flatMap((all, partition) =>
      all.map((time) => ({ topic, partition, timestamp: baseMs + time, value: String(time) })),
    ),
  );
  await cluster.client().producer().sendAll(records);
});
after(() => cluster.close());

it("prints the newest of each partition's last records in timestamp order, and exits", async () => {
  assert.equal(await values('consume orders --tail 3'), '21 22 30');
  assert.equal(await values('consume orders refunds empty --tail 3'), '22 25 30');
  assert.equal(await values('consume orders --tail 2 --partition 1'), '20 22');
  assert.equal(await values('consume orders --tail 3 --grep ^2'), '21 22');
  assert.equal(await values('consume orders --tail 3 --max 1'), '21');
  assert.equal(await values('consume empty --tail 3'), '');
  const [recipe] = blocksOf('reference/cli.md', 'Get the last message, or the last N messages');
  assert.equal(await values(recipe!.replace('sluice ', '')), '1 2 3 5 10 20 21 22 30 99');
});

it('counts records, not the offsets of transaction markers and aborted records', async () => {
  const producer = cluster.client().producer({ transactionalId: 'gaps' });
  for (let at = 0; at < 20; at++) {
    const sending = producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'gaps', partition: 0, value: String(at) });
      if (at >= 12) throw new Error('abort');
    });
    await (at < 12 ? sending : assert.rejects(sending, /abort/));
  }
  assert.equal(await values('consume gaps --tail 3 --isolation read_uncommitted'), '17 18 19');
  assert.equal(await values('consume gaps --tail 3'), '9 10 11');
});

it('rejects other starting positions, and counts that are out of range', async () => {
  for (const flags of ['3 --group billing', '3 --offset start', '3 --from-beginning', '0', '100001', 'few']) {
    const { code, stdout, stderr } = await sluice.run(`consume orders --tail ${flags}`.split(' '));
    assert.deepEqual([code, stdout], [2, ''], flags);
    assert.match(stderr, /--tail/);
  }
});

it('fails instead of keeping more than 128 MiB', async () => {
  const producer = cluster.client().producer({ compression: 'lz4' });
  for (let at = 0; at < 150; at++) await producer.send({ topic: 'large', value: Buffer.alloc(1_000_000) });
  const { code, stdout, stderr } = await sluice.run('consume large --tail 150 --format %o'.split(' '));
  assert.deepEqual([code, stdout], [1, '']);
  assert.match(stderr, /more than 128.0 MiB of memory/);
  assert.equal(await values('consume large --tail 2 --format %o\\n'), '148 149');
});
