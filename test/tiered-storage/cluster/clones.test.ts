/** A clone removes no objects while its original is stopped, and an upgrade or a new mount is not taken for a clone. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client } from 'sluice';
import { until } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { SKIP_LOOP_DISKS as skip } from '../../harness/cluster/loop-disk.ts';
import { findReleasedSluice } from '../../harness/sluice/released-sluice.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { MAIN, SluiceProcess } from '../../harness/sluice/sluice-process.ts';

const TIERED = { 'remote.storage.enable': 'true', 'local.retention.ms': '1' };
const RECORDS = 3;

class Site {
  readonly root = makeTemporaryDirectory('sluice-clones');
  readonly data = join(this.root, 'volume', 'data');
  readonly url = `file://${this.root}/store`;
  readonly cleanUps: (() => unknown)[] = [() => rmSync(this.root, { recursive: true, force: true })];
  #broker: SluiceProcess | undefined;
  #address = '';

  constructor(context: TestContext) {
    for (const name of ['store', 'volume']) mkdirSync(join(this.root, name));
    context.after(async () => {
      await this.#broker?.end('SIGKILL');
      for (const cleanUp of this.cleanUps.reverse()) await cleanUp();
    });
  }

  async start(main = MAIN, host = '127.0.0.1'): Promise<void> {
    const settings = {
      'log.dirs': this.data,
      listeners: `PLAINTEXT://${host}:0`,
      'sluice.remote.storage.url': this.url,
      'remote.log.manager.task.interval.ms': '50',
      // Some stay empty.
      'rlmm.config.remote.log.metadata.topic.num.partitions': '3',
      'log.retention.check.interval.ms': '50',
      ...(main === MAIN && { 'sluice.backup.interval.ms': '0' }),
    };
    this.#broker = new SluiceProcess(['--json'], { main, settings });
    [this.#address] = JSON.parse(await this.#broker.ready).addresses;
  }

  async stop(): Promise<void> {
    await this.#broker?.end('SIGTERM');
  }

  /** Leaves a stopped cluster with one segment in the store for each record. */
  async fill(main = MAIN): Promise<void> {
    await this.start(main);
    await using client = new Client({ brokers: this.#address });
    await client.admin().createTopic({ name: 'events', partitions: 1, configs: TIERED });
    for (let count = 1; count <= RECORDS; count++) {
      await client.producer().send({ topic: 'events', value: 'value' });
      await until(() => this.#segments() === count, 'the record is uploaded');
    }
    await this.stop();
  }

  async expectRemoval(): Promise<void> {
    await this.#deleteRecords();
    await until(() => this.#segments() === 0, 'the objects are removed');
  }

  /** Ends with the remedy that the broker logs. */
  async expectRejection(): Promise<void> {
    await this.#deleteRecords();
    const remedy = () => /sluice (tier take-ownership [^\\"]+)/.exec(this.#broker!.log())?.[1];
    await until(() => remedy() !== undefined, 'the broker reports that it has moved');
    assert.equal(this.#segments(), RECORDS);
    await new SluiceCommand({ brokers: this.#address }).output([...remedy()!.split(' '), '--yes']);
    await until(() => this.#segments() === 0, 'the objects are removed');
  }

  async #deleteRecords(): Promise<void> {
    await using client = new Client({ brokers: this.#address });
    const [result] = await client.admin().deleteRecords([{ topic: 'events', partition: 0, before: BigInt(RECORDS) }]);
    assert.ok(result!.ok);
  }

  #segments(): number {
    const paths = readdirSync(join(this.root, 'store'), { recursive: true, encoding: 'utf8' });
    // A stop can interrupt a copy, which is then made again.
    return new Set(paths.flatMap((path) => /(\d{20})-.*\.rsm-manifest$/.exec(path)?.[1] ?? [])).size;
  }
}

for (const change of [
  'in place',
  'on copied files',
  'on another host',
  'on another host, at first without its store',
]) {
  test(`after an upgrade from a release without ownership claims, remote objects are deleted only if the upgrade was in place: ${change}`, async (context) => {
    const released = await findReleasedSluice('a6113bd7');
    const site = new Site(context);
    const move = (from: string, to: string) => renameSync(join(site.root, from), join(site.root, to));
    const host = change.includes('another host') ? 'localhost' : '127.0.0.1';
    await site.fill(released);
    if (change === 'on copied files') {
      move('volume/data', 'original');
      cpSync(join(site.root, 'original'), site.data, { recursive: true });
    }
    if (change.includes('without its store')) {
      move('store', 'away');
      await site.start(MAIN, host);
      await site.stop();
      move('away', 'store');
    }
    await site.start(MAIN, host);
    await (change === 'in place' ? site.expectRemoval() : site.expectRejection());
  });
}

test('a clone that starts after take-ownership does not become the owner', async (context) => {
  const site = new Site(context);
  await site.fill();
  await new SluiceCommand({ brokers: '127.0.0.1:1' }).output(['tier', 'take-ownership', site.url, '--yes']);
  await site.start(MAIN, 'localhost');
  await site.expectRejection();
});

for (const volume of ['original', 'snapshot']) {
  test(`remote objects are deleted only by the original volume: ${volume} mounted at the same path`, {
    skip,
  }, async (context) => {
    const site = new Site(context);
    const mount = (name: string) => execFileSync('mount', ['-o', 'loop', name, 'volume'], { cwd: site.root });
    const unmount = () => execFileSync('umount', ['volume'], { cwd: site.root });
    execFileSync('mkfs.ext4', ['-q', '-I', '256', 'original', '256M'], { cwd: site.root });
    mount('original');
    site.cleanUps.push(unmount);
    await site.fill();
    unmount();
    if (volume === 'snapshot') copyFileSync(join(site.root, 'original'), join(site.root, volume));
    mount(volume);
    await site.start();
    await (volume === 'original' ? site.expectRemoval() : site.expectRejection());
  });
}
