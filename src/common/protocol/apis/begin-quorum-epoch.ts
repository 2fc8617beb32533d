import { api, array, type Decoded, type Encodable, int16, int32, message, string, uint16, uuid } from '../schema.ts';

const address = { host: string('1+'), port: uint16('1+') };
export const leaderEndpoints = array('1+', { name: string('1+'), ...address }, { ignorable: true });
export const nodeEndpoints = array('1+', { nodeId: int32('1+'), ...address }, { tag: 0 });

const request = message('BeginQuorumEpochRequest', '0-1', '1+', {
  clusterId: string('0+', { nullable: '0+', default: null }),
  voterId: int32('1+', { default: -1, ignorable: true }),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      voterDirectoryId: uuid('1+', { ignorable: true }),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
    }),
  }),
  leaderEndpoints,
});

export const EPOCH_RESPONSE = {
  errorCode: int16('0+'),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      leaderId: int32('0+'),
      leaderEpoch: int32('0+'),
    }),
  }),
  nodeEndpoints,
};
const response = message('BeginQuorumEpochResponse', '0-1', '1+', EPOCH_RESPONSE);

export const beginQuorumEpoch = api({ key: 53, name: 'BeginQuorumEpoch', request, response });

export type BeginQuorumEpochRequest = Decoded<typeof request>;
export type BeginQuorumEpochResponse = Encodable<typeof response>;
