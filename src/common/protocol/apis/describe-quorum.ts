import {
  api,
  array,
  type Decoded,
  type Encodable,
  int16,
  int32,
  int64,
  message,
  string,
  uint16,
  uuid,
} from '../schema.ts';

const request = message('DescribeQuorumRequest', '0-2', '0+', {
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
    }),
  }),
});

const response = message('DescribeQuorumResponse', '0-2', '0+', {
  errorCode: int16('0+'),
  errorMessage: string('2+', { nullable: '2+', ignorable: true }),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('2+', { nullable: '2+', ignorable: true }),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
      highWatermark: int64('0+'),
      currentVoters: array('0+', {
        replicaId: int32('0+'),
        replicaDirectoryId: uuid('2+'),
        logEndOffset: int64('0+'),
        lastFetchTimestamp: int64('1+', { default: -1, ignorable: true }),
        lastCaughtUpTimestamp: int64('1+', { default: -1, ignorable: true }),
      }),
      observers: array('0+', {
        replicaId: int32('0+'),
        replicaDirectoryId: uuid('2+'),
        logEndOffset: int64('0+'),
        lastFetchTimestamp: int64('1+', { default: -1, ignorable: true }),
        lastCaughtUpTimestamp: int64('1+', { default: -1, ignorable: true }),
      }),
    }),
  }),
  nodes: array('2+', {
    nodeId: int32('2+'),
    listeners: array('2+', {
      name: string('2+'),
      host: string('2+'),
      port: uint16('2+'),
    }),
  }),
});

const since = { nodes: 2 };

export const describeQuorum = api({ key: 55, name: 'DescribeQuorum', request, response, since });

export type DescribeQuorumRequest = Decoded<typeof request>;
export type DescribeQuorumResponse = Encodable<typeof response>;
