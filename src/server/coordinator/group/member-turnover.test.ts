import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberTurnover } from './member-turnover.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const COMMITTED = { offset: 7, unchangedSince: 0 };

function departure(memberId: string, { size = 1, silentMs = 0, rebalanceTimeoutMs = 0 } = {}) {
  return {
    group: { members: { size }, isSubscribedTo: () => true },
    member: { memberId, rebalanceTimeoutMs },
    offsets: new Map([['orders', new Map([[0, COMMITTED]])]]),
    hasLeft: silentMs === 0,
    silentMs,
  };
}

const stopTimes = (turnover: MemberTurnover, committed = COMMITTED) =>
  turnover.describe(ORDERS, committed).stops?.map(({ at }) => at);

test('an expired session counts as a hang only if the member had lag, and had stalled before its last heartbeat', async () => {
  const hasHung = async (expiredAt: number, endOffset: number) => {
    const turnover = new MemberTurnover(async () => endOffset);
    await turnover.onDeparture(expiredAt, departure('m', { silentMs: 45_000, rebalanceTimeoutMs: 30_000 }));
    return 'stalledSince' in turnover.describe(ORDERS, COMMITTED);
  };
  assert.deepEqual(
    [await hasHung(50_000, 8), await hasHung(75_000, 8), await hasHung(75_000, 7)],
    [false, true, false],
  );
});

test('members that ran side by side count as one stop', async () => {
  const turnover = new MemberTurnover(async () => 8);
  for (const id of ['a', 'b', 'c']) turnover.onJoin(1, id);
  for (const [at, id] of ['a', 'b', 'c'].entries())
    await turnover.onDeparture(10 + at, departure(id, { size: 3 - at }));
  assert.deepEqual(stopTimes(turnover), [10]);
});

test('members that are evicted together leave evidence of their hang', async () => {
  const turnover = new MemberTurnover(async () => 8);
  const evict = (id: string, size: number, at: number) =>
    turnover.onDeparture(at, departure(id, { size, rebalanceTimeoutMs: 30_000 }));
  for (const id of ['a', 'b']) turnover.onJoin(1, id);
  await Promise.all([evict('a', 2, 60_000), evict('b', 1, 60_001)]);
  assert.equal(turnover.describe(ORDERS, COMMITTED).stalledSince, 42_001);
});

test('the first and the latest stops of each kind are kept until the offset moves', async () => {
  const turnover = new MemberTurnover(async () => 8);
  for (let run = 1; run <= 20; run++) {
    turnover.onJoin(100 * run - 50, `m${run}`);
    await turnover.onDeparture(100 * run, departure(`m${run}`, { silentMs: run <= 10 ? 10 : 0 }));
  }
  assert.deepEqual(stopTimes(turnover), [100, 700, 800, 900, 1000, 1100, 1700, 1800, 1900, 2000]);
  const crashes = turnover.describe(ORDERS, COMMITTED).stops.filter(({ isClean }) => !isClean);
  assert.deepEqual(
    crashes.map(({ at }) => at),
    [100, 700, 800, 900, 1000],
  );
  assert.equal(stopTimes(turnover, { offset: 7, unchangedSince: 3000 }), undefined);
});

test('each partition has only the stops since its offset last moved', async () => {
  const turnover = new MemberTurnover(async () => 8);
  const moved = { offset: 7, unchangedSince: 250 };
  const offsets = new Map([
    [
      'orders',
      new Map([
        [0, COMMITTED],
        [1, moved],
        [2, { offset: 8, unchangedSince: 0 }],
      ]),
    ],
  ]);
  for (const at of [100, 200, 300]) {
    turnover.onJoin(at - 50, 'm');
    await turnover.onDeparture(at, { ...departure('m'), offsets });
  }
  const counts = [...offsets.get('orders')].map(
    ([partition, committed]) => turnover.describe({ topic: 'orders', partition }, committed).stops?.length,
  );
  assert.deepEqual(counts, [3, 1, undefined]);
});

test('a stop is no evidence if there is no lag, or if the lag is unknown', async () => {
  for (const endOffset of [7, undefined]) {
    const turnover = new MemberTurnover(async () => endOffset);
    await turnover.onDeparture(1, departure('m'));
    assert.equal(stopTimes(turnover), undefined);
  }
});
