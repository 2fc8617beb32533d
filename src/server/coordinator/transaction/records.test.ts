import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeWhole } from '../../../common/protocol/codec.ts';
import { transactionLogValue } from '../../../common/protocol/state/transaction-records.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { transactionFormat } from './records.ts';
import type { Transaction } from './transaction.ts';

const TRANSACTION: Transaction = {
  transactionalId: 't',
  status: 'PrepareCommit',
  producerId: 7,
  producerEpoch: 3,
  previousProducerId: 6,
  nextProducerId: 8,
  lastProducerEpoch: 2,
  timeoutMs: 1000,
  partitions: new Map([['orders', new Set([0, 2])]]),
  startMs: 10,
  updateMs: 20,
  clientVersion: 2,
  positions: [{ topicId: 'qqqqqqqqqqqqqqqqqqqqqg', partition: 2, firstOffset: 40, leaderEpoch: 1 }],
};
/** In a value of version 0: after the version, the producer id, the epoch and the timeout. */
const STATUS_AT = 2 + 8 + 2 + 4;

const { decode } = transactionFormat(() => 1);
const encode = (transaction: Transaction | null, version: 0 | 1) =>
  transactionFormat(() => version).encode({ transactionalId: 't', transaction });

function reloaded(transaction: Transaction | null, version: 0 | 1) {
  const { key, value } = encode(transaction, version);
  return decode(key, value);
}

test('version 1 stores all of a transaction', () => {
  assert.deepEqual(reloaded(TRANSACTION, 1), { transactionalId: 't', transaction: TRANSACTION });
});

test('version 0 omits the tagged fields', () => {
  const omitted = {
    lastProducerEpoch: -1,
    previousProducerId: -1,
    nextProducerId: -1,
    clientVersion: 0,
    positions: undefined,
  };
  assert.deepEqual(reloaded(TRANSACTION, 0)?.transaction, { ...TRANSACTION, ...omitted });
});

test('a tombstone deletes the transactional id', () => {
  assert.equal(encode(null, 1).value, null);
  assert.deepEqual(reloaded(null, 1), { transactionalId: 't', transaction: null });
});

test('the partitions of an empty transaction are null, as in Kafka', () => {
  const empty = { ...TRANSACTION, status: 'Empty', partitions: new Map() } as const;
  assert.equal(decodeWhole(transactionLogValue, 0, encode(empty, 0).value!, 2).transactionPartitions, null);
  assert.deepEqual(reloaded(empty, 0)?.transaction?.partitions, new Map());
});

test("transaction states use Kafka's numeric ids, and a state that is never persisted is treated as corruption", () => {
  const { key, value } = encode(TRANSACTION, 0);
  const statusOf = (number: number) => {
    value!.writeInt8(number, STATUS_AT);
    return decode(key, value)?.transaction?.status;
  };
  const stored = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'];
  assert.deepEqual([0, 1, 2, 3, 4, 5].map(statusOf), stored);
  for (const number of [-1, 6, 7, 8]) assert.throws(() => statusOf(number), CorruptRecords);
});

test('a record of an unknown type is skipped', () => {
  assert.equal(decode(Buffer.from([0, 99]), Buffer.from('?')), undefined);
});
