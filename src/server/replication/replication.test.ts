import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { reaches } from '../../common/base/marks.test-support.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { emptyImage } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { buildRecords } from '../storage/log/log.test-support.ts';
import { MAX_FETCH_WAIT_MS } from './leader/end-checks.ts';
import { brokerRecord, configRecord, partitionRecord, TOPIC_RECORD } from './metadata-records.test-support.ts';
import {
  append,
  diskWithLogs,
  idOf,
  LATE_OPENING,
  type LogsOptions,
  openLogs,
  run,
  TOPIC_ID,
  track,
} from './replicas.test-support.ts';
import { Replication } from './replication.ts';
import type { ReplicationThrottle } from './throttle.ts';

type Settings = Record<string, number>;

const CHECK_MS = 500;

function configOf(settings: Settings) {
  return loadBrokerConfig({
    overrides: Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, `${value}`])),
  });
}

/** Starts broker 1 with the topic `t`. Neither the controller nor broker 2 ever responds. */
async function start(records: MetadataRecord[], settings: Settings = {}, options: LogsOptions = {}) {
  const storage = await openLogs(options);
  const { clock, logger, logs } = storage;
  let { image } = applyRecords(emptyImage('c'), [brokerRecord(1), brokerRecord(2), TOPIC_RECORD, ...records], 100, 0);
  let config = configOf(settings);
  const seen = {
    alterations: [] as { isUnreachable?: boolean; topics: { partitions: Record<string, object[]>[] }[] }[],
    fetches: [] as [request: Record<string, unknown>, options: Record<string, unknown>][],
    connections: 0,
    announcements: 0,
    /** This broker's event loop was blocked for so long. */
    stallMs: 0,
  };
  const never = () => new Promise(() => undefined);
  const openChannel = async () => {
    seen.connections++;
    const request = (_api: unknown, ...sent: (typeof seen.fetches)[number]) => seen.fetches.push(sent) && never();
    return { request, versions: () => undefined, close: async () => void seen.connections-- };
  };
  const replication = new Replication({ brokerId: 1 }, {
    logs,
    logger,
    openChannel,
    clock: {
      monotonicMs: () => clock.monotonicMs() + seen.stallMs,
      after: clock.after.bind(clock),
      afterTurn: clock.afterTurn.bind(clock),
    },
    config: () => config,
    image: () => image,
    brokerEpoch: () => 10,
    controllerContact: () => ({ epoch: 1, silentMs: 0 }),
    alterPartition: (request: never) => seen.alterations.push(request) && never(),
    balancerThrottle: (create: (rate: () => number) => ReplicationThrottle) => {
      const throttle = create(() => 300);
      return ({ partition }: { partition: number }) => (partition === 1 ? throttle : undefined);
    },
  } as never);
  replication.hostAll(image);
  replication.start(() => seen.announcements++);
  return {
    ...storage,
    replication,
    seen,
    reconfigure: (changes: Settings) => (config = configOf({ ...settings, ...changes })),
    partition: (index = 0) => replication.replicas.findOpen('t', index)!,
    proposedIsrs: () => seen.alterations.flatMap(({ topics }) => topics[0]?.partitions[0]?.newIsrWithEpochs ?? []),
    apply(...changes: MetadataRecord[]): void {
      const applied = applyRecords(image, changes, image.offset + changes.length, 0);
      image = applied.image;
      replication.follow(applied.delta, image);
    },
  };
}

const SELF = { brokerId: 1, brokerEpoch: 10 };

