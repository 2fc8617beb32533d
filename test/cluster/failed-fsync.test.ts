/** A thinly provisioned disk runs out of space, so the kernel's writeback fails. The broker restarts, but the machine does not. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { FILE_SYSTEMS, mountLoopDisk, SKIP_LOOP_DISKS as skip } from '../harness/cluster/loop-disk.ts';
import { smallDiskAt } from '../harness/cluster/small-disk.ts';
import { batchOf, produceTo, readAll } from '../harness/protocol/partition-io.ts';
import { startBrokerProcess } from '../harness/sluice/sluice-process.ts';
import { makeTopic } from '../harness/sluice/test-broker.ts';

const ORDERS = { topic: 'orders' };
const VALUES = Array.from({ length: 10 }, (_, index) => `${index}`.repeat(100_000));

for (const fileSystem of FILE_SYSTEMS) {
  test(`${fileSystem}: records that a failed fsync left in the page cache are on disk after a restart`, {
    skip,
  }, async (context) => {
    const root = makeTemporaryDirectory('sluice-fsync');
    const cleanUps: (() => unknown)[] = [() => rmSync(root, { recursive: true })];
    context.after(async () => {
      for (const cleanUp of cleanUps.reverse()) await cleanUp();
    });
    mkdirSync(`${root}/pool`);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=120m', 'pool', `${root}/pool`]);
    const pool = smallDiskAt(`${root}/pool`);
    cleanUps.push(pool.unmount);
    const disk = mountLoopDisk(`${root}/disk`, { fileSystem, image: `${root}/pool/image`, bytes: 320 * 2 ** 20 });
    cleanUps.push(disk.unmount);
    // With fsync, no acknowledged record is only in the page cache.
    const settings = { ...NO_FSYNC, 'metadata.log.dir': `${root}/metadata` };
    const start = () => startBrokerProcess(`${root}/disk/data`, { settings });
    let broker = await start();
    cleanUps.push(() => broker.kill());
    const connection = broker.connect();
    await makeTopic(connection, 'orders');
    for (const value of VALUES) {
      assert.equal((await produceTo(connection, ORDERS, batchOf([value]))).errorCode, 0);
      if (value === VALUES[0]) execFileSync('sync', ['--file-system', `${root}/disk`]);
    }
    connection.close();
    await broker.kill();
    pool.fill();
    // The kernel reports the failure only once, so the next fsync succeeds.
    const segment = `${root}/disk/data/orders-0/${'0'.repeat(20)}.log`;
    assert.throws(() => execFileSync('sync', ['--data', segment], { stdio: 'ignore' }));
    pool.free();
    broker = await start();
    await broker.stop();
    disk.restorePower();
    broker = await start();
    const reader = broker.connect();
    cleanUps.push(() => reader.close());
    assert.ok((await readAll(reader, ORDERS)).join() === VALUES.join(), 'every record is intact');
  });
}
