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
  records,
  string,
  struct,
  uuid,
} from '../schema.ts';
import { deliveryFailure, unattempted } from './delivery-failure.ts';
import { heldOffsets, jobDetails, keepsLocks, queueStatus, releasedDelivery, unstarted } from './queue-tags.ts';

const request = message('ShareFetchRequest', '1-2', '0+', {
  groupId: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+', { nullable: '0+' }),
  shareSessionEpoch: int32('0+'),
  maxWaitMs: int32('0+'),
  minBytes: int32('0+'),
  maxBytes: int32('0+', { default: 2147483647 }),
  maxRecords: int32('1+'),
  batchSize: int32('1+'),
  shareAcquireMode: int8('2+', { default: 0, ignorable: true }),
  isRenewAck: bool('2+', { default: false }),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      partitionMaxBytes: int32('0'),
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
      heldOffsets,
    }),
  }),
  forgottenTopicsData: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', int32('0+')),
  }),
  keepsLocks,
});

const response = message('ShareFetchResponse', '1-2', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  acquisitionLockTimeoutMs: int32('1+'),
  responses: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      acknowledgeErrorCode: int16('0+'),
      acknowledgeErrorMessage: string('0+', { nullable: '0+', default: null }),
      currentLeader: struct('0+', {
        leaderId: int32('0+'),
        leaderEpoch: int32('0+'),
      }),
      records: records('0+', { nullable: '0' }),
      acquiredRecords: array('0+', {
        firstOffset: int64('0+'),
        lastOffset: int64('0+'),
        deliveryCount: int16('0+'),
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

export const shareFetch = api({ key: 78, name: 'ShareFetch', request, response });

export type ShareFetchRequest = Decoded<typeof request>;
export type ShareFetchResponse = Encodable<typeof response>;
