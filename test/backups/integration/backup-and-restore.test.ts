/** Backups and restores of single brokers, with the commands. test/backups/cluster/under-load.test.ts has clusters under load. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { sluiceExportUsers } from '../../../src/common/protocol/apis/sluice-export-users.ts';
import { sluiceRestoreRecords } from '../../../src/common/protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { type Acl, Client } from '../../../src/index.ts';
import { createBackup } from '../../../src/server/backup/create.ts';
import type { Job } from '../../../src/server/backup/job.ts';
import { manifestName, readManifest } from '../../../src/server/backup/manifest.ts';
import { backupSource } from '../../../src/server/backup/restore/backup-source.ts';
import { restoreFrom } from '../../../src/server/backup/restore/restore.ts';
import { DirectoryStore } from '../../../src/server/system/files/directory-store.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { leaveTransactionOpen } from '../../harness/protocol/hanging-transaction.ts';
import { batchOf, fetchFrom, produceTo, valuesIn } from '../../harness/protocol/partition-io.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type InProcessNodeOptions, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

interface Result {
  readonly id: string;
  readonly topics: number;
  readonly bytes: number;
  readonly copiedBytes: number;
  readonly notes: readonly string[];
}

const SMALL = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
const topic = 'orders';

const root = makeTemporaryDirectory('sluice-backup');
after(() => rmSync(root, { recursive: true, force: true }));

function temporary(): string {
  return mkdtempSync(join(root, 'directory-'));
}

async function start(context: TestContext, options: InProcessNodeOptions = {}) {
  const broker = await startTestBroker({ ...options, config: { ...SMALL, ...options.config } });
  const brokers = `127.0.0.1:${broker.port}`;
  const client = new Client({ brokers });
  const cluster = new Cluster({ bootstrapServers: brokers });
  const connection = broker.connect();
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    connection.close();
    closed ??= Promise.all([client.close(), cluster.close()]).then(() => broker.close());
    return closed;
  };
  context.after(close);
  const command = new SluiceCommand({ brokers });
  return {
    broker,
    brokers,
    client,
    cluster,
    connection,
    command,
    close,
    admin: client.admin(),
    backup: (verb: string, ...args: string[]) => command.json<Result>(`backup ${verb}`, ['backup', verb, ...args]),
    async refuses(args: readonly string[], message: RegExp): Promise<void> {
      const { code, stderr } = await command.run(['backup', ...args]);
      assert.match(stderr, message);
      assert.notEqual(code, 0);
    },
    async write(name: string, ...values: string[]): Promise<void> {
      assert.equal((await produceTo(connection, { topic: name }, batchOf(values))).errorCode, 0);
    },
    read: (name: string, isolation = 'read_committed') =>
      command.output(['consume', name, '--offset', 'start:end', '--isolation', isolation, '--json']),
    offsets: async (name: string) =>
      (
        await client
          .admin()
          .listOffsets((['earliest', 'latest'] as const).map((at) => ({ topic: name, partition: 0, at })))
      ).map(({ offset }) => Number(offset)),
  };
}

function jobFor(cluster: Cluster, directory: string, more: Partial<Job> = {}): Job {
  const nothing = (): void => undefined;
  return {
    cluster,
    store: new DirectoryStore(directory),
    signal: new AbortController().signal,
    note: nothing,
    onProgress: nothing,
    ...more,
  };
}

/** For a backup of one partition, whose first fetch follows four requests for offsets. */
function beforeFirstFetch(cluster: Cluster, action: () => Promise<unknown>): void {
  const leader = cluster.leader.bind(cluster);
  let lookUps = 0;
  cluster.leader = async (...args) => {
    if (++lookUps === 5) await action();
    return leader(...args);
  };
}

function filesIn(directory: string): string[] {
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, String(name)));
  return paths.filter((path) => /\.(log|jsonl)$/.test(path)).sort();
}

