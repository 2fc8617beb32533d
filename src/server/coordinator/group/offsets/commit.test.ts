import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { OffsetCommitRequest } from '../../../../common/protocol/apis/offset-commit.ts';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { ClassicMember } from '../classic/member.ts';
import { commitRequest } from '../simulated-group-broker.test-support.ts';
import { commitOffsets, deleteOffsets } from './commit.ts';
import { keyOf, namesOf, OffsetsShard, TOPIC_ID } from './offsets-shard.test-support.ts';

const PLAIN = { transactional: false, apiVersion: 9 };

/** Commits offset 5 in one partition of `t` for each metadata string. */
function request(metadata: (string | null)[], change: Partial<OffsetCommitRequest> = {}): OffsetCommitRequest {
  const partitions = metadata.map((committedMetadata, partitionIndex) => {
    return { partitionIndex, committedOffset: 5, committedLeaderEpoch: 3, committedMetadata };
  });
  return commitRequest(5, { topics: [{ name: 't', topicId: TOPIC_ID, partitions }], ...change });
}

const results = (...errorCodes: ErrorCode[]) =>
  errorCodes.map((errorCode, partitionIndex) => ({ partitionIndex, errorCode }));
const response = (...errorCodes: ErrorCode[]) => ({
  topics: [{ name: 't', topicId: TOPIC_ID, partitions: results(...errorCodes) }],
});

describe('an offset commit', () => {
  it('stores every partition except those whose metadata is too long', () => {
    const { context, clock } = new OffsetsShard();
    const { records, reply } = commitOffsets(context, request([null, 'x'.repeat(11), 'note']), PLAIN);
    assert.deepEqual(reply, response(ErrorCode.NONE, ErrorCode.OFFSET_METADATA_TOO_LARGE, ErrorCode.NONE));
    const stored = {
      offset: 5,
      leaderEpoch: 3,
      commitTimestamp: clock.wallMs(),
      expireTimestamp: -1,
      topicId: TOPIC_ID,
    };
    assert.deepEqual(
      records.map(({ key, value, version }) => [key, value, version]),
      [
        [keyOf('g/t/0'), { ...stored, metadata: '' }, 4],
        [keyOf('g/t/2'), { ...stored, metadata: 'note' }, 4],
      ],
    );
  });

  it('with ifAbsent replaces no offset and no metadata', () => {
    const shard = new OffsetsShard();
    shard.commit('g/t/0', { offset: 7, metadata: 'old' });
    shard.commit('g/t/1', { offset: 7, metadata: '' });
    const { records, reply } = commitOffsets(shard.context, request(['new', 'new', 'new'], { ifAbsent: true }), PLAIN);
    assert.deepEqual(reply, response(ErrorCode.NONE, ErrorCode.NONE, ErrorCode.NONE));
    assert.equal(records.length, 2);
    assert.partialDeepStrictEqual(records, [
      { key: keyOf('g/t/1'), value: { offset: 7, metadata: 'new' } },
      { key: keyOf('g/t/2'), value: { offset: 5, metadata: 'new' } },
    ]);
  });

  it('with a retention time is stored in version 1, with an expiry time that cannot overflow', () => {
    const { context, clock } = new OffsetsShard();
    const stored = (retentionTimeMs: number) => {
      const [record] = commitOffsets(context, request([null], { retentionTimeMs }), PLAIN).records;
      return [record!.version, (record!.value as { expireTimestamp: number }).expireTimestamp];
    };
    assert.deepEqual(stored(1), [1, clock.wallMs() + 1]);
    assert.deepEqual(stored(2 ** 63), [1, Number.MAX_SAFE_INTEGER]);
  });

  it('stores nothing if the group rejects one of its partitions', () => {
    const shard = new OffsetsShard();
    const { NONE, STALE_MEMBER_EPOCH } = ErrorCode;
    const checkPartition = (_: string, __: string, partition: number) => (partition === 1 ? STALE_MEMBER_EPOCH : NONE);
    shard.setGroup('g', { checkOffsetCommit: () => ({ errorCode: NONE, checkPartition }) });
    const rejected = { records: [], reply: response(STALE_MEMBER_EPOCH, STALE_MEMBER_EPOCH) };
    assert.deepEqual(commitOffsets(shard.context, request([null, null]), PLAIN), rejected);
    assert.deepEqual(commitOffsets(shard.context, request([null]), PLAIN).reply, response(NONE));
  });

  it('gets ILLEGAL_GENERATION instead of errors that its API version does not have', () => {
    const shard = new OffsetsShard();
    shard.setGroup('stale', { checkOffsetCommit: () => ({ errorCode: ErrorCode.STALE_MEMBER_EPOCH }) });
    shard.setGroup('fenced', { checkOffsetCommit: () => ({ errorCode: ErrorCode.FENCED_INSTANCE_ID }) });
    const errors = (transactional: boolean, apiVersion: number) =>
      ['unknown', 'stale', 'fenced'].map((groupId) => {
        const commit = request([null], { groupId, generationIdOrMemberEpoch: 0 });
        const { topics } = commitOffsets(shard.context, commit, { transactional, apiVersion }).reply;
        return errorName(topics[0]!.partitions[0]!.errorCode as ErrorCode);
      });
    assert.deepEqual(errors(true, 5), ['ILLEGAL_GENERATION', 'ILLEGAL_GENERATION', 'FENCED_INSTANCE_ID']);
    assert.deepEqual(errors(true, 6), ['GROUP_ID_NOT_FOUND', 'STALE_MEMBER_EPOCH', 'FENCED_INSTANCE_ID']);
    assert.deepEqual(errors(false, 5), ['ILLEGAL_GENERATION', 'STALE_MEMBER_EPOCH', 'FENCED_INSTANCE_ID']);
  });

  it('that is accepted renews the session of a classic member, except while the group awaits its assignment', () => {
    const cases = [
      ['stable', 'm', 0, [7000]],
      ['preparingRebalance', 'm', 0, [7000]],
      ['completingRebalance', 'm', 0, []],
      ['stable', 'm', 1, []],
      ['stable', '', -1, []],
    ] as const;
    for (const [state, memberId, generationIdOrMemberEpoch, sessions] of cases) {
      const { context, tasks } = new OffsetsShard();
      const group = new ClassicGroup('g', state);
      group.members.set('m', { memberId: 'm', sessionTimeoutMs: 7000 } as ClassicMember);
      context.groups.set(group);
      const commit = request([null], { memberId, generationIdOrMemberEpoch });
      commitOffsets(context, commit, { transactional: true, apiVersion: 6 });
      assert.deepEqual(
        Array.from(tasks.values(), ({ delayMs }) => delayMs),
        sessions,
        `${state}, generation ${generationIdOrMemberEpoch}`,
      );
    }
  });
});

