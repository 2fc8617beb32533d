/** What docs/guides/backup.md teaches, word for word and with its output, and the backups of a cluster that has moved. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { JSON_OUTPUT, mismatch } from '../../../scripts/json-output.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { BACKUP_LOSSES, RESTORE_LOSSES } from '../../../src/server/backup/loss-names.ts';
import { restoreCommand } from '../../../src/server/storage/remote/restore-command.ts';
import { blocksOf, commandsOf } from '../../harness/manual/blocks.ts';
import { assertShape } from '../../harness/manual/shape.ts';
import { TieredSite } from '../../harness/object-store/tiered-node.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf } from '../../harness/sluice/suggestions.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const URL_IN_MANUAL = 's3://bucket/prefix';
const CONFIG = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'sluice.backup.interval.ms': '0',
  // One period has all backups, so only the newest three stay.
  'sluice.backup.retention.ms': String(2 ** 50),
};

async function start(site: TieredSite, name = 'data', config: Record<string, string> = {}, cwd = site.home) {
  const node = await site.start(name, { config: { ...CONFIG, ...config } });
  const command = new SluiceCommand({ brokers: node.address, cwd });
  const attempt = (line: string) => command.run(argumentsOf(line));
  const sluice = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await attempt(line);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stderr + stdout;
  };
  const setInterval = (ms: number) => sluice(`sluice config alter broker --set sluice.backup.interval.ms=${ms}`);
  return {
    ...node,
    attempt,
    sluice,
    read: (topic: string) => command.output(['consume', topic, '-o', 'start', '-e']),
    /** Makes automatic backups until `isDone`, by default until there is a new one. */
    async backUp(isDone?: () => boolean): Promise<void> {
      const before = manifestsOf(site);
      await setInterval(1);
      const hasNew = () => manifestsOf(site).some((path) => !before.includes(path));
      await eventually(async () => assert.ok((isDone ?? hasNew)()), { timeoutMs: 30_000, pauseMs: 20 });
      await setInterval(0);
      await eventually(async () => assert.ok(!site.paths('sluice-backups').some((path) => path.includes('/locks/'))));
    },
  };
}

function manifestsOf(site: TieredSite): string[] {
  return site.paths('sluice-backups').filter((path) => path.endsWith('Z.jsonl'));
}

/** A cluster with the tiered topic `clicks`, the plain topic `orders` and its group, and an empty cluster. */
async function startPair(context: TestContext) {
  const site = new TieredSite(context);
  const [source, target] = await Promise.all([start(site), start(new TieredSite(context), 'data', {}, site.home)]);
  await source.create('clicks', 'a');
  await source.admin.createTopic({ name: 'orders', partitions: 1 });
  await source.client.producer().send({ topic: 'orders', value: 'b' });
  await source.admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  return { site, source, target };
}

/** The restart ends a backup that has just begun, which could save later records. */
async function startBackedUp(context: TestContext) {
  const { site, source, target } = await startPair(context);
  await source.backUp();
  await source.stop();
  return { site, source: await start(site), target };
}

/** A slow machine makes more backups, and the manual leaves out notes about other things. */
function assertAsInManual(printed: string, expected: string, site: TieredSite): void {
  const withOneBackup = printed
    .replaceAll(site.url, URL_IN_MANUAL)
    .replace(/\d+ backups, from \S+ to \S+Z/, '1 backup')
    .replace(/\d+ automatic backups, from \S+ to/, '1 automatic backup,');
  assertShape(withOneBackup, expected);
}

function commandIn(printed: string): string {
  return /: (sluice .*)$/m.exec(printed)?.[1] ?? assert.fail(printed);
}

