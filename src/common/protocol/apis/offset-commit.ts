import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  exactInt64,
  int16,
  int32,
  int64,
  message,
  string,
  uuid,
} from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const request = message('OffsetCommitRequest', '2-10', '8+', {
  groupId: string('0+'),
  generationIdOrMemberEpoch: int32('1+', { default: -1, ignorable: true }),
  memberId: string('1+', { ignorable: true }),
  groupInstanceId: string('7+', { nullable: '7+', default: null }),
  retentionTimeMs: int64('2-4', { default: -1, ignorable: true }),
  topics: array('0+', {
    name: string('0-9', { ignorable: true }),
    topicId: uuid('10+', { ignorable: true }),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      committedOffset: exactInt64('0+'),
      committedLeaderEpoch: int32('6+', { default: -1, ignorable: true }),
      committedMetadata: string('0+', { nullable: '0+' }),
    }),
  }),
  /**
   * A partition that has an offset keeps it, without an error, and gets the metadata only if it has none. Only for brokers that
   * announce `commitsIfAbsent`.
   */
  ifAbsent: bool('8+', { tag: SLUICE_TAG, default: false }),
});

const response = message('OffsetCommitResponse', '2-10', '8+', {
  throttleTimeMs: int32('3+', { ignorable: true }),
  topics: array('0+', {
    name: string('0-9', { ignorable: true }),
    topicId: uuid('10+', { ignorable: true }),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
    }),
  }),
});

const since = {
  memberEpoch: 9,
  /** An unknown group is GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION. */
  groupNotFound: 9,
  topicIds: 10,
};

export const offsetCommit = api({ key: 8, name: 'OffsetCommit', request, response, since });

export type OffsetCommitRequest = Decoded<typeof request>;
export type OffsetCommitResponse = Encodable<typeof response>;
