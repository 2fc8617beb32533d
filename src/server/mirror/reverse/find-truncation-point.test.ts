import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildBatch } from '../../../common/records/builder.ts';
import type { LogView } from '../../backup/leader-log.ts';
import { type ForkedLogs, findTruncationPoint } from './find-truncation-point.ts';

/** Each batch has ten records. Records from `ownFrom` onward exist only in this log. */
function log(start: number, end: number, ownFrom = end): LogView {
  const read = async (offset: number): Promise<Buffer> => {
    assert.ok(offset >= start && offset < end, `${offset} is in the log`);
    const record = { key: null, value: Buffer.from(offset < ownFrom ? 'common' : 'own'), timestamp: 1 };
    return buildBatch({ baseOffset: offset - (offset % 10), records: Array(10).fill(record) });
  };
  return { start, end, read };
}

async function truncationOf(logs: Partial<ForkedLogs>): Promise<number> {
  const usual = { local: log(0, 1100, 1000), source: log(0, 2000), switchedAt: 1000, diskStart: 0, isCompacted: false };
  return (await findTruncationPoint({ topic: 't', partition: 0, isQueue: false, ...usual, ...logs })).cutAt;
}

for (const [name, logs, cut] of [
  ['a log is truncated to the failover offset', {}, 1000],
  ['a log that ends before the failover offset is not truncated', { local: log(0, 900) }, 900],
  [
    'a log that diverges before the failover offset is truncated at the first mismatch',
    { local: log(0, 1100, 120) },
    120,
  ],
  ['the truncation offset is rounded down to a batch boundary', { switchedAt: 995 }, 990],
  [
    'a log is truncated to the source log end offset if that is below the failover offset',
    { source: log(0, 800) },
    800,
  ],
  [
    'a log that starts after the failover offset is reset to that offset',
    { local: log(1050, 1100, 0), diskStart: 1050 },
    1000,
  ],
  ['a compacted log with records past the failover offset is fully truncated', { isCompacted: true }, 0],
  [
    'a compacted log that starts mid-batch is truncated to the base offset of that batch',
    { isCompacted: true, local: log(15, 1100, 1000) },
    10,
  ],
  [
    'a compacted log without records past the failover offset is not truncated',
    { isCompacted: true, local: log(0, 1000) },
    1000,
  ],
  [
    'a diverged compacted log is fully truncated even if the source log starts later',
    { isCompacted: true, source: log(500, 2000) },
    0,
  ],
  [
    'a queue that has deleted records is reset to the first batch of the source log',
    { isQueue: true, local: log(500, 1100, 1000), source: log(25, 2000) },
    20,
  ],
  ['a queue that has deleted no records is truncated to the failover offset', { isQueue: true }, 1000],
  ['a tiered log can be truncated below its local log start offset', { diskStart: 1010 }, 1000],
] as const) {
  test(name, async () => assert.equal(await truncationOf(logs), cut));
}

test('truncating tiered records that the source cannot replace is reported as a conflict with a remedy', async () => {
  const remedy = /sluice backup create/;
  await assert.rejects(truncationOf({ diskStart: 1010, source: log(1000, 2000) }), {
    message: /remote segment/,
    remedy,
  });
});