test('restores records at their offsets, with transactions, start offsets, timestamps and groups', async (context) => {
  const [source, target, directory] = [
    await start(context),
    await start(context, { config: { 'log.retention.ms': '1000' } }),
    temporary(),
  ];
  await makeTopic(source.connection, topic, { configs: { 'message.timestamp.type': 'LogAppendTime' } });
  await makeTopic(source.connection, 'emptied');
  const producer = source.client.producer({ transactionalId: 'shop' });
  await source.write(topic, 'deleted', 'deleted too');
  await source.write(topic, 'deleted in its batch', 'first');
  await producer.transaction((transaction) => transaction.send({ topic, value: 'committed' }));
  const aborted = producer.transaction(async (transaction) => {
    await transaction.send({ topic, value: 'aborted' });
    throw new Error('no');
  });
  await assert.rejects(aborted, /no/);
  await source.write('emptied', 'a', 'b');
  await source.admin.deleteRecords([
    { topic, partition: 0, before: 3n },
    { topic: 'emptied', partition: 0, before: 'latest' },
  ]);
  const first = await source.backup('create', directory);
  await source.write(topic, 'later');
  await source.admin.commitGroupOffsets('billing', [{ topic, partition: 0, offset: 5n, metadata: 'm' }]);
  await source.admin.commitGroupOffsets('ahead', [{ topic, partition: 0, offset: 99n }]);
  const second = await source.backup('create', directory);
  assert.equal(second.copiedBytes, batchOf(['later']).length);
  assert.equal(second.bytes, first.bytes + second.copiedBytes);
  assert.deepEqual(new Set(filesIn(directory).map((path) => statSync(path).mode & 0o777)), new Set([0o600]));

  const { notes } = await target.backup('restore', directory);
  assert.match(notes.join(), /different defaults for retention/);
  for (const isolation of ['read_committed', 'read_uncommitted']) {
    assert.equal(await target.read(topic, isolation), await source.read(topic, isolation));
  }
  assert.doesNotMatch(await target.read(topic), /aborted/);
  assert.deepEqual(
    [await target.offsets(topic), await target.offsets('emptied')],
    [
      [3, 9],
      [2, 2],
    ],
  );
  assert.deepEqual(await target.admin.groupOffsets('billing'), await source.admin.groupOffsets('billing'));
  assert.equal((await target.admin.groupOffsets('ahead'))[0]!.offset, 9n);
  // The first producer of both clusters has the same id.
  await target.client
    .producer({ transactionalId: 'shop' })
    .transaction((transaction) => transaction.send({ topic, value: 'new' }));
  assert.match(await target.read(topic, 'read_uncommitted'), /"new"/);
  await target.refuses(['restore', directory], /already exist: emptied, orders; nothing was changed/);
  await target.refuses(['create', directory], /contains backups of cluster/);
  await target.admin.deleteTopic(topic);
  assert.equal((await target.backup('restore', directory, '--topic', topic, '--backup', first.id)).topics, 1);
  assert.deepEqual(await target.offsets(topic), [3, 8]);
});

test('preserves gaps and offsets above 32 bits, even after a restart', async (context) => {
  const [source, directory, dataDirectory] = [await start(context), temporary(), temporary()];
  const bases = [5, 9, 2 ** 32 + 7];
  const topicId = await makeTopic(source.connection, topic, {
    configs: { 'cleanup.policy': 'compact', 'sluice.restore.id': 'x' },
  });
  const send = async (records: Buffer, more = {}) =>
    (
      await source.cluster.call('any', sluiceRestoreRecords, {
        topicId,
        partition: 0,
        restoreId: 'x',
        timeoutMs: 9000,
        previousEndOffset: 0,
        records,
        ...more,
      })
    ).errorCode;
  for (const baseOffset of [...bases, 9])
    assert.equal(await send(batchOf([`at ${baseOffset}`], { baseOffset })), ErrorCode.NONE);
  const next = batchOf(['a'], { baseOffset: 2 ** 33 });
  assert.equal(await send(next, { restoreId: 'y' }), ErrorCode.POLICY_VIOLATION);
  assert.equal(await send(next, { previousEndOffset: 2 ** 33 }), ErrorCode.OFFSET_OUT_OF_RANGE);
  assert.equal(await send(next.subarray(0, -1)), ErrorCode.INVALID_RECORD);
  assert.equal(await send(batchOf(['a', 'b'], { baseOffset: bases[2]! })), ErrorCode.INVALID_RECORD);
  await source.admin.alterConfigs([{ type: 'topic', name: topic, remove: ['sluice.restore.id'] }]);
  await source.backup('create', directory);
  const expected = await source.read(topic);
  assert.equal(expected.trim().split('\n').length, bases.length);
  for (const policy of ['compact', 'delete']) {
    const target = await start(context, { dataDirectory });
    if (policy === 'delete') await target.admin.deleteTopic(topic);
    await target.backup('restore', directory, '--config', `cleanup.policy=${policy}`);
    await target.close();
    const restarted = await start(context, { dataDirectory });
    assert.equal(await restarted.read(topic), expected);
    assert.deepEqual(
      restarted.broker.lines.filter(({ level }) => level === 'error'),
      [],
    );
    await restarted.close();
    await source.command.output(['log', 'verify', dataDirectory]);
  }
});

