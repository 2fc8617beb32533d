/** A broker that has lost its object store setting would serve tiered logs without their older records. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Client, string } from 'sluice';
import { until } from '../../../src/common/base/until.test-support.ts';
import { TIER_MARK } from '../../../src/server/state/earlier-releases/rejected-directories.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { type BrokerProcess, startBrokerProcess } from '../../harness/sluice/sluice-process.ts';
import { unusedPort } from '../../harness/system/ports.ts';

const topic = 'orders';
const TIERED = { 'remote.storage.enable': 'true', 'local.retention.ms': '1' };
const TIERING_OFF = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' };

async function send(brokers: string, value: string): Promise<void> {
  await using client = new Client({ brokers });
  await client.producer().send({ topic, value });
}

async function alter(brokers: string, set: Record<string, string>): Promise<void> {
  await using client = new Client({ brokers });
  assert.ok((await client.admin().alterConfigs([{ type: 'topic', name: topic, set }]))[0]!.ok);
}

async function read(brokers: string): Promise<unknown[]> {
  await using client = new Client({ brokers });
  await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value: string });
  consumer.assign([{ topic, partition: 0 }]);
  const values: unknown[] = [];
  for await (const { value } of consumer) values.push(value);
  return values;
}

test('a broker without an object store rejects a directory with tiered logs until tiering is disabled', async (context) => {
  const root = makeTemporaryDirectory('sluice-missing-store');
  const brokers = `127.0.0.1:${await unusedPort()}`;
  let node: BrokerProcess | undefined;
  context.after(async () => {
    await node?.kill();
    rmSync(root, { recursive: true, force: true });
  });
  mkdirSync(join(root, 'store'));
  const store = {
    'sluice.remote.storage.url': pathToFileURL(join(root, 'store')).href,
    'remote.log.manager.task.interval.ms': '100',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '3',
  };
  const restart = async ({ hasStore = true } = {}): Promise<void> => {
    await node?.stop();
    node = undefined;
    const settings = {
      listeners: `PLAINTEXT://${brokers}`,
      'log.retention.check.interval.ms': '100',
      ...(hasStore ? store : {}),
    };
    node = await startBrokerProcess(join(root, 'data'), { settings });
  };
  const isMarked = () => readFileSync(join(root, 'data', 'meta.properties'), 'utf8').includes(TIER_MARK);

  await restart({ hasStore: false });
  await send(brokers, 'tiered');
  await restart();
  await alter(brokers, TIERED);
  await until(() => !readdirSync(join(root, 'data', `${topic}-0`)).includes(`${'0'.repeat(20)}.log`));
  await assert.rejects(restart({ hasStore: false }), /has no object store/);
  assert.ok(isMarked());
  await restart();
  assert.deepEqual(await read(brokers), ['tiered']);

  await alter(brokers, TIERING_OFF);
  await restart({ hasStore: false });
  assert.ok(!isMarked());
  await send(brokers, 'local');
});
