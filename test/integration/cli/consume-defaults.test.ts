/** With its default options, `sluice consume` skips no record in a group, and does not hide that a read is incomplete. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

let cluster: TestCluster;
const run = (line: string) => new SluiceCommand({ brokers: cluster.bootstrapServers }).run(line.split(' '));

before(async () => {
  cluster = await startCluster({ topics: { 'orders.eu': 1, ledger: 1 } });
  await cluster.produce('orders.eu', [{ value: 'lamp' }]);
});
after(() => cluster.close());

it('starts a new group at the earliest offset', async () => {
  assert.equal((await run('consume orders.eu --group billing --exit')).stdout, 'lamp\n');
  assert.equal((await run('consume orders.eu --group skipping --offset end --exit')).stdout, '');
});

it('says why the pattern of a group matches no topic', async () => {
  const { code, stderr } = await run('consume orders\\. --regex --group patterns --exit');
  assert.equal(code, 1);
  assert.match(stderr, /matches only a part of orders\.eu/);
  assert.equal((await run('consume none orders\\..* --regex --group patterns --exit')).stdout, 'lamp\n');
});

describe('an open transaction', { concurrency: 3 }, () => {
  const named = /the open transaction shop hides the records of ledger-0 from offset 1/;
  let commit: () => void;
  let committed: Promise<unknown>;

  before(async () => {
    await cluster.produce('ledger', [{ value: 'before' }]);
    const producer = cluster.client().producer({ transactionalId: 'shop', transactionTimeoutMs: 600_000 });
    await new Promise<void>((resolve) => {
      committed = producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'ledger', value: 'inside' });
        await cluster.produce('ledger', [{ value: 'after' }]);
        await new Promise<void>((end) => {
          commit = end;
          resolve();
        });
      });
    });
  });
  after(async () => {
    commit();
    await committed;
  });

  for (const [flags, code, note] of [
    ['--from-beginning --exit', 1, named],
    ['--offset start: --isolation read_committed', 1, named],
    ['--group ledger --exit', 1, named],
    ['--tail 5', 0, named],
    ['--from-beginning --idle 100ms', 0, /an open transaction hides newer records of 1 partition \(ledger-0\)/],
    ['--group idle --idle 100ms', 0, /an open transaction hides newer records/],
    ['--offset 0:1', 0, /^1 record\n$/],
    ['--from-beginning --exit --max 1', 0, /^1 record\n$/],
  ] as const) {
    it(`ends consume ${flags} with exit code ${code}`, async () => {
      const result = await run(`consume ledger ${flags}`);
      assert.deepEqual([result.stdout, result.code], ['before\n', code], result.stderr);
      assert.match(result.stderr, note);
    });
  }

  it('does not affect read_uncommitted', async () => {
    const { stdout, code } = await run('consume ledger --from-beginning --exit --isolation read_uncommitted');
    assert.deepEqual([stdout, code], ['before\ninside\nafter\n', 0]);
  });
});
