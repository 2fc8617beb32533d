/** What a mirror does not copy is named, and can be added. Consumers without members do not pass a promotion. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { MirrorDescription } from '../../../src/client/admin/mirror-types.ts';
import { startPair } from '../../harness/mirror/mirror-site.ts';

const POSITIONS = '__amazon_msk_connect_offsets_shop';

describe('the cut-over', { concurrency: true }, () => {
  test('each command names what is left behind, and alter adds it', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.create('orders', ['one'], { 'min.insync.replicas': '1', 'retention.ms': '604800000' });
    for (const topic of [POSITIONS, '_confluent-metrics', 'drafts', 'tmp-1']) await source.create(topic, ['kept']);
    const create = `mirrors create old --from ${source.address} --exclude drafts --exclude tmp-* --group typo`;
    const outputs = [await target.sluice(create)];
    await target.untilValues('orders', ['one']);
    await site.eventually(async () => assert.ok((await target.admin.describeMirror('old')).leftBehind));
    for (const words of ['describe old', 'verify old', 'promote old --dry-run'])
      outputs.push(await target.sluice(`mirrors ${words}`));
    for (const output of outputs) {
      assert.match(output, new RegExp(`MSK Connect: ${POSITIONS}\n.*sluice mirrors alter old --topic ${POSITIONS}\n`));
      assert.match(output, /vendor's own: _confluent-metrics\n/);
      assert.match(output, /excluded: drafts, tmp-1\n/);
      assert.match(output, /no offsets at the source: typo\n/);
      assert.match(output, /lists no stopped group/);
      assert.match(output, /but not here: min.insync.replicas\n/);
    }

    await target.refuses('mirrors alter old --topic tmp-1', /tmp-\* excludes tmp-1/);
    await target.refuses('mirrors alter old --topic __consumer_offsets', /cannot be mirrored/);
    await target.refuses('mirrors alter old --config retention.ms=soon', /retention.ms/);
    await target.create('drafts');
    await target.refuses('mirrors alter old --topic drafts', /drafts already exists here/);
    await target.sluice('topics delete drafts --yes');
    await target.sluice(`mirrors alter old --topic ${POSITIONS} --topic drafts --config retention.ms=-1`);
    await source.create('later', ['new']);
    for (const topic of [POSITIONS, 'drafts']) await target.untilValues(topic, ['kept']);
    await target.untilValues('later', ['new']);
    const untilRetention = (value: string) =>
      site.eventually(async () =>
        assert.match(await target.sluice('topics describe orders'), new RegExp(`retention.ms\\W+?${value}\\b`)),
      );
    await untilRetention('-1');
    await target.sluice('mirrors alter old --reset retention.ms');
    await untilRetention('604800000');

    const promoted = await target.sluice('mirrors promote old --yes');
    assert.match(promoted, /excluded: tmp-1\n.*create another mirror with --topic tmp-1\n/);
    assert.doesNotMatch(promoted, /MSK Connect/);
    assert.match(await target.sluice('mirrors describe old'), /excluded: tmp-1\n/);
    await target.refuses('mirrors alter old --topic _confluent-metrics', /have switched already/);
  });

  test('describe lists only the partitions that need attention', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.admin.createTopic({ name: 'orders', partitions: 3 });
    await source.create('drafts', ['one']);
    await target.sluice(`mirrors create old --from ${source.address}`);
    await site.eventually(async () => assert.match(await target.sluice('mirrors describe old'), /: 4 up to date\./));
    assert.doesNotMatch(await target.sluice('mirrors describe old'), /END-OFFSET/);
    await source.sluice('topics delete drafts --yes');
    await site.eventually(async () => {
      const output = await target.sluice('mirrors describe old');
      assert.match(output, /^drafts +0 .*: 3 up to date, 1 behind or stopped/ms);
      assert.doesNotMatch(output, /^orders/m);
    });
    assert.equal((await target.json<MirrorDescription>('mirrors describe old')).partitions.length, 4);
  });

  test('a group without members prevents a promotion while it commits, and is reported afterwards', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.create('orders', ['one', 'two', 'three']);
    await source.commit('flink', 'orders', 1);
    await target.sluice(`mirrors create old --from ${source.address}`);
    await target.untilValues('orders', ['one', 'two', 'three']);
    let offset = 1;
    const commitUntil = async (work: Promise<unknown>): Promise<void> => {
      const ended = work.then(() => true);
      while (!(await Promise.race([ended, setTimeout(100, false)]))) await source.commit('flink', 'orders', ++offset);
    };
    await commitUntil(target.refuses('mirrors promote old --yes', /group flink: it has no members, but still commits/));
    await target.sluice('mirrors promote old --yes');
    assert.deepEqual(await target.offsets('flink'), ['orders:3']);
    const isReported = async () => assert.match(await target.sluice('mirrors describe old'), /flink: it has committed/);
    await commitUntil(site.eventually(isReported, 40_000));
  });

  test('a promotion waits for the next commit of a group that commits rarely', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.create('orders', [...'abcdefgh']);
    await target.sluice(`mirrors create old --from ${source.address}`);
    for (const offset of [1, 2, 3, 4]) {
      // An interval of two rounds.
      if (offset === 4) await setTimeout(6000);
      await source.commit('flink', 'orders', offset);
      await site.eventually(async () => assert.deepEqual(await target.offsets('flink'), [`orders:${offset}`]));
    }
    const refusal = assert.rejects(target.admin.promoteMirror('old'), /group flink: .* still commits/);
    // Longer than a promotion watches other groups.
    await setTimeout(5000);
    await source.commit('flink', 'orders', 5);
    await refusal;
  });

  test('groups that the source does not list are copied by their names', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.create('orders', ['one', 'two', 'three']);
    for (const group of ['nightly', 'weekly', 'unnamed']) await source.commit(group, 'orders', 2);
    const { groups } = source.services;
    const list = groups.listGroups.bind(groups);
    context.mock.method(groups, 'listGroups', async (filter: Parameters<typeof list>[0]) => ({
      ...(await list(filter)),
      groups: [],
    }));
    assert.match(
      await target.sluice(`mirrors create old --from ${source.address} --group nightly`),
      /lists no stopped/,
    );
    await target.sluice('mirrors alter old --group weekly');
    await site.eventually(async () => assert.deepEqual(await target.offsets('weekly'), ['orders:2']));
    await source.commit('nightly', 'orders', 3);
    assert.match(await target.sluice('mirrors promote old --yes'), /lists no stopped group/);
    assert.deepEqual(await target.offsets('nightly'), ['orders:3']);
    assert.deepEqual(await target.offsets('unnamed'), []);
  });
});
