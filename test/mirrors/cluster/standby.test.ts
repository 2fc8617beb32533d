/** A mirror that nobody watches stays healthy, does not grow for ever, and outlasts a mistake at the source. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { followAdvice, mirrorFindings } from '../../harness/mirror/advice.ts';
import { MirrorSite } from '../../harness/mirror/mirror-site.ts';

const DAY_MS = 86_400_000;
const UNLIMITED = { 'retention.ms': '-1' };
const REPARTITION = 'shop-by-customer-repartition';

async function startStandby(context: TestContext) {
  let aheadMs = 0;
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
  const site = new MirrorSite(context);
  const bucket = join(site.home, 'bucket');
  mkdirSync(bucket);
  const source = await site.start('source', { clock });
  const config = {
    'sluice.remote.storage.url': `file://${bucket}`,
    'sluice.backup.interval.ms': '0',
    'remote.log.manager.task.interval.ms': '100',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'offsets.retention.minutes': '10080',
    'offsets.retention.check.interval.ms': '50',
  };
  const target = await site.start('target', { clock, config });
  /** Waits for a round that has begun since the call, with the starts that the source has now. */
  async function round(): Promise<void> {
    await target.untilState('m', 'mirroring');
    const from = clock.wallMs();
    await site.eventually(async () => assert.ok((await target.admin.describeMirror('m')).completeAt! > from));
    // It begins a round at once.
    await target.admin.resumeMirror('m');
    const began = clock.wallMs();
    await site.eventually(async () => assert.ok((await target.admin.describeMirror('m')).followedAt! >= began));
  }
  async function pass(days: number): Promise<void> {
    aheadMs += days * DAY_MS;
    await round();
  }
  const trim = (topic: string) => source.sluice(`topics delete-records ${topic} --before end --yes`);
  return { site, source, target, round, pass, trim, skip: (days: number) => (aheadMs += days * DAY_MS) };
}