test('an interrupted backup and an interrupted restore resume, and other writers are blocked in the meantime', async (context) => {
  const [source, target, directory] = [await start(context), await start(context), temporary()];
  await makeTopic(source.connection, topic);
  const large = 'x'.repeat(2 ** 19);
  for (let count = 0; count < 36; count++) await source.write(topic, large);
  const interruptAbove = (step: string, limit: number): Partial<Job> => {
    const stop = new AbortController();
    return {
      signal: stop.signal,
      onProgress: (each) => void (each.step === step && each.bytes > limit && stop.abort()),
    };
  };
  await assert.rejects(
    createBackup(jobFor(source.cluster, directory, interruptAbove('saving', 2 ** 24)), {
      topics: [],
      full: false,
      verify: false,
    }),
  );
  await target.refuses(['restore', directory], /no complete backup/);
  const { id, bytes, copiedBytes } = await source.backup('create', directory);
  assert.ok(copiedBytes > 0 && copiedBytes < bytes / 2, `${copiedBytes} of ${bytes}`);

  const job = jobFor(target.cluster, directory, interruptAbove('restoring', 0));
  const all = { topics: [], replicationFactor: undefined, configs: {}, resetConfigs: [], groups: true, acls: true };
  const options = { ...all, skipExisting: false, allowExpired: false, dryRun: false };
  await assert.rejects(restoreFrom(job, backupSource(job, await readManifest(job.store, manifestName(id))), options));
  assert.equal(
    (await produceTo(target.connection, { topic }, batchOf(['early']))).errorCode,
    ErrorCode.NOT_ENOUGH_REPLICAS,
  );
  assert.equal((await target.backup('restore', directory, '--config', 'segment.ms=777777')).copiedBytes, copiedBytes);
  const [continued] = await target.admin.describeConfigs([{ type: 'topic', name: topic, options: ['segment.ms'] }]);
  assert.equal(continued!.entries[0]!.value, '777777');
  await target.write(topic, 'late');
  assert.deepEqual(await target.offsets(topic), [0, 37]);
});

test('a restore aborts the transactions that were open in the backup', async (context) => {
  const source = await start(context, { config: { 'transaction.partition.verification.enable': 'false' } });
  const [target, directory] = [await start(context), temporary()];
  await makeTopic(source.connection, topic);
  await source.write(topic, 'before');
  // It begins when the backup has stopped waiting for markers, and has read the start offsets.
  const { cluster } = source;
  const leader = cluster.leader.bind(cluster);
  let lookUps = 0;
  cluster.leader = async (...args) => {
    if (++lookUps === 3) await leaveTransactionOpen(source.brokers, topic);
    return leader(...args);
  };
  await createBackup(jobFor(cluster, directory), { topics: [], full: false, verify: false });
  assert.match((await target.backup('restore', directory)).notes.join(), /transactions were aborted in orders-0/);
  await target.write(topic, 'after');
  const { records } = await fetchFrom(target.connection, { topic }, 2);
  assert.ok(batch.isControl(batch.attributes(records, 0)));
  assert.deepEqual((await target.read(topic)).match(/"(before|x|after)"/g), ['"before"', '"after"']);
});

