import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { ResponseTiming } from '../response-timing.ts';
import type { ClusterSnapshot, TopicState } from './cluster-snapshot.ts';
import { Snapshots } from './snapshots.ts';

/** Answers when the test says so. Each snapshot has its number as time. */
class Reader {
  listed = 0;
  completed = 0;
  isStuck = false;
  topics = 0;

  async readTopics(): Promise<ClusterSnapshot> {
    this.listed++;
    return snapshot(this.listed, this.topics);
  }

  async readDetails(): Promise<ClusterSnapshot> {
    if (this.isStuck) await new Promise(() => undefined);
    this.completed++;
    return snapshot(this.completed);
  }
}

function snapshot(readAtMs: number, count = 0): ClusterSnapshot {
  const topics = new Map(Array.from({ length: count }, (_, index) => [`${index}`, {} as TopicState]));
  const cluster = { clusterId: 'c', controllerId: 1, brokers: [] };
  return {
    cluster,
    bootstrap: '',
    topics,
    groups: undefined,
    silent: new Set(),
    stuckGroups: new Set(),
    disks: new Map(),
    readAtMs,
  };
}

/** Lets promises resolve in the meantime. */
async function pass(clock: SimulatedClock, ms: number): Promise<void> {
  const endMs = clock.monotonicMs() + ms;
  while (clock.monotonicMs() < endMs) {
    await setImmediate();
    clock.advance(100);
  }
  await setImmediate();
}

describe('snapshots', () => {
  it('are refreshed only while the console is in use', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    const snapshots = new Snapshots(reader, clock);
    await snapshots.read();
    await snapshots.read();
    assert.equal(reader.completed, 1);
    await pass(clock, 20_000);
    const busy = reader.completed;
    assert.ok(busy > 3, `${busy} snapshots in 20 seconds`);
    await pass(clock, 90_000);
    const idle = reader.completed;
    assert.ok(idle < busy + 5, `${idle} snapshots`);
    assert.equal((await snapshots.read()).readAtMs, idle + 1, 'an old one is not returned');
    snapshots.close();
  });

  it('of a small cluster stay current if its responses are slow', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    const readDetails = (): Promise<ClusterSnapshot> => {
      clock.advance(500);
      return reader.readDetails();
    };
    const snapshots = new Snapshots({ readTopics: () => reader.readTopics(), readDetails }, clock);
    await snapshots.readComplete();
    await pass(clock, 20_000);
    assert.ok(reader.completed >= 5, `${reader.completed} snapshots in 20 seconds`);
    snapshots.close();
  });

  it('are not current while the first refresh after a pause is running', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    const snapshots = new Snapshots(reader, clock);
    await snapshots.readComplete();
    await pass(clock, 40_000);
    const old = reader.completed;
    const refreshing = snapshots.read();
    assert.equal(snapshots.isCurrent, false);
    assert.equal((await snapshots.readComplete()).readAtMs, old + 1);
    await refreshing;
    snapshots.close();
  });

  it('are served at once, with their age, while a background refresh hangs', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    const snapshots = new Snapshots(reader, clock);
    const { readAtMs } = await snapshots.readComplete();
    reader.isStuck = true;
    await pass(clock, 20_000);
    const timing = new ResponseTiming(clock);
    await timing.watch(snapshots).readComplete();
    assert.equal(timing.header, `work;dur=0, age;dur=${Math.round(clock.monotonicMs() - readAtMs)}`);
    snapshots.close();
  });

  it('can be prefetched for a later request', async () => {
    const clock = new SimulatedClock();
    const snapshots = new Snapshots(new Reader(), clock);
    snapshots.prepare();
    assert.equal(snapshots.isCurrent, false);
    await pass(clock, 1500);
    assert.equal(snapshots.isCurrent, true);
    snapshots.changed();
    assert.equal(snapshots.isCurrent, false);
    snapshots.close();
  });

  it('reflect changes made through the console', async () => {
    const snapshots = new Snapshots(new Reader(), new SimulatedClock());
    assert.equal((await snapshots.read()).readAtMs, 1);
    snapshots.changed();
    assert.equal((await snapshots.read()).readAtMs, 2);
    assert.equal((await snapshots.read()).readAtMs, 2);
    snapshots.close();
  });

  it('initially contain only topics if the details are slow to read', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    reader.isStuck = true;
    const snapshots = new Snapshots(reader, clock);
    const reading = snapshots.read();
    await pass(clock, 200);
    assert.equal((await reading).readAtMs, 1);
    assert.equal(reader.completed, 0);
    snapshots.close();
  });

  it('initially contain only topics, without waiting, if there are many topics', async () => {
    const clock = new SimulatedClock();
    const reader = new Reader();
    reader.topics = 1000;
    const snapshots = new Snapshots(reader, clock);
    assert.equal((await snapshots.read()).topics.size, 1000);
    assert.equal(reader.completed, 0);
    await pass(clock, 500);
    assert.equal(reader.completed, 0, 'the details do not delay the response');
    await snapshots.readComplete();
    assert.equal(reader.completed, 1, 'a request that needs the details does not wait for the delay');
    snapshots.close();
  });
});
