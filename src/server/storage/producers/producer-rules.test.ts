/** The rules of `ProducerStates`, without a log. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType, controlKey, endTransactionValue } from '../../../common/records/control.ts';
import type { AppendOrigin } from '../../../common/records/validate.ts';
import { FIRST_TIMESTAMP } from '../log/log.test-support.ts';
import { isInTransaction, isNextSequence, ProducerEntry, sequenceAfter } from './producer-entry.ts';
import { ProducerStates } from './producer-state.ts';
import { data, marker, PRODUCER, plain, statesAfter } from './producers.test-support.ts';

const MAX_EPOCH = 2 ** 15 - 1;
const MAX_SEQUENCE = 2 ** 31 - 1;
const begin = (id: number, offset: number, epoch = 0) => data({ id, offset, epoch, transactional: true });

function errorOf(states: ProducerStates, bytes: Buffer, origin: AppendOrigin, transactionVersion = 0): string {
  return errorName(states.rejectionOf(bytes, 0, { origin, transactionVersion })?.errorCode ?? ErrorCode.NONE);
}

describe('a data batch', () => {
  it('is checked for epoch and sequence number from a client, for the epoch from a coordinator, and for neither from a leader', () => {
    const states = statesAfter(data({ epoch: 1 }));
    const errors = (bytes: Buffer) =>
      (['client', 'coordinator', 'replica'] as const).map((origin) => errorOf(states, bytes, origin));
    assert.deepEqual(errors(data({ epoch: 1, sequence: 5 })), ['OUT_OF_ORDER_SEQUENCE_NUMBER', 'NONE', 'NONE']);
    assert.deepEqual(errors(data({ sequence: 1 })), ['INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_EPOCH', 'NONE']);
  });

  it('that is out of order gets an error with the expected sequence number', () => {
    const states = statesAfter(data({ count: 3 }));
    const messageFor = (epoch: number) =>
      states.rejectionOf(data({ epoch, sequence: 9 }), 0, { origin: 'client', transactionVersion: 0 })!.message;
    assert.match(messageFor(0), /follow 2/);
    assert.match(messageFor(1), /sequence 0/);
  });

  it('may have any sequence number if the epoch of its producer is unknown', () => {
    const states = new ProducerStates();
    states.reset(0, [new ProducerEntry(PRODUCER)]);
    assert.equal(errorOf(states, data({ sequence: 5 }), 'client'), 'NONE');
  });

  it('wraps to sequence number 0 only after the maximum sequence number', () => {
    assert.deepEqual([sequenceAfter(MAX_SEQUENCE - 1, 1), isNextSequence(5, 0)], [MAX_SEQUENCE, false]);
  });

  it('is a duplicate only with the same epoch and sequence range, and the newest match counts', () => {
    const states = statesAfter(data({ count: 3 }), data({ count: 3, offset: 3 }));
    assert.equal(states.duplicateOf(data({ count: 3 }), 0)?.lastOffset, 5);
    for (const other of [{ count: 3, epoch: 1 }, { count: 3, id: 8 }, { count: 2 }, { sequence: 1, count: 2 }]) {
      assert.equal(states.duplicateOf(data(other), 0), undefined, JSON.stringify(other));
    }
  });
});

describe('a marker', () => {
  it('of version 2 needs a higher epoch than its open transaction, unless the epochs are exhausted', () => {
    const errorAt = (openEpoch: number, epoch: number, version: number) =>
      errorOf(statesAfter(begin(PRODUCER, 0, openEpoch)), marker({ epoch }), 'coordinator', version);
    assert.deepEqual([errorAt(3, 3, 1), errorAt(3, 4, 2), errorAt(MAX_EPOCH, MAX_EPOCH, 2)], ['NONE', 'NONE', 'NONE']);
    assert.deepEqual([errorAt(3, 3, 2), errorAt(3, 2, 2)], ['INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_EPOCH']);
  });

  it('that is corrupt, empty or of another control type is accepted and ends no transaction', () => {
    const record = { key: controlKey(ControlType.ABORT), value: endTransactionValue(0), timestamp: 1 };
    const header = { producerId: PRODUCER, producerEpoch: 0, transactional: true, control: true };
    const batches = [{ key: null }, { value: null }, { key: controlKey(ControlType.LEADER_CHANGE) }].map((change) =>
      buildBatch({ ...header, records: [{ ...record, ...change }] }),
    );
    const emptied = marker();
    emptied.writeInt32BE(0, 57);
    for (const bytes of [...batches, emptied]) {
      const states = statesAfter(begin(PRODUCER, 0, 1));
      assert.equal(errorOf(states, bytes, 'coordinator'), 'NONE');
      assert.deepEqual([states.apply(bytes, 0), states.firstOpenOffset], [undefined, 0]);
    }
  });

  it('reports its transaction with the last stable offset after it', () => {
    const states = statesAfter(begin(1, 0), begin(2, 1), begin(1, 2));
    const ended = [marker({ id: 1, offset: 3 }), marker({ id: 2, offset: 4, committed: true }), marker({ id: 2 })];
    assert.deepEqual(
      ended.map((bytes) => states.apply(bytes, 0)),
      [
        { producerId: 1, firstOffset: 0, lastOffset: 3, aborted: true, lastStableOffset: 1 },
        { producerId: 2, firstOffset: 1, lastOffset: 4, aborted: false, lastStableOffset: 5 },
        undefined,
      ],
    );
  });
});

describe('the first unstable offset', () => {
  /** The transactions 1 to 3 begin at the offsets 0 to 2. The first two end at 4 and 3. */
  const interleaved = () =>
    statesAfter(begin(1, 0), begin(2, 1), begin(3, 2), marker({ id: 2, offset: 3 }), marker({ id: 1, offset: 4 }));

  it('is the start of the oldest transaction whose marker is not below the high watermark', () => {
    const states = interleaved();
    const afterReplicating = (offset: number) => {
      states.replicatedUpTo(offset);
      return states.firstUnstableOffset;
    };
    assert.deepEqual([3, 4, 5].map(afterReplicating), [0, 0, 2]);
  });

  it('still accounts for unreplicated markers that survive a truncation', () => {
    const afterTruncating = (offset: number) => {
      const states = interleaved();
      states.reset(offset);
      return states.firstUnstableOffset;
    };
    assert.deepEqual([5, 4, 3].map(afterTruncating), [0, 1, undefined]);
  });

  it('is preserved when takeOver copies the producer state', () => {
    const copy = new ProducerStates();
    copy.takeOver(interleaved());
    assert.deepEqual([copy.firstUnstableOffset, copy.firstOpenOffset, copy.endOffset], [0, 2, 5]);
    assert.deepEqual(copy.describe(), interleaved().describe());
  });

  it('is found in a snapshot whose producers are in another order', () => {
    const states = statesAfter(begin(9, 0));
    states.reset(9, [...statesAfter(data({ id: 1 }), begin(2, 6), begin(3, 4), begin(4, 8)).entries.values()]);
    assert.deepEqual([states.firstUnstableOffset, [...states.entries.keys()]], [4, [1, 2, 3, 4]]);
    assert.equal(states.apply(marker({ id: 3, offset: 9 }), 0)?.lastStableOffset, 6);
  });
});

