import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fetch } from '../../common/protocol/apis/fetch.ts';
import { heartbeat } from '../../common/protocol/apis/heartbeat.ts';
import { offsetFetch } from '../../common/protocol/apis/offset-fetch.ts';
import { produce } from '../../common/protocol/apis/produce.ts';
import { shareFetch } from '../../common/protocol/apis/share-fetch.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { MisdirectedRequests } from './misdirected-requests.ts';

const { NONE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER: NOT_LEADER, NOT_ENOUGH_REPLICAS } = ErrorCode;
const produced = (index: number, errorCode: number) => ({
  responses: [{ name: 'orders', partitionResponses: [{ index, errorCode }] }],
});
const fetched = (...codes: number[]) => ({
  errorCode: NONE,
  responses: [{ topicId: 'id', partitions: codes.map((errorCode, partitionIndex) => ({ partitionIndex, errorCode })) }],
});
const acquired = { responses: [{ topicId: 'other', partitions: [{ partitionIndex: 0, acquiredRecords: [{}] }] }] };

for (const [title, api, intervalMs, responseAt, expectedMs] of [
  ['a partition that is always rejected', produce, 1000, () => produced(0, NOT_LEADER), 4000],
  ['slow retries', produce, 30_000, () => produced(0, NOT_LEADER), 60_000],
  ['a follower that serves one of two partitions', fetch, 1000, () => fetched(NONE, NOT_LEADER), 4000],
  ['a rejected member', heartbeat, 1000, () => ({ errorCode: NOT_COORDINATOR }), 4000],
  ['a rejected group', offsetFetch, 1000, () => ({ topics: [], groups: [{ errorCode: NOT_COORDINATOR }] }), 4000],
  ['the requests in flight during a leader change', produce, 10, () => produced(0, NOT_LEADER), undefined],
  ['leaders that move one after another', produce, 1000, (count) => produced(count, NOT_LEADER), undefined],
  ['a leader that moves back and forth', produce, 1000, (count) => produced(0, count % 3 && NOT_LEADER), undefined],
  ['rare rejections', produce, 300_000, () => produced(0, NOT_LEADER), undefined],
  ['a share session without records', shareFetch, 1000, () => fetched(NOT_LEADER), 4000],
  ['a share session with records', shareFetch, 1000, (count) => (count ? fetched(NOT_LEADER) : acquired), undefined],
  ['another error', produce, 1000, () => produced(0, NOT_ENOUGH_REPLICAS), undefined],
]) {
  test(`${title}: ${expectedMs === undefined ? 'no reconnect' : `a reconnect after ${expectedMs} ms`}`, () => {
    const requests = new MisdirectedRequests();
    const times = Array.from({ length: 100 }, (_, count) => count * intervalMs);
    assert.equal(
      times.find((nowMs, count) => requests.suggestWrongBroker(api, responseAt(count), nowMs)),
      expectedMs,
    );
  });
}
