import { OWN_TAG } from '../own-tag.ts';
import {
  api,
  array,
  type Decoded,
  type Encodable,
  float64,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
} from '../schema.ts';

const request = message('ListConfigResourcesRequest', '0-1', '0+', {
  resourceTypes: array('1+', int8('0+')),
  /** Asks for the clients with the last values of these metrics, instead of resources. */
  clientMetrics: array('0+', string('0+'), { tag: OWN_TAG, ignorable: true }),
});

const response = message('ListConfigResourcesResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  configResources: array('0+', {
    resourceName: string('0+'),
    resourceType: int8('1+', { default: 16, ignorable: true }),
  }),
  /** Clients that send their metrics to this broker (KIP-714). Null unless the request asks for them. */
  clients: array(
    '0+',
    {
      instanceId: string('0+'),
      clientId: string('0+'),
      address: string('0+'),
      software: string('0+', { nullable: '0+' }),
      version: string('0+', { nullable: '0+' }),
      /** -1 if no metrics have arrived. */
      measuredAt: int64('0+'),
      /** In the order of the request; NaN if the client does not have this metric. */
      values: array('0+', float64('0+')),
    },
    { nullable: '0+', tag: OWN_TAG, default: null },
  ),
});

const since = { anyType: 1 };

export const listConfigResources = api({ key: 74, name: 'ListConfigResources', request, response, since });

export type ListConfigResourcesRequest = Decoded<typeof request>;
export type ListConfigResourcesResponse = Encodable<typeof response>;
