import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildFactBatch } from '../../records/fact-batch.ts';
import { withDirectory } from '../../storage/log/log.test-support.ts';
import { TestQueue } from './test-queue.test-support.ts';

test('a share group reports a plain topic once it reads past the facts of a queue', () =>
  withDirectory(async (directory) => {
    const queue = new TestQueue(directory, {}, 1, {});
    try {
      queue.add(['a']);
      assert.equal((await queue.fetch('member')).length, 1);
      assert.equal(queue.shared().problem?.kind.check, undefined);
      queue.append(buildFactBatch({ tables: [], schedules: [] }, queue.clock.wallMs()));
      queue.add(['b']);
      assert.equal((await queue.fetch('member')).length, 1);
      assert.equal(queue.shared().problem?.kind.check, 'queue-config-lost');
    } finally {
      queue.close();
    }
  }));
