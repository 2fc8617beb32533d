import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { PartitionState } from '../partition-state.ts';
import { BusyFollowers } from './busy-followers.ts';
import type { IsrOutcome, IsrProposal } from './isr-proposals.ts';
import { type LeaderEnvironment, Leadership } from './leadership.ts';

const PARTITION = { topic: 't', partition: 0, topicId: 'qqqqqqqqqqqqqqqqqqqqqg', brokerId: 1 };
const LAG_MS = 1000;

let clock = new SimulatedClock();
let proposals: IsrProposal[] = [];
let brokers = new Map<number, { epoch: number; active: boolean }>();
let committed = 0;
let silenceMaxMs = Number.POSITIVE_INFINITY;

beforeEach(() => {
  clock = new SimulatedClock();
  proposals = [];
  committed = 0;
  silenceMaxMs = Number.POSITIVE_INFINITY;
  brokers = new Map([1, 2, 3].map((id) => [id, { epoch: 10 * id, active: true }]));
});

function lead(
  state: Partial<PartitionState> = {},
  start = 0,
  environment: Partial<LeaderEnvironment> = {},
): Leadership {
  const all = { leader: 1, leaderEpoch: 5, partitionEpoch: 7, replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3] };
  const leadership = new Leadership(
    PARTITION,
    { ...all, ...state },
    {
      clock,
      logger: silentLogger,
      lagTimeMaxMs: () => LAG_MS,
      busyFollowers: new BusyFollowers(),
      silenceMaxMs: () => silenceMaxMs,
      proposals: { submit: (proposal) => void proposals.push(proposal) },
      brokers: {
        localBrokerEpoch: () => 10,
        epochOf: (id) => brokers.get(id)?.epoch,
        isActive: (id) => brokers.get(id)?.active === true,
      },
      ...environment,
    },
    () => committed++,
  );
  leadership.beginEpoch(start, { isNewLeader: true });
  return leadership;
}

function fetches(
  leadership: Leadership,
  brokerId: number,
  offset: number,
  log: { endOffset: number; highWatermark: number },
  brokerEpoch = 10 * brokerId,
): boolean {
  return leadership.recordFetch(leadership.follower(brokerId)!, { offset, logStartOffset: 0 }, brokerEpoch, log);
}

function answer(change: Partial<Extract<IsrOutcome, { leaderEpoch: number }>>): IsrOutcome {
  return { errorCode: ErrorCode.NONE, leaderEpoch: 5, partitionEpoch: 8, inSyncReplicas: [1, 2, 3], ...change };
}

describe('the committed end offset', () => {
  it('is unknown until every in-sync follower has fetched', () => {
    const leadership = lead();
    fetches(leadership, 2, 4, { endOffset: 4, highWatermark: 0 });
    assert.equal(leadership.committedEndOffset(4), -1);
    fetches(leadership, 3, 3, { endOffset: 4, highWatermark: 0 });
    assert.equal(leadership.committedEndOffset(4), 3);
  });

  it('ignores a follower that is neither in sync nor caught up', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] }, 3);
    fetches(leadership, 2, 4, { endOffset: 4, highWatermark: 0 });
    fetches(leadership, 3, 1, { endOffset: 4, highWatermark: 0 });
    assert.equal(leadership.committedEndOffset(4), 4);
  });

  it('waits for a follower that is about to join the ISR, unless it is fenced', () => {
    const leadership = lead({ inSyncReplicas: [1] });
    fetches(leadership, 2, 4, { endOffset: 4, highWatermark: 5 });
    assert.equal(leadership.committedEndOffset(6), 4);
    brokers.get(2)!.active = false;
    assert.equal(leadership.committedEndOffset(6), 6);
    brokers.get(2)!.active = true;
    clock.advance(LAG_MS + 1);
    assert.equal(leadership.committedEndOffset(6), 6);
  });

  it('waits for a replica as soon as it is proposed for the ISR', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    fetches(leadership, 2, 9, { endOffset: 9, highWatermark: 3 });
    fetches(leadership, 3, 4, { endOffset: 9, highWatermark: 3 });
    assert.equal(proposals.length, 1);
    clock.advance(LAG_MS + 1);
    assert.equal(leadership.committedEndOffset(9), 4);
    assert.deepEqual(leadership.inSync.committed, [1, 2]);
  });

  it('waits for a lagging replica until its removal from the ISR is committed', () => {
    const leadership = lead();
    fetches(leadership, 2, 9, { endOffset: 9, highWatermark: 3 });
    fetches(leadership, 3, 4, { endOffset: 9, highWatermark: 3 });
    clock.advance(LAG_MS + 1);
    fetches(leadership, 2, 9, { endOffset: 9, highWatermark: 3 });
    leadership.maybeShrinkIsr({ endOffset: 9, highWatermark: 3 });
    assert.deepEqual(
      proposals.map(({ members }) => members.map(({ brokerId }) => brokerId)),
      [[1, 2]],
    );
    assert.equal(leadership.committedEndOffset(9), 4);
    proposals[0]!.settle(answer({ inSyncReplicas: [1, 2] }));
    assert.equal(leadership.committedEndOffset(9), 9);
    assert.equal(committed, 1);
  });
});

