import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { recordingLogger, run, TOPIC_ID } from '../replicas.test-support.ts';
import { EndChecks, MAX_FETCH_WAIT_MS } from './end-checks.ts';
import type { IsrProposal } from './isr-proposals.ts';

const POLL_MS = 100;
const LAST_EPOCH = 3;
const STATE = { leaderEpoch: 7, partitionEpoch: 20, replicas: [1, 2, 3], inSyncReplicas: [1] };
const SAME = { offset: 5 };

/** Broker 1 is elected after an unclean stop. Its log has the offsets 2 to 4. */
function beginCheck(policy = {}) {
  const clock = new SimulatedClock();
  clock.advance(100_000);
  const { logger, lines } = recordingLogger();
  const world = {
    inactive: new Set<number>(),
    unreachable: new Set<number>(),
    diverged: new Set<number>(),
    /** The brokers whose logs were compared with this one. */
    asked: [] as number[],
    proposals: [] as IsrProposal[],
    announced: [] as unknown[],
    leads: false,
  };
  const log = { config: { policy }, partition: 0, startOffset: 2, endOffset: 5, epochs: { epochOf: () => LAST_EPOCH } };
  const leadAfterCheck = (): void => {
    world.leads = true;
    checks.end(partition);
  };
  const partition = { topic: 't', topicId: TOPIC_ID, partition: 0, log, state: STATE, leadAfterCheck } as never;
  const openChannel = async (id: number) => {
    world.asked.push(id);
    if (world.unreachable.has(id)) throw new SluiceError('BROKER_UNREACHABLE', 'no response');
    const end = { partition: 0, errorCode: 0, leaderEpoch: LAST_EPOCH, endOffset: world.diverged.has(id) ? 4 : 5 };
    return { request: async () => ({ topics: [{ topic: 't', partitions: [end] }] }), close: () => undefined };
  };
  const checks = new EndChecks({ brokerId: 1 }, {
    clock,
    logger,
    openChannel,
    brokers: { localBrokerEpoch: () => 10, isActive: (id: number) => !world.inactive.has(id) },
    proposals: { submit: (proposal: IsrProposal) => world.proposals.push(proposal) },
    onLead: (partitions: unknown) => world.announced.push(partitions),
  } as never);
  checks.begin(partition);
  return {
    checks,
    partition,
    clock,
    lines,
    world,
    wait: (ms = POLL_MS) => run(clock, ms),
    /** By default, the follower has a longer log. */
    fetch(brokerId: number, position = {}): void {
      const fetch = { currentLeaderEpoch: 7, lastFetchedEpoch: LAST_EPOCH, offset: 6, logStartOffset: 2, ...position };
      checks.recordFetch(partition, { brokerId, brokerEpoch: 10 * brokerId }, fetch as never);
    },
    /** The controller responds to the latest proposal. */
    respond(errorCode: ErrorCode): Promise<void> {
      world.proposals.at(-1)!.settle({ errorCode, leaderEpoch: 7, partitionEpoch: 21, inSyncReplicas: [1] });
      return run(clock);
    },
  };
}

it('only the last in-sync replica of a replicated partition checks its log end, after an unclean shutdown or election, or a known loss', () => {
  const lostTo = (endOffset: number) => ({ endOffset: 5, reader: { lostRecords: [{ endOffset, wereLast: true }] } });
  const isNeeded = ({ wasUnclean = true, state = {}, log = {} }) =>
    new EndChecks({ brokerId: 1 }, { wasUncleanStop: () => wasUnclean } as never).isNeeded(
      { ...STATE, ...state } as never,
      { config: { policy: {} }, isAttached: false, reader: { lostRecords: [] }, ...log } as never,
    );
  for (const needed of [{}, { wasUnclean: false, state: { isRecovering: true } }]) assert.ok(isNeeded(needed));
  assert.ok(isNeeded({ wasUnclean: false, log: lostTo(6) }));
  for (const other of [
    { wasUnclean: false },
    { wasUnclean: false, log: lostTo(5) },
    { state: { inSyncReplicas: [1, 2] } },
    { state: { replicas: [1] } },
    { log: { isAttached: true } },
    { log: { config: { policy: { mirrorId: 'm' } } } },
  ]) {
    assert.equal(isNeeded(other), false, JSON.stringify(other));
  }
});