describe('a standby cluster', { concurrency: 3 }, () => {
  it('follows Kafka Streams purges, including those during a pause with a leader election', async (context) => {
    const { source, target, round, trim, skip } = await startStandby(context);
    await source.create(REPARTITION, ['a', 'b'], UNLIMITED);
    await target.sluice(`mirrors create m --from ${source.address}`);
    await target.untilValues(REPARTITION, ['a', 'b']);
    await target.sluice('mirrors pause m');
    await source.write(REPARTITION, ['c', 'd']);
    await source.commit('shop', REPARTITION, 4);
    await trim(REPARTITION);
    await source.stop();
    await source.start();
    skip(1);
    await source.write(REPARTITION, ['e']);
    await target.sluice('mirrors resume m');
    await round();
    await target.untilValues(REPARTITION, ['e']);
    assert.deepEqual(await target.offsets('shop'), [`${REPARTITION}:4`]);
    assert.deepEqual(await mirrorFindings(target.command), []);
    await round();
    assert.deepEqual((await target.admin.describeMirror('m')).gaps, []);
  });

  it('keeps deleted records for a week, even across a restart, and forever after the suggested command', async (context) => {
    const { source, target, round, pass, trim } = await startStandby(context);
    const topics = ['events', 'kept'];
    for (const topic of topics) await source.create(topic, ['a', 'b'], UNLIMITED);
    await target.sluice(`mirrors create m --from ${source.address}`);
    for (const topic of topics) await target.untilValues(topic, ['a', 'b']);
    for (const topic of topics) await trim(topic);
    await round();
    const notes = await target.sluice('mirrors verify m --topic kept');
    await followAdvice(target.command, /sluice config .*/.exec(notes)![0]);
    await pass(6);
    await source.write('events', ['c']);
    await target.untilValues('events', ['a', 'b', 'c']);
    await trim('events');
    await target.stop();
    await target.start();
    await round();
    assert.deepEqual(await target.read('events'), ['a', 'b', 'c']);
    await pass(2);
    assert.deepEqual(await target.read('events'), ['c']);
    await round();
    await pass(8);
    assert.deepEqual([await target.read('events'), await target.read('kept')], [[], ['a', 'b']]);
  });

  it('deletes no records from a recreated topic, or when --config sets the retention', async (context) => {
    const { site, source, target, round, trim, skip } = await startStandby(context);
    const [archived, witness] = ['archived-repartition', 'witness-repartition'];
    for (const topic of [REPARTITION, archived, witness]) await source.create(topic, ['a'], UNLIMITED);
    await target.sluice(`mirrors create archive --from ${source.address} --topic ${archived} --config retention.ms=-1`);
    await target.sluice(`mirrors create m --from ${source.address} --exclude ${archived}`);
    for (const topic of [REPARTITION, archived, witness]) await target.untilValues(topic, ['a']);
    await round();
    await source.sluice(`topics delete ${REPARTITION} --yes`);
    await source.create(REPARTITION, ['x', 'y'], UNLIMITED);
    for (const topic of [REPARTITION, archived, witness]) await trim(topic);
    await target.untilValues(witness, []);
    skip(40);
    const later = (await target.admin.describeMirror('m')).followedAt! + 39 * DAY_MS;
    for (const name of ['m', 'archive'])
      await site.eventually(async () => assert.ok((await target.admin.describeMirror(name)).followedAt! > later));
    for (const topic of [REPARTITION, archived]) assert.deepEqual(await target.read(topic), ['a']);
  });

  it('has no findings and no expired records after 40 days with the example from the help text', async (context) => {
    const { site, source, target, round, pass, trim } = await startStandby(context);
    const example = /such as (remote\S+)/.exec(await target.sluice('mirrors create --help'))![1];
    await source.create('events', ['first'], UNLIMITED);
    await source.create(REPARTITION, [], UNLIMITED);
    await source.create('brief', [], { 'retention.ms': '1000' });
    await source.create('changelog', [], { 'cleanup.policy': 'compact' });
    await source.sluice('queues create mails');
    const create = `mirrors create m --from ${source.address} --config ${example} --config local.retention.ms=2000`;
    assert.match(await target.sluice(create), /stay on local disks: changelog, mails/);
    await target.untilValues('events', ['first']);
    await source.create('later', [], { 'cleanup.policy': 'compact,delete' });
    for (let day = 0; day < 40; day += 8) {
      for (const topic of ['events', REPARTITION]) {
        await source.write(topic, [`day ${day}`]);
        await site.eventually(async () => assert.equal((await target.read(topic)).at(-1), `day ${day}`));
        await trim(topic);
      }
      await round();
      await pass(8);
      assert.deepEqual(await mirrorFindings(target.command), []);
    }
    assert.equal((await target.admin.describeMirror('m')).topicCount, 7);
    assert.deepEqual([await target.read('events'), await target.read(REPARTITION)], [[], []]);
    const { partitions } = await target.admin.describeTieredStorage();
    assert.deepEqual(partitions.map(({ topic }) => topic).sort(), ['brief', 'dlq.mails', 'events', REPARTITION]);
    await site.eventually(async () =>
      assert.deepEqual(
        readdirSync(join(site.home, 'bucket'), { recursive: true, encoding: 'utf8' }).filter((name) =>
          name.endsWith('.log'),
        ),
        [],
      ),
    );
    await target.sluice('mirrors verify m');
  });

  it("does not expire an idle group's mirrored offset right after the source is lost", async (context) => {
    const { site, source, target, round, pass, skip } = await startStandby(context);
    await source.create('orders', ['a', 'b'], UNLIMITED);
    await source.commit('billing', 'orders', 1);
    await target.sluice(`mirrors create m --from ${source.address}`);
    await target.untilValues('orders', ['a', 'b']);
    await round();
    await target.commit('witness', 'orders', 1);
    await pass(6);
    await source.stop();
    skip(2);
    await site.eventually(async () => assert.deepEqual(await target.offsets('witness'), []));
    assert.deepEqual(await target.offsets('billing'), ['orders:1']);
  });
});