describe('the documented restore procedure', () => {
  it('restores a whole cluster', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.sluice('sluice backup create backups');
    // The flag takes no value, so the directory may follow it.
    await target.sluice('sluice backup restore --dry-run --allow-incomplete backups');
    const [shown] = commandsOf(blocksOf('guides/backup.md', 'Restore a whole cluster', 'console fragment')[0]!);
    const restored = await target.sluice(shown!.command);
    assertAsInManual(restored, shown!.output, site);
    assert.match(restored, /may have newer records of clicks\./);
    assert.equal(await target.read('orders'), 'b\n');
  });

  it('lists the backups in a bucket, and restores one along with newer tiered records', async (context) => {
    const { site, source, target } = await startBackedUp(context);
    await source.send('clicks', 'newer');
    await source.stop();
    const outputs = blocksOf('guides/backup.md', 'Restore an automatic backup', 'text');
    for (const [at, line] of blocksOf('guides/backup.md', 'Restore an automatic backup').entries())
      assertAsInManual(await target.sluice(line.replaceAll(URL_IN_MANUAL, site.url)), outputs[at]!, site);
    assert.deepEqual([await target.read('clicks'), await target.read('orders')], ['a\nnewer\n', 'b\n']);
  });

  it('warns of a newer backup in the --tier store, and prints the command that restores it', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.sluice('sluice backup create backups');
    await source.admin.createTopic({ name: 'refunds', partitions: 1 });
    for (const topic of ['orders', 'refunds']) await source.client.producer().send({ topic, value: 'later' });
    await source.backUp();
    await source.stop();
    const line = blocksOf('guides/backup.md', 'When the bucket contains a newer backup')[0]!.replaceAll(
      URL_IN_MANUAL,
      site.url,
    );
    const printed = await target.sluice(line);
    assertAsInManual(
      printed,
      blocksOf('guides/backup.md', 'When the bucket contains a newer backup', 'text')[0]!,
      site,
    );
    const json = JSON.parse((await target.attempt(`${line} --json`)).stdout) as { newerBackup: { command: string } };
    assert.equal(mismatch(json, JSON_OUTPUT['backup restore']!.shape), undefined);
    assert.equal(json.newerBackup.command, `${commandIn(printed)} --json`);

    const older = await target.sluice(
      `sluice backup restore --as backups --topic orders backups --tier ${site.url} --json`,
    );
    assert.match(commandIn(older), /Z --as backups --topic orders --tier \S+ --json$/);
    assert.equal(await target.read('backups'), 'b\n');
    await target.admin.deleteTopic('backups');

    assert.doesNotMatch(await target.sluice(commandIn(printed)), /newer backup/);
    assert.deepEqual([await target.read('orders'), await target.read('refunds')], ['b\nlater\n', 'later\n']);
  });

  it('permits only the data loss codes listed in --accept', async (context) => {
    const { site, source, target } = await startBackedUp(context);
    await using producer = source.client.producer({ transactionalId: 'shop' });
    await producer.transaction(({ send }) => send({ topic: 'clicks', value: 'later' }));
    await until(() => source.logOf('clicks').localStartOffset === 3);
    const { stderr } = await target.attempt(`sluice backup restore ${site.url} --tier ${site.url}`);
    assertAsInManual(stderr, blocksOf('guides/backup.md', 'If a restore reports data loss', 'text')[0]!, site);
    const accepting = commandIn(stderr);
    const other = await target.attempt(`${accepting} --config retention.ms=1 --exclude 'no such*'`);
    assert.deepEqual(other.stderr.match(/^ {2}[a-z-]+:/gm), ['  expired-records:']);
    await target.sluice(`${commandIn(other.stderr)} --dry-run`);
    assert.match((await target.attempt(`${accepting},typo`)).stderr, /--accept.*typo.*missing-segments/s);
    assert.match(await target.sluice(accepting), /incomplete: clicks .*\(later-transactions\)/);
    assert.equal(await target.read('clicks'), 'a\nlater\n');
  });

  it('explains every data loss code', () => {
    const page = readFileSync(join(projectRoot, 'docs/guides/backup.md'), 'utf8');
    const explained = page
      .split('### Data loss codes')[1]!
      .split('\n## ')[0]!
      .match(/(?<=^\| `)[a-z-]+(?=` \|)/gm);
    assert.deepEqual(explained, [...RESTORE_LOSSES, ...BACKUP_LOSSES]);
  });
});

