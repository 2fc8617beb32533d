import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { emptyBatches } from '../../../common/records/batch-runs.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { setMaxTimestamp } from '../../../common/records/patch-batch.ts';
import { compareLogs } from './compare-logs.ts';

/** A batch of three offsets, with a record for each letter. */
function batchOf(baseOffset: number, letters: string, producerId = 1): Buffer {
  const records = [...letters].map((value) => ({ key: null, value: Buffer.from(value), timestamp: 5 }));
  return buildBatch({ baseOffset, lastOffsetDelta: 2, producerId, records });
}

function compare(source: Buffer[], local: Buffer[], maxBytes = Infinity) {
  const logs = { source: async () => Buffer.concat(source), local: async () => Buffer.concat(local) };
  return compareLogs(logs, { from: 0, to: 6, maxBytes });
}

describe('compareLogs', () => {
  const source = [batchOf(0, 'abc'), batchOf(3, 'def')];

  it('accepts moved producer ids and compacted batches', async () => {
    const local = [batchOf(0, 'abc', 2 ** 52 + 1), batchOf(3, 'd')];
    assert.deepEqual(await compare(source, local), { differsAt: undefined, batches: 2, next: 6 });
  });

  it('finds other records, producers and bounds', async () => {
    assert.equal((await compare(source, [batchOf(3, 'dx')])).differsAt, 3);
    assert.equal((await compare(source, [batchOf(3, 'def', 2)])).differsAt, 3);
    assert.equal((await compare(source, [batchOf(1, 'bcd')])).differsAt, 1);
  });

  it('recognizes a batch that compaction has emptied by its timestamp', async () => {
    const emptied = batchOf(3, '');
    assert.equal((await compare([emptied], source)).batches, 0);
    setMaxTimestamp(emptied, 0, 5);
    assert.equal((await compare([emptied], source)).batches, 1);
  });

  it('counts no batch that fills a gap, and ends at its limit', async () => {
    assert.equal((await compare(source, [...emptyBatches(0, 6)])).batches, 0);
    assert.equal((await compare(source, source, 1)).next, 3);
  });
});
