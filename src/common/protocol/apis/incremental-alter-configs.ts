import { api, array, bool, type Decoded, type Encodable, int8, message, string } from '../schema.ts';
import { ALTERED_RESOURCES } from './alter-configs.ts';

const request = message('IncrementalAlterConfigsRequest', '0-1', '1+', {
  resources: array('0+', {
    resourceType: int8('0+'),
    resourceName: string('0+'),
    configs: array('0+', {
      name: string('0+'),
      configOperation: int8('0+'),
      value: string('0+', { nullable: '0+' }),
    }),
  }),
  validateOnly: bool('0+'),
});

const response = message('IncrementalAlterConfigsResponse', '0-1', '1+', ALTERED_RESOURCES);

export const incrementalAlterConfigs = api({ key: 44, name: 'IncrementalAlterConfigs', request, response });

export type IncrementalAlterConfigsRequest = Decoded<typeof request>;
export type IncrementalAlterConfigsResponse = Encodable<typeof response>;
