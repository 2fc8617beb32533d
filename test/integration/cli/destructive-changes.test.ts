/** Changes that a script must confirm with --yes because of the cluster's state, and changes that are refused. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Site } from './command-rules/site.ts';

const DAY_MS = 86_400_000;
const TERMINAL = ['stdin', 'stderr'] as const;

let site: Site;
before(async () => {
  site = await Site.start(['operator']);
});
after(() => site.close());

/** Without the offsets, which retention changes at any time. */
async function settings(): Promise<unknown> {
  await site.settle();
  const admin = site.client.admin();
  const topics = (await admin.listTopics()).filter(({ internal }) => !internal);
  const configs = await admin.describeConfigs([
    ...['', '1', '2'].map((name) => ({ type: 'broker' as const, name })),
    ...topics.map(({ name }) => ({ type: 'topic' as const, name })),
  ]);
  return [
    Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length])),
    Object.fromEntries(configs.map((each) => [each.name, each.ok && each.entries.map(({ value }) => value).join()])),
  ];
}

/** Asserts that the command fails and changes nothing. */
async function refused(line: string, reason: RegExp, options?: Parameters<Site['run']>[1]): Promise<void> {
  const state = await settings();
  const { code, stderr } = await site.run(line, options);
  assert.match(stderr, reason);
  assert.notEqual(code, 0);
  assert.deepEqual(await settings(), state);
}

async function applied(line: string, options?: Parameters<Site['run']>[1]): Promise<string> {
  const { code, stderr } = await site.run(line, options);
  assert.equal(code, 0, stderr);
  await site.settle();
  return stderr;
}

async function create(topic: string, configs: Record<string, string>, agesInDays: readonly number[]): Promise<void> {
  await site.client.admin().createTopic({ name: topic, partitions: 1, configs });
  await site.settle();
  const producer = site.client.producer();
  for (const days of agesInDays)
    await producer.send({ topic, key: 'k', value: 'v', timestamp: Date.now() - days * DAY_MS });
}

describe('adding partitions', () => {
  const MOVES = /is compacted.* keys move/;

  for (const policy of ['compact', 'compact,delete']) {
    it(`needs a confirmation with cleanup.policy=${policy} once the topic has records`, async () => {
      const topic = policy.replace(',', '-');
      await create(topic, { 'cleanup.policy': policy }, []);
      assert.equal(await applied(`topics alter ${topic} -p 2`, { terminal: TERMINAL }), '');
      await site.client.producer().send({ topic, key: 'k', value: 'v' });
      const line = `topics alter ${topic} -p 3 --config segment.ms=600000`;
      await refused(line, /error: topic \S+ is compacted, and keys move .* needs --yes/);
      await refused(line, /is compacted.* keys move.*\[y\/N].*cancelled/s, { terminal: TERMINAL, input: 'n\n' });
      await refused(`topics alter ${topic} -p 1`, /^error: (?!.*--yes)/);
      assert.match(await applied(`${line} --dry-run`), MOVES);
      assert.match(await applied(`${line} --yes`), MOVES);
      await applied(`topics alter ${topic} -p 4`, { terminal: TERMINAL, input: 'y\n' });
      assert.equal((await site.client.admin().describeTopics([topic]))[0]!.partitions.length, 4);
    });
  }

  it('needs none for a plain topic, unless the same command compacts it', async () => {
    await create('plain', {}, [0]);
    assert.equal(await applied('topics alter plain -p 2', { terminal: TERMINAL }), '');
    await refused('topics alter plain -p 3 --config cleanup.policy=compact', /needs --yes/);
  });

  it('warns and proceeds if the user may not read the cleanup.policy', async () => {
    await create('hidden', { 'cleanup.policy': 'compact' }, [0]);
    await applied('acls create --user operator --topic hidden --operation alter');
    assert.match(await applied('topics alter hidden -p 2', { user: 'operator' }), /warning: .* cannot be read/);
    const said = await applied('topics alter hidden -p 3', { user: 'operator', terminal: TERMINAL });
    assert.match(said, /warning: .* cannot be read/);
  });
});

