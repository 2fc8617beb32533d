/** What a mirror does not copy is named, and can be added. Consumers without members do not pass a promotion. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { MirrorDescription } from '../../../src/client/admin/mirror-types.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { assertShape } from '../../harness/manual/shape.ts';
import { followAdvice, mirrorFindings } from '../../harness/mirror/advice.ts';
import { startPair } from '../../harness/mirror/mirror-site.ts';

const POSITIONS = '__amazon_msk_connect_offsets_shop';

describe('cutover', { concurrency: true }, () => {
  test('each command reports what is not mirrored, and alter adds it', async (context) => {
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
      assert.match(
        output,
        new RegExp(`MSK Connect offsets and configs: ${POSITIONS}\n.*sluice mirrors alter old --topic ${POSITIONS}\n`),
      );
      assert.match(output, /vendor-internal topics: _confluent-metrics\n/);
      assert.match(output, /excluded: drafts, tmp-1\n/);
      assert.match(output, /no offsets on the source: typo\n/);
      assert.match(output, /lists no stopped group/);
      assert.match(output, /but not on this cluster: min.insync.replicas\n/);
    }

    await target.refuses('mirrors alter old --topic tmp-1', /tmp-1 matches the exclude pattern tmp-\*/);
    await target.refuses('mirrors alter old --topic __consumer_offsets', /cannot be mirrored/);
    await target.refuses('mirrors alter old --config retention.ms=soon', /retention.ms/);
    await target.create('drafts');
    await target.refuses('mirrors alter old --topic drafts', /drafts already exists on this cluster/);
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
    assert.match(promoted, /run: sluice schemas import --from URL\n/);
    assert.match(await target.sluice('mirrors describe old'), /excluded: tmp-1\n/);
    await target.refuses('mirrors alter old --topic _confluent-metrics', /have already been promoted or failed over/);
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
    const findings = await mirrorFindings(target.command);
    assert.equal(findings.find(({ check }) => check === 'mirrors')?.severity, 'warning');
    const { stderr } = await target.command.run('mirrors failover old --topic drafts --yes'.split(' '));
    assert.match(stderr, /Point only their clients.*still mirrored stay read-only/s);
  });

  test('alter warns of mistyped names, and a mistyped group can be removed', async (context) => {
    const { source, target } = await startPair(context);
    for (const topic of ['orders', 'payments', 'drafts']) await source.create(topic, ['one']);
    await source.commit('nightly', 'orders', 1);
    await target.sluice(`mirrors create old --from ${source.address} --topic orders --config retention.ms=-1`);
    const alter = async (...flags: string[]) => {
      const { code, stderr } = await target.command.run(['mirrors', 'alter', 'old', ...flags]);
      assert.equal(code, 0, stderr);
      return stderr;
    };
    const warnings = await alter(
      ...'--topic paymnets --group nigthly --exclude drafst --reset retentoin.ms'.split(' '),
    );
    for (const name of ['payments', 'nightly', 'drafts', 'retention.ms'])
      assert.ok(warnings.includes(`(did you mean ${name}?)`), warnings);
    assert.match(warnings, /sluice mirrors alter old --group ''/);
    assert.doesNotMatch(await alter('--topic', 'payments', '--group', 'nightly'), /warning/);
    await alter('--group', '');
    assert.deepEqual((await target.admin.describeMirror('old')).groups, ['nightly']);
  });

  test('a group that is ahead of the source is reported, and can be reset after the promotion', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.create('orders', [...'abcd']);
    await source.commit('app', 'orders', 1);
    await target.sluice(`mirrors create old --from ${source.address}`);
    await site.eventually(async () => assert.deepEqual(await target.offsets('app'), ['orders:1']));
    await target.sluice('consume orders --group app --max 2');
    const named =
      /group app: .* orders-0 \(3 here, 1 on the source\).*reset-offsets app --topic orders:0 --to-offset 1 /s;
    assert.match(await target.sluice('mirrors promote old --dry-run --migrated-group app'), named);
    await site.eventually(async () => assert.match(await target.sluice('mirrors describe old'), named));
    const verified = await target.sluice('mirrors verify old');
    assert.match(verified, named);
    assertShape(
      verified,
      blocksOf('guides/mirroring.md', 'When a consumer group is ahead on the destination cluster', 'text')[0]!,
    );
    assert.ok(
      (await mirrorFindings(target.command)).some(({ message }) => message.includes('3 here, 1 on the source')),
    );
    const output = await followAdvice(target.command, 'sluice mirrors promote old --migrated-group app');
    assert.match(output.split('[y/N]')[0]!, named);
    await followAdvice(target.command, /reset its offsets: (.*)/.exec(output)![1]!);
    assert.deepEqual(await target.offsets('app'), ['orders:1']);
  });

  test('a failover without a source reports a group that was ahead, with a reset command for all partitions', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.admin.createTopic({ name: 'orders', partitions: 2 });
    for (const partition of [0, 1]) await source.write('orders', ['a', 'b'], partition);
    await source.commit('app', 'orders', 1);
    await target.sluice(`mirrors create old --from ${source.address}`);
    await site.eventually(async () => assert.deepEqual(await target.offsets('app'), ['orders:1']));
    const ends = [0, 1].map((partition) => ({ topic: 'orders', partition, offset: 2n }));
    await target.admin.commitGroupOffsets('app', ends);
    await site.eventually(async () => assert.ok((await target.admin.describeMirror('old')).notes));
    await source.stop();
    const [, rows, words] = /printf '%s\\n' (.*) \| sluice (.*)/.exec(
      await target.sluice('mirrors failover old --yes'),
    )!;
    await target.command.run(words!.split(' '), { input: rows!.replaceAll(' ', '\n') });
    assert.deepEqual((await target.offsets('app')).sort(), ['orders:0', 'orders:1']);
  });

  test('a group that is ahead and has no members blocks promotion until it is reset or named', async (context) => {
    const { site, source, target } = await startPair(context);
    const groups = ['moved', 'tried'];
    await source.create('orders', [...'abcdef']);
    for (const group of groups) await source.commit(group, 'orders', 1);
    await target.sluice(`mirrors create old --from ${source.address}`);
    for (const group of groups)
      await site.eventually(async () => assert.deepEqual(await target.offsets(group), ['orders:1']));
    for (const group of [...groups, 'only-here']) await target.commit(group, 'orders', 4);
    await target.refuses('mirrors promote old --yes', /group moved: .*4 here, 1 on the source.*--migrated-group moved/);
    const { refusal } = await target.admin.promoteMirror('old', { dryRun: true, migratedGroups: ['moved'] });
    assert.doesNotMatch(refusal!, /group moved:|only-here/);
    await followAdvice(target.command, /sluice groups reset-offsets tried .*? --execute/.exec(refusal!)![0]);
    assert.match(
      await target.sluice('mirrors promote old --migrated-group moved --yes'),
      /group moved: .*4 here, 1 on the source/,
    );
    const offsets = await Promise.all(groups.map((group) => target.offsets(group)));
    assert.deepEqual(offsets.flat(), ['orders:4', 'orders:1']);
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
    await commitUntil(
      target.refuses('mirrors promote old --yes', /group flink: the group has no members, but is still committing/),
    );
    await target.sluice('mirrors promote old --yes');
    assert.deepEqual(await target.offsets('flink'), ['orders:3']);
    const isReported = async () =>
      assert.match(await target.sluice('mirrors describe old'), /flink: the group committed/);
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
    const rejection = assert.rejects(target.admin.promoteMirror('old'), /group flink: .* still committing/);
    // Longer than a promotion watches other groups.
    await setTimeout(5000);
    await source.commit('flink', 'orders', 5);
    await rejection;
  });

  test('groups that the source does not list are mirrored when specified by name', async (context) => {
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
