import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';
import { MEASURED_CLIENT } from './sluice-query.ts';

const request = message('ListConfigResourcesRequest', '0-1', '0+', {
  resourceTypes: array('1+', int8('0+')),
  /** The same as in SluiceQuery. Kept for consoles and brokers from the release that predates that API. */
  clientMetrics: array('0+', string('0+'), { tag: SLUICE_TAG, ignorable: true }),
});

const response = message('ListConfigResourcesResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  configResources: array('0+', {
    resourceName: string('0+'),
    resourceType: int8('1+', { default: 16, ignorable: true }),
  }),
  clients: array('0+', MEASURED_CLIENT, { nullable: '0+', tag: SLUICE_TAG, default: null }),
});

const since = { anyType: 1 };

export const listConfigResources = api({ key: 74, name: 'ListConfigResources', request, response, since });

export type ListConfigResourcesRequest = Decoded<typeof request>;
export type ListConfigResourcesResponse = Encodable<typeof response>;