describe('keeping fewer records in a script', () => {
  const commit = (topic: string, offset: number) =>
    applied(`groups reset-offsets of-${topic} --topic ${topic} --to-offset ${offset} --execute`);

  it('needs --yes only if unread records are already too old', async () => {
    await create('orders', {}, [5, 3, 0]);
    await commit('orders', 1);
    const reason = /unread records of 1 group \(of-orders\) are already older .* needs --yes/;
    for (const line of [
      'config alter topic orders --set retention.ms=2d',
      'topics alter orders -p 2 --config retention.ms=2d',
      'config alter broker --set log.retention.ms=2d',
      'config alter broker 1 --set log.retention.ms=2d',
    ])
      await refused(line, reason);
    await refused('topics alter orders --config retention.ms=2d', reason, { terminal: ['stdin'] });
    await applied('topics alter orders --config retention.ms=4d');
    await applied('topics alter orders --config retention.bytes=1GiB');
    await applied('topics alter orders --config retention.ms=2d --dry-run');
    await applied('topics alter orders --config retention.ms=2d --yes');
  });

  it('covers a reset to a lower default', async () => {
    await create('archive', { 'retention.ms': '-1' }, [30]);
    await commit('archive', 0);
    await refused('topics alter archive --reset retention.ms', /needs --yes/);
    await commit('archive', 1);
    await applied('topics alter archive --reset retention.ms');
  });

  it('covers a cleanup policy that begins to delete old records', async () => {
    await create('state', { 'cleanup.policy': 'compact' }, [30]);
    await commit('state', 0);
    await refused('topics alter state --config cleanup.policy=delete', /are already older .* needs --yes/);
  });

  it('covers a size limit and compaction, even if the unread records are the large ones', async () => {
    await create('files', { 'segment.bytes': String(2 ** 20) }, []);
    const producer = site.client.producer({ compression: 'none' });
    await producer.sendAll(Array.from({ length: 100 }, () => ({ topic: 'files', key: 'k', value: 'v' })));
    for (let count = 0; count < 4; count++)
      await producer.send({ topic: 'files', key: 'k', value: Buffer.alloc(600_000) });
    await commit('files', 101);
    await refused('topics alter files --config retention.bytes=1MiB', /beyond the new size limit.* needs --yes/);
    await refused('topics alter files --config cleanup.policy=compact', /can be compacted at once.* needs --yes/);
    await applied('topics alter files --config retention.bytes=1500000');
    await applied('topics alter files --config cleanup.policy=compact --config min.compaction.lag.ms=7d');
    await applied('topics alter files --config min.compaction.lag.ms=3d --config delete.retention.ms=12h');
  });

  it('does not claim that segments of unknown size are beyond a size limit', async () => {
    // Each record is in a segment of its own, of 70 bytes. Brokers report the sizes of the newest 100.
    const ages = Array.from({ length: 105 }, (_, at) => (105 - at) / 20);
    await create('hourly', { 'segment.ms': '3600000' }, ages);
    await commit('hourly', 0);
    const limit = (bytes: number) => `topics alter hourly --config retention.bytes=${bytes}`;
    await refused(limit(100 * 70), /are already beyond the new size limit.* needs --yes/);
    await refused(limit(104 * 70), /may already be beyond the new size limit.* needs --yes/);
    await applied(limit(105 * 70 - 10));
  });

  it('spares the active segment, unless a maximum compaction lag rolls it', async () => {
    await create('events', {}, [1, 1]);
    await commit('events', 0);
    await applied('topics alter events --config retention.bytes=1');
    const compact = 'topics alter events --config cleanup.policy=compact --config max.compaction.lag.ms';
    await refused(`${compact}=1h`, /can be compacted at once.* needs --yes/);
    await applied(`${compact}=2d`);
  });

  it('needs no --yes for a queue, which keeps its unfinished jobs', async () => {
    await applied('queues create mails');
    await site.client.producer().send({ topic: 'mails', value: '{}', timestamp: Date.now() - 3 * DAY_MS });
    await applied('topics alter mails --config retention.ms=1d');
  });

  it('needs no --yes if only transaction markers are unread', async () => {
    await create('ledger', {}, []);
    const producer = site.client.producer({ transactionalId: 'ledger' });
    for (const value of ['a', 'b']) await producer.transaction((each) => each.send({ topic: 'ledger', value }));
    await eventually(async () => assert.equal((await site.cluster.records('ledger')).length, 2));
    await commit('ledger', 1);
    await refused('topics alter ledger --config retention.ms=1', /needs --yes/);
    await commit('ledger', 3);
    await applied('topics alter ledger --config retention.ms=1');
  });

  it('warns and proceeds if a group commits no offsets', async () => {
    await create('cache', {}, [3]);
    await using consumer = site.client.consumer({ topics: ['cache'], groupId: 'of-cache', autoCommit: false });
    await consumer[Symbol.asyncIterator]().next();
    assert.match(await applied('topics alter cache --config retention.ms=1d'), /can delete unread .*of-cache/);
  });

  it('warns and proceeds, also on a terminal, if the user may not read the configs', async () => {
    await create('opaque', {}, []);
    await applied('acls create --user operator --topic opaque --operation alter-configs --operation describe');
    await applied('acls create --user operator --topic opaque --operation describe-configs --deny');
    const said = await applied('topics alter opaque --config retention.ms=90d', {
      user: 'operator',
      terminal: TERMINAL,
    });
    assert.match(said, /warning: The current configs cannot be read/);
  });

  it('warns and proceeds if the user may not see the groups', async () => {
    await create('audit', {}, [3]);
    await commit('audit', 0);
    await applied('acls create --user operator --topic audit --operation alter-configs --operation describe');
    const said = await applied('topics alter audit --config retention.ms=1d', { user: 'operator' });
    assert.match(said, /warning: Groups and queues that you have no permission to describe/);
  });
});

