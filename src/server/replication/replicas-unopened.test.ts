import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { FIRST_TIMESTAMP } from '../storage/log/log.test-support.ts';
import {
  CONFIG,
  diskWithLogs,
  idOf,
  LATE_OPENING,
  LEADER,
  OTHER_TOPIC_ID,
  run,
  SOLE,
  startReplicas,
  track,
} from './replicas.test-support.ts';
import { MAX_OPEN_WAIT_MS } from './replicas.ts';

/** Restarts a broker whose logs stay unopened. */
async function restart(count = 1) {
  const broker = await startReplicas({ ...LATE_OPENING, disk: await diskWithLogs(count) });
  for (let partition = 0; partition < count; partition++) broker.host(partition);
  return broker;
}

describe('a partition whose log is unopened', () => {
  it('stays unopened through state and config changes while it is idle', async () => {
    const { replicas, logs, clock, events, host, assign } = await restart();
    const unopened = replicas.findUnopened('t', 0)!;
    assert.equal(replicas.findIdleLeader('t', 0), unopened);
    assert.equal(unopened.summary?.endOffset, 2);
    replicas.configure('t', () => ({ ...CONFIG, log: { ...CONFIG.log, retentionMs: 5 } }));
    host(0, { ...SOLE, leader: -1 });
    await run(clock);
    assert.deepEqual([replicas.count, replicas.hasUnopened, events], [1, true, []]);
    assert.equal(logs.unopened(idOf(0))?.config.retentionMs, 5);
    assert.equal(replicas.findIdleLeader('t', 0), undefined);
    assign(1);
    assert.deepEqual([...replicas.unopened()], [unopened]);
    assert.equal(replicas.isUncreated('t', 0), false);
    for (const topic of ['t', 'other']) {
      assert.deepEqual([replicas.findUnopened(topic, 1), replicas.findIdleLeader(topic, 1)], [undefined, undefined]);
    }
  });

  for (const [change, apply] of Object.entries<(broker: Awaited<ReturnType<typeof restart>>) => void>({
    'it gets a second replica': ({ host }) => host(0, LEADER),
    'it recovers from an unclean election': ({ host }) => host(0, { ...SOLE, isRecovering: true }),
    'its topic becomes compacted': ({ replicas }) =>
      replicas.configure('t', () => ({ ...CONFIG, log: { ...CONFIG.log, compactPolicy: true } })),
  })) {
    it(`is opened when ${change}`, async () => {
      const broker = await restart();
      const { replicas, clock, opened } = broker;
      apply(broker);
      assert.equal(replicas.findIdleLeader('t', 0), undefined);
      await run(clock);
      assert.deepEqual([replicas.findOpen('t', 0)?.log.endOffset, replicas.hasUnopened, opened], [2, false, [false]]);
    });
  }

  it('is opened by a request, which succeeds when it is retried', async () => {
    const { replicas, clock, events } = await restart();
    assert.equal(replicas.find('t', 0), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await run(clock);
    assert.deepEqual([replicas.findOpen('t', 0)?.isLeader, events], [true, ['changed 0']]);
    assert.equal(replicas.logOpened(idOf(0)), false);
  });

  it('notifies listeners with its startup config first, and then with the updated config', async () => {
    const { replicas, clock, host } = await restart();
    const seen: number[] = [];
    replicas.addListener({ onPartitionChanged: ({ commits }) => seen.push(commits.minInSyncReplicas) });
    replicas.configure('t', () => ({ ...CONFIG, minInSyncReplicas: 2 }));
    host(0, LEADER);
    await run(clock);
    assert.deepEqual(seen, [1, 2]);
  });

  it('is not served if its log opens during shutdown', async () => {
    const { replicas, clock, opened } = await restart();
    replicas.find('t', 0);
    replicas.stop();
    await run(clock);
    assert.deepEqual([replicas.findOpen('t', 0), opened], [undefined, [false]]);
  });

  it('is replaced by a partition of another topic with the same name', async () => {
    const { replicas, clock } = await restart();
    replicas.host(idOf(0, OTHER_TOPIC_ID), SOLE, CONFIG, { isNew: false });
    await run(clock);
    const { topicId, log } = replicas.findOpen('t', 0)!;
    assert.deepEqual([topicId, log.endOffset], [OTHER_TOPIC_ID, 0]);
  });

  it('gets a new log with the latest config if it is assigned again before its old log is deleted', async () => {
    const { replicas, logs, clock, events, opened, create } = await restart();
    logs.unopened(idOf(0))!.summary = undefined;
    replicas.removePartition(idOf(0));
    assert.equal(replicas.hasUnopened, false);
    create(0);
    assert.equal(replicas.findUnopened('t', 0)?.isIdle, false);
    replicas.configure('t', () => ({ ...CONFIG, minInSyncReplicas: 2 }));
    await run(clock);
    const { log, commits } = replicas.findOpen('t', 0)!;
    assert.deepEqual([log.endOffset, commits.minInSyncReplicas, events, opened], [0, 2, ['changed 0'], [true]]);
  });

  it('goes offline if its log cannot be loaded', async () => {
    const { replicas, disk, clock, opened, logged } = await restart();
    disk.failBelow('/data/t-0', 'EACCES');
    replicas.find('t', 0);
    await run(clock);
    assert.deepEqual([replicas.find('t', 0), opened], [ErrorCode.KAFKA_STORAGE_ERROR, [false]]);
    assert.equal(logged(/^Partition is offline/).length, 1);
  });
});

describe('a request for unopened logs', () => {
  it('waits until the requested logs are opened or created', async () => {
    const { replicas, clock, assign } = await restart(3);
    const open = () => Array.from(replicas.partitions(), ({ partition }) => partition).sort();
    assert.equal(replicas.untilOpen([idOf(9)]), undefined);
    assert.deepEqual((await Promise.all([replicas.untilOpen([idOf(0)])?.then(open), run(clock)]))[0], [0]);
    for (const partition of [3, 4]) assign(partition);
    const opening = replicas.untilOpen([idOf(1), idOf(3), idOf(4)])?.then(open);
    assert.deepEqual((await Promise.all([opening, run(clock)]))[0], [0, 1, 3, 4]);
  });

  it('stops waiting if the disk hangs', async (test) => {
    const { replicas, logs, clock } = await restart();
    logs.unopened(idOf(0))!.summary = undefined;
    for (const method of ['openLate', 'checkUnopened', 'peek'] as const)
      test.mock.method(logs, method, () => new Promise(() => undefined));
    const ids = [idOf(0)];
    const waits = [replicas.untilOpen(ids), replicas.untilChecked(ids), replicas.untilNewestKnown(ids)].map(track);
    await run(clock, MAX_OPEN_WAIT_MS - 1);
    assert.ok(waits.every(({ isDone }) => !isDone));
    await run(clock, 1);
    assert.ok(waits.every(({ isDone }) => isDone));
  });

  it('gets their offsets without opening them', async () => {
    const { replicas, logs, clock } = await restart();
    const ids = [idOf(0), idOf(9)];
    logs.unopened(idOf(0))!.summary = undefined;
    assert.equal(replicas.findIdleLeader('t', 0), undefined);
    await Promise.all([replicas.untilChecked(ids), run(clock)]);
    assert.equal(replicas.findIdleLeader('t', 0)?.summary?.endOffset, 2);
    assert.equal(replicas.untilChecked(ids), undefined);
  });

  it('finds the record with the largest timestamp without opening them', async () => {
    const { replicas, clock } = await restart();
    assert.equal(replicas.untilNewestKnown([idOf(9)]), undefined);
    await Promise.all([replicas.untilNewestKnown([idOf(0), idOf(9)]), run(clock)]);
    assert.deepEqual(replicas.findUnopened('t', 0)?.newest, { offset: 0, timestamp: FIRST_TIMESTAMP, leaderEpoch: 3 });
  });
});