describe('an elected replica that may have lost the tail of its log', () => {
  it('becomes leader as soon as all followers have fetched and none has more records', async () => {
    const { partition, clock, world, fetch, wait } = beginCheck();
    fetch(2, SAME);
    await wait();
    assert.equal(world.leads, false);
    fetch(3, SAME);
    await wait();
    assert.deepEqual([world.leads, world.announced, clock.nextMs], [true, [[partition]], undefined]);
    fetch(2);
  });

  it('waits only a limited time for followers, and ignores other leader epochs and other brokers', async () => {
    const { world, fetch, wait } = beginCheck();
    fetch(2, SAME);
    fetch(2);
    fetch(3, { currentLeaderEpoch: 6 });
    fetch(4);
    await wait(MAX_FETCH_WAIT_MS - POLL_MS);
    assert.equal(world.leads, false);
    await wait();
    assert.deepEqual([world.leads, world.asked], [true, []]);
  });

  for (const [follower, position, policy, isCandidate] of [
    ['has more records', {}, {}, true],
    ['has more records of an older epoch', { lastFetchedEpoch: LAST_EPOCH - 1 }, {}, false],
    ['has missed a DeleteRecords', { logStartOffset: 1 }, {}, false],
    ['has missed the cut of a mirror failback', {}, { savedEpochs: [LAST_EPOCH] }, false],
    ['has records from after that cut', { lastFetchedEpoch: LAST_EPOCH + 1 }, { savedEpochs: [LAST_EPOCH] }, true],
  ] as const) {
    it(`${isCandidate ? 'considers' : 'ignores'} a follower that ${follower}`, async () => {
      const { world, fetch, wait } = beginCheck(policy);
      fetch(2, position);
      fetch(3, SAME);
      await wait();
      assert.deepEqual([world.leads, world.asked], isCandidate ? [false, [2]] : [true, []]);
    });
  }

  it('prefers the latest epoch, then the highest offset', async () => {
    for (const [better, worse] of [
      [{ lastFetchedEpoch: 4 }, { offset: 9 }],
      [{ offset: 9 }, {}],
    ]) {
      for (const best of [2, 3]) {
        const { world, fetch, wait } = beginCheck();
        for (const id of [2, 3]) fetch(id, id === best ? better : worse);
        await wait();
        assert.deepEqual(world.asked, [best]);
      }
    }
  });

  it('waits 20 s for the inactive broker with the longest log, then falls back to an active replica', async () => {
    const { world, fetch, wait } = beginCheck();
    world.inactive.add(2);
    fetch(2, { offset: 9 });
    fetch(3);
    await wait(20_000 - POLL_MS);
    assert.deepEqual([world.leads, world.asked], [false, []]);
    await wait();
    assert.deepEqual(world.asked, [3]);
  });

  it('skips replicas whose logs are longer but lack some of its records', async () => {
    const { world, fetch, wait } = beginCheck();
    world.diverged.add(2).add(3);
    fetch(2, { offset: 9 });
    fetch(3);
    for (let poll = 0; poll < 3; poll++) await wait();
    assert.deepEqual([world.leads, world.asked, world.proposals], [true, [2, 3], []]);
  });

  it('retries an unresponsive replica with a longer log, and becomes leader after 40 s', async () => {
    const { world, fetch, wait } = beginCheck();
    world.unreachable.add(2);
    fetch(2);
    await wait(40_000 - 2 * POLL_MS);
    await wait();
    assert.deepEqual([world.leads, world.asked], [false, [2, 2]]);
    await wait();
    assert.equal(world.leads, true);
  });
});

describe('leadership handover to a replica with a longer log', () => {
  async function beginHandover() {
    const check = beginCheck();
    check.fetch(2);
    check.fetch(3, SAME);
    await check.wait();
    return check;
  }

  it('reports the recovery, then proposes that replica as the only in-sync one', async () => {
    const { world, lines, respond, wait } = await beginHandover();
    await respond(ErrorCode.NONE);
    await respond(ErrorCode.NEW_LEADER_ELECTED);
    const partition = { topicId: TOPIC_ID, partition: 0, leaderEpoch: 7 };
    assert.deepEqual(
      world.proposals.map(({ isWanted, settle, ...proposal }) => proposal),
      [
        { ...partition, partitionEpoch: 20, members: [{ brokerId: 1, brokerEpoch: 10 }] },
        { ...partition, partitionEpoch: 21, members: [{ brokerId: 2, brokerEpoch: 20 }] },
      ],
    );
    assert.deepEqual(
      lines.map(({ level, topic, leader }) => [level, topic, leader]),
      [['warn', 't', 2]],
    );
    await wait(60_000);
    assert.deepEqual([world.leads, world.asked, world.announced], [false, [2], []]);
  });

  for (const error of ['INVALID_REQUEST', 'INELIGIBLE_REPLICA'] as const) {
    it(`is abandoned if the controller responds with ${error}`, async () => {
      const { world, respond, wait } = await beginHandover();
      await respond(ErrorCode.NONE);
      await respond(ErrorCode[error]);
      await wait();
      assert.equal(world.leads, true);
    });
  }

  it('restarts if the partition epoch was stale', async () => {
    const { world, lines, respond, wait } = await beginHandover();
    await respond(ErrorCode.INVALID_UPDATE_VERSION);
    assert.deepEqual([world.proposals.length, lines], [1, []]);
    await wait();
    assert.deepEqual([world.leads, world.asked, world.proposals.length], [false, [2, 2], 2]);
  });

  it('is withdrawn when the check is replaced or the broker stops', async () => {
    const { checks, partition, clock, world, fetch, wait } = await beginHandover();
    const wanted = () => world.proposals.map(({ isWanted }) => isWanted());
    checks.begin(partition);
    for (const id of [2, 3]) fetch(id);
    await wait();
    assert.deepEqual(wanted(), [false, true]);
    checks.stop();
    assert.deepEqual([wanted(), clock.nextMs], [[false, false], undefined]);
  });
});
