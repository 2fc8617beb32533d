import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { Reachability } from './reachability.ts';

const CONFIG = loadBrokerConfig({
  overrides: {
    'broker.session.timeout.ms': '4000',
    'broker.heartbeat.interval.ms': '1000',
    'replica.fetch.wait.max.ms': '500',
  },
});
/** 1.25 session timeouts and one fetch wait. */
const LIMIT_MS = 5500;

/** A broker that leads one partition with the followers 2 and 3, and follows another. It has checked once. */
function startLeader() {
  const clock = new SimulatedClock();
  const world = {
    /** The epochs of the active brokers. */
    active: new Map([
      [2, 20],
      [3, 30],
    ]),
    controller: { epoch: 1, silentMs: 0 } as { epoch: number; silentMs: number } | undefined,
    successors: [] as number[],
    reports: 0,
  };
  let cutOff: number[] | undefined;
  const handOverIfUnreachable = (ids: Set<number>): number[] => {
    cutOff = [...ids];
    return world.successors;
  };
  const partitions = [
    { leadership: { followers: [{ brokerId: 2 }, { brokerId: 3 }] }, commits: { handOverIfUnreachable } },
    { leadership: undefined, commits: { handOverIfUnreachable: () => [] } },
  ];
  const reachability = new Reachability({
    clock,
    config: () => CONFIG,
    brokers: {
      localBrokerEpoch: () => 10,
      epochOf: (id) => world.active.get(id),
      isActive: (id) => world.active.has(id),
    },
    partitions: () => partitions as never,
    controllerContact: () => world.controller,
    reportUnreachable: () => world.reports++,
  });
  /** Returns the followers reported to the partition as unreachable, or undefined if it is not asked to hand over. */
  const checkAfter = (ms: number, wasStalled = false): number[] | undefined => {
    cutOff = undefined;
    clock.advance(ms);
    reachability.check({ wasStalled });
    return cutOff;
  };
  checkAfter(0);
  return { reachability, world, checkAfter };
}

describe('an unfenced follower', () => {
  it('counts as disconnected when it has been silent for longer than the controller needs to fence it', () => {
    const { reachability, checkAfter } = startLeader();
    for (const id of [3, 9]) reachability.recordRoundTrip(id);
    assert.equal(checkAfter(LIMIT_MS), undefined);
    assert.deepEqual(checkAfter(1), [2]);
    assert.deepEqual(checkAfter(LIMIT_MS), [2, 3]);
  });

  it('has its timeout extended by the time for which the controller has been unresponsive', () => {
    const { world, checkAfter } = startLeader();
    world.controller = { epoch: 1, silentMs: 2000 };
    assert.equal(checkAfter(LIMIT_MS + 2000), undefined);
    assert.deepEqual(checkAfter(1), [2, 3]);
  });

  for (const [cause, controller, wasStalled] of [
    ['this broker has stalled', { epoch: 1, silentMs: 0 }, true],
    ['the controller has missed two heartbeats', { epoch: 1, silentMs: 2001 }, false],
    ['another controller has taken over', { epoch: 2, silentMs: 0 }, false],
  ] as const) {
    it(`gets the full timeout again after ${cause}`, () => {
      const { world, checkAfter } = startLeader();
      world.controller = controller;
      assert.equal(checkAfter(2 * LIMIT_MS, wasStalled), undefined);
      world.controller = { ...controller, silentMs: 0 };
      assert.equal(checkAfter(LIMIT_MS), undefined);
      assert.deepEqual(checkAfter(1), [2, 3]);
    });
  }

  it('never counts as disconnected without a controller that could fence it', () => {
    const { world, checkAfter } = startLeader();
    world.controller = undefined;
    assert.deepEqual([checkAfter(2 * LIMIT_MS), checkAfter(2 * LIMIT_MS)], [undefined, undefined]);
  });

  it('gets the full timeout again after it restarts, but not after other changes', () => {
    const { reachability, world, checkAfter } = startLeader();
    world.active.set(3, 31);
    reachability.invalidate();
    assert.deepEqual(checkAfter(LIMIT_MS + 1), [2]);
    assert.deepEqual(checkAfter(LIMIT_MS + 1), [2, 3]);
  });
});

it('a fenced follower does not count as disconnected', () => {
  const { reachability, world, checkAfter } = startLeader();
  world.active.delete(2);
  reachability.invalidate();
  checkAfter(0);
  assert.deepEqual(checkAfter(LIMIT_MS + 1), [3]);
});

it('after a handover, the broker reports itself as unreachable every two seconds while an active successor cannot reach it', () => {
  const { reachability, world, checkAfter } = startLeader();
  const reportsAfter = (ms: number): number => {
    world.reports = 0;
    checkAfter(ms);
    return world.reports;
  };
  assert.equal(reportsAfter(LIMIT_MS + 1), 0, 'nothing was handed over');
  world.successors = [2, 3];
  assert.equal(reportsAfter(1), 1);
  world.successors = [];
  assert.deepEqual([reportsAfter(1999), reportsAfter(1)], [0, 1]);
  world.active.delete(2);
  assert.equal(reportsAfter(2000), 1);
  reachability.recordProbe(3);
  assert.equal(reportsAfter(2000), 0);
});
