/** RaftLog on a simulated disk: bootstrap files, snapshots, markers and faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../../common/base/random.ts';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { SimulatedDisk } from '../../../system/files/simulated-disk.test-support.ts';
import { defaultBootstrapRecords } from '../../bootstrap-records.ts';
import { readQuorumState } from '../quorum-state.ts';
import type { SnapshotId } from '../snapshot-file.ts';
import { changeRecord, controlBatchOf } from './log-batch.ts';
import { LOG_DIRECTORY, snapshotBytes, topicRecord, track, writeSnapshot } from './quorum-cluster.test-support.ts';
import { latestKraftVersion, latestVoters, offsetOfVoters } from './quorum-history.ts';
import { RaftLog } from './raft-log.ts';
import { staticVoter, voter } from './scripted-raft.test-support.ts';

const ELECTION = { epoch: 4, vote: undefined, leader: undefined };
const FORMATTED = { records: defaultBootstrapRecords().slice(0, 1), voterIds: [1, 2] };
const newDisk = () => new SimulatedDisk({ random: seededRandom(1), rules: 'linux' });
const batchOf = (baseOffset: number, epoch: number, change: object = { kraftVersion: 0 }) =>
  controlBatchOf([changeRecord(change)], { baseOffset, epoch, timestamp: 0 });
const voterIdsOf = (log: RaftLog) => latestVoters(log.load().history).map(({ id }) => id);

/** Opens the log, and appends one record for each of the epochs. */
async function open({ disk = newDisk(), voterIds = [7], epochs = [] as number[] } = {}) {
  const [clock, fileSystem] = [new SimulatedClock(), disk.boot()];
  clock.afterTurn = (callback) => queueMicrotask(callback);
  const [failures, replaced, warnings] = [[], [], []];
  const sizes = { segmentBytes: 2 ** 20, segmentMs: 2 ** 30 };
  const log = await RaftLog.open(
    { directory: LOG_DIRECTORY, clusterId: 'cluster', configuredVoters: voterIds.map(staticVoter), ...sizes },
    {
      clock,
      fileSystem,
      random: seededRandom(1),
      logger: { ...silentLogger, warn: (message) => warnings.push(message) },
      onReplaced: (change) => replaced.push(change),
      onFailure: (error) => failures.push(error),
    },
  );
  for (const epoch of epochs) log.append([batchOf(log.log.endOffset, epoch)]);
  const install = (id: SnapshotId, bytes: Buffer, position = 0) =>
    new Promise((resolve) => log.receivePart({ id, position, bytes, isLast: true }, resolve));
  return { log, disk, clock, fileSystem, failures, replaced, warnings, install };
}

test('the bootstrap snapshot provides the initial voters and records, but does not count as a log snapshot', async () => {
  const disk = newDisk();
  await writeSnapshot(disk, FORMATTED);
  const { log } = await open({ disk });
  const { history, log: summary } = log.load();
  assert.deepEqual([voterIdsOf(log), offsetOfVoters(history), latestKraftVersion(history)], [[1, 2], -1, 1]);
  assert.deepEqual(
    [log.bootstrapRecords, summary.snapshots, log.committed.image.features.size],
    [FORMATTED.records, [], 0],
  );
  await writeSnapshot(disk, { voterIds: [3] }, { offset: 5, epoch: 2 });
  const { log: later } = await open({ disk });
  assert.deepEqual([voterIdsOf(later), offsetOfVoters(later.load().history), later.log.highWatermark], [[3], 4, 5]);
});

test('bootstrap.checkpoint provides the first records until the log has a snapshot', async () => {
  const { disk, fileSystem } = await open();
  fileSystem.replaceFile('/data/bootstrap.checkpoint', await snapshotBytes({ offset: 0, epoch: 0 }, FORMATTED));
  assert.deepEqual((await open({ disk })).log.bootstrapRecords, FORMATTED.records);
  await writeSnapshot(disk, FORMATTED, { offset: 5, epoch: 2 });
  assert.deepEqual((await open({ disk })).log.bootstrapRecords, []);
});

