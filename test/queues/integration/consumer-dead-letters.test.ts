/** Listing and redriving the dead letters of `consumer.run`. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { countDeadLetters } from '../../../src/client/queue/admin/count-dead-letters.ts';
import { RedriveProgress } from '../../../src/client/queue/admin/redrive-progress.ts';
import { jsonLogger } from '../../../src/common/base/logging/logger.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { avro, Client } from '../../../src/index.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { RecentWarnings } from '../../../src/testing/recent-warnings.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const logger = { warn: () => undefined };
const cluster = await startCluster({ schemaRegistry: true, config: { 'offsets.retention.minutes': 60 } });
const client = new Client({ brokers: cluster.bootstrapServers, logger });
const admin = client.admin();
const command = new SluiceCommand({ brokers: cluster.bootstrapServers });
const sluice = (line: string) => command.run(line.split(' '));
after(() => client.close().finally(() => cluster.close()));

async function failAll(groupId: string, topic: string, deadLetterTopic: string, on = client): Promise<void> {
  await using consumer = on.consumer({ groupId, topics: [topic], until: 'end' });
  await consumer.run(({ value }) => assert.fail(`no ${value}`), {
    retries: 0,
    deadLetterTopic,
    onError: () => undefined,
  });
}

/** A dead letter as 0.9.0 wrote it, without a group. */
function unnamed(topic: string, origin: string, offset: number) {
  const fields = { topic: origin, partition: 0, offset, error: 'old', timestamp: 1 };
  const headers = Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [`dead-letter-${name}`, `${value}`]),
  );
  return { topic, value: `${origin} ${offset}`, headers };
}

const valuesOf = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);