describe('backup restore', { concurrency: 2 }, () => {
  it('restores from remote segments when a bucket has no backups', async (context) => {
    const { site, target } = await startPair(context);
    assert.match(await target.sluice(`sluice backup restore ${site.url}`), /reads tiered topics from their segments/);
    assert.equal(await target.read('clicks'), 'a\n');
  });

  it('reports tiered records and topics that it did not restore, with commands to restore them', async (context) => {
    const { site, source, target } = await startBackedUp(context);
    await source.send('clicks', 'newer');
    await source.create('views', 'unsaved');
    const printed = await target.sluice(`sluice backup restore ${site.url}`);
    for (const line of printed.match(/^.*: sluice .*/gm)!) await target.sluice(commandIn(line));
    const values = await Promise.all(['clicks', 'clicks-newer', 'views'].map(target.read));
    assert.deepEqual(values, ['a\n', 'a\nnewer\n', 'unsaved\n']);
  });

  it('finds a topic by its id in a store that two clusters have used', async (context) => {
    const { site, source, target } = await startPair(context);
    await source.sluice('sluice backup create backups');
    await source.backUp();
    await source.stop();
    const restore = `sluice backup restore backups --tier ${site.url}`;
    let second = await start(site, 'second');
    assert.match(await second.sluice(restore), /These brokers also use file:/);
    await second.backUp();
    await second.stop();
    second = await start(site, 'second');
    await second.send('clicks', 'second');
    await second.create('views', 'unsaved');
    const viewsId = second.folderOf('views').slice('views-'.length);
    await second.stop();

    const printed = await target.sluice(restore);
    assert.match(printed, /automatic backups?, .* taken from another cluster/);
    const note = /^.*another topic named clicks.*/m.exec(printed)![0];
    await target.sluice(commandIn(note));
    await target.sluice(restoreCommand(site.url, viewsId));
    const values = await Promise.all(['clicks', 'clicks-other', 'views'].map(target.read));
    assert.deepEqual(values, ['a\n', 'a\nsecond\n', 'unsaved\n']);
  });

  it('recovers the records deleted by disabling tiered storage, even after a later backup', async (context) => {
    const site = new TieredSite(context);
    const node = await start(site, 'data', { 'sluice.remote.storage.delete.delay.ms': '86400000' });
    const folder = await node.create('clicks', 'a', 'b');
    await node.configure('clicks', { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
    const description = join(site.bucket, site.paths(folder).findLast((path) => path.endsWith('.json'))!);
    await until(() => readFileSync(description, 'utf8').includes('turnedOffAtMs'));
    await until(() => node.logOf('clicks').startOffset === 2);
    await node.client.producer().send({ topic: 'clicks', value: 'c' });
    await node.backUp();
    await node.sluice(restoreCommand(site.url, folder.slice('clicks-'.length), '--as=clicks-restored'));
    assert.equal(await node.read('clicks-restored'), 'a\nb\nc\n');
  });
});

describe('automatic backups', { concurrency: 2 }, () => {
  /** Resolves with the manifests of the original, whose disk is then at `original`, and the running copy. */
  async function copyDisk(context: TestContext) {
    const { site, source, target } = await startPair(context);
    await source.backUp();
    await source.stop();
    const before = manifestsOf(site);
    renameSync(source.dataDirectory, join(site.home, 'original'));
    cpSync(join(site.home, 'original'), source.dataDirectory, { recursive: true });
    const copy = await start(site);
    await copy.client.producer().send({ topic: 'orders', value: 'copy' });
    await copy.backUp();
    assert.match((await target.attempt(`sluice backup list ${site.url}`)).stderr, /backups of 2 clusters/);
    return { site, copy, target, before };
  }

  it('from before and after a cluster relocation are listed together, and the old ones are eventually deleted', async (context) => {
    const { site, copy, target, before } = await copyDisk(context);
    await copy.sluice(`sluice tier take-ownership ${site.url} --yes`);
    const listed = JSON.parse(await target.sluice(`sluice backup list ${site.url} --json`)) as { id: string }[];
    assert.ok(before[0]!.includes(listed[0]!.id) && listed.length > before.length);
    await target.sluice(`sluice backup verify ${site.url}`);
    await target.sluice(`sluice backup restore ${site.url} --backup ${listed[0]!.id} --topic orders --as old`);
    assert.equal(await target.read('old'), 'b\n');

    const folder = before[0]!.split('/backups/')[0]!;
    await copy.backUp(() => site.paths(folder).every((path) => statSync(join(site.bucket, path)).isDirectory()));
    await copy.stop();
    await target.sluice(`sluice backup restore ${site.url} --topic orders`);
    assert.equal(await target.read('orders'), 'b\ncopy\n');
  });

  it('taken by a clone are kept when the original takes ownership', async (context) => {
    const { site, copy, target, before } = await copyDisk(context);
    await copy.stop();
    const ofClone = manifestsOf(site).filter((path) => !before.includes(path));
    const original = await start(site, 'original');
    await original.backUp();
    await original.sluice(`sluice tier take-ownership ${site.url} --yes`);
    await original.backUp(() => !manifestsOf(site).some((path) => before.includes(path)));
    await original.stop();
    const listed = await target.sluice(`sluice backup list ${site.url}`);
    assert.ok(listed.includes(`${ofClone[0]!.split('/backups/')[0]} has the backups of a clone`), listed);
    const restore = `sluice backup restore ${site.url} --topic orders`;
    await target.sluice(restore);
    await target.sluice(`${restore} --as cloned --backup ${/([^/]*)\.jsonl/.exec(ofClone.at(-1)!)![1]}`);
    assert.deepEqual([await target.read('orders'), await target.read('cloned')], ['b\n', 'b\ncopy\n']);
  });
});
