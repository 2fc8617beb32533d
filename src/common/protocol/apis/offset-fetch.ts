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

const request = message('OffsetFetchRequest', '1-10', '6+', {
  groupId: string('0-7'),
  topics: array(
    '0-7',
    {
      name: string('0-7'),
      partitionIndexes: array('0-7', int32('0-7')),
    },
    { nullable: '2-7' },
  ),
  groups: array('8+', {
    groupId: string('8+'),
    memberId: string('9+', { nullable: '9+', default: null, ignorable: true }),
    memberEpoch: int32('9+', { default: -1, ignorable: true }),
    topics: array(
      '8+',
      {
        name: string('8-9', { ignorable: true }),
        topicId: uuid('10+', { ignorable: true }),
        partitionIndexes: array('8+', int32('8+')),
      },
      { nullable: '8+' },
    ),
    /** Sluice-specific: requests `unchangedSince`, `stalledSince` and `stops`. */
    includeTimes: bool('8+', { tag: SLUICE_TAG, default: false, ignorable: true }),
  }),
  requireStable: bool('7+', { default: false }),
});

const response = message('OffsetFetchResponse', '1-10', '6+', {
  throttleTimeMs: int32('3+', { ignorable: true }),
  topics: array('0-7', {
    name: string('0-7'),
    partitions: array('0-7', {
      partitionIndex: int32('0-7'),
      committedOffset: exactInt64('0-7'),
      committedLeaderEpoch: int32('5-7', { default: -1, ignorable: true }),
      metadata: string('0-7', { nullable: '0-7' }),
      errorCode: int16('0-7'),
    }),
  }),
  errorCode: int16('2-7', { default: 0, ignorable: true }),
  groups: array('8+', {
    groupId: string('8+'),
    topics: array('8+', {
      name: string('8-9', { ignorable: true }),
      topicId: uuid('10+', { ignorable: true }),
      partitions: array('8+', {
        partitionIndex: int32('8+'),
        committedOffset: exactInt64('8+'),
        committedLeaderEpoch: int32('8+', { default: -1, ignorable: true }),
        metadata: string('8+', { nullable: '8+' }),
        errorCode: int16('8+'),
        /** When the group's committed offset last changed. */
        unchangedSince: int64('8+', { tag: SLUICE_TAG, default: -1, ignorable: true }),
        // SLUICE_TAG + 1 is retired here.
        /** Set if the last member committed nothing from this time until it left at its poll timeout or later. */
        stalledSince: int64('8+', { tag: SLUICE_TAG + 2, default: -1, ignorable: true }),
        /** The offset has been unused for so long that Kafka would have expired it. Monitoring ignores it. */
        isStale: bool('8+', { tag: SLUICE_TAG + 4, default: false, ignorable: true }),
        /** The first and the latest times at which a member stopped at this offset although there was lag. */
        stops: array(
          '8+',
          {
            at: int64('8+'),
            /** The high watermark at that time. */
            endOffset: int64('8+'),
            /** False if the member timed out or had hung. */
            isClean: bool('8+'),
          },
          { tag: SLUICE_TAG + 3, ignorable: true },
        ),
      }),
    }),
    errorCode: int16('8+', { default: 0 }),
  }),
});

const since = {
  /** In version 1, a group-level error is repeated in every partition. */
  groupError: 2,
  requireStable: 7,
  groupList: 8,
  topicIds: 10,
};

export const offsetFetch = api({ key: 9, name: 'OffsetFetch', request, response, since });

export type OffsetFetchRequest = Decoded<typeof request>;
export type OffsetFetchResponse = Encodable<typeof response>;