describe('a follower that does not fetch', () => {
  it('is checked at least twice per replica.lag.time.max.ms, and its removal and return are counted', async () => {
    const broker = await start([partitionRecord(0, [1, 2])], {
      'replica.lag.time.max.ms': 200,
      'replica.fetch.wait.max.ms': 100,
    });
    const { replication, clock, partition, proposedIsrs, apply, logged } = broker;
    const counts = () => [replication.replicas.statistics.isrShrinks, replication.replicas.statistics.isrExpands];
    await run(clock, 299);
    assert.deepEqual(proposedIsrs(), []);
    await run(clock, 1);
    assert.deepEqual(proposedIsrs(), [SELF]);
    apply(partitionRecord(0, [1, 2], { isr: [1], partitionEpoch: 8 }));
    assert.deepEqual(counts(), [1, 0]);
    partition().commits.recordFetch({ offset: 0, logStartOffset: 0 } as never, { brokerId: 2, brokerEpoch: 20 });
    apply(partitionRecord(0, [1, 2], { partitionEpoch: 9 }));
    assert.deepEqual(counts(), [1, 1]);
    replication.stop();
    assert.equal(logged(/Expanded ISR/).length, 1, 'shutdown writes the delayed log messages');
  });

  for (const [condition, silenceMs, stallMs, leaves] of [
    ['after sluice.replica.silence.max.ms', 100, 249, true],
    ['if that limit is 0', 0, 0, false],
    ['if this broker has stalled', 100, 250, false],
  ] as const) {
    it(`${leaves ? 'leaves' : 'stays in'} the ISR ${condition}`, async () => {
      const broker = await start([partitionRecord(0, [1, 2])], { 'sluice.replica.silence.max.ms': silenceMs });
      await append(broker.partition(), 'a');
      broker.seen.stallMs = stallMs;
      await run(broker.clock, CHECK_MS);
      assert.deepEqual(broker.proposedIsrs(), leaves ? [SELF] : []);
    });
  }

  it('becomes leader if it stays unfenced, and the controller is told that this broker is unreachable', async () => {
    const broker = await start([], { 'broker.session.timeout.ms': 400, 'sluice.replica.silence.max.ms': 0 });
    const { clock, seen, apply } = broker;
    // However short the session timeout is, the leader waits 3 s plus one fetch wait.
    await run(clock, CHECK_MS);
    apply(partitionRecord(0, [1, 2]));
    await run(clock, 8 * CHECK_MS);
    apply(brokerRecord(2, 21));
    await run(clock, 8 * CHECK_MS);
    seen.stallMs = 1000;
    await run(clock, 8 * CHECK_MS);
    assert.deepEqual(seen.alterations, [], 'a restart of the follower and a stall each reset the time');
    await run(clock, CHECK_MS);
    assert.deepEqual(seen.alterations[0], { ...SELF, topics: [], isUnreachable: true });
    const { newIsrWithEpochs, successors } = seen.alterations[1]!.topics[0]!.partitions[0]!;
    assert.deepEqual([newIsrWithEpochs, successors], [[], [{ brokerId: 2, brokerEpoch: -1 }]]);
  });
});

describe('a partition that becomes available without a metadata change is announced', () => {
  it('when its log is created by a retry, which happens every ten seconds', async () => {
    const { clock, disk, seen, apply, partition } = await start([]);
    await run(clock, 10_000);
    disk.fault = (operation) => (operation === 'create' ? { code: 'ENOSPC' } : undefined);
    apply(partitionRecord(0, [1]));
    disk.fault = undefined;
    await run(clock, 10_000 - CHECK_MS);
    assert.deepEqual([seen.announcements, partition()], [0, undefined]);
    await reaches('log is created late', () => run(clock, CHECK_MS));
    assert.deepEqual([seen.announcements, partition().isLeader], [1, true]);
  });

  it('when the logs of a large metadata change have been created', async () => {
    const { clock, seen, apply } = await start([]);
    const moves = Array.from({ length: 65 }, (_, partition) => partitionRecord(partition, [1]));
    apply(...moves);
    apply(newRecord('removeTopic', { topicId: TOPIC_ID }));
    assert.equal(seen.announcements, 0);
    await run(clock);
    assert.equal(seen.announcements, 1);
  });

  it('when it becomes leader after its log end check, which a clean shutdown makes unnecessary', async () => {
    const records = [partitionRecord(0, [1, 2], { isr: [1] })];
    const { replication, clock, seen, partition } = await start(records);
    const roles = [partition().role];
    replication.replicas.addListener({ onPartitionChanged: ({ role }) => roles.push(role) });
    await run(clock, MAX_FETCH_WAIT_MS);
    assert.deepEqual([roles, seen.announcements], [['checking', 'leader'], 1]);
    assert.equal((await start(records, {}, { disk: await diskWithLogs(1) })).partition().role, 'leader');
  });

  it('when a new log replaces an unopened one, but not when one is merely opened', async () => {
    const records = [partitionRecord(0, [1]), partitionRecord(1, [1])];
    const broker = await start(records, {}, { ...LATE_OPENING, disk: await diskWithLogs(2) });
    const { clock, logs, seen, apply, partition } = broker;
    await Promise.all([logs.openLate([idOf(0)]), run(clock)]);
    assert.deepEqual([partition(0).log.endOffset, seen.announcements], [2, 0]);
    logs.unopened(idOf(1))!.summary = undefined;
    apply(partitionRecord(1, [2]));
    apply(partitionRecord(1, [1]));
    await run(clock);
    assert.deepEqual([partition(1).log.endOffset, seen.announcements], [0, 1]);
  });
});

