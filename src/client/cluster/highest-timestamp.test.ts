import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { searchHighestTimestamps } from './highest-timestamp.ts';
import type { FoundOffset, OffsetRequest } from './offset-request.ts';

const NOW_MS = Date.UTC(2026, 4, 1);

test("searchHighestTimestamps finds each partition's max timestamp with a bounded number of timestamp lookups", async () => {
  const timestamps = fc.array(fc.integer({ min: 0, max: 2 ** 45 }), { maxLength: 20 });
  await fc.assert(
    fc.property(fc.array(timestamps, { minLength: 1, maxLength: 3 }), async (logs) => {
      let calls = 0;
      const findAt = async (requests: readonly OffsetRequest[]): Promise<FoundOffset[]> => {
        calls++;
        return requests.map(({ topic, partition, at }) => {
          const log = logs[partition]!;
          const offset = log.findIndex((timestamp) => timestamp >= (at as number));
          return { topic, partition, offset, timestamp: log[offset] ?? -1, leaderEpoch: 0 };
        });
      };
      const topicPartitions = logs.map((_, partition) => ({ topic: 'orders', partition }));
      const found = await searchHighestTimestamps(topicPartitions, findAt, NOW_MS);
      assert.deepEqual(
        found.map(({ offset, timestamp }) => [offset, timestamp]),
        logs.map((log) => (log.length === 0 ? [-1, -1] : [log.indexOf(Math.max(...log)), Math.max(...log)])),
      );
      assert.ok(calls <= 60, `${calls}`);
    }),
  );
});
