import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FollowedPartition } from './followed-partition.ts';
import { EPOCH, override, type PartitionSpec, updateState } from './replica-host.test-support.ts';
import { Follower, unreachable } from './scripted-leader.test-support.ts';
import type { TierStartQuery } from './tier-start.ts';
import { TierStarts } from './tier-starts.ts';

const START = { startOffset: 0, offset: 20, epochs: [{ epoch: 1, startOffset: 0 }], producers: [] };

class TieredFollower extends Follower {
  /** The lookups in remote storage, in the order in which they began. */
  readonly lookups: (TierStartQuery & PromiseWithResolvers<unknown>)[] = [];
  /** The error of each start that has ended; undefined for a success. */
  readonly outcomes: unknown[] = [];
  readonly starts = new TierStarts(2, this.dependencies, (_, error) => this.outcomes.push(error));

  async add(spec: PartitionSpec = {}): Promise<FollowedPartition> {
    const followed = new FollowedPartition(this.partition(spec), 1);
    const findStart = (query: TierStartQuery) => {
      this.lookups.push({ ...query, ...Promise.withResolvers<unknown>() });
      return this.lookups.at(-1).promise;
    };
    override(followed.partition, { tier: { findStart } });
    this.starts.add(followed);
    await this.settle();
    return followed;
  }

  async find(index: number, start: object | undefined): Promise<void> {
    this.lookups[index].resolve(start);
    await this.settle();
  }
}

it('starts the local log at the end of the tiered records, using a temporary connection for the lookup', async () => {
  const follower = new TieredFollower();
  const { partition } = await follower.add({ epochs: [1] });
  assert.equal(follower.openChannels.length, 1);
  await follower.find(0, START);
  assert.deepEqual([partition.log.localStartOffset, follower.outcomes, follower.openChannels], [20, [undefined], []]);
  assert.deepEqual([follower.logged('info', 'from'), follower.logged('info', 'to')], [[1], [20]]);
  await follower.add();
  assert.equal(follower.openChannels.length, 1);
});

it('runs 8 initializations at a time over one connection, and skips those that were removed while waiting', async () => {
  const follower = new TieredFollower();
  const added = [];
  for (let count = 0; count < 10; count++) added.push(await follower.add());
  assert.equal(follower.lookups.length, 8);
  follower.starts.remove(added[8]);
  await follower.find(0, START);
  await follower.find(1, START);
  assert.deepEqual([follower.lookups.length, follower.channels.length, follower.openChannels.length], [9, 1, 1]);
});

it('aborts all initializations and disconnects when it stops', async () => {
  const follower = new TieredFollower();
  const { partition } = await follower.add();
  for (let count = 0; count < 8; count++) await follower.add();
  follower.starts.stop();
  await follower.find(0, START);
  assert.deepEqual(
    follower.lookups.map(({ signal }) => signal.aborted),
    Array(8).fill(true),
  );
  assert.deepEqual([partition.log.endOffset, follower.outcomes, follower.openChannels], [0, [], []]);
});

for (const [isEnabled, epochs, skipsAllTiered] of [
  [true, [], true],
  [true, [1], false],
  [false, [], false],
] as const) {
  const replica = `${epochs.length === 0 ? 'an empty' : 'a non-empty'} replica with KIP-1023 ${isEnabled ? 'on' : 'off'}`;
  it(`treats finding no tiered records to skip as ${skipsAllTiered ? 'normal' : 'a retriable error'} for ${replica}`, async () => {
    const follower = new TieredFollower();
    follower.settings.startsAtLastTieredOffset = isEnabled;
    await follower.add({ epochs });
    assert.equal(follower.lookups[0].skipsAllTiered, skipsAllTiered);
    await follower.find(0, undefined);
    assert.deepEqual(
      follower.outcomes.map((error) => error?.retriable ?? error),
      [skipsAllTiered ? undefined : true],
    );
  });
}

for (const [change, apply, offset = 20] of [
  ['the leader epoch has changed', (partition) => updateState(partition, { leaderEpoch: EPOCH + 1 })],
  ['the log has moved to another directory', (partition, follower) => partition.replaceLog(follower.log(0, '/b'))],
  ['the log already reaches the offset', () => undefined, 1],
] as const) {
  it(`starting a follower from tiered storage fails with a retriable error and keeps the local log if ${change}`, async () => {
    const follower = new TieredFollower();
    const { partition } = await follower.add({ epochs: [1] });
    const { log } = partition;
    apply(partition, follower);
    await follower.find(0, { ...START, offset });
    assert.deepEqual([log.localStartOffset, log.endOffset, follower.outcomes[0]?.retriable], [0, 1, true]);
  });
}

it('names the missing setting if remote storage is off', async () => {
  const follower = new TieredFollower();
  follower.starts.add(new FollowedPartition(follower.partition(), 1));
  await follower.settle();
  assert.match(String(follower.outcomes), /sluice\.remote\.storage\.url/);
});

it('replaces a connection that has closed or could not be opened, while other initializations are running', async () => {
  const follower = new TieredFollower();
  const failure = unreachable();
  await follower.add();
  await follower.channels[0].close();
  await follower.add();
  follower.onConnect = () => Promise.reject(failure);
  await follower.add();
  assert.deepEqual(follower.outcomes, [failure]);
  follower.onConnect = () => undefined;
  await follower.add();
  assert.equal(follower.openChannels.length, 1);
});
