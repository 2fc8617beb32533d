import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LockedPartition } from './locked-partition.ts';
import { RecordLock } from './record-lock.ts';

test('a retried release acknowledgement sends only the remaining redelivery delay', () => {
  const partition = new LockedPartition({ topic: 'mails', topicId: 'id', partition: 0 }, () => undefined);
  new RecordLock(partition, 7, 1, 30_000).release(1000, 'busy');
  const backoffs = [100, 400, 5000].map((nowMs) => {
    const sent = partition.take(nowMs);
    partition.repeat(sent);
    return sent[0]!.failure!.pauseMs;
  });
  assert.deepEqual(backoffs, [1000, 700, 0]);
});