describe('a producer', () => {
  it('is described with -1 for a missing sequence number, coordinator epoch or transaction start offset', () => {
    const states = statesAfter(
      plain(),
      data({ id: 1, count: 2, offset: 1, transactional: true }),
      data({ id: 2, sequence: -1, count: 3, offset: 3 }),
      data({ id: 3, offset: 6, timestamp: 1 }),
      marker({ id: 3, epoch: 1, offset: 7, coordinatorEpoch: 4 }),
    );
    const idle = { producerEpoch: 0, lastSequence: -1, coordinatorEpoch: -1, transactionStartOffset: -1 };
    const expected = [
      { producerId: 1, lastSequence: 1, transactionStartOffset: 1 },
      { producerId: 2 },
      { producerId: 3, producerEpoch: 1, coordinatorEpoch: 4 },
    ];
    assert.deepEqual(
      states.describe(),
      expected.map((producer) => ({ ...idle, lastTimestamp: FIRST_TIMESTAMP, ...producer })),
    );
  });

  it('is in a transaction only with the epoch that opened it', () => {
    const { entries } = statesAfter(begin(1, 0), data({ id: 2 }));
    assert.deepEqual(
      [1, 2, 3].map((id) => isInTransaction(entries.get(id), 0)),
      [true, false, false],
    );
    assert.equal(isInTransaction(entries.get(1), 1), false);
  });

  it('expires by the most recently configured expiration time', () => {
    const states = statesAfter(data({ timestamp: 100 }));
    states.expire(149, 50);
    assert.deepEqual([states.entries.size, states.expirationMs], [1, 50]);
    states.expire(150);
    assert.equal(states.entries.size, 0);
  });
});
