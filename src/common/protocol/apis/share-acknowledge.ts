import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
  uuid,
} from '../schema.ts';
import { deliveryFailure, unattempted } from './delivery-failure.ts';
import { jobDetails, queueStatus, releasedDelivery, unstarted } from './queue-tags.ts';

const request = message('ShareAcknowledgeRequest', '1-2', '0+', {
  groupId: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+', { nullable: '0+' }),
  shareSessionEpoch: int32('0+'),
  isRenewAck: bool('2+', { default: false }),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      acknowledgementBatches: array('0+', {
        firstOffset: int64('0+'),
        lastOffset: int64('0+'),
        acknowledgeTypes: array('0+', int8('0+')),
        failure: deliveryFailure,
        unattempted,
        details: jobDetails,
        releasedDelivery,
        unstarted,
      }),
    }),
  }),
});

const response = message('ShareAcknowledgeResponse', '1-2', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  acquisitionLockTimeoutMs: int32('2+', { ignorable: true }),
  responses: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      currentLeader: struct('0+', {
        leaderId: int32('0+'),
        leaderEpoch: int32('0+'),
      }),
      queue: queueStatus,
    }),
  }),
  nodeEndpoints: array('0+', {
    nodeId: int32('0+'),
    host: string('0+'),
    port: int32('0+'),
    rack: string('0+', { nullable: '0+', default: null }),
  }),
});

export const shareAcknowledge = api({ key: 79, name: 'ShareAcknowledge', request, response });

export type ShareAcknowledgeRequest = Decoded<typeof request>;
export type ShareAcknowledgeResponse = Encodable<typeof response>;