describe('a follower joins the ISR', () => {
  it('only after it has reached the start of the leader epoch', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] }, 10);
    const log = { endOffset: 12, highWatermark: 6 };
    fetches(leadership, 3, 9, log);
    assert.equal(proposals.length, 0);
    fetches(leadership, 3, 10, log);
    assert.equal(proposals.length, 1);
  });

  it('only after it has reached the high watermark', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    fetches(leadership, 3, 5, { endOffset: 12, highWatermark: 6 });
    assert.equal(proposals.length, 0);
    fetches(leadership, 3, 6, { endOffset: 12, highWatermark: 6 });
    assert.deepEqual(proposals[0]!.members, [
      { brokerId: 1, brokerEpoch: 10 },
      { brokerId: 2, brokerEpoch: -1 },
      { brokerId: 3, brokerEpoch: 30 },
    ]);
    assert.equal(proposals[0]!.leaderEpoch, 5);
    assert.equal(proposals[0]!.partitionEpoch, 7);
  });

  it('only through fetches since its last registration', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    brokers.get(3)!.epoch = 31;
    assert.equal(fetches(leadership, 3, 6, { endOffset: 6, highWatermark: 6 }), false);
    assert.equal(leadership.follower(3)!.endOffset, -1);
    assert.equal(proposals.length, 0);
    assert.equal(fetches(leadership, 3, 6, { endOffset: 6, highWatermark: 6 }, 31), true);
    assert.equal(proposals.length, 1);
  });

  it('only if its registration is known and not fenced', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    fetches(leadership, 3, 6, { endOffset: 6, highWatermark: 6 }, 31);
    assert.equal(proposals.length, 0);
    brokers.set(3, { epoch: 31, active: false });
    fetches(leadership, 3, 6, { endOffset: 6, highWatermark: 6 }, 31);
    assert.equal(proposals.length, 0);
  });

  it('only after the previous change is committed', () => {
    const leadership = lead({ inSyncReplicas: [1] });
    const log = { endOffset: 6, highWatermark: 6 };
    fetches(leadership, 2, 6, log);
    fetches(leadership, 3, 6, log);
    assert.equal(proposals.length, 1);
    proposals[0]!.settle(answer({ inSyncReplicas: [1, 2] }));
    fetches(leadership, 3, 6, log);
    assert.deepEqual(proposals[1]!.partitionEpoch, 8);
  });
});

