import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string, struct } from '../schema.ts';

const request = message('StreamsGroupTopologyDescriptionUpdateRequest', '0', '0+', {
  groupId: string('0+'),
  memberId: string('0+'),
  topologyEpoch: int32('0+'),
  topologyDescription: struct('0+', {
    subtopologies: array('0+', {
      subtopologyId: string('0+'),
      nodes: array('0+', {
        name: string('0+'),
        nodeType: int8('0+'),
        sourceTopics: array('0+', string('0+')),
        sinkTopic: string('0+', { nullable: '0+', default: null }),
        stores: array('0+', string('0+')),
        successors: array('0+', string('0+')),
      }),
    }),
    globalStores: array('0+', {
      source: struct('0+', {
        name: string('0+'),
        nodeType: int8('0+'),
        sourceTopics: array('0+', string('0+')),
        sinkTopic: string('0+', { nullable: '0+', default: null }),
        stores: array('0+', string('0+')),
        successors: array('0+', string('0+')),
      }),
      processor: struct('0+', {
        name: string('0+'),
        nodeType: int8('0+'),
        sourceTopics: array('0+', string('0+')),
        sinkTopic: string('0+', { nullable: '0+', default: null }),
        stores: array('0+', string('0+')),
        successors: array('0+', string('0+')),
      }),
    }),
  }),
});

const response = message('StreamsGroupTopologyDescriptionUpdateResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
});

export const streamsGroupTopologyDescriptionUpdate = api({
  key: 93,
  name: 'StreamsGroupTopologyDescriptionUpdate',
  request,
  response,
});

export type StreamsGroupTopologyDescriptionUpdateRequest = Decoded<typeof request>;
export type StreamsGroupTopologyDescriptionUpdateResponse = Encodable<typeof response>;