test('a backup detects a recreated topic, deleted and lost records, and expired tombstones', async (context) => {
  const [directory, dataDirectory, older] = [temporary(), temporary(), temporary()];
  let source = await start(context, { dataDirectory });
  await makeTopic(source.connection, topic);
  await source.write(topic, 'old');
  await source.backup('create', directory);
  await source.admin.deleteTopic(topic);
  await makeTopic(source.connection, topic);
  await source.write(topic, 'a');
  assert.match((await source.backup('create', directory)).notes.join(), /deleted and recreated/);
  await source.write(topic, 'b', 'c');
  await source.admin.deleteRecords([{ topic, partition: 0, before: 2n }]);
  assert.match((await source.backup('create', directory)).notes.join(), /offsets 1 to 1 of orders-0 were deleted/);
  await source.close();
  cpSync(join(dataDirectory, 'orders-0'), older, { recursive: true });
  source = await start(context, { dataDirectory });
  await source.write(topic, 'lost');
  await source.backup('create', directory);
  await source.close();
  rmSync(join(dataDirectory, 'orders-0'), { recursive: true });
  cpSync(older, join(dataDirectory, 'orders-0'), { recursive: true });
  source = await start(context, { dataDirectory });
  await source.write(topic, 'other');
  assert.match((await source.backup('create', directory)).notes.join(), /orders-0 has lost records/);
  const target = await start(context);
  await target.backup('restore', directory);
  assert.equal(await target.read(topic), await source.read(topic));
  assert.equal((await source.backup('create', directory)).copiedBytes, 0);
  await source.admin.alterConfigs([
    { type: 'topic', name: topic, set: { 'cleanup.policy': 'compact', 'delete.retention.ms': '0' } },
  ]);
  const { bytes, copiedBytes } = await source.backup('create', directory);
  assert.equal(copiedBytes, bytes);
});