describe('a proposed ISR', () => {
  function proposed(): Leadership {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    fetches(leadership, 3, 6, { endOffset: 6, highWatermark: 6 });
    return leadership;
  }

  it('is withdrawn if it was certainly not committed', () => {
    const leadership = proposed();
    proposals[0]!.settle({ errorCode: ErrorCode.INELIGIBLE_REPLICA });
    assert.equal(leadership.inSync.pending, undefined);
    assert.deepEqual(leadership.inSync.maximal, [1, 2]);
  });

  it('stays pending after an ambiguous error, until the partition epoch increases', () => {
    const leadership = proposed();
    proposals[0]!.settle({ errorCode: ErrorCode.INVALID_UPDATE_VERSION });
    assert.deepEqual(leadership.inSync.maximal, [1, 2, 3]);
    leadership.update({ ...leadership.state, inSyncReplicas: [1, 2] });
    assert.deepEqual(leadership.inSync.maximal, [1, 2, 3], 'the same partition epoch does not show the outcome');
    leadership.update({ ...leadership.state, partitionEpoch: 8, inSyncReplicas: [1, 2] });
    assert.deepEqual(leadership.inSync.maximal, [1, 2]);
  });

  it('ignores a response that is older than the known state', () => {
    const leadership = proposed();
    leadership.update({ ...leadership.state, partitionEpoch: 9, inSyncReplicas: [1] });
    assert.equal(proposals[0]!.isWanted(), false);
    proposals[0]!.settle(answer({ partitionEpoch: 8 }));
    assert.deepEqual(leadership.inSync.committed, [1]);
    assert.equal(leadership.state.partitionEpoch, 9);
  });
});

describe('a follower leaves the ISR', () => {
  it('after replica.lag.time.max.ms; the leader always stays', () => {
    const leadership = lead();
    const log = { endOffset: 5, highWatermark: 0 };
    clock.advance(LAG_MS);
    leadership.maybeShrinkIsr(log);
    assert.equal(proposals.length, 0);
    clock.advance(1);
    leadership.maybeShrinkIsr(log);
    assert.deepEqual(
      proposals[0]!.members.map(({ brokerId }) => brokerId),
      [1],
    );
  });

  it('unless each fetch reaches the end offset of the previous one', () => {
    const leadership = lead();
    for (let end = 0; end < 20; end++) {
      fetches(leadership, 2, Math.max(0, end - 1), { endOffset: end, highWatermark: 0 });
      fetches(leadership, 3, 0, { endOffset: end, highWatermark: 0 });
      clock.advance(200);
    }
    leadership.maybeShrinkIsr({ endOffset: 20, highWatermark: 0 });
    assert.deepEqual(
      proposals[0]!.members.map(({ brokerId }) => brokerId),
      [1, 2],
    );
  });

  it('sooner if it is behind and has stopped fetching, unless the leader was stalled', () => {
    silenceMaxMs = 100;
    const leadership = lead();
    const log = { endOffset: 5, highWatermark: 0 };
    fetches(leadership, 2, 5, log);
    fetches(leadership, 3, 4, log);
    clock.advance(100);
    leadership.maybeShrinkIsr(log);
    clock.advance(1);
    leadership.maybeShrinkIsr(log, { wasStalled: true });
    assert.equal(proposals.length, 0);
    leadership.maybeShrinkIsr(log);
    assert.deepEqual(
      proposals[0]!.members.map(({ brokerId }) => brokerId),
      [1, 2],
    );
    proposals[0]!.settle(answer({ inSyncReplicas: [1, 2] }));
    assert.equal(leadership.committedEndOffset(5), 5, 'a silent follower does not hold back the high watermark');
  });

  it('sooner if it fetches the same records repeatedly', () => {
    silenceMaxMs = 500;
    const leadership = lead();
    const log = { endOffset: 5, highWatermark: 4 };
    for (let attempt = 0; attempt < 6; attempt++) {
      fetches(leadership, 2, 5, log);
      fetches(leadership, 3, 4, log);
      leadership.follower(3)!.recordSent(100);
      leadership.maybeShrinkIsr(log);
      assert.equal(proposals.length, 0, `attempt ${attempt}`);
      clock.advance(100);
    }
    leadership.maybeShrinkIsr(log);
    assert.deepEqual(
      proposals[0]!.members.map(({ brokerId }) => brokerId),
      [1, 2],
    );
  });

  it('later if it is receiving a large response', () => {
    silenceMaxMs = 100;
    const leadership = lead();
    fetches(leadership, 2, 5, { endOffset: 5, highWatermark: 0 });
    fetches(leadership, 3, 4, { endOffset: 5, highWatermark: 0 });
    leadership.follower(3)!.recordSent(500_000);
    clock.advance(600);
    leadership.maybeShrinkIsr({ endOffset: 5, highWatermark: 0 });
    assert.equal(proposals.length, 0);
  });

  it('never while it has all records', () => {
    const leadership = lead();
    for (const id of [2, 3]) fetches(leadership, id, 5, { endOffset: 5, highWatermark: 5 });
    clock.advance(10 * LAG_MS);
    leadership.maybeShrinkIsr({ endOffset: 5, highWatermark: 5 });
    assert.equal(proposals.length, 0);
  });
});

