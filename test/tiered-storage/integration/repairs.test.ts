/** What a leader does when the store is the wrong one, loses objects or refuses writes, and when its own files are damaged. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { storeMisconfigured } from '../../../src/server/object-store/object-store.ts';
import { SimulatedBucket } from '../../../src/server/object-store/simulated-object-store.test-support.ts';
import { Findings } from '../../../src/tools/inspect/checks/findings.ts';
import { judgeTier } from '../../../src/tools/inspect/checks/tier-checks.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

const CONFIG = {
  'sluice.remote.storage.url': 's3://simulated',
  'remote.log.manager.task.interval.ms': '10',
  'remote.log.manager.task.retry.backoff.ms': '5',
  'remote.log.manager.task.retry.backoff.max.ms': '10',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
/** A segment holds two records. */
const TIERED = { 'remote.storage.enable': 'true', 'internal.segment.bytes': '1000' };
const FREED = { 'local.retention.ms': '1' };
const EVENTS = { topic: 'events', partition: 0 };
const FIRST_TIMESTAMP = Date.now() - 60_000;
const valueAt = (offset: number): string => String(offset).padEnd(300);

class Scene {
  readonly bucket = new SimulatedBucket(systemClock);
  #nodes!: InProcessNodes;
  #client: Client | undefined;
  #sent = 0;

  get client(): Client {
    this.#client ??= new Client({ brokers: this.#nodes.address(1) });
    return this.#client;
  }

  async start(id = 1, bucket = this.bucket, more: Record<string, string> = {}): Promise<void> {
    this.#nodes ??= await InProcessNodes.create({ config: CONFIG });
    await this.#nodes.launch(id, { config: more, openObjectStore: () => bucket.open() });
  }