test('a key stays deleted if its topic was compacted only between two backups', async (context) => {
  const source = await start(context, { config: { 'log.cleaner.backoff.ms': '10' } });
  const [target, directory] = [await start(context), temporary()];
  const configs = { 'segment.ms': '1', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' };
  await makeTopic(source.connection, topic, { configs });
  const producer = source.client.producer();
  const setPolicy = (policy: string) =>
    source.admin.alterConfigs([{ type: 'topic', name: topic, set: { 'cleanup.policy': policy } }]);
  await producer.send({ topic, key: 'deleted', value: 'a' });
  await source.backup('create', directory);
  await setPolicy('compact');
  await producer.send({ topic, key: 'deleted', value: null });
  while ((await source.read(topic)).includes('deleted')) await producer.send({ topic, key: 'other', value: 'b' });
  await setPolicy('delete');
  await source.backup('create', directory);
  await target.backup('restore', directory);
  const restored = await target.read(topic);
  assert.ok(restored.includes('other') && !restored.includes('deleted'), restored);
});

for (const [where, config, configs] of [
  ['topic', {}, { 'max.compaction.lag.ms': '100' }],
  ['broker', { 'log.cleaner.max.compaction.lag.ms': '100' }, {}],
] as const) {
  test(`a new backup holds no erased value if the ${where} limits the compaction lag`, async (context) => {
    const source = await start(context, { config: { 'log.cleaner.backoff.ms': '10', ...config } });
    const [target, directory] = [await start(context), temporary()];
    await makeTopic(source.connection, topic, { configs: { 'cleanup.policy': 'compact', ...configs } });
    const producer = source.client.producer();
    for (const value of ['erased value', 'kept value']) await producer.send({ topic, key: value[0], value });
    const stored = () =>
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .flatMap((entry) => (entry.isFile() ? [readFileSync(join(entry.parentPath, entry.name))] : []))
        .join();
    await source.backup('create', directory);
    assert.match(stored(), /erased value/);
    await producer.send({ topic, key: 'e', value: null });
    while ((await source.read(topic)).includes('erased value')) await delay(10);
    await source.backup('create', directory);
    await source.backup('prune', directory, '--keep', '1');
    assert.doesNotMatch(stored(), /erased value/);
    await target.backup('restore', directory);
    assert.match(await target.read(topic), /kept value/);
  });
}

test('an automatic backup copies a topic with a maximum compaction lag in full only once per lag', async (context) => {
  const lagMs = 3_600_000;
  const [source, directory] = [await start(context), temporary()];
  const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': String(lagMs) };
  await makeTopic(source.connection, topic, { configs });
  await source.client.producer().send({ topic, key: 'key', value: 'value' });
  const startMs = Math.ceil(Date.now() / lagMs) * lagMs;
  const wallMs = context.mock.method(source.cluster.dependencies.clock, 'wallMs');
  const copies: boolean[] = [];
  for (const minutes of [0, 25, 50, 75, 100]) {
    wallMs.mock.mockImplementation(() => startMs + minutes * 60_000);
    const options = { topics: [topic], full: false, verify: false, defersErasure: true };
    copies.push((await createBackup(jobFor(source.cluster, directory), options)).copiedBytes > 0);
  }
  assert.deepEqual(copies, [true, false, false, true, false]);
});

test('a compacted topic without a maximum compaction lag is backed up incrementally', async (context) => {
  const [source, directory] = [await start(context), temporary()];
  await makeTopic(source.connection, topic, { configs: { 'cleanup.policy': 'compact' } });
  await source.client.producer().send({ topic, key: 'key', value: 'value' });
  await source.backup('create', directory);
  assert.equal((await source.backup('create', directory)).copiedBytes, 0);
});

test('corruption and user errors are reported before anything changes', async (context) => {
  const [source, target, directory] = [await start(context), await start(context), temporary()];
  await makeTopic(source.connection, topic, { configs: { 'retention.ms': '3600000' } });
  const old = batchOf([], { records: [{ key: null, value: Buffer.from('old'), timestamp: 1000 }] });
  await produceTo(source.connection, { topic }, old);
  await source.backup('create', directory);
  await target.refuses(
    ['restore', directory],
    /these topics have expired records, which retention deletes no later than retention.ms after the restore: orders/,
  );
  const restore = ['restore', directory, '--config', 'retention.ms=-1'];
  await target.refuses([...restore, '--replication-factor', '3'], /pass --replication-factor 1/);
  await target.refuses([...restore, '--topic', 'order'], /does not contain these topics: order/);
  await target.refuses([...restore, '--backup', 'x'], /no backup with ID x/);
  await target.refuses([...restore, '--config', 'segment.ms=soon'], /segment.ms.*nothing was changed/);
  await source.refuses(['create', directory, '--topic', 'order'], /do not exist or are internal: order/);
  await source.refuses(['prune', directory, '--keep', '0'], /--keep/);
  {
    using _lock = await new DirectoryStore(directory).lock();
    await source.refuses(['create', directory], /Wait for the other backup/);
  }
  const [manifest, file] = filesIn(directory) as [string, string];
  writeFileSync(file, readFileSync(file).fill(7, 30, 31));
  await target.refuses(restore, /records\/orders\/0\/0+-\w+\.log \(checksum mismatch\); nothing was changed/);
  assert.equal((await source.command.run(['backup', 'verify', directory])).code, 1);
  assert.match((await source.backup('create', directory, '--verify')).notes.join(), /copied again/);
  rmSync(file);
  await target.refuses(restore, /the file is missing/);
  await source.refuses(['prune', directory, '--keep', '1'], /is missing or has the wrong size; nothing was removed/);
  await source.backup('create', directory);
  await source.backup('verify', directory);
  truncateSync(manifest, 200);
  assert.match((await source.command.run(['backup', 'verify', directory])).stdout, /\.jsonl: checksum mismatch/);
  await source.refuses(['prune', directory, '--keep', '3'], /is corrupt/);
  writeFileSync(manifest, '{"format":"sluice-backup","version":2}\n');
  await source.refuses(['list', directory], /format version 2/);
  await target.command.output(['backup', ...restore, '--dry-run']);
  assert.deepEqual(await target.admin.listTopics(), []);

  await source.admin.deleteRecords([{ topic, partition: 0, before: 'latest' }]);
  await source.backup('create', directory);
  await source.backup('prune', directory, '--keep', '2');
  assert.ok(filesIn(directory).includes(file));
  await source.backup('prune', directory, '--keep', '1');
  assert.equal(filesIn(directory).length, 1);
});

test('only a super user can back up credentials, and restored ACLs do not block the restore', async (context) => {
  const source = await start(context, { config: { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' } });
  const target = await start(context, { config: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } });
  const [open, directory] = [await start(context), temporary()];
  await makeTopic(source.connection, topic);
  const rule = {
    patternType: 'literal',
    principal: 'User:alice',
    host: '*',
    operation: 'all',
    permission: 'allow',
  } as const;
  const acls: Acl[] = [
    { ...rule, resourceType: 'cluster', resourceName: 'kafka-cluster' },
    { ...rule, resourceType: 'topic', resourceName: topic },
  ];
  await source.admin.createAcls(acls);
  await source.admin.createUsers([
    { name: 'alice', password: 'old' },
    { name: 'bob', password: 'old' },
  ]);
  await source.admin.alterQuotas([{ entity: { user: 'alice' }, set: { producer_byte_rate: 1000 } }]);
  await source.admin.alterConfigs([
    { type: 'broker', name: '', set: { 'message.max.bytes': '5000' } },
    { type: 'group', name: 'billing', set: { 'consumer.session.timeout.ms': '50000' } },
  ]);
  await source.backup('create', directory);
  assert.ok(source.broker.lines.some(({ fields }) => fields['action'] === 'SluiceExportUsers'));

  await target.admin.createUsers([{ name: 'bob', password: 'new' }]);
  assert.match((await target.backup('restore', directory)).notes.join(), /keep their passwords: bob/);
  await assert.rejects(target.admin.describeAcls(), { code: 'CLUSTER_AUTHORIZATION_FAILED' });
  await target.refuses(['restore', directory], /requires Alter permission on the cluster/);
  await open.refuses(['restore', directory], /has no authorizer/);
  await open.refuses(['restore', directory, '--topic', topic], /has no authorizer/);
  await open.backup('restore', directory, '--no-acls');
  assert.deepEqual(await open.admin.describeQuotas(), await source.admin.describeQuotas());
  const described = await open.admin.describeConfigs([
    { type: 'group', name: 'billing', options: ['consumer.session.timeout.ms'] },
    { type: 'topic', name: topic, options: ['max.message.bytes'] },
  ]);
  assert.deepEqual(
    described.map(({ entries }) => entries[0]!.value),
    ['50000', '5000'],
  );
  assert.equal(
    (await open.cluster.call('any', sluiceExportUsers, {})).errorCode,
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  );
  assert.match((await open.backup('create', temporary())).notes.join(), /super\.users can export credentials: .*alice/);
});

test('a backup loses no keys when compaction runs concurrently', async (context) => {
  const source = await start(context, { config: { 'log.cleaner.backoff.ms': '10' } });
  const [target, directory] = [await start(context), temporary()];
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' };
  await makeTopic(source.connection, topic, { configs });
  const write = (key: string, value: string) => {
    const record = { key: Buffer.from(key), value: Buffer.from(value), timestamp: Date.now() };
    return produceTo(source.connection, { topic }, batchOf([], { records: [record] }));
  };
  await write('a', 'replaced');
  await write('b', 'kept');
  const { cluster } = source;
  beforeFirstFetch(cluster, async () => {
    await write('a', 'newer');
    while (valuesIn((await fetchFrom(source.connection, { topic }, 0)).records).includes('replaced')) {
      await write('c', 'rolls');
      await delay(20);
    }
  });
  await createBackup(jobFor(cluster, directory), { topics: [], full: false, verify: false });
  await target.backup('restore', directory);
  assert.deepEqual((await target.read(topic)).match(/replaced|kept|newer/g), ['kept', 'newer']);

  // The time for which tombstones stay ends during the next backup.
  await write('d', 'later');
  let aheadMs = 0;
  context.mock.method(cluster.dependencies.clock, 'wallMs', () => Date.now() + aheadMs);
  const onProgress = () => {
    aheadMs = 86_400_000;
  };
  const { manifest, copiedBytes } = await createBackup(jobFor(cluster, directory, { onProgress }), {
    topics: [],
    full: false,
    verify: false,
  }).finally(() => context.mock.reset());
  assert.ok(copiedBytes > manifest.topics[0]!.partitions[0]!.files.reduce((sum, { bytes }) => sum + bytes, 0));
});

test('a backup reports the records and topics that are deleted while it runs', async (context) => {
  const { admin, cluster, connection, write } = await start(context);
  const backUp = async () => {
    const options = { topics: [], full: false, verify: false };
    return (await createBackup(jobFor(cluster, temporary()), options)).manifest;
  };
  await makeTopic(connection, topic);
  for (const value of ['a', 'b', 'c']) await write(topic, value);
  beforeFirstFetch(cluster, () => admin.deleteRecords([{ topic, partition: 0, before: 2n }]));
  const shortened = await backUp();
  assert.match(shortened.notes.join(), /offsets 0 to 1 of orders-0 were deleted/);
  const { startOffset, endOffset } = shortened.topics[0]!.partitions[0]!;
  assert.deepEqual([startOffset, endOffset], [2, 3]);
  for (const createsAgain of [true, false]) {
    beforeFirstFetch(cluster, async () => {
      await admin.deleteTopic(topic);
      if (!createsAgain) return;
      await makeTopic(connection, topic);
      await write(topic, 'other');
    });
    const { notes, topics } = await backUp();
    assert.match(notes.join(), /orders was not backed up, because it was deleted during the backup/);
    assert.deepEqual(topics, []);
  }
});

test('a backup never silently drops a topic or group that the previous backup had', async (context) => {
  const source = await start(context, { config: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } });
  const directory = temporary();
  for (const name of [topic, 'prices']) await makeTopic(source.connection, name);
  await source.admin.commitGroupOffsets('billing', [{ topic, partition: 0, offset: 0n }]);
  await source.backup('create', directory);
  await source.refuses(['create', directory, '--topic', topic, '--full'], /--topic does not select: prices/);
  const rule = {
    patternType: 'literal',
    principal: 'User:*',
    host: '*',
    operation: 'all',
    permission: 'deny',
  } as const;
  await source.admin.createAcls([
    { ...rule, resourceType: 'topic', resourceName: 'prices' },
    { ...rule, resourceType: 'group', resourceName: 'billing' },
  ]);
  await source.refuses(['create', directory], /would be incomplete/);
  const notes = (await source.backup('create', directory, '--allow-incomplete')).notes.join();
  assert.match(notes, /since been deleted or hidden from this user: prices/);
  assert.match(notes, /offsets of group billing were not backed up/);
  await source.admin.createAcls([
    { ...rule, resourceType: 'topic', resourceName: topic, operation: 'read', permission: 'allow' },
  ]);
  await source.refuses(['create', directory], /requires Read and DescribeConfigs permission on each topic/);
});

test('cluster-wide settings are restored into a cluster that is in use only on request', async (context) => {
  const [{ admin, connection, backup, refuses }, directory] = [await start(context), temporary()];
  const setRetention = (ms: string) =>
    admin.alterConfigs([{ type: 'broker', name: '', set: { 'log.retention.ms': ms } }]);
  const retention = async () => {
    const [described] = await admin.describeConfigs([{ type: 'topic', name: 'prices', options: ['retention.ms'] }]);
    return described!.entries[0]!.value;
  };
  for (const name of [topic, 'prices']) await makeTopic(connection, name);
  await setRetention('1000');
  await backup('create', directory);
  await setRetention('-1');
  await admin.deleteTopic(topic);
  await refuses(
    ['restore', directory, '--skip-existing'],
    /\(configs\), but the cluster is already in use by these topics: prices/,
  );
  assert.equal((await backup('restore', directory, '--skip-existing', '--no-settings')).topics, 1);
  assert.equal(await retention(), '-1');
  await backup('restore', directory, '--skip-existing', '--settings');
  assert.equal(await retention(), '1000');
});
