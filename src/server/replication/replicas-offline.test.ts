import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { buildRecords } from '../storage/log/log.test-support.ts';
import {
  CONFIG,
  diskWithLogs,
  FOLLOWER,
  idOf,
  LEADER,
  OTHER_TOPIC_ID,
  SOLE,
  startReplicas,
} from './replicas.test-support.ts';

const OFFLINE = ErrorCode.KAFKA_STORAGE_ERROR;

describe('a log that cannot be created', () => {
  async function startWithFullDisk() {
    const broker = await startReplicas();
    broker.disk.fault = (operation) => (operation === 'create' ? { code: 'ENOSPC' } : undefined);
    return broker;
  }

  it('is offline until a retry succeeds, and then has the latest config', async () => {
    const { replicas, disk, logged, create, host } = await startWithFullDisk();
    create(0);
    host(1);
    assert.deepEqual([replicas.find('t', 0), replicas.find('t', 1)], [OFFLINE, OFFLINE]);
    assert.deepEqual([replicas.count, replicas.hasUnopened], [2, false]);
    assert.match(String(logged(/Partition is offline/)[0]?.['reason']), /t-0 cannot be created/);
    assert.equal(replicas.retryOffline(), false);
    replicas.configure('t', () => ({ ...CONFIG, minInSyncReplicas: 2 }));
    disk.fault = undefined;
    assert.equal(replicas.retryOffline(), true);
    assert.deepEqual(
      Array.from(replicas.partitions(), ({ commits }) => commits.minInSyncReplicas),
      [2, 2],
    );
    assert.equal(replicas.retryOffline(), false);
  });

  it('is not retried after its partition is removed', async () => {
    const { replicas, disk, create } = await startWithFullDisk();
    create(0);
    replicas.removePartition(idOf(0));
    disk.fault = undefined;
    assert.deepEqual([replicas.retryOffline(), replicas.hasUnopened], [false, false]);
  });

  it('still counts as new after a change of its state, so it is not reported as missing', async () => {
    const { replicas, disk, logged, create, host, updateLogs } = await startWithFullDisk();
    for (const partition of [0, 1]) create(partition);
    disk.fault = undefined;
    host(0);
    replicas.host(idOf(1, OTHER_TOPIC_ID), SOLE, CONFIG, { isNew: false });
    updateLogs();
    replicas.logMissing();
    assert.deepEqual(logged(/were recreated/)[0]?.['partitions'], ['t-1']);
    assert.equal([...replicas.partitions()].length, 2);
  });

  it('is offline after an I/O error, but a programming error is rethrown', async (test) => {
    const { replicas, logs, host } = await startReplicas();
    let error: Error = Object.assign(new Error('I/O error'), { code: 'EIO', errno: -5, syscall: 'open' });
    test.mock.method(logs, 'getOrCreate', () => {
      throw error;
    });
    host(0);
    assert.equal(replicas.find('t', 0), OFFLINE);
    error = new TypeError('a bug');
    assert.throws(() => host(1), error);
  });
});

describe('an offline log directory', () => {
  it('keeps a known partition offline, because its log may be there, but not a new one', async () => {
    const { disk } = await startReplicas();
    disk.failBelow('/broken', 'EIO');
    const { replicas, create, host, assign } = await startReplicas({ disk, directories: ['/data', '/broken'] });
    host(0);
    host(0, LEADER);
    assert.deepEqual([replicas.retryOffline(), replicas.find('t', 0)], [false, OFFLINE]);
    assign(1);
    assert.notEqual(replicas.find('t', 1), OFFLINE);
    disk.fault = (operation) => (operation === 'create' ? { code: 'ENOSPC' } : undefined);
    assert.equal(create(2), undefined);
    disk.fault = undefined;
    assert.equal(replicas.retryOffline(), true);
    assert.ok(replicas.findOpen('t', 2));
  });

  it('takes only its own partitions offline when it fails', async () => {
    const { replicas, disk, followed, events, create, host } = await startReplicas({
      directories: ['/a', '/b'],
      canFailAlone: () => false,
    });
    const [leader, healthy, follower] = [create(0), create(1, FOLLOWER), create(2, FOLLOWER)];
    disk.failBelow('/a', 'EIO');
    leader.append(buildRecords({ values: ['a'] }), { origin: 'client' }, 1);
    leader.log.writes.writeNow();
    replicas.directoryFailed();
    assert.deepEqual(events.slice(3), ['removed 0', 'removed 2']);
    assert.deepEqual([leader.isLeader, replicas.find('t', 0), replicas.find('t', 2)], [false, OFFLINE, OFFLINE]);
    assert.equal(replicas.find('t', 1), healthy);
    assert.deepEqual([followed.has(healthy), followed.has(follower)], [true, false]);
    host(2, { ...FOLLOWER, partitionEpoch: 9 });
    assert.equal(followed.has(follower), false);
  });
});

