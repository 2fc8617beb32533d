import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { FIRST_TIMESTAMP, preload } from '../../storage/log/log.test-support.ts';
import { errorOf, ONE_RECORD_BYTES, oneRecord, TestReplica } from '../partition.test-support.ts';
import { ListOffsetsTimestamp, NO_OFFSET } from './offset-lookup.ts';

const { NONE, OFFSET_OUT_OF_RANGE, OFFSET_NOT_AVAILABLE, REPLICA_NOT_AVAILABLE } = ErrorCode;
const { latestTiered, earliestPendingUpload, maxTimestamp } = ListOffsetsTimestamp;
const REMOTE_WAIT_MS = 500;

/** A partition that starts at offset 40, and has one committed local record at offset 100. */
function tiered(remote?: object, { startOffset = 40, isEmpty = false } = {}): TestReplica {
  const prepareLog = (log) => {
    log.truncateFullyAndStartAt(100, startOffset);
    if (!isEmpty) preload(log, [oneRecord({ baseOffset: 100, leaderEpoch: 3 })]);
    log.epochs.prepend([{ epoch: 1, startOffset }], startOffset);
  };
  const replica = new TestReplica({ prepareLog, highWatermark: 101 });
  replica.reader.remote = remote && { fetchWaitMs: REMOTE_WAIT_MS, search: (_, run) => run(), ...remote };
  return replica;
}

const uploadedTo = (highestOffset: number | undefined) => ({ source: { highestOffset: () => highestOffset } });

describe('a fetch below the local log start offset', () => {
  it('reads from remote storage, and may wait for it', () => {
    const copy = Buffer.from('remote');
    const replica = tiered({ read: () => ({ ok: true, copy }) });
    const summary = (offset: number) => {
      const { errorCode, records, remoteWaitMs } = replica.consume(offset);
      return [errorCode, records?.length, remoteWaitMs];
    };
    assert.deepEqual([39, 40, 99, 100].map(summary), [
      [OFFSET_OUT_OF_RANGE, undefined, undefined],
      [NONE, copy.length, REMOTE_WAIT_MS],
      [NONE, copy.length, REMOTE_WAIT_MS],
      [NONE, ONE_RECORD_BYTES, undefined],
    ]);
    replica.failLog();
    assert.equal(errorOf(replica.consume(40)), ErrorCode.KAFKA_STORAGE_ERROR);
  });

  it('is empty, without an error, while the records are being downloaded', () => {
    const replica = tiered({ read: () => ({ ok: false, errorCode: REPLICA_NOT_AVAILABLE, isPending: true }) });
    for (const [isolation, aborted] of [
      ['read_uncommitted', null],
      ['read_committed', []],
    ]) {
      const { errorCode, records, abortedTransactions, remoteWaitMs } = replica.consume(40, { params: { isolation } });
      assert.deepEqual(
        [errorCode, records, abortedTransactions, remoteWaitMs],
        [NONE, undefined, aborted, REMOTE_WAIT_MS],
      );
    }
  });

  it('triggers read-ahead, unless it only peeks at one batch', () => {
    const seen: boolean[] = [];
    const replica = tiered({ read: (_offset, _options, { readsAhead }) => seen.push(readsAhead) && { ok: true } });
    for (const maxBytes of [1, 2]) replica.consume(40, { maxBytes });
    replica.reader.readRecords(40, {});
    assert.deepEqual(seen, [false, true, true]);
  });

  it('fails with a retriable error on a broker without remote storage', () => {
    assert.equal(errorOf(tiered().consume(40)), REPLICA_NOT_AVAILABLE);
    assert.equal(tiered().reader.load(40), undefined);
  });

  it('redirects a follower to tiered storage', () => {
    const replica = tiered();
    assert.deepEqual(
      [39, 40, 100].map((offset) => errorOf(replica.followerFetch(offset))),
      [OFFSET_OUT_OF_RANGE, ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE, NONE],
    );
  });

  it('can be preloaded from remote storage', () => {
    const download = Promise.resolve();
    const { reader } = tiered({ load: () => download });
    assert.equal(reader.load(99), download);
    assert.equal(reader.load(100), undefined);
  });
});

