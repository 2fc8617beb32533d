import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { forEachSeed } from '../../../common/base/random-tests.test-support.ts';
import { baseOffset, lastOffset, recordCount } from '../../../common/records/batch.ts';
import { emptyBatches } from '../../../common/records/batch-runs.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { setMaxTimestamp } from '../../../common/records/patch-batch.ts';
import { commonEnd, compareLogs } from './compare-logs.ts';

/** A batch of three offsets, with a record for each letter. */
function batchOf(baseOffset: number, letters: string, producerId = 1): Buffer {
  const records = [...letters].map((value) => ({ key: null, value: Buffer.from(value), timestamp: 5 }));
  return buildBatch({ baseOffset, lastOffsetDelta: 2, producerId, records });
}

function logOf(batches: readonly Buffer[]) {
  const read = async (offset: number, maxBytes = Infinity): Promise<Buffer> =>
    Buffer.concat(batches.filter((each) => lastOffset(each, 0) >= offset).slice(0, maxBytes === 1 ? 1 : 3));
  return { read };
}

async function compare(source: Buffer[], local: Buffer[], maxBytes = Infinity) {
  const { differsAt, batches, next } = await compareLogs(
    { source: logOf(source), local: logOf(local) },
    { from: 0, to: 6, maxBytes },
  );
  return { differsAt, batches, next };
}

describe('compareLogs', () => {
  const source = [batchOf(0, 'abc'), batchOf(3, 'def')];

  it('accepts remapped producer IDs and compacted batches', async () => {
    const local = [batchOf(0, 'abc', 2 ** 52 + 1), batchOf(3, 'd')];
    assert.deepEqual(await compare(source, local), { differsAt: undefined, batches: 2, next: 6 });
  });

  it('detects mismatched records, producers and batch boundaries', async () => {
    assert.equal((await compare(source, [batchOf(3, 'dx')])).differsAt, 3);
    assert.equal((await compare(source, [batchOf(3, 'def', 2)])).differsAt, 3);
    assert.equal((await compare(source, [batchOf(1, 'bcd')])).differsAt, 1);
  });

  it('uses the max timestamp to match a batch that compaction has emptied', async () => {
    const emptied = batchOf(3, '');
    assert.equal((await compare([emptied], source)).batches, 0);
    setMaxTimestamp(emptied, 0, 5);
    assert.equal((await compare([emptied], source)).batches, 1);
  });

  it('does not count batches that fill gaps, and stops at the byte limit', async () => {
    assert.equal((await compare(source, [...emptyBatches(0, 6)])).batches, 0);
    assert.equal((await compare(source, source, 1)).next, 3);
  });
});

describe('commonEnd', () => {
  /** Batches of up to five offsets. Each record names its writer. */
  function write(random: Random, from: number, count: number, producerId: number): Buffer[] {
    let baseOffset = from;
    return Array.from({ length: count }, () => {
      const length = 1 + random.below(5);
      const records = Array(length).fill({ key: null, value: Buffer.from(`${producerId}`), timestamp: 5 });
      baseOffset += length;
      return buildBatch({ baseOffset: baseOffset - length, producerId, records });
    });
  }

  /** Retention removes the first batches. Compaction removes others, or leaves empty ones. */
  function cleaned(random: Random, batches: readonly Buffer[]): Buffer[] {
    const lossPercent = [0, 0, 30, 90][random.below(4)]!;
    return batches.slice(random.below(2) * random.below(batches.length + 1)).flatMap((each) => {
      if (random.below(100) >= lossPercent) return [each];
      return random.below(2) === 0 ? [] : [...emptyBatches(baseOffset(each, 0), lastOffset(each, 0) + 1)];
    });
  }

  const endOf = (batches: readonly Buffer[]): number => (batches.length > 0 ? lastOffset(batches.at(-1)!, 0) + 1 : 0);
  const withRecords = (batches: readonly Buffer[]): Buffer[] => batches.filter((each) => recordCount(each, 0) > 0);

  it('finds the first mismatch that survives retention and compaction, with no false positives', () =>
    forEachSeed({ quick: 300, thorough: 10_000 }, async (seed) => {
      const random = seededRandom(seed);
      const common = write(random, 0, random.below(40), 1);
      const forkAt = endOf(common);
      const [source, local] = [2, 3].map((id) =>
        cleaned(random, [...common, ...write(random, forkAt, random.below(2) * random.below(30), id)]),
      ) as [Buffer[], Buffer[]];
      const from = Math.max(...[source, local].map((log) => (log.length > 0 ? baseOffset(log[0]!, 0) : 0)));
      const to = Math.min(endOf(source), endOf(local));
      const overlapping = withRecords(local).filter((ours) =>
        withRecords(source).some(
          (theirs) => baseOffset(theirs, 0) <= lastOffset(ours, 0) && baseOffset(ours, 0) <= lastOffset(theirs, 0),
        ),
      );
      const differences = overlapping.map((each) => baseOffset(each, 0)).filter((offset) => offset >= forkAt);
      const logs = { source: logOf(source), local: logOf(local) };
      const search = { from, to, firstWidth: 1 + random.below(2) * random.below(20), growth: 2 + random.below(3) };

      const { end, lastMatch } = await commonEnd(logs, search);
      assert.equal(end, differences[0] ?? to);
      if (end === to) assert.equal(lastMatch !== undefined, overlapping.length > 0, 'a match is found if there is one');
      if (lastMatch !== undefined) assert.ok(lastOffset(lastMatch, 0) < forkAt, 'the match is a common batch');

      const any = await commonEnd(logs, { ...search, stopsAtDifference: true });
      assert.ok(
        differences.length > 0 ? differences.includes(any.end) : any.end === to,
        'each search sees a difference',
      );
    }));
});