describe('a missing log directory', () => {
  it('keeps its partitions offline without empty logs, unless their logs are in another directory', async () => {
    const { replicas, logs, logged, host } = await startReplicas({ disk: await diskWithLogs(1) });
    for (let partition = 0; partition <= 25; partition++)
      replicas.host(idOf(partition), { ...LEADER, leader: -1 }, CONFIG, { isNew: false, isInMissingDirectory: true });
    assert.ok(replicas.findOpen('t', 0));
    assert.deepEqual([replicas.retryOffline(), replicas.find('t', 1), logs.get(idOf(1))], [false, OFFLINE, undefined]);
    replicas.logMissing();
    replicas.logMissing();
    const names = Array.from({ length: 20 }, (_, index) => `t-${index + 1}`);
    assert.deepEqual(
      logged(/missing/i).map(({ level, count, partitions }) => [level, count, partitions]),
      [['error', 25, names]],
    );
    host(1, FOLLOWER);
    assert.ok(replicas.findOpen('t', 1), 'with a leader, the replica can be copied again');
  });
});

describe('a log that had records and is missing', () => {
  it('is recreated only on a follower or a sole replica', async () => {
    const cases = [
      [LEADER, true],
      [{ ...LEADER, leader: -1 }, true],
      [FOLLOWER, false],
      [{ ...FOLLOWER, leader: 0, replicas: [0, 1] }, false],
      [SOLE, false],
    ] as const;
    const { replicas, host } = await startReplicas({ disk: await diskWithLogs(6, { lost: [0, 1, 2, 3, 4] }) });
    for (const [partition, [state, isLost]] of cases.entries()) {
      host(partition, state);
      assert.equal(replicas.hasLost(idOf(partition)), isLost, `partition ${partition}`);
      assert.equal(replicas.find('t', partition) === OFFLINE, isLost, `partition ${partition}`);
    }
    host(5, LEADER);
    host(6, LEADER);
    assert.ok(replicas.findOpen('t', 5), 'its log is there');
    assert.ok(replicas.findOpen('t', 6), 'it never had records');
  });

  it('is reported once, and stays offline until another replica leads', async () => {
    const { replicas, logged, host, create } = await startReplicas({ disk: await diskWithLogs(2, { lost: [0, 1] }) });
    host(0, LEADER);
    host(0, { ...LEADER, leader: -1 });
    assert.deepEqual([replicas.retryOffline(), replicas.find('t', 0)], [false, OFFLINE]);
    assert.ok(create(1, LEADER).isLeader, 'a new partition has nothing to lose');
    assert.deepEqual(
      logged(/its log is missing/).map(({ topic, partition }) => [topic, partition]),
      [['t', 0]],
    );
    host(0, FOLLOWER);
    assert.deepEqual([replicas.hasLost(idOf(0)), replicas.findOpen('t', 0)?.log.endOffset], [false, 0]);
  });
});

it('a log that cannot be read is reported neither as missing nor as recreated', async () => {
  const disk = await diskWithLogs(2);
  disk.fault = (_, path) => (path.startsWith('/data/t-') ? { code: 'EACCES' } : undefined);
  const { replicas, logged, host } = await startReplicas({ disk });
  host(0, LEADER);
  host(1, SOLE);
  replicas.logMissing();
  assert.deepEqual([replicas.find('t', 0), replicas.find('t', 1), logged(/missing/i)], [OFFLINE, OFFLINE, []]);
});

it('a single warning lists the first 20 in-sync replicas whose missing logs were recreated', async () => {
  const { replicas, logged, host } = await startReplicas({ disk: await diskWithLogs(1) });
  host(0);
  host(1, { ...FOLLOWER, inSyncReplicas: [2] });
  for (let partition = 2; partition < 23; partition++) host(partition, FOLLOWER);
  replicas.logMissing();
  replicas.logMissing();
  const names = Array.from({ length: 20 }, (_, index) => `t-${index + 2}`);
  assert.deepEqual(
    logged(/missing/i).map(({ level, count, partitions }) => [level, count, partitions]),
    [['warn', 21, names]],
  );
});