describe('a read in a compacted gap at the end of remote storage', () => {
  const read = (offset: number, options = {}, localOffset = 100) =>
    tiered({ read: () => localOffset }).reader.readRecords(offset, { maxBytes: 1000, upTo: 101, ...options });

  it('continues in the local log', () => {
    assert.deepEqual([read(90).startOffset, read(90).bytes], [100, ONE_RECORD_BYTES]);
    const { tooLarge, copy } = read(90, { maxBytes: ONE_RECORD_BYTES - 1 });
    assert.deepEqual([tooLarge, copy], [true, undefined]);
    assert.equal(errorOf(read(90, {}, 200)), OFFSET_OUT_OF_RANGE);
    assert.equal(read(90, {}, 200).copy, undefined);
  });

  it('returns an empty batch that advances the consumer to the end of the readable range', () => {
    for (const [offset, upTo] of [
      [90, 100],
      [94, 95],
    ]) {
      const { ok, copy, bytes, startOffset } = read(offset, { upTo });
      assert.deepEqual([ok, bytes, startOffset], [true, copy.length, upTo - 1]);
      assert.deepEqual(
        [batch.lastOffset(copy, 0), batch.leaderEpoch(copy, 0), batch.recordCount(copy, 0)],
        [upTo - 1, 1, 0],
      );
    }
    assert.equal(read(95, { upTo: 95 }).bytes, 0);
  });

  it('applies the size limit to the empty batch', () => {
    const { bytes } = read(90, { upTo: 100 });
    const limits = [{ maxBytes: bytes }, { maxBytes: bytes - 1 }, { maxBytes: 0, minOneBatch: true }];
    assert.deepEqual(
      limits.map((limit) => read(90, { upTo: 100, ...limit })).map((each) => [each.ok, each.bytes, each.tooLarge]),
      [
        [true, bytes, false],
        [true, 0, true],
        [true, bytes, false],
      ],
    );
  });
});

describe('ListOffsets on a tiered partition', () => {
  const lookUp = ({ reader }: TestReplica, timestamp: number) => reader.lookUpOffset(timestamp, 'read_uncommitted');
  const at = (offset: number, leaderEpoch = 1) => ({ offset, timestamp: -1, leaderEpoch });

  for (const [situation, highest, startOffset, lastTiered, firstPending] of [
    ['segments are uploaded', 99, 40, at(99), at(100, 3)],
    ['only offset 0 is uploaded', 0, 0, at(0), at(1)],
    ['the uploaded segments are deleted', 20, 40, at(20, -1), at(40)],
    ['nothing is uploaded', -1, 100, NO_OFFSET, at(100, 3)],
    ['the remote segments are not listed yet', -1, 40, NO_OFFSET, NO_OFFSET],
    ['the catalog is loading', undefined, 100, OFFSET_NOT_AVAILABLE, NO_OFFSET],
  ]) {
    it(`finds the last tiered and the first pending offset if ${situation}`, async () => {
      const replica = tiered(uploadedTo(highest), { startOffset });
      assert.deepEqual(await lookUp(replica, latestTiered), lastTiered);
      assert.deepEqual(await lookUp(replica, earliestPendingUpload), firstPending);
    });
  }

  /** Remote storage with one record at offset 50. */
  const holding = (timestamp: number) => ({
    largestTimestamp: async () => timestamp,
    offsetForTimestamp: async (wanted) => (wanted <= timestamp ? { offset: 50, timestamp } : undefined),
  });

  it('finds the first record with a timestamp in either tier', async () => {
    const replica = tiered(holding(5));
    assert.deepEqual([(await lookUp(replica, 5)).offset, (await lookUp(replica, 6)).offset], [50, 100]);
  });

  it('finds the largest timestamp, and prefers the earlier record in a tie', async () => {
    const largest = async (timestamp: number, setup = {}) =>
      (await lookUp(tiered(holding(timestamp), setup), maxTimestamp)).offset;
    assert.deepEqual([await largest(FIRST_TIMESTAMP - 1), await largest(FIRST_TIMESTAMP)], [100, 50]);
    assert.deepEqual([await largest(0, { isEmpty: true }), await largest(-1, { isEmpty: true })], [50, -1]);
  });

  it('does not search by timestamp without access to remote storage', async () => {
    assert.equal(await lookUp(tiered(), 5), REPLICA_NOT_AVAILABLE);
  });

  it('reports a timeout of the search as an error code, and throws other errors', async () => {
    const failing = (error: Error) => lookUp(tiered({ search: () => Promise.reject(error) }), 5);
    assert.equal(await failing(new SluiceError('REQUEST_TIMED_OUT', 'too slow')), ErrorCode.REQUEST_TIMED_OUT);
    await assert.rejects(failing(new SluiceError('STORAGE_FAILED', 'broken')), /broken/);
  });
});

describe('Partition.outline()', () => {
  it('returns the local and tiered offset ranges and the follower offsets, but only on the leader', async () => {
    const replica = tiered(uploadedTo(99));
    await replica.produce();
    replica.followerFetch(100);
    assert.deepEqual(replica.partition.outline(), {
      partition: 0,
      startOffset: 40,
      localStartOffset: 100,
      tieredEndOffset: 100,
      highWatermark: 101,
      endOffset: 102,
      segmentCount: 1,
      segmentStarts: [100],
      segmentBytes: [replica.partition.log.size],
      followers: [{ broker: 2, endOffset: 100 }],
    });
    replica.elect(2);
    assert.equal(replica.partition.outline(), undefined);
  });

  it('has no tiered end before the first upload', () => {
    assert.deepEqual(
      [undefined, uploadedTo(-1), uploadedTo(0)].map((remote) => tiered(remote).partition.outline()!.tieredEndOffset),
      [-1, -1, 1],
    );
  });
});