it('fetchers use the broker config, and are reassigned when num.replica.fetchers changes', async () => {
  const settings = { 'replica.socket.timeout.ms': 7000, 'broker.session.timeout.ms': 4000 };
  const { replication, clock, seen, apply, reconfigure } = await start(
    [0, 1].map((each) => partitionRecord(each, [2, 1])),
    settings,
  );
  await run(clock);
  const [request, options] = seen.fetches[0]!;
  assert.deepEqual([request['maxBytes'], options['timeoutMs'], options['silenceMs']], [10 * 2 ** 20, 7000, 2500]);
  for (const count of [2, 1]) {
    reconfigure({ 'num.replica.fetchers': count });
    apply(newRecord('noOp', {}));
    await run(clock);
    assert.equal(seen.connections, count);
  }
  replication.stop();
  assert.equal(seen.connections, 0);
});

it('each throttle has its own rate, measured over the quota windows', async () => {
  const throttled = ['leader', 'follower'].map((side) => configRecord(`${side}.replication.throttled.replicas`, '*'));
  const { clock, partition } = await start([partitionRecord(0, [1]), partitionRecord(1, [1]), ...throttled], {
    'leader.replication.throttled.rate': 100,
    'follower.replication.throttled.rate': 200,
    'replication.quota.window.num': 2,
    'replication.quota.window.size.seconds': 2,
  });
  const throttles = [partition(0).throttle.leader!, partition(0).throttle.follower!, partition(1).throttle.follower!];
  const exceededAfter = (bytes: number): number => {
    for (const throttle of throttles) throttle.record(bytes);
    return throttles.filter((throttle) => throttle.isExceeded()).length;
  };
  assert.deepEqual([200, 200, 200, 10_000].map(exceededAfter), [0, 1, 2, 3]);
  await run(clock, 4000);
  assert.equal(exceededAfter(0), 0);
});

it('idle partitions are woken by a broker change, but not by other metadata', async () => {
  const { apply, partition } = await start([partitionRecord(0, [1])]);
  let isWoken = false;
  partition().reader.onNextChange(() => (isWoken = true));
  apply(newRecord('noOp', {}));
  assert.equal(isWoken, false);
  apply(brokerRecord(2, 21));
  assert.equal(isWoken, true);
});

it('the log cleaner treats a replica on an offline broker as not compacted', async () => {
  const { logs } = await start([partitionRecord(0, [1, 3])]);
  assert.deepEqual(await logs.askOtherReplicas(idOf(0)), [{ cleanedTo: 0, reason: 'broker 3 is down' }]);
});

describe('a shutdown', () => {
  it('rejects acks=1 writes, and waits until the followers have the earlier ones', async () => {
    const { replication, clock, partition } = await start([partitionRecord(0, [1, 2])]);
    await append(partition(), 'a');
    const drained = track(replication.drain(() => false));
    const outcome = partition().append(buildRecords({ values: ['b'] }), { origin: 'client' }, 1);
    await run(clock, 100);
    assert.deepEqual([outcome.ok || outcome.errorCode, drained.isDone], [ErrorCode.NOT_LEADER_OR_FOLLOWER, false]);
    partition().commits.recordFetch({ offset: 1, logStartOffset: 0 } as never, { brokerId: 2, brokerEpoch: 20 });
    await run(clock, 100);
    assert.equal(drained.isDone, true);
  });

  it('stops all periodic checks and ISR proposals', async (test) => {
    const records = [partitionRecord(0, [1, 2], { isr: [1] }), partitionRecord(1, [1, 2])];
    const { replication, clock, seen, partition } = await start(records);
    const checks = test.mock.method(replication.replicas, 'checkFollowers').mock;
    partition(1).commits.handOver();
    replication.stop();
    await run(clock, MAX_FETCH_WAIT_MS);
    assert.deepEqual([partition(0).role, seen.alterations, checks.calls], ['checking', [], []]);
  });
});
