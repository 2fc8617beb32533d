import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { newLog, testDependencies } from '../storage/log/log.test-support.ts';
import type { Partition } from './partition.ts';
import {
  append,
  CONFIG,
  diskWithLogs,
  FOLLOWER,
  idOf,
  LEADER,
  OTHER_TOPIC_ID,
  run,
  SOLE,
  startReplicas,
  TOPIC_ID,
} from './replicas.test-support.ts';

describe('a newly assigned partition', () => {
  it('has its log created with the latest state and config by the next log update', async () => {
    const { replicas, logs, events, assign, host, updateLogs } = await startReplicas();
    assert.equal(replicas.hasUnopened, false);
    assign(0);
    host(0, FOLLOWER);
    replicas.configure('t', () => ({ ...CONFIG, minInSyncReplicas: 2 }));
    assert.deepEqual([replicas.count, replicas.hasUnopened, replicas.isUncreated('t', 0)], [1, true, true]);
    assert.deepEqual([replicas.findOpen('t', 0), logs.get(idOf(0)), events], [undefined, undefined, []]);
    updateLogs();
    const { state, commits } = replicas.findOpen('t', 0)!;
    assert.deepEqual([state, commits.minInSyncReplicas, events], [FOLLOWER, 2, ['changed 0']]);
    assert.deepEqual([replicas.count, replicas.hasUnopened, replicas.isUncreated('t', 0)], [1, false, false]);
  });

  it('has its log created on demand, and only once, if a request needs it', async () => {
    const { replicas, logged, assign, updateLogs } = await startReplicas();
    for (const partition of [0, 1]) assign(partition);
    const found = replicas.find('t', 0);
    assert.deepEqual(
      [0, 1, 2].map((partition) => replicas.isUncreated('t', partition)),
      [false, true, false],
    );
    assert.equal(replicas.isUncreated('other', 0), false);
    updateLogs();
    assert.equal(replicas.findOpen('t', 0), found);
    replicas.logMissing();
    assert.deepEqual(logged(/missing/i), []);
  });

  it('delays a request only if that request needs several logs to be created', async () => {
    const { replicas, clock, assign } = await startReplicas();
    for (const partition of [0, 1, 2, 3]) assign(partition);
    const open = () => Array.from(replicas.partitions(), ({ partition }) => partition);
    assert.equal(replicas.untilOpen([idOf(0), idOf(9)]), undefined);
    assert.deepEqual(open(), [0]);
    const creating = replicas.untilOpen([idOf(0), idOf(1), idOf(2)]);
    assert.ok(creating);
    await Promise.all([creating, run(clock)]);
    assert.deepEqual(open(), [0, 1, 2]);
    assert.equal(replicas.untilOpen([idOf(0), idOf(1)]), undefined);
  });

  it('has no log created once the broker is stopping', async () => {
    const { replicas, logs, assign, updateLogs } = await startReplicas();
    assign(0);
    replicas.stop();
    updateLogs();
    assert.equal(replicas.untilOpen([idOf(0)]), undefined);
    assert.equal(logs.get(idOf(0)), undefined);
  });

  it('has no log created if it is removed first', async () => {
    const { replicas, events, assign, updateLogs } = await startReplicas();
    assign(0);
    replicas.removePartition(idOf(0));
    updateLogs();
    assert.deepEqual([replicas.count, replicas.hasUnopened, [...replicas.partitions()], events], [0, false, [], []]);
  });
});

