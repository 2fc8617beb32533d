import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';

const request = message('DescribeAclsRequest', '1-3', '2+', {
  resourceTypeFilter: int8('0+'),
  resourceNameFilter: string('0+', { nullable: '0+' }),
  patternTypeFilter: int8('1+', { default: 3 }),
  principalFilter: string('0+', { nullable: '0+' }),
  hostFilter: string('0+', { nullable: '0+' }),
  operation: int8('0+'),
  permissionType: int8('0+'),
});

const response = message('DescribeAclsResponse', '1-3', '2+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
  resources: array('0+', {
    resourceType: int8('0+'),
    resourceName: string('0+'),
    patternType: int8('1+', { default: 3 }),
    acls: array('0+', {
      principal: string('0+'),
      host: string('0+'),
      operation: int8('0+'),
      permissionType: int8('0+'),
    }),
  }),
});

export const describeAcls = api({ key: 29, name: 'DescribeAcls', request, response });

export type DescribeAclsRequest = Decoded<typeof request>;
export type DescribeAclsResponse = Encodable<typeof response>;