test('after a restart, records beyond the snapshot are durable but not committed', async () => {
  const { log: first, disk } = await open({ epochs: [1, 1] });
  first.append([batchOf(2, 2, { voters: [voter(1)] }), batchOf(3, 2, { voters: [voter(2)] })]);
  await first.close();
  await writeSnapshot(disk, {}, { offset: 2, epoch: 1 });
  const { log } = await open({ disk });
  const epochs = [
    { epoch: 1, startOffset: 0 },
    { epoch: 2, startOffset: 2 },
  ];
  const snapshots = [{ offset: 2, epoch: 1 }];
  assert.deepEqual(log.load().log, { startOffset: 0, endOffset: 4, flushedOffset: 4, epochs, snapshots });
  assert.deepEqual([log.log.highWatermark, log.committed.image.offset, voterIdsOf(log)], [2, 1, [2]]);
  log.committed.commit(3);
  const { type, value } = changeRecord({ voters: [voter(1)] });
  assert.deepEqual(log.quorumRecords(log.load().history), new Map([[type, value]]));
  log.truncate(3);
  assert.deepEqual([log.log.endOffset, voterIdsOf(log), log.committed.commit(9)], [3, [1], undefined]);
});

test('a log that ends before its snapshot is replaced at startup, and one that ends with it is kept', async () => {
  for (const [offset, startOffset] of [
    [2, 0],
    [3, 3],
  ]) {
    const { log: first, disk } = await open({ epochs: [1, 1] });
    await first.close();
    await writeSnapshot(disk, {}, { offset, epoch: 1 });
    const { log } = await open({ disk });
    assert.deepEqual([log.log.startOffset, log.log.endOffset], [startOffset, offset]);
  }
});

test('quorum-state lists the currently configured voters until the log has kraft.version 1', async () => {
  const { log, disk, fileSystem } = await open();
  log.load();
  assert.equal(readQuorumState(LOG_DIRECTORY, fileSystem), undefined);
  log.storeElection(ELECTION);
  const next = await open({ disk, voterIds: [7, 8] });
  const storedVoters = () => readQuorumState(LOG_DIRECTORY, next.fileSystem).voters;
  assert.deepEqual([storedVoters(), next.log.load().election, storedVoters()], [[7], ELECTION, [7, 8]]);
  disk.failBelow('/data', 'EROFS');
  next.log.load();
  disk.heal('/data');
  next.log.append([batchOf(0, 1, { kraftVersion: 1 })]);
  next.log.load();
  assert.deepEqual(storedVoters(), [7, 8]);
  next.log.storeElection(ELECTION);
  assert.equal(storedVoters(), undefined);
});

const permissions = (mayVote: boolean, asksToVote: boolean) => ({ mayVote, asksToVote });
const permissionsOf = (log: RaftLog) => permissions(log.load().mayVote, log.load().asksToVote);

test('voting eligibility is persisted when it changes', async () => {
  const { log, disk, failures } = await open();
  let before = permissions(true, false);
  for (const state of [
    permissions(false, false),
    permissions(false, true),
    permissions(true, true),
    permissions(true, false),
  ]) {
    log.storeVotingEligibility(state, before);
    assert.deepEqual(permissionsOf(log), state);
    before = state;
  }
  disk.failBelow('/data', 'EIO');
  log.storeVotingEligibility(permissions(false, true), permissions(false, true));
  assert.deepEqual(failures, []);
});

test('a request to become a voter is stored later if file descriptors run out, but other write failures are fatal', async () => {
  for (const [code, state, isFatal] of [
    ['EMFILE', permissions(true, true), false],
    ['EMFILE', permissions(false, false), true],
    ['EIO', permissions(true, true), true],
  ] as const) {
    const { log, disk, failures } = await open();
    disk.failBelow('/data', code);
    log.storeVotingEligibility(state, permissions(true, false));
    disk.heal('/data');
    log.storeVotingEligibility(state, state);
    assert.deepEqual([failures.length, permissionsOf(log)], [Number(isFatal), permissions(true, !isFatal)]);
  }
});

test('on a slow disk, messages wait up to 5 s for the latest election state to become durable', async () => {
  const { log, clock, fileSystem, failures } = await open();
  const storeSlowly = () => {
    const { promise: pending, resolve: finish } = Promise.withResolvers<void>();
    fileSystem.pendingChanges = () => pending;
    log.storeElection(ELECTION);
    return finish;
  };
  const isStoredAfter = async (ms: number) => {
    await setImmediate();
    const isStored = track(log.isElectionStored());
    clock.advance(ms);
    await setImmediate();
    return isStored.result;
  };
  const [finishFirst, finishSecond] = [storeSlowly(), storeSlowly()];
  finishFirst();
  assert.deepEqual([await isStoredAfter(4999), await isStoredAfter(5000)], ['pending', false]);
  finishSecond();
  assert.deepEqual([await isStoredAfter(0), failures], [true, []]);
  storeSlowly()();
  fileSystem.pendingChanges = () => assert.fail('the write has failed');
  assert.deepEqual([await isStoredAfter(0), failures.length], [false, 1]);
});

