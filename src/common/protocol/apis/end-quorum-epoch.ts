import { api, array, type Decoded, type Encodable, int32, message, string, uuid } from '../schema.ts';
import { EPOCH_RESPONSE, leaderEndpoints } from './begin-quorum-epoch.ts';

const request = message('EndQuorumEpochRequest', '0-1', '1+', {
  clusterId: string('0+', { nullable: '0+', default: null }),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
      preferredSuccessors: array('0', int32('0'), { ignorable: true }),
      preferredCandidates: array(
        '1+',
        {
          candidateId: int32('1+'),
          candidateDirectoryId: uuid('1+'),
        },
        { ignorable: true },
      ),
    }),
  }),
  leaderEndpoints,
});

const response = message('EndQuorumEpochResponse', '0-1', '1+', EPOCH_RESPONSE);

export const endQuorumEpoch = api({ key: 54, name: 'EndQuorumEpoch', request, response });

export type EndQuorumEpochRequest = Decoded<typeof request>;
export type EndQuorumEpochResponse = Encodable<typeof response>;
