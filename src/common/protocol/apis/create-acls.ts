import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';

const request = message('CreateAclsRequest', '1-3', '2+', {
  creations: array('0+', {
    resourceType: int8('0+'),
    resourceName: string('0+'),
    resourcePatternType: int8('1+', { default: 3 }),
    principal: string('0+'),
    host: string('0+'),
    operation: int8('0+'),
    permissionType: int8('0+'),
  }),
});

const response = message('CreateAclsResponse', '1-3', '2+', {
  throttleTimeMs: int32('0+'),
  results: array('0+', {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  }),
});

export const createAcls = api({ key: 30, name: 'CreateAcls', request, response });

export type CreateAclsRequest = Decoded<typeof request>;
export type CreateAclsResponse = Encodable<typeof response>;
