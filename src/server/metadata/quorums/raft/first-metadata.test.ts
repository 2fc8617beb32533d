/** How a RaftQuorum starts: the first records of a cluster, the import from another quorum, and unusable directories. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultBootstrapRecords } from '../../bootstrap-records.ts';
import { newRecord } from '../../records.ts';
import { pack } from '../metadata-batches.ts';
import { listSnapshots } from '../snapshot-file.ts';
import {
  type ClusterNode,
  credential,
  LOG_DIRECTORY,
  QuorumCluster,
  topicRecord,
  topicsOf,
  writeSnapshot,
} from './quorum-cluster.test-support.ts';

const SEGMENT = `${LOG_DIRECTORY}/00000000000000000000.log`;
const BEGIN = newRecord('beginTransaction', { name: null });
const metadataVersion = (featureLevel: number) => newRecord('featureLevel', { name: 'metadata.version', featureLevel });
const usersOf = ({ scramCredentials }) =>
  [...scramCredentials.values()].map(({ name, iterations }) => [name, iterations]);

function appendToSegment({ fileSystem }: ClusterNode, bytes: Buffer): void {
  fileSystem.replaceFile(SEGMENT, Buffer.concat([fileSystem.readFile(SEGMENT), bytes]));
}

test('a new cluster commits the formatted records, any missing initial users and the activation records together', async () => {
  const cluster = new QuorumCluster([1]);
  const records = [metadataVersion(20), newRecord('userScramCredential', credential('admin', 8192))];
  await writeSnapshot(cluster.disk(1), { records });
  const generated = [[credential('admin'), credential('peer')]];
  const options = {
    firstCredentials: () => generated.shift(),
    activationRecords: ({ features }) => [topicRecord(`level${features.get('metadata.version')}`)],
  };
  const node = cluster.create(1, options);
  const { quorum } = node;
  assert.equal(usersOf(quorum.provisionalSecurity()).length, 2);
  const changes = [];
  quorum.subscribe((_, { topics, security }) => changes.push([[...topics.byName.keys()], usersOf(security)]));
  await node.open();
  await cluster.run();
  const users = [
    ['admin', 8192],
    ['peer', 4096],
  ];
  assert.deepEqual([changes.at(-1), quorum.image().features.size], [[['level20'], users], 1]);
  await cluster.resultOf(quorum.close());
  const [restarted] = await cluster.start([1], { ...options, firstCredentials: () => [credential('late')] });
  assert.deepEqual(usersOf(restarted.quorum.provisionalSecurity()), users);
  assert.equal(restarted.quorum.image().offset, quorum.image().offset + 1);
});

test('initial users are omitted if the metadata version does not support SCRAM', () => {
  const options = { bootstrapRecords: [metadataVersion(10)], firstCredentials: () => [credential('admin')] };
  assert.deepEqual(usersOf(new QuorumCluster([1]).create(1, options).quorum.provisionalSecurity()), []);
});

test('a failure to provide the initial users is reported', () => {
  const { quorum } = new QuorumCluster([1]).create(1, { firstCredentials: () => assert.fail('a bug') });
  assert.throws(() => quorum.provisionalSecurity(), /a bug/);
});

test('a leader becomes active only when a majority has committed a record of its epoch', async () => {
  const cluster = new QuorumCluster([1, 2]);
  const [first] = await cluster.start([1, 2]);
  await cluster.resultOf(first.quorum.append([topicRecord('a')]));
  cluster.clock.clear();
  cluster.refuse(2);
  const { promise: sync, resolve: finishSync } = Promise.withResolvers<void>();
  const [leader, follower] = [cluster.create(1), cluster.create(2)];
  for (const node of [leader, follower]) await node.open();
  cluster.disk(2).syncDelay = () => sync;
  await cluster.run(100);
  assert.equal(leader.quorum.peers().state.role.kind, 'leader');
  for (const node of [leader, follower])
    assert.deepEqual([node.roles, node.complete.result, topicsOf(node)], [[], 'pending', []]);
  finishSync();
  await cluster.run();
  for (const node of [leader, follower]) assert.deepEqual([node.quorum.isComplete, topicsOf(node)], [true, ['a']]);
  assert.deepEqual([leader.roles, follower.roles], [[true], []]);
});

test('a quorum awaiting a metadata import has no active controller until importMetadata completes', async () => {
  for (const ids of [[1], [1, 2]]) {
    const cluster = new QuorumCluster(ids, { awaitsMetadata: true });
    assert.equal(cluster.create(1).quorum.needsMetadata, false);
    const nodes = await cluster.start(ids);
    const [{ quorum, roles }] = nodes;
    const states = () => nodes.map((node) => [node.quorum.needsMetadata, node.quorum.isComplete, topicsOf(node)]);
    assert.deepEqual([states(), roles], [ids.map((id) => [id === 1, false, []]), []]);
    const records = [...defaultBootstrapRecords(), topicRecord('a')];
    assert.equal(await cluster.resultOf(quorum.importMetadata(records)), undefined);
    assert.deepEqual([states(), roles, quorum.image().offset], [ids.map(() => [false, true, ['a']]), [true], 6]);
    assert.equal(await cluster.resultOf(quorum.importMetadata(records)), 'NOT_CONTROLLER');
  }
});

test('an interrupted import is aborted before the next one, and no snapshot ends inside it', async () => {
  const cluster = new QuorumCluster([1], { awaitsMetadata: true });
  const [first] = await cluster.start([1]);
  await cluster.resultOf(first.quorum.importMetadata([BEGIN, topicRecord('partial')]));
  await cluster.resultOf(first.quorum.close());
  const [node] = await cluster.start([1], { snapshotAfterBytes: 1 });
  assert.deepEqual(listSnapshots(LOG_DIRECTORY, node.fileSystem), []);
  await cluster.resultOf(node.quorum.importMetadata([...defaultBootstrapRecords(), topicRecord('whole')]));
  assert.deepEqual([topicsOf(node), node.roles], [['whole'], [true]]);
});

test('a node writes a snapshot at startup if its log is large, but none of an empty image', async () => {
  const cluster = new QuorumCluster([1]);
  const [first] = await cluster.start([1]);
  await cluster.resultOf(first.quorum.close());
  const [voter] = await cluster.start([1], { snapshotAfterBytes: 200 });
  assert.equal(listSnapshots(LOG_DIRECTORY, voter.fileSystem).length, 1);
  cluster.refuse(1);
  const [observer] = await cluster.start([2], { snapshotAfterBytes: 0 });
  assert.deepEqual(
    observer.fileSystem.list(LOG_DIRECTORY).filter(({ name }) => name.endsWith('.checkpoint')),
    [],
  );
});

test('a sole voter does not start on a disk that it cannot write to', async () => {
  for (const [suffix, code, remedy] of [
    ['__cluster_metadata-0', 'EACCES', /write access/],
    ['quorum-state', 'ENOSPC', /Free up space/],
  ] as const) {
    const cluster = new QuorumCluster([1]);
    cluster.disk(1).fault = (operation, path) =>
      operation === 'create' && path.includes(suffix) ? { code } : undefined;
    await assert.rejects(cluster.create(1).open(), { code: 'METADATA_WRITE_FAILED', remedy });
  }
});

test('a sole voter fails to start if its first records cannot be written or fsynced', async () => {
  for (const faultOf of [
    (operation, writes) => (operation === 'write' && writes > 1 ? { code: 'ENOSPC' } : undefined),
    (operation, writes) => (operation === 'sync' && writes > 0 ? { code: 'EIO' } : undefined),
  ]) {
    const cluster = new QuorumCluster([1]);
    let writes = 0;
    cluster.disk(1).fault = (operation, path) => {
      if (path !== SEGMENT) return undefined;
      if (operation === 'write') writes++;
      return faultOf(operation, writes);
    };
    const { open, complete, roles } = cluster.create(1);
    await open().catch(({ code }) => assert.equal(code, 'METADATA_WRITE_FAILED'));
    await cluster.run();
    assert.deepEqual([complete.result, roles], ['METADATA_WRITE_FAILED', []]);
  }
});

test('a sole voter fails with UNSUPPORTED_METADATA without appending, but an observer ignores uncommitted unreadable records', async () => {
  const cluster = new QuorumCluster([1]);
  const [first] = await cluster.start([1]);
  await cluster.resultOf(first.quorum.close());
  appendToSegment(first, pack([Buffer.from([1, 120, 0])], { baseOffset: 6, epoch: 1, timestamp: 0 }).bytes);
  const size = first.fileSystem.sizeOf(SEGMENT);
  const sole = cluster.create(1);
  await assert.rejects(sole.open(), { code: 'UNSUPPORTED_METADATA' });
  assert.equal(sole.fileSystem.sizeOf(SEGMENT), size);
  const [broker] = await cluster.start([1], { raft: { isController: false } });
  assert.deepEqual([usersOf(broker.quorum.provisionalSecurity()), broker.failures], [[], []]);
});

test('a damaged log stops a controller, but a broker fetches the records again', async () => {
  const cluster = new QuorumCluster([1]);
  const [first] = await cluster.start([1]);
  await cluster.resultOf(first.quorum.append([topicRecord('a')]));
  await cluster.resultOf(first.quorum.close());
  const bytes = Buffer.from(first.fileSystem.readFile(SEGMENT));
  bytes[70] ^= 1;
  first.fileSystem.replaceFile(SEGMENT, bytes);
  await assert.rejects(cluster.create(1).open(), { code: 'METADATA_DAMAGED' });
  const [broker] = await cluster.start([1], { raft: { isController: false } });
  assert.equal(broker.quorum.peers().state.log.endOffset, 0);
});

test('a node that closes while its first records commit never becomes the active controller', async () => {
  const cluster = new QuorumCluster([1]);
  const { quorum, open, roles } = cluster.create(1);
  quorum.subscribe(() => void quorum.close());
  await open();
  assert.deepEqual([await cluster.resultOf(quorum.close()), roles], [undefined, []]);
});