test('a full disk only rejects an append, but an I/O error is fatal', async () => {
  for (const [code, failureCount] of [
    ['ENOSPC', 0],
    ['EIO', 1],
  ] as const) {
    const { log, disk, failures } = await open({ epochs: [1] });
    disk.fault = (operation) => (operation === 'write' ? { code } : undefined);
    assert.throws(() => log.append([batchOf(1, 1, { voters: [voter(1)] })]));
    disk.fault = undefined;
    assert.deepEqual([failures.length, voterIdsOf(log)], [failureCount, [7]]);
    await log.close();
  }
});

test('reads return whole batches or snapshot chunks, and nothing for missing data', async () => {
  const [disk, id] = [newDisk(), { offset: 5, epoch: 2 }];
  await writeSnapshot(disk, {}, id);
  const { log } = await open({ disk, epochs: [2, 2] });
  const none = Buffer.alloc(0);
  const batches = await Promise.all([4, 5, 6, 7].map((offset) => log.read(offset, 1)));
  assert.deepEqual(batches, [none, batchOf(5, 2).bytes, batchOf(6, 2).bytes, none]);
  const content = await snapshotBytes(id);
  const size = content.length;
  for (const position of [3, size - 4, size + 1]) {
    assert.deepEqual(await log.readSnapshot(id, position, 10), {
      bytes: content.subarray(position, position + 10),
      size,
    });
  }
  assert.equal(await log.readSnapshot({ ...id, epoch: 1 }, 0, 10), undefined);
});

test('a fetched snapshot replaces the log, older snapshots, the voters and the image', async () => {
  const [disk, id] = [newDisk(), { offset: 9, epoch: 2 }];
  await writeSnapshot(disk, {}, { offset: 2, epoch: 1 });
  const { log, install, replaced } = await open({ disk, epochs: [2] });
  const bytes = await snapshotBytes(id, { records: [topicRecord('a')], voterIds: [1, 2] });
  for (const abandoned of [Buffer.from('an earlier attempt'), bytes.subarray(0, 50)]) {
    log.receivePart({ id, position: 0, bytes: abandoned, isLast: false }, assert.fail);
  }
  const event = await install(id, bytes.subarray(50), 50);
  const { history, log: summary } = log.load();
  assert.deepEqual([event, voterIdsOf(log), offsetOfVoters(history)], [{ kind: 'loaded', id, history }, [1, 2], 8]);
  assert.deepEqual([summary.startOffset, summary.endOffset, summary.snapshots], [9, 9, [id]]);
  assert.deepEqual([replaced[0].delta.createdTopics[0].name, replaced[0].image], ['a', log.committed.image]);
});

test('a snapshot replaces the log only if the log lacks some of its records', async () => {
  for (const [offset, epoch, isReplaced] of [
    [3, 2, false],
    [1, 1, false],
    [4, 2, true],
    [2, 3, true],
    [2, 1, true],
  ] as const) {
    const { log, install } = await open({ epochs: [1, 2, 2] });
    await install({ offset, epoch }, await snapshotBytes({ offset, epoch }));
    assert.equal(log.log.startOffset, isReplaced ? offset : 0, `offset ${offset}, epoch ${epoch}`);
  }
});

test('a snapshot that arrives twice keeps its file and the records after it', async () => {
  const { log, install } = await open();
  const id = { offset: 4, epoch: 2 };
  await install(id, await snapshotBytes(id));
  log.append([batchOf(4, 2)]);
  const { history } = await install(id, await snapshotBytes(id));
  assert.deepEqual([history, log.log.endOffset, log.snapshots()], [undefined, 5, [id]]);
});

test('a damaged snapshot is reported and changes nothing', async () => {
  const { log, install, warnings } = await open({ epochs: [1] });
  const id = { offset: 4, epoch: 2 };
  assert.deepEqual(await install(id, (await snapshotBytes(id)).subarray(0, -1)), {
    kind: 'loaded',
    id,
    history: undefined,
  });
  assert.deepEqual([log.log.endOffset, log.snapshots(), warnings.length], [1, [], 1]);
});
