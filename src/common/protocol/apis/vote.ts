import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int16,
  int32,
  int64,
  message,
  string,
  uuid,
} from '../schema.ts';
import { nodeEndpoints } from './begin-quorum-epoch.ts';

const request = message('VoteRequest', '0-2', '0+', {
  clusterId: string('0+', { nullable: '0+', default: null }),
  voterId: int32('1+', { default: -1, ignorable: true }),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      replicaEpoch: int32('0+'),
      replicaId: int32('0+'),
      replicaDirectoryId: uuid('1+', { ignorable: true }),
      voterDirectoryId: uuid('1+', { ignorable: true }),
      lastOffsetEpoch: int32('0+'),
      lastOffset: int64('0+'),
      preVote: bool('2+'),
    }),
  }),
});

const response = message('VoteResponse', '0-2', '0+', {
  errorCode: int16('0+'),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
      voteGranted: bool('0+'),
    }),
  }),
  nodeEndpoints,
});

export const vote = api({ key: 52, name: 'Vote', request, response });

export type VoteRequest = Decoded<typeof request>;
export type VoteResponse = Encodable<typeof response>;