describe('OffsetDelete', () => {
  const partitions = [0, 1, 2].map((partitionIndex) => ({ partitionIndex }));
  const deletion = { groupId: 'g', topics: ['t', 'subscribed'].map((name) => ({ name, partitions })) };
  const { NONE, GROUP_SUBSCRIBED_TO_TOPIC: SUBSCRIBED } = ErrorCode;

  it('deletes the committed and pending offsets of topics without subscribers', () => {
    const shard = new OffsetsShard();
    for (const name of ['g/t/0', 'g/subscribed/0']) shard.commit(name);
    shard.commit('g/t/1', {}, { producerId: 9 });
    shard.setGroup('g', { checkOffsetDelete: () => NONE, isSubscribedTo: (topic) => topic === 'subscribed' });
    const { records, reply } = deleteOffsets(shard.context, deletion);
    assert.deepEqual(namesOf(records), ['-g/t/0', '-g/t/1']);
    const topics = [
      { name: 't', partitions: results(NONE, NONE, NONE) },
      { name: 'subscribed', partitions: results(SUBSCRIBED, SUBSCRIBED, SUBSCRIBED) },
    ];
    assert.deepEqual(reply, { errorCode: NONE, topics });
  });

  it('deletes nothing if the group does not allow it', () => {
    const shard = new OffsetsShard();
    shard.commit('g/t/0');
    shard.setGroup('g', { checkOffsetDelete: () => ErrorCode.NON_EMPTY_GROUP });
    const reply = { errorCode: ErrorCode.NON_EMPTY_GROUP, topics: [] };
    assert.deepEqual(deleteOffsets(shard.context, deletion), { records: [], reply });
  });
});
