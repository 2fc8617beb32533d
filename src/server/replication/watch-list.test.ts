import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TestReplica } from './partition.test-support.ts';
import { WatchList } from './watch-list.ts';

function watched(onWake?: (replica: TestReplica) => void) {
  const replica = new TestReplica();
  const list = new WatchList<TestReplica>(({ reader }) => reader, onWake);
  list.add(replica);
  return { replica, list };
}

describe('an idle partition in a watch list', () => {
  it('is skipped until it changes, and is then woken once', async () => {
    const woken: TestReplica[] = [];
    const { replica, list } = watched((each) => woken.push(each));
    list.rest(replica);
    list.rest(replica);
    assert.equal(list.awake.size, 0);
    await replica.produce();
    assert.deepEqual([list.awake.has(replica), woken.length], [true, 1]);
  });

  it('is not woken by an append after it is deleted from the list', async () => {
    const { replica, list } = watched();
    list.rest(replica);
    list.delete(replica);
    await replica.produce();
    assert.equal(list.awake.size, 0);
  });
});
