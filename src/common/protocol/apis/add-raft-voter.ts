import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int16,
  int32,
  message,
  string,
  uint16,
  uuid,
} from '../schema.ts';

const request = message('AddRaftVoterRequest', '0-1', '0+', {
  clusterId: string('0+', { nullable: '0+' }),
  timeoutMs: int32('0+'),
  voterId: int32('0+'),
  voterDirectoryId: uuid('0+'),
  listeners: array('0+', {
    name: string('0+'),
    host: string('0+'),
    port: uint16('0+'),
  }),
  ackWhenCommitted: bool('1+', { default: true }),
});

const response = message('AddRaftVoterResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', ignorable: true }),
});

export const addRaftVoter = api({ key: 80, name: 'AddRaftVoter', request, response });

export type AddRaftVoterRequest = Decoded<typeof request>;
export type AddRaftVoterResponse = Encodable<typeof response>;
