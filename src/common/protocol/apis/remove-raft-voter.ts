import { api, type Decoded, type Encodable, int16, int32, message, string, uuid } from '../schema.ts';

const request = message('RemoveRaftVoterRequest', '0', '0+', {
  clusterId: string('0+', { nullable: '0+' }),
  voterId: int32('0+'),
  voterDirectoryId: uuid('0+'),
});

const response = message('RemoveRaftVoterResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', ignorable: true }),
});

export const removeRaftVoter = api({ key: 81, name: 'RemoveRaftVoter', request, response });

export type RemoveRaftVoterRequest = Decoded<typeof request>;
export type RemoveRaftVoterResponse = Encodable<typeof response>;