  async stop(): Promise<void> {
    await this.#client?.close();
    this.#client = undefined;
    for (const id of this.#nodes.runningIds.reverse()) await this.#nodes.stop(id);
  }

  create = (configs: Record<string, string>, replicas = [1], name = 'events') =>
    this.client.admin().createTopic({ name, assignments: [replicas], configs: { ...TIERED, ...configs } });
  alter = (set: Record<string, string>) => this.client.admin().alterConfigs([{ type: 'topic', name: 'events', set }]);
  log = (id = 1) => this.#nodes.node(id).services.logs.get(EVENTS)!;
  copyErrors = () => this.#nodes.node(1).services.tier!.counters.activities.copy.errors;
  status = async () => (await this.client.admin().describeTieredStorage({ topics: ['events'] })).partitions[0]!;
  keys = (suffix: string, bucket = this.bucket) =>
    [...bucket.objects.keys()].filter((key) => key.endsWith(suffix)).sort();
  untilFreed = (id = 1) => until(() => this.log(id).localStartOffset === this.#sent, `broker ${id} frees its disk`);
  metadataRecords = () =>
    this.#nodes.node(1).services.logs.get({ topic: '__remote_log_metadata', partition: 0 })!.endOffset;

  async send(count: number, firstTimestamp = FIRST_TIMESTAMP): Promise<void> {
    await using producer = this.client.producer();
    for (let left = count; left > 0; left--) {
      const offset = this.#sent++;
      await producer.send({ ...EVENTS, value: valueAt(offset), timestamp: firstTimestamp + 10 * offset });
    }
  }

  async assertReadable(offsets = Array.from({ length: this.#sent }, (_, offset) => offset)): Promise<void> {
    await using consumer = this.client.consumer({ until: 'end', maxWaitMs: 10 });
    consumer.assign([EVENTS]);
    consumer.seek(EVENTS, BigInt(offsets[0]!));
    const values: string[] = [];
    for await (const { value } of consumer) values.push(String(value));
    assert.deepEqual(values, offsets.map(valueAt));
  }

  /** Resolves with the remedy. */
  async untilFinding(message: RegExp): Promise<string> {
    let remedy = '';
    await eventually(async () => {
      const findings = new Findings();
      judgeTier(await this.client.admin().describeTieredStorage(), findings);
      const finding = findings.all.find((each) => message.test(each.message));
      assert.ok(finding !== undefined, JSON.stringify(findings.all));
      remedy = finding.remedy!;
    });
    return remedy;
  }

  async lead(replicas: number[]): Promise<void> {
    await this.client.admin().reassignPartitions([{ ...EVENTS, replicas }]);
    await until(async () => {
      await this.client.admin().electLeaders('preferred', [EVENTS]);
      return (await this.status())?.leader === replicas[0];
    });
  }

  /** Changes a byte of a record in a file of broker 1. */
  damage(offset: number): string {
    const path = join(this.log().directory, `${String(offset - (offset % 2)).padStart(20, '0')}.log`);
    const bytes = readFileSync(path);
    bytes[(offset % 2) * (bytes.length / 2) + 200]! ^= 1;
    writeFileSync(path, bytes, { flag: 'r+' });
    return path;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.#nodes.close();
  }
}

test('a leader uploads nothing to a store that lacks its newest segment, until an operator confirms the store', async () => {
  await using scene = new Scene();
  await scene.start();
  await scene.create(FREED);
  await scene.send(2);
  await scene.untilFreed();
  await scene.stop();
  const other = new SimulatedBucket(systemClock);
  await scene.start(1, other);
  await scene.send(2);
  await scene.create(FREED, [1], 'new');
  await scene.client.producer().send({ topic: 'new', value: 'first' });
  const remedy = await scene.untilFinding(
    /cannot upload .*events.*new.* may be the wrong store: it does not contain events-/,
  );
  assert.deepEqual([scene.keys('.log', other), scene.log().localStartOffset], [[], 2]);
  await other.open().put(/create the empty object s3:\/\/simulated\/([\w-]+)/.exec(remedy)![1]!, Buffer.alloc(0));
  await scene.untilFreed();
  await scene.assertReadable([2, 3]);
});

test('lost or corrupt remote segments are replaced while the records are still on local disk', async () => {
  await using scene = new Scene();
  const { objects } = scene.bucket;
  await scene.start();
  await scene.create({});
  await scene.send(9);
  await eventually(async () => assert.equal((await scene.status()).remoteSegments, 4));
  const [missing, intact, short, withoutManifest] = scene.keys('.log') as [string, string, string, string];
  objects.delete(missing);
  objects.set(short, { bytes: Buffer.alloc(1), modifiedMs: 0 });
  objects.set(withoutManifest.replace(/log$/, 'rsm-manifest'), { bytes: Buffer.from('{'), modifiedMs: 0 });
  await scene.alter(FREED);
  await scene.untilFreed();
  await scene.assertReadable();
  await until(() => scene.keys('.indexes').length === 5, 'the lost copies are removed');
  assert.deepEqual(
    [intact, short, withoutManifest].map((key) => objects.has(key)),
    [true, false, false],
  );
  assert.equal((await scene.status()).remoteSegments, 5);
});

test('a follower that has part of a lost remote segment uploads that part when it becomes the leader', async () => {
  await using scene = new Scene();
  await scene.start(1, scene.bucket, { 'log.local.retention.ms': '1' });
  // Each of its segments has one record, and it keeps the last two.
  await scene.start(2, scene.bucket, { 'log.roll.ms': '1', 'log.local.retention.bytes': '700' });
  await scene.create({ 'remote.log.copy.disable': 'true', 'local.retention.ms': '-2' }, [1, 2]);
  await scene.send(3);
  await scene.client
    .admin()
    .alterConfigs([{ type: 'topic', name: 'events', remove: ['remote.log.copy.disable', 'local.retention.ms'] }]);
  await scene.untilFreed(1);
  await until(() => scene.log(2).localStartOffset === 1);
  scene.bucket.objects.delete(scene.keys('.log')[0]!);
  await scene.alter(FREED);
  assert.match(
    await scene.untilFinding(/^broker 2 cannot delete the local segments/),
    /make this broker the partition's leader/,
  );
  await scene.lead([2, 1]);
  await scene.untilFreed(2);
  await scene.assertReadable([1, 2]);
});

test('a new follower skips uploaded records that its leader still has, if so configured', async () => {
  await using scene = new Scene();
  await scene.start();
  await scene.start(2, scene.bucket, { 'follower.fetch.last.tiered.offset.enable': 'true' });
  await scene.create({});
  await scene.send(5);
  await eventually(async () => assert.equal((await scene.status()).remoteSegments, 2));
  await scene.client.admin().deleteRecords([{ ...EVENTS, before: 1n }]);
  await scene.lead([2, 1]);
  assert.deepEqual([scene.log(2).startOffset, scene.log(2).localStartOffset], [1, 4]);
  await scene.assertReadable([1, 2, 3, 4]);
});

test('a store that rejects writes adds only one record to the metadata topic', async () => {
  await using scene = new Scene();
  scene.bucket.before = (operation) => {
    if (operation === 'put') throw storeMisconfigured('access is denied', 'Allow s3:PutObject.');
  };
  await scene.start();
  await scene.create({});
  await scene.send(3);
  assert.match(await scene.untilFinding(/cannot upload .* access is denied/), /^Allow s3:PutObject/);
  const errors = scene.copyErrors();
  await until(() => scene.copyErrors() > errors + 5);
  assert.equal(scene.metadataRecords(), 1);
  scene.bucket.before = undefined;
  await scene.alter(FREED);
  await scene.untilFreed();
  await scene.assertReadable();
  assert.equal(scene.bucket.uploads.size, 0);
});

test('a corrupt segment file is reported, and another leader uploads its records', async () => {
  await using scene = new Scene();
  for (const id of [1, 2]) await scene.start(id);
  await scene.create({ 'remote.log.copy.disable': 'true' }, [1, 2]);
  await scene.send(3);
  const path = scene.damage(1);
  await scene.alter({ 'remote.log.copy.disable': 'false', ...FREED });
  assert.match(await scene.untilFinding(new RegExp(`${path} has a corrupt batch`)), /reassign.*elect-leaders/);
  await scene.lead([2, 1]);
  for (const id of [1, 2]) await scene.untilFreed(id);
  await scene.assertReadable();
});

for (const [damaged, kept] of [
  [3, [0, 1, 2, 4]],
  [2, [0, 1, 4]],
] as const) {
  test(`the only replica resumes uploading when its file is truncated before corrupt record ${damaged}`, async () => {
    await using scene = new Scene();
    await scene.start();
    await scene.create({ 'remote.log.copy.disable': 'true' });
    await scene.send(5);
    const path = scene.damage(damaged);
    await scene.alter({ 'remote.log.copy.disable': 'false', ...FREED });
    const remedy = await scene.untilFinding(/has a corrupt batch/);
    await scene.stop();
    truncateSync(path, Number(/truncate it to (\d+) bytes/.exec(remedy)![1]));
    for (const suffix of ['index', 'timeindex']) rmSync(path.replace(/log$/, suffix), { force: true });
    await scene.start();
    await scene.untilFreed();
    await scene.assertReadable([...kept]);
  });
}

test('segments blocked by an open transaction are reported as pending upload', async () => {
  await using scene = new Scene();
  await scene.start();
  await scene.create({});
  await using producer = scene.client.producer({ transactionalId: 'open' });
  await producer.transaction(async ({ send }) => {
    await send({ ...EVENTS, value: valueAt(0) });
    await scene.send(4);
    const { waitingSegments, openTransactionOffset, freeBytes } = await scene.status();
    assert.deepEqual([waitingSegments, openTransactionOffset, freeBytes! > 0, scene.keys('.log')], [2, 0n, true, []]);
  });
  await eventually(async () => assert.equal((await scene.status()).remoteSegments, 2));
});

test('a broker without a store is reported, both before and after it gets a tiered replica', async () => {
  await using scene = new Scene();
  await scene.start();
  await scene.start(2, scene.bucket, { 'sluice.remote.storage.url': '' });
  await scene.untilFinding(/^broker 2 has no object store/);
  await scene.create({}, [1, 2]);
  assert.match(await scene.untilFinding(/^broker 2 has no object store/), /sluice.remote.storage.url/);
});

test('a remote backfill keeps its true timestamps and its hold, even for a leader that never had it', async () => {
  await using scene = new Scene();
  await scene.start(1);
  await scene.start(2);
  await scene.create({ ...FREED, 'retention.ms': '86400000' });
  const timestamp = Date.now() - 30 * 86_400_000;
  await scene.send(2, timestamp);
  await scene.untilFreed(1);
  const manifest = JSON.parse(
    String(await scene.bucket.open().get(scene.keys('.rsm-manifest')[0]!, 2 ** 20)),
  ).remoteLogSegmentMetadata;
  assert.ok(manifest.maxTimestampMs <= timestamp + 10 && manifest.sluiceBackfillMs >= FIRST_TIMESTAMP);
  await scene.lead([2]);
  // The new leader has checked the retention once it has uploaded these records and freed its disk.
  for (let round = 0; round < 2; round++) {
    await scene.send(2, timestamp);
    await scene.untilFreed(2);
  }
  await scene.assertReadable();
  await scene.alter({ 'retention.ms': '1' });
  await until(() => scene.log(2).startOffset === 6, 'a shorter retention ends the hold');
});
