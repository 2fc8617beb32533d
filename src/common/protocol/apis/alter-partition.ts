import { api, array, bool, type Decoded, type Encodable, int8, int16, int32, int64, message, uuid } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const request = message('AlterPartitionRequest', '2-3', '0+', {
  brokerId: int32('0+'),
  brokerEpoch: int64('0+', { default: -1 }),
  topics: array('0+', {
    topicId: uuid('2+', { ignorable: true }),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      leaderEpoch: int32('0+'),
      newIsr: array('0-2', int32('0-2')),
      newIsrWithEpochs: array('3+', {
        brokerId: int32('3+'),
        brokerEpoch: int64('3+', { default: -1 }),
      }),
      leaderRecoveryState: int8('1+', { default: 0 }),
      partitionEpoch: int32('0+'),
      /**
       * The new ISR when a leader hands off the partition. The regular ISR fields are then left empty, so that the
       * request is rejected by any controller that does not know this field and would not check that a successor is
       * running.
       */
      successors: array(
        '2+',
        { brokerId: int32('2+'), brokerEpoch: int64('2+', { default: -1 }) },
        { tag: SLUICE_TAG },
      ),
    }),
  }),
  /** Followers cannot reach this broker, so the controller should not move leadership back to it. */
  isUnreachable: bool('2+', { tag: SLUICE_TAG, default: false, ignorable: true }),
});

const response = message('AlterPartitionResponse', '2-3', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  topics: array('0+', {
    topicId: uuid('2+', { ignorable: true }),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
      isr: array('0+', int32('0+')),
      leaderRecoveryState: int8('1+', { default: 0, ignorable: true }),
      partitionEpoch: int32('0+'),
    }),
  }),
});

export const alterPartition = api({ key: 56, name: 'AlterPartition', request, response });

type Request = Decoded<typeof request>;
type Topic = Request['topics'][number];
type Partition = Topic['partitions'][number];

export type AlterPartitionRequest = Omit<Request, 'isUnreachable' | 'topics'> & {
  readonly isUnreachable?: boolean;
  readonly topics: readonly {
    readonly topicId: Topic['topicId'];
    readonly partitions: readonly (Omit<Partition, 'successors'> & Partial<Pick<Partition, 'successors'>>)[];
  }[];
};
export type AlterPartitionResponse = Encodable<typeof response>;
