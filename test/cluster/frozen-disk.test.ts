/** A broker with two disks, of which one is a loop file system that `fsfreeze` stops. Needs root. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Client } from '../../src/client/public/client.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SKIP_LOOP_DISKS as skip } from '../harness/cluster/loop-disk.ts';
import { readAll } from '../harness/protocol/partition-io.ts';
import { startBrokerProcess } from '../harness/sluice/sluice-process.ts';

const run = (program: string, ...args: string[]) => promisify(execFile)(program, args);
const ROUNDS = 5;
/** The disk thaws only after the other one has done its work, so this ends only a test that has failed. */
const GIVE_UP_MS = 20_000;

for (const metadata of ['healthy', 'freezing']) {
  test(`a frozen disk does not block the other disk, with the metadata on the ${metadata} disk`, {
    skip,
  }, async (context) => {
    const root = makeTemporaryDirectory('sluice-frozen');
    const [image, mount] = [`${root}/image`, `${root}/freezing`];
    const cleanUps: (() => unknown)[] = [() => rmSync(root, { recursive: true })];
    context.after(async () => {
      for (const cleanUp of cleanUps.reverse()) await cleanUp();
    });
    mkdirSync(mount);
    await run('mkfs.ext4', '-q', image, '256M');
    await run('mount', '-o', 'loop', image, mount);
    cleanUps.push(() => run('umount', mount));
    const settings = {
      'metadata.log.dir': `${root}/${metadata}/data`,
      'log.retention.check.interval.ms': '100',
      'log.cleaner.backoff.ms': '100',
      'replica.high.watermark.checkpoint.interval.ms': '50',
    };
    const start = () => startBrokerProcess(`${root}/healthy/data,${mount}/data`, { settings });
    let broker = await start();
    cleanUps.push(() => broker.kill());
    const [quiet, busy] = [0, 1].map(() => new Client({ brokers: `127.0.0.1:${broker.port}` })) as [Client, Client];
    cleanUps.push(() => Promise.all([quiet.close(), busy.close()]));
    const create = (name: string, configs = {}) =>
      busy.admin().createTopic({ name, assignments: [[1], [1], [1], [1]], configs });
    await create('ledger');
    await create('rolled', { 'segment.ms': '1' });
    await create('expired', { 'segment.ms': '1', 'retention.ms': '1', 'file.delete.delay.ms': '0' });
    await create('compacted', { 'segment.ms': '1', 'cleanup.policy': 'compact', 'file.delete.delay.ms': '0' });
    const [ledger, producer] = [quiet.producer(), busy.producer()];
    // Directories are created in the background. They exist once a write is flushed.
    for (const partition of [0, 1, 2, 3]) await ledger.send({ topic: 'ledger', partition, value: 'first' });
    const healthy = Number(
      readdirSync(`${root}/healthy/data`)
        .find((name) => name.startsWith('ledger'))!
        .at(-1),
    );

    const values: string[] = [];
    let isDone = false;
    const work = (async () => {
      while (!isDone) {
        const value = `${values.length}`;
        await create(`new${value}`);
        const topics = [`new${value}`, 'rolled', 'expired', 'compacted'];
        await Promise.all(
          topics.flatMap((topic) =>
            [0, 1, 2, 3].map((partition) => producer.send({ topic, partition, key: 'k', value })),
          ),
        );
        values.push(value);
        await busy.admin().deleteTopics([`new${value}`]);
      }
    })();
    let longestMs = 0;
    try {
      for (let round = 0; round < ROUNDS; round++) {
        await sleep(700);
        await run('fsfreeze', '--freeze', mount);
        try {
          for (let count = 0; count < 30; count++) {
            const startedMs = performance.now();
            const sent = ledger.send({ topic: 'ledger', partition: healthy, value: 'v' });
            assert.notEqual(await Promise.race([sent, sleep(GIVE_UP_MS, 'hangs', { ref: false })]), 'hangs');
            longestMs = Math.max(longestMs, performance.now() - startedMs);
            await sleep(30);
          }
        } finally {
          await run('fsfreeze', '--unfreeze', mount);
        }
      }
    } finally {
      isDone = true;
      await work;
    }
    context.diagnostic(
      `longest flushed write to the healthy disk: ${Math.round(longestMs)} ms; ${values.length} topics`,
    );
    await broker.kill();
    broker = await start();
    const connection = broker.connect();
    cleanUps.push(() => connection.close());
    for (const partition of [0, 1, 2, 3])
      assert.deepEqual(await readAll(connection, { topic: 'rolled', partition }), values);
  });
}