describe('a leader that cannot write', () => {
  const members = (): number[][] => proposals.map((proposal) => proposal.members.map(({ brokerId }) => brokerId));

  it('proposes an ISR without itself, and meanwhile commits only what all replicas have', () => {
    const leadership = lead();
    fetches(leadership, 2, 3, { endOffset: 5, highWatermark: 0 });
    fetches(leadership, 3, 4, { endOffset: 5, highWatermark: 0 });
    leadership.leaveIsr(2);
    assert.deepEqual(members(), [[2, 3]]);
    assert.equal(leadership.committedEndOffset(5), 3);
    leadership.leaveIsr(2);
    assert.equal(proposals.length, 1, 'a change is pending');
  });

  it('keeps leading if too few others are in sync, and retries at most once a second', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    leadership.leaveIsr(2);
    assert.deepEqual(members(), []);
    leadership.leaveIsr(1);
    assert.deepEqual(members(), [[2]]);
    proposals[0]!.settle({ errorCode: ErrorCode.INELIGIBLE_REPLICA });
    leadership.leaveIsr(1);
    assert.equal(proposals.length, 1);
    clock.advance(1000);
    leadership.leaveIsr(1);
    assert.equal(proposals.length, 2);
  });

  it("can change the ISR again after Kafka's controller has rejected the handover", () => {
    const leadership = lead();
    leadership.leaveIsr(2);
    proposals[0]!.settle({ errorCode: ErrorCode.INVALID_REQUEST });
    assert.equal(leadership.inSync.pending, undefined);
  });

  it('keeps leading if it is the only replica', () => {
    const leadership = lead({ replicas: [1], inSyncReplicas: [1] });
    leadership.leaveIsr(2);
    assert.deepEqual(members(), []);
  });
});

describe('an AlterPartition response with a stale partition epoch', () => {
  it('does not overwrite newer partition state from the metadata', () => {
    const leadership = lead({ inSyncReplicas: [1, 2] });
    fetches(leadership, 3, 4, { endOffset: 4, highWatermark: 4 });
    const later = { ...leadership.state, partitionEpoch: 9, inSyncReplicas: [1, 3] };
    leadership.update(later);
    proposals[0]!.settle(answer({ partitionEpoch: 8 }));
    assert.deepEqual(leadership.state, later);
  });
});

describe('a committed ISR change', () => {
  for (const first of ['response', 'metadata']) {
    it(`is counted once if the ${first} arrives first`, () => {
      const changes: string[] = [];
      const leadership = lead({}, 0, { onIsrChange: (kind) => changes.push(kind) });
      clock.advance(LAG_MS + 1);
      leadership.maybeShrinkIsr({ endOffset: 9, highWatermark: 0 });
      const steps = [
        () => proposals[0]!.settle(answer({ inSyncReplicas: [1] })),
        () => leadership.update({ ...leadership.state, partitionEpoch: 8, inSyncReplicas: [1] }),
      ];
      for (const step of first === 'response' ? steps : steps.reverse()) step();
      assert.deepEqual(changes, ['shrink']);
    });
  }

  it('is not logged as rejected if it ends the leadership', () => {
    const lines: string[] = [];
    lead({}, 0, { logger: { ...silentLogger, info: (line) => lines.push(line) } }).leaveIsr(2);
    proposals[0]!.settle({ errorCode: ErrorCode.NEW_LEADER_ELECTED });
    assert.match(lines.at(-1)!, /elected another leader/);
  });
});
