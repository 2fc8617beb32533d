import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';

const request = message('ListConfigResourcesRequest', '0-1', '0+', {
  resourceTypes: array('1+', int8('0+')),
  // SLUICE_TAG is retired here.
});

const response = message('ListConfigResourcesResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  configResources: array('0+', {
    resourceName: string('0+'),
    resourceType: int8('1+', { default: 16, ignorable: true }),
  }),
  // SLUICE_TAG is retired here.
});

const since = { anyType: 1 };

export const listConfigResources = api({ key: 74, name: 'ListConfigResources', request, response, since });

export type ListConfigResourcesRequest = Decoded<typeof request>;
export type ListConfigResourcesResponse = Encodable<typeof response>;
