/** Each command that a mirror advises runs word for word, concerns only its topic, and ends the finding. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { followAdvice, mirrorFindings } from '../../harness/mirror/advice.ts';
import { startPair } from '../../harness/mirror/mirror-site.ts';

/** A deleted topic is reported after 10 seconds. */
const PATIENCE_MS = 40_000;

async function startMirror(context: TestContext, configs: Record<string, string> = {}) {
  const { site, source, target } = await startPair(context, { config: { 'log.cleaner.backoff.ms': '50' } });
  await source.create('orders', ['a']);
  await source.create('scratch', [], configs);
  await using producer = source.client.producer();
  await producer.send({ topic: 'scratch', key: 'k', value: 'a' });
  await target.sluice(`mirrors create m --from ${source.address}`);
  for (const topic of ['orders', 'scratch']) await target.untilValues(topic, ['a']);
  const finding = (name: string) =>
    site.eventually(
      async () => (await mirrorFindings(target.command)).find(({ check }) => check === name) ?? assert.fail(name),
      PATIENCE_MS,
    );
  return {
    site,
    source,
    target,
    finding,
    follow: (line: string | undefined) => followAdvice(target.command, line!),
    async commands(check: string, expected: readonly string[]): Promise<readonly string[]> {
      const { commands = [] } = await finding(check);
      assert.deepEqual(
        commands.map((line) => line.replace(/^sluice | (-b|--brokers) \S+/g, '')),
        expected,
      );
      return commands;
    },
    async expectHealth(): Promise<void> {
      await site.eventually(async () => assert.deepEqual(await mirrorFindings(target.command), []), PATIENCE_MS);
      await source.write('orders', ['b']);
      await target.untilValues('orders', ['a', 'b']);
    },
  };
}

const BACK_UP = 'backup create saved-scratch --topic scratch';
const FAIL_OVER = 'mirrors failover m --topic scratch';
const DELETE = 'topics delete scratch';

describe('suggested remedies', { concurrency: 3 }, () => {
  for (const choice of [FAIL_OVER, DELETE]) {
    it(`deleted source topic: the other topics stay mirrored (${choice})`, async (context) => {
      const { site, source, target, commands, follow, expectHealth } = await startMirror(context);
      await source.sluice('topics delete scratch --yes');
      const [backUp, failOver, remove] = await commands('mirror-stopped', [BACK_UP, FAIL_OVER, DELETE]);
      await follow(backUp);
      assert.doesNotMatch(await follow(choice === DELETE ? remove : failOver), /still accepts writes/);
      await expectHealth();
      if (choice === DELETE) await target.sluice(`backup restore ${site.home}/saved-scratch --topic scratch`);
      assert.deepEqual(await target.read('scratch'), ['a']);
    });
  }

  it('recreated source topic: the old records are backed up and the new topic is mirrored', async (context) => {
    const { site, source, target, commands, follow, expectHealth } = await startMirror(context);
    await source.sluice('topics delete scratch --yes');
    await source.create('scratch', ['x', 'y']);
    for (const line of await commands('mirror-stopped', [BACK_UP, DELETE])) await follow(line);
    await target.untilValues('scratch', ['x', 'y']);
    await expectHealth();
    await target.sluice(`backup restore ${site.home}/saved-scratch --topic scratch --as earlier`);
    assert.deepEqual(await target.read('earlier'), ['a']);
  });

  it('rolled-back source: failover keeps the records, warns of the live source, and the late-write check can be disabled', async (context) => {
    const { source, target, commands, finding, follow, expectHealth } = await startMirror(context);
    const snapshot = `${source.dataDirectory}-snapshot`;
    await source.stop();
    cpSync(source.dataDirectory, snapshot, { recursive: true });
    await source.start();
    await source.write('scratch', ['b']);
    await target.untilValues('scratch', ['a', 'b']);
    await source.stop();
    rmSync(source.dataDirectory, { recursive: true });
    cpSync(snapshot, source.dataDirectory, { recursive: true });
    await source.start();
    const [resume, backUp, failOver] = await commands('mirror-stopped', [
      'mirrors resume m',
      BACK_UP,
      FAIL_OVER,
      DELETE,
    ]);
    for (const line of [resume, backUp]) await follow(line);
    assert.match(
      await follow(failOver),
      /still accepts writes to scratch\.[\s\S]*\[y\/N\][\s\S]*Stop the producers on the source now/,
    );
    await source.write('scratch', ['x', 'y']);
    await follow(/sluice .*/.exec((await finding('mirror-late-writes')).remedy!)![0].replace(/ `.*/, ''));
    await expectHealth();
    assert.deepEqual(await target.read('scratch'), ['a', 'b']);
  });

  it('offset gap: only the records before the gap are deleted', async (context) => {
    const { source, target, commands, follow, expectHealth } = await startMirror(context);
    await target.sluice('mirrors pause m');
    await source.write('scratch', ['b', 'c']);
    await source.sluice('topics delete-records scratch --before 2 --yes');
    await target.sluice('mirrors resume m');
    await target.untilValues('scratch', ['a', 'c']);
    const trim = 'topics delete-records scratch --partition 0 --before 2';
    for (const line of await commands('mirror-gaps', [BACK_UP, trim])) await follow(line);
    await expectHealth();
    assert.deepEqual(await target.read('scratch'), ['c']);
    assert.deepEqual((await target.admin.describeMirror('m')).gaps, []);
  });

  it('missed tombstones: the topic is copied again', async (context) => {
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' };
    const mirror = await startMirror(context, { ...configs, 'delete.retention.ms': '1' });
    const { site, source, target } = mirror;
    await target.sluice('mirrors pause m');
    await using producer = source.client.producer();
    const began = Date.now();
    let timestamp = began;
    await site.eventually(async () => {
      timestamp += 10;
      await producer.send({ topic: 'scratch', key: 'k', value: `${timestamp}`, timestamp });
      const [first] = await source.read('scratch');
      assert.ok(Number(first) > began + 10, 'the source has compacted a record that was not copied');
    });
    await target.sluice('mirrors resume m');
    for (const line of await mirror.commands('mirror-gaps', [BACK_UP, DELETE])) await mirror.follow(line);
    await target.untilState('m', 'mirroring');
  });

  it('unreachable source: no failover is suggested, and the finding clears when the source returns', async (context) => {
    const { source, target, commands, follow, expectHealth } = await startMirror(context);
    await source.stop();
    await follow((await commands('mirror-source', ['mirrors describe m']))[0]);
    assert.doesNotMatch(await target.sluice('mirrors failover m --dry-run'), /still accepts writes/);
    await source.start();
    await expectHealth();
    assert.match(await target.sluice('mirrors failover m --dry-run'), /still accepts writes to orders, scratch/);
  });

  it('rejected producer: the error suggests a dry-run promotion, which leaves the topic read-only', async (context) => {
    const { target, follow, expectHealth } = await startMirror(context);
    const rejection = await target.write('scratch', ['x']).catch(String);
    await follow(/sluice mirrors promote m --topic scratch --dry-run/.exec(rejection!)![0]);
    await assert.rejects(target.write('scratch', ['x']), { code: 'POLICY_VIOLATION' });
    await expectHealth();
  });

  it('group members on the source: the remedy says that their sessions must expire', async (context) => {
    const { source, target } = await startMirror(context);
    const consumer = source.command.begin(['consume', 'orders', '--group', 'billing', '--from-beginning']);
    await once(consumer.stdout, 'data');
    await target
      .refuses('mirrors promote m --dry-run', /wait for their sessions to expire/)
      .finally(() => consumer.signal('SIGINT'));
    await consumer.ended;
  });
});