describe('a broker config', () => {
  it('of the balancer is rejected for one broker', async () => {
    await refused('config alter broker 2 --set sluice.balancer.enable=true', /only be set for all brokers/);
    await applied('config alter broker 2 --reset sluice.balancer.enable');
    await applied('config alter broker --set sluice.balancer.interval.ms=1h');
  });

  it('that locks out every client is refused, even with --yes', async () => {
    for (const rest of [
      '--set max.connections=0',
      '2 --set max.connections=00 --yes',
      '--set max.connections=0 --dry-run',
    ])
      await refused(`config alter broker ${rest}`, /would lock out every client/);
    await applied('config alter broker 2 --set listener.name.later.max.connections=0');
  });
});

it('a broker is not called empty while it has topics that the user may not describe', async () => {
  await site.client.admin().createTopic({ name: 'theirs', assignments: [[4]] });
  await applied('acls create --user operator --cluster --operation all');
  const isRefused = async (line: string): Promise<void> => {
    const { code, stdout, stderr } = await site.run(line, { user: 'operator' });
    assert.match(stderr, /error: broker 4 still has \d+ replicas? of topics that you have no permission to describe/);
    assert.doesNotMatch(stdout + stderr, /theirs|no replicas left/);
    assert.equal(code, 1);
  };
  await isRefused('cluster drain 4');
  await isRefused('cluster drain 4 --execute --watch');
  await site.cluster.broker(4).stop();
  await eventually(() => isRefused('cluster unregister 4 --dry-run'));
  await isRefused('cluster drain 4 --execute --watch');
});

it('a drain plan names the partitions without a leader, and only its execution fails', async () => {
  const leftBehind = 'theirs-0.* cannot leave broker 4';
  assert.match(await applied('cluster drain 4'), new RegExp(`warning: .*${leftBehind}`));
  const { code, stderr } = await site.run('cluster drain 4 --execute');
  assert.match(stderr, new RegExp(`error: .*${leftBehind}`));
  assert.equal(code, 1);
});

it('unregistering a broker warns a script if hidden replicas cannot be counted', async () => {
  await applied('acls delete --user operator --cluster --operation all --yes');
  const { stderr } = await site.run('cluster unregister 4', { user: 'operator' });
  assert.match(stderr, /warning: It cannot be checked whether broker 4 has replicas of topics .* Keep its disks/);
});