describe('finding a partition', () => {
  it('distinguishes a partition on another broker from an unknown one', async () => {
    const { replicas, create } = await startReplicas();
    const partition = create(0);
    assert.equal(replicas.findById(TOPIC_ID, 0), partition);
    assert.equal(replicas.find('t', 1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(replicas.findById(TOPIC_ID, 1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(replicas.find('other', 0), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.equal(replicas.findById(OTHER_TOPIC_ID, 0), ErrorCode.UNKNOWN_TOPIC_ID);
    assert.equal(replicas.findOpen('other', 0), undefined);
  });

  for (const earlier of ['create', 'assign'] as const) {
    it(`does not confuse two topics with the same name (${earlier})`, async () => {
      const broker = await startReplicas();
      const { replicas } = broker;
      broker[earlier](0);
      replicas.host(idOf(0, OTHER_TOPIC_ID), SOLE, CONFIG, { isNew: true });
      assert.equal(replicas.findById(TOPIC_ID, 0), ErrorCode.INCONSISTENT_TOPIC_ID);
      assert.deepEqual(
        [replicas.count, Array.from(replicas.partitions(), ({ log }) => log.topicId)],
        [1, [OTHER_TOPIC_ID]],
      );
      assert.deepEqual(broker.events, earlier === 'create' ? ['changed 0', 'removed 0', 'changed 0'] : ['changed 0']);
    });
  }
});

describe('a hosted partition', () => {
  it('is fetched only while this broker follows it, and listeners are notified of each change', async () => {
    const { replicas, followed, events, create, host } = await startReplicas();
    const partition = create(0, LEADER);
    assert.deepEqual([partition.role, followed.size], ['leader', 0]);
    host(0, FOLLOWER);
    assert.deepEqual([partition.role, followed.has(partition)], ['follower', true]);
    host(0, { ...LEADER, leaderEpoch: 5, partitionEpoch: 9 });
    assert.deepEqual([partition.role, followed.size], ['leader', 0]);
    assert.deepEqual([replicas.count, events], [1, ['changed 0', 'changed 0', 'changed 0']]);
  });

  it('applies a new config of its topic', async () => {
    const { replicas, events, create } = await startReplicas();
    const partition = create(0, LEADER);
    events.length = 0;
    partition.reader.onNextChange(() => events.push('woken'));
    const config = { ...CONFIG, minInSyncReplicas: 2, log: { ...CONFIG.log, retentionMs: 5 } };
    replicas.configure('other', () => config);
    assert.deepEqual(events, []);
    replicas.configure('t', () => config);
    assert.deepEqual([partition.commits.minInSyncReplicas, partition.log.config.retentionMs], [2, 5]);
    assert.deepEqual(events, ['woken', 'changed 0']);
  });

  it("is throttled if it is in its topic's throttled replicas, and the balancer's throttle takes precedence", async () => {
    const { replicas, create } = await startReplicas(
      {},
      {
        throttle: { leader: 'leader rate', follower: 'follower rate' },
        balancerThrottle: ({ partition }: Partition) => (partition === 2 ? 'move rate' : undefined),
      },
    );
    const config = { ...CONFIG, throttledLeaders: ['0:1', '1:2'], throttledFollowers: ['1:1', '2:1'] };
    const partitions = [0, 1, 2].map((partition) => create(partition, LEADER, config));
    const throttles = () => partitions.map(({ throttle }) => `${throttle.leader}, ${throttle.follower}`);
    assert.deepEqual(throttles(), ['leader rate, undefined', 'undefined, follower rate', 'undefined, move rate']);
    replicas.configure('t', () => CONFIG);
    assert.deepEqual(throttles(), ['undefined, undefined', 'undefined, undefined', 'undefined, move rate']);
  });

  it('checks its log end before it leads, unless it is new or its topic prefers availability', async () => {
    const endChecks = { isNeeded: () => true, begin: () => undefined };
    const { replicas, followed, create, host } = await startReplicas({}, { endChecks });
    host(0, LEADER);
    host(1, LEADER, { ...CONFIG, prefersAvailability: true });
    create(2, LEADER);
    assert.deepEqual(
      Array.from(replicas.partitions(), ({ role }) => role),
      ['checking', 'leader', 'leader'],
    );
    assert.equal(followed.size, 0);
  });

  it('resumes at the checkpointed high watermark, and with the current config', async () => {
    const { replicas, logs, host } = await startReplicas({ disk: await diskWithLogs(1) });
    const log = logs.get(idOf(0))!;
    assert.equal(replicas.highWatermarkOf(log), 2, 'the checkpoint keeps the entry of a log that is not hosted yet');
    host(0, { ...LEADER, inSyncReplicas: [1] }, { ...CONFIG, log: { ...CONFIG.log, retentionMs: 5 } });
    await append(replicas.findOpen('t', 0)!, 'c');
    assert.deepEqual([replicas.highWatermarkOf(log), log.config.retentionMs], [3, 5]);
    assert.equal(replicas.highWatermarkOf({ ...idOf(0), highWatermark: 9 } as never), 2, 'another log of that name');
  });

  it('serves the committed records of the previous run before its leader responds', async () => {
    const { replicas, host } = await startReplicas({ disk: await diskWithLogs(1) });
    host(0, FOLLOWER);
    assert.equal(replicas.findOpen('t', 0)!.highWatermark, 2);
  });

  it('switches to the copy of its log after a move to another directory', async () => {
    const { replicas, logs, clock, events, create, assign } = await startReplicas();
    const moved = newLog('/moved', {}, testDependencies({ fileSystem: logs.fileSystem, clock }));
    replicas.logMoved(moved);
    assign(0);
    replicas.logMoved(moved);
    const partition = create(0);
    replicas.logMoved(moved);
    assert.equal(partition.log, moved);
    assert.deepEqual(events, ['changed 0', 'changed 0']);
  });

  it('redirects waiting producers to the next leader at shutdown', async () => {
    const { replicas, create } = await startReplicas();
    const outcomes: ErrorCode[] = [];
    create(0, LEADER).commits.awaitCommit({ requiredOffset: 1, settle: (errorCode) => outcomes.push(errorCode) });
    replicas.failWaits();
    assert.deepEqual(outcomes, [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  });
});

describe('the periodic check of followers', () => {
  it('keeps watching a follower that is behind until it leaves the ISR', async () => {
    const { replicas, clock, proposals, create } = await startReplicas();
    await append(create(0, LEADER), 'a');
    replicas.checkFollowers({ wasStalled: false });
    assert.equal(proposals.length, 0);
    clock.advance(30_001);
    replicas.checkFollowers({ wasStalled: false });
    assert.deepEqual(
      proposals.map(({ members }) => members.map(({ brokerId }) => brokerId)),
      [[1]],
    );
  });

  it('skips removed partitions, and idle ones until a directory stalls', async (test) => {
    const { replicas, logs, create } = await startReplicas();
    const [idle, removed] = [0, 1].map((index) => test.mock.method(create(index).commits, 'checkFollowers').mock);
    const check = () => {
      replicas.checkFollowers({ wasStalled: false });
      return [idle!.callCount(), removed!.callCount()];
    };
    replicas.removePartition(idOf(1));
    assert.deepEqual(check(), [1, 0]);
    assert.deepEqual(check(), [1, 0]);
    Object.defineProperty(logs, 'hasStalledDirectory', { value: true });
    assert.deepEqual(check(), [2, 0]);
  });
});

describe('removing partitions', () => {
  it('stops serving and fetching immediately, and deletes the log when the logs are updated', async () => {
    const { replicas, logs, followed, events, create, updateLogs } = await startReplicas();
    const [removed, kept] = [create(0, FOLLOWER), create(1)];
    for (const id of [idOf(0), idOf(0), { topic: 'other', partition: 0 }]) replicas.removePartition(id);
    assert.equal(removed.checkLeaderEpoch(-1, { allowsFollowers: true }), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.deepEqual([replicas.count, followed.size, events.slice(2)], [1, 0, ['removed 0']]);
    assert.deepEqual([...replicas.partitions()], [kept]);
    assert.equal(replicas.find('t', 1), kept);
    assert.ok(logs.get(idOf(0)));
    updateLogs();
    assert.equal(logs.get(idOf(0)), undefined);
  });

  it('creates an empty log for a re-added replica, which the pending deletion does not remove', async () => {
    const { replicas, logs, create, assign, updateLogs } = await startReplicas();
    await append(create(0), 'a');
    replicas.removePartition(idOf(0));
    assign(0);
    const { log } = replicas.find('t', 0) as Partition;
    updateLogs();
    assert.equal(logs.get(idOf(0)), log);
    assert.equal(log.endOffset, 0);
  });

  it('clears the metrics of a deleted topic', async () => {
    const { replicas, create } = await startReplicas();
    await append(create(0), 'a', 'b');
    replicas.deleteTopic('other');
    assert.equal(replicas.statistics.topics.get('t')?.recordsIn, 2);
    replicas.deleteTopic('t');
    assert.deepEqual([replicas.count, replicas.statistics.topics.size], [0, 0]);
  });

  it('removes a large topic in steps of 100 partitions', async () => {
    const { replicas, assign } = await startReplicas();
    for (let partition = 0; partition < 250; partition++) assign(partition);
    const remaining = Array.from(replicas.removeInSteps([{ name: 'other' }, { name: 't' }]), () => replicas.count);
    assert.deepEqual([...remaining, replicas.count], [150, 50, 0]);
  });

  it('discards a log whether or not it is hosted, but not that of another topic', async () => {
    const { replicas, logged, host } = await startReplicas({ disk: await diskWithLogs(3) });
    for (const partition of [0, 2]) host(partition, FOLLOWER);
    for (const id of [idOf(0), idOf(1), idOf(2, OTHER_TOPIC_ID), idOf(3)]) replicas.discardLog(id);
    const ends = [0, 1, 2].map((partition) => {
      host(partition, FOLLOWER);
      return replicas.findOpen('t', partition)!.log.endOffset;
    });
    assert.deepEqual(ends, [0, 0, 2]);
    assert.deepEqual(
      logged(/outdated/).map(({ partition }) => partition),
      [0, 1],
    );
  });
});