describe("a consumer's dead letters", { timeout: 60_000 }, () => {
  it('return to their partition with their key, value and headers, once, and only for their own group', async () => {
    await admin.createTopic({ name: 'orders', partitions: 3 });
    const headers = [
      { key: 'trace', value: 'a' },
      { key: 'trace', value: null },
    ];
    await client.producer().sendAll([
      { topic: 'orders', partition: 2, key: 'k', value: 'lamp', headers },
      { topic: 'orders', partition: 1, value: null },
    ]);
    for (const group of ['shipping', 'billing']) await failAll(group, 'orders', 'orders-failed');
    assert.match((await sluice('groups dead-letters misspelt')).stderr, /--topic/);
    for (const noun of ['groups', 'queues']) {
      const { stdout } = await sluice(`${noun} dead-letters shipping --topic orders-failed`);
      assert.equal(stdout.match(/no lamp/g)?.length, 1);
    }
    const preview = await sluice('groups redrive shipping --topic orders-failed --dry-run');
    assert.match(preview.stdout + preview.stderr, /orders also reach these groups: billing\./);
    for (const count of [2, 0]) {
      const { stdout } = await sluice('groups redrive shipping --topic orders-failed --yes');
      assert.equal(stdout, `Sent ${count} dead letters again.\n`);
    }
    const records = await cluster.records('orders');
    const at = (offset: number) =>
      records
        .filter((record) => Number(record.offset) === offset)
        .map(({ partition, key, value, headers }) => ({ partition, key, value, headers }))
        .sort((left, right) => left.partition - right.partition);
    assert.equal(records.length, 4);
    assert.deepEqual(at(1), at(0));
    assert.equal((await admin.listDeadLetters('billing', { topic: 'orders-failed' })).letters.length, 2);
  });

  it('lose only their last set of headers', async () => {
    await client.producer().send({ topic: 'rides', value: 'refund' });
    await failAll('fares', 'rides', 'rides-failed');
    await failAll('second-try', 'rides-failed', 'rides-parked');
    assert.equal((await admin.redriveDeadLetters({ group: 'fares', topic: 'rides-parked' })).sent, 0);
    assert.equal((await admin.redriveDeadLetters({ group: 'second-try', topic: 'rides-parked' })).sent, 1);
    const [first, again] = await cluster.records('rides-failed');
    assert.deepEqual(again!.headers, first!.headers);
  });

  it('stay pending unless the group has offsets in their topic or --to allows it', async () => {
    await admin.createTopics([{ name: 'payouts' }, { name: 'other' }]);
    await client.producer().send({ topic: 'carts', value: 'cart' });
    await failAll('checkout', 'carts', 'carts-failed');
    const origins = ['payouts', 'carts', 'payouts', 'carts'];
    await client.producer().sendAll(origins.map((origin, at) => unnamed('carts-failed', origin, at + 1)));
    const redrive = 'groups redrive checkout --topic carts-failed';
    const preview = await sluice(`${redrive} --dry-run`);
    assert.match(preview.stdout + preview.stderr, /leaves 2 dead letters pending: the group has no offsets in payouts/);
    for (const [flags, sent] of [
      ['--yes', 3],
      ['--yes --to other', 0],
      ['--id 0:1', 0],
    ] as const) {
      const { code, stdout } = await sluice(`${redrive} ${flags}`);
      assert.deepEqual([code, stdout.split('\n')[0]], [1, `Sent ${sent} dead letters again.`]);
    }
    assert.deepEqual([await valuesOf('payouts'), await valuesOf('other')], [[], []]);
    assert.equal((await sluice(`${redrive} --yes --to payouts`)).stdout, 'Sent 2 dead letters again.\n');
    assert.deepEqual(await valuesOf('payouts'), ['payouts 1', 'payouts 3']);
    assert.deepEqual(await valuesOf('carts'), ['cart', 'cart', 'carts 2', 'carts 4']);
  });

  it('stop a redrive before it sends what it could not track, and are all sent once allowed', async () => {
    await admin.createTopics([{ name: 'even' }, { name: 'odd' }]);
    await client
      .producer()
      .sendAll(Array.from({ length: 3000 }, (_, at) => unnamed('mixed', at % 2 ? 'odd' : 'even', at)));
    const request = { group: 'mixer', topic: 'mixed' };
    await assert.rejects(admin.redriveDeadLetters(request), { code: 'GROUP_ID_NOT_FOUND' });
    await assert.rejects(admin.redriveDeadLetters({ ...request, to: 'odd' }), /too many refused dead letters/);
    await admin.redriveDeadLetters({ ...request, to: ['even', 'odd'] });
    for (const topic of ['even', 'odd']) {
      const values = await valuesOf(topic);
      assert.deepEqual([values.length, new Set(values).size], [1500, 1500]);
    }
  });

  it('are not sent to a compacted topic', async () => {
    await admin.createTopic({ name: 'prices', configs: { 'cleanup.policy': 'compact,delete' } });
    await client.producer().send({ topic: 'prices', key: 'lamp', value: '10' });
    await failAll('pricing', 'prices', 'prices-failed');
    const request = { group: 'pricing', topic: 'prices-failed', to: 'prices' };
    for (const records of [undefined, [{ partition: 0, offset: 0 }]]) {
      const { sent, skipped } = await admin.redriveDeadLetters({ ...request, records });
      assert.deepEqual([sent, /prices is compacted/.test(skipped[0]!.reason)], [0, true]);
    }
    assert.deepEqual(await valuesOf('prices'), ['10']);
  });

  it('are all sent, once, if thousands of refused ones between them are skipped', async () => {
    await admin.createTopics([{ name: 'sales' }, { name: 'stock', configs: { 'cleanup.policy': 'compact' } }]);
    const origins = ['stock', 'sales', 'deleted', 'sales'];
    await client
      .producer()
      .sendAll(Array.from({ length: 4000 }, (_, at) => unnamed('shop-failed', origins[at % 4]!, at)));
    const request = { group: 'shop', topic: 'shop-failed', to: origins };
    await assert.rejects(admin.redriveDeadLetters(request), { remedy: /--skip/ });
    await assert.rejects(admin.redriveDeadLetters({ ...request, skip: true }), { remedy: /Redrive the others/ });
    await admin.redriveDeadLetters(request);
    assert.equal((await admin.redriveDeadLetters({ ...request, skip: true })).sent, 0);
    assert.deepEqual((await admin.listDeadLetters('shop')).letters, []);
    const sales = await valuesOf('sales');
    assert.deepEqual([sales.length, new Set(sales).size, await valuesOf('stock')], [2000, 2000, []]);
  });

  it('are skipped by ID, or all that are refused, without sending any', async () => {
    await client.producer().sendAll(['a', 'b'].map((value) => ({ topic: 'fees', value })));
    await failAll('charging', 'fees', 'fees-failed');
    await client.producer().send(unnamed('fees-failed', 'elsewhere', 0));
    const pending = async () => (await admin.listDeadLetters('charging')).letters.map(({ offset }) => Number(offset));
    const skip = 'groups redrive charging --skip';
    assert.match((await sluice(`${skip} --id 0:0 --id 0:9`)).stderr, /no dead letter at 0:9, so nothing was skipped/);
    assert.match((await sluice(`${skip} --dry-run`)).stderr, /Would skip 1 dead letter of charging/);
    assert.deepEqual(await pending(), [2, 1, 0]);
    assert.partialDeepStrictEqual(await sluice(`${skip} --yes`), { code: 0, stdout: 'Skipped 1 dead letter.\n' });
    for (const count of ['1 dead letter', '0 dead letters'])
      assert.equal((await sluice(`${skip} --id 0:1`)).stdout, `Skipped ${count}.\n`);
    assert.deepEqual([await pending(), await valuesOf('fees')], [[0], ['a', 'b']]);
    const again = 'groups redrive charging --id 0:1';
    assert.match((await sluice(`${again} --dry-run`)).stderr, /0:1 was already sent again or skipped/);
    assert.equal((await sluice(again)).stdout, 'Sent 1 dead letter again.\n');
  });

  it("leave no gaps in the progress if they are skipped oldest first between another group's", async () => {
    await client.producer().sendAll(
      ['a', 'b', 'a', 'b', 'a', 'b'].map((group, at) => {
        const letter = unnamed('gaps', 'origin', at);
        return { ...letter, headers: { ...letter.headers, 'dead-letter-group': group } };
      }),
    );
    for (const offset of [0, 2, 4]) {
      await admin.redriveDeadLetters({ group: 'a', topic: 'gaps', records: [{ partition: 0, offset }], skip: true });
      assert.partialDeepStrictEqual(await admin.groupOffsets('a.redrive'), [
        { offset: BigInt(offset + 2), metadata: 'redrive;' },
      ]);
    }
  });

  it('are counted for their own group by doctor and groups describe, until they are handled', async () => {
    await client.producer().send({ topic: 'usage', value: 'a' });
    await failAll('totals', 'usage', 'usage-failed');
    await client.producer().send({ topic: 'usage', value: 'b' });
    await failAll('invoices', 'usage', 'usage-failed');
    const doctor = async () => (await sluice('doctor')).stdout.replaceAll(/\s+/g, ' ');
    assert.match(
      await doctor(),
      /invoices has 2 pending dead letters in usage-failed.*totals has 1 pending dead letter in/,
    );
    const [row] = await command.json<{ deadLetters: unknown }[]>('groups describe', ['groups', 'describe', 'totals']);
    assert.deepEqual(row!.deadLetters, [{ topic: 'usage-failed', pending: 1, isExact: true }]);
    assert.match((await sluice('groups list totals.redrive --json')).stdout, /"lag": null/);
    await admin.redriveDeadLetters({ group: 'totals' });
    assert.doesNotMatch(await doctor(), /group totals/);
    // The new dead letters register the partition again, which must not reset the progress.
    await failAll('totals', 'usage', 'usage-failed');
    assert.match((await sluice('groups describe totals')).stderr, /totals has 2 pending dead letters/);
  });

  it("do not hide the lag of an application's idle group that is named like a redrive group", async () => {
    await client.producer().send({ topic: 'refunds', value: 'read' });
    {
      await using consumer = client.consumer({ groupId: 'payments.redrive', topics: ['refunds'], until: 'end' });
      await consumer.run(() => undefined);
    }
    await client.producer().send({ topic: 'refunds', value: 'unread' });
    assert.match((await sluice('groups list payments.redrive --json')).stdout, /"lag": 1\b/);
  });

  it('do not make the deletion of groups by pattern fail', async () => {
    await client.producer().send({ topic: 'trials', value: 'a' });
    await failAll('test-shipping', 'trials', 'trials-failed');
    const { code, stdout } = await sluice('groups delete --regex test-.* --yes --json');
    assert.deepEqual([code, JSON.parse(stdout)], [0, [{ group: 'test-shipping', deleted: true }]]);
    assert.equal((await admin.groupOffsets('test-shipping.redrive')).length, 1);
  });

  it('are not reported for a group that only shares their topic', async () => {
    await admin.createTopic({ name: 'flood', partitions: 1 });
    const letters = Array.from({ length: 15_000 }, (_, at) => {
      const letter = unnamed('flood', 'origin', at);
      return { ...letter, headers: { ...letter.headers, 'dead-letter-group': 'noisy' } };
    });
    await client.producer().sendAll(letters);
    await using own = new Cluster({ bootstrapServers: cluster.bootstrapServers });
    assert.deepEqual(await countDeadLetters(own, 'quiet', 'flood'), { topic: 'flood', pending: 0, isExact: true });
    assert.deepEqual(await countDeadLetters(own, 'noisy', 'flood'), { topic: 'flood', pending: 15_000, isExact: true });
  });

  it("exclude a queue's, which count for a queue that was restored under a new name", async () => {
    await admin.createQueue('mail2', { partitions: 1 });
    const topic = (await admin.describeQueue('mail2')).deadLetterTopic!;
    const fields = { topic: 'mail', partition: 0, offset: 0, group: 'mail' };
    const headers = Object.entries(fields).map(([name, value]) => ({ key: `__dlq.errors.${name}`, value: `${value}` }));
    await client.producer().send({ topic, value: 'a', headers });
    const { dead, notes } = await admin.describeQueue('mail2');
    assert.equal(dead, 1);
    assert.match(String(notes), /may include/);
    await using own = new Cluster({ bootstrapServers: cluster.bootstrapServers });
    assert.deepEqual(await countDeadLetters(own, 'reader', topic), { topic, pending: 0, isExact: true });
  });

  it('are reported again after the offsets of their redrive group were reset', async () => {
    const failOne = async () => {
      await client.producer().send({ topic: 'tolls', value: 'a' });
      await failAll('tolling', 'tolls', 'tolls-failed');
    };
    await failOne();
    assert.equal((await sluice('groups reset-offsets tolling.redrive --all-topics --to-latest --execute')).code, 0);
    await failOne();
    assert.match((await sluice('groups describe tolling')).stderr, /tolling has 1 pending dead letter in/);
  });

  it('can be registered while the first redrive is running', async () => {
    await admin.createTopic({ name: 'early' });
    await client.producer().send(unnamed('early-failed', 'early', 0));
    const bounds = { topic: 'early-failed', partition: 0, start: 0, end: 1, leaderEpoch: 0 };
    const progress = new RedriveProgress(undefined, bounds.end);
    await client.producer().send({ topic: 'early', value: 'a' });
    await failAll('eager', 'early', 'early-failed');
    await using own = new Cluster({ bootstrapServers: cluster.bootstrapServers });
    progress.add([0]);
    await progress.save(own, 'eager', bounds);
    assert.equal((await admin.listDeadLetters('eager')).letters.length, 1);
  });

  it('are listed in pages without gaps or repeats, even if their timestamps do not ascend', async () => {
    await admin.createTopic({ name: 'paged', partitions: 3 });
    const letters = Array.from({ length: 25 }, (_, at) => ({
      ...unnamed('paged', 'origin', at),
      partition: at % 2,
      timestamp: Date.now() - ((at * 7) % 10) * 1000,
    }));
    await client.producer().sendAll(letters);
    const sources: number[] = [];
    let cursor: string | undefined;
    do {
      const page = await admin.listDeadLetters('pager', { topic: 'paged', limit: 4, cursor });
      sources.push(...page.letters.map(({ source }) => Number(source.offset)));
      ({ cursor } = page);
    } while (cursor !== undefined);
    assert.deepEqual(
      sources.sort((left, right) => left - right),
      [...letters.keys()],
    );
    await assert.rejects(admin.listDeadLetters('pager', { topic: 'paged', cursor: 'x' }), { code: 'INVALID_ARGUMENT' });
  });

  it('are listed with their schema decoded, and keep their bytes in JSON', async () => {
    const schema = { type: 'record', name: 'Usage', fields: [{ name: 'quantity', type: 'int' }] };
    await client.producer({ value: avro({ schema }) }).send({ topic: 'meters', value: { quantity: 101 } });
    await failAll('metering', 'meters', 'meters-failed');
    assert.match((await sluice('groups dead-letters metering')).stdout, /\{"quantity":101\}/);
    const listed = async (...flags: string[]) =>
      (
        await command.json<{ value: unknown }[]>('groups dead-letters', [
          'groups',
          'dead-letters',
          'metering',
          ...flags,
        ])
      )[0]!.value;
    assert.deepEqual(await listed('--decode'), { quantity: 101 });
    assert.deepEqual(await listed(), { base64: Buffer.of(0, 0, 0, 0, 1, 0xca, 1).toString('base64') });
  });

  it('need exactly the documented permissions on three secured brokers', async () => {
    const needed = [
      ['describe', 'group', 'shipping'],
      ['read', 'group', 'shipping.redrive'],
      ['read', 'topic', 'failed'],
      ['write', 'topic', 'orders'],
      ['describeConfigs', 'topic', 'orders'],
    ].map(([operation, resourceType, resourceName]) => ({ operation, resourceType, resourceName }));
    const users = {
      admin: 'secret',
      operator: { password: 'secret', acls: needed },
      blind: { password: 'secret', acls: needed.slice(0, -1) },
    };
    await using secured = await startCluster({ brokers: 3, tls: true, topics: ['orders'], users });
    const as = (user: string) => new Client({ ...secured.clientSettings(user).sluice, logger });
    await using root = as('admin');
    await using blind = as('blind');
    await using operator = as('operator');
    await root.producer().send({ topic: 'orders', value: 'lamp' });
    await failAll('shipping', 'orders', 'failed', root);
    const request = { group: 'shipping', topic: 'failed' };
    await assert.rejects(blind.admin().redriveDeadLetters(request), { remedy: /DescribeConfigs/ });
    assert.equal((await operator.admin().redriveDeadLetters(request)).sent, 1);
  });

  it("are counted without a denial in the broker's log", async (context) => {
    const log: string[] = [];
    context.mock.method(RecentWarnings.prototype, 'createLogger', () => jsonLogger('warn', (line) => log.push(line)));
    const describing = (group: string) => ({
      password: 'secret',
      acls: [
        { operation: 'describe', resourceType: 'group', resourceName: group },
        { operation: 'describe', resourceType: 'topic', resourceName: '*' },
      ],
    });
    const users = { admin: 'secret', owner: describing('shipping'), monitor: describing('*') };
    await using secured = await startCluster({ topics: ['orders'], users });
    await using root = new Client({ ...secured.clientSettings('admin').sluice, logger });
    await root.producer().send({ topic: 'orders', value: 'lamp' });
    await failAll('shipping', 'orders', 'failed', root);
    const run = (user: string, line: string) => {
      const environment = {
        SLUICE_BROKERS: secured.bootstrapServers,
        SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
        SLUICE_SASL_MECHANISM: 'SCRAM-SHA-256',
        SLUICE_SASL_USERNAME: user,
        SLUICE_SASL_PASSWORD: 'secret',
      };
      return command.run(line.split(' '), { environment });
    };
    assert.equal((await run('owner', 'groups describe shipping')).code, 0);
    assert.match((await run('monitor', 'groups describe shipping')).stderr, /up to 1 pending dead letter/);
    assert.doesNotMatch(log.join(), /Access denied/);
    await run('owner', 'groups describe other');
    assert.match(log.join(), /Access denied/);
  });

  it('keep their redrive progress when offsets expire, and when empty groups are deleted', async () => {
    await client.producer().send({ topic: 'mails', value: 'hello' });
    await failAll('mailing', 'mails', 'mails-failed');
    const request = { group: 'mailing', topic: 'mails-failed', to: 'mails' };
    assert.equal((await admin.redriveDeadLetters(request)).sent, 1);
    await cluster.advanceTime(2 * 3_600_000);
    await eventually(async () => assert.deepEqual(await admin.groupOffsets('mailing'), []));
    assert.equal((await admin.deleteGroups(['mailing.redrive']))[0]!.ok, false);
    assert.equal((await admin.redriveDeadLetters(request)).sent, 0);
  });
});
