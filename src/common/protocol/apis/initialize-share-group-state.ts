import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
  uuid,
} from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';
import { STATE_BATCH } from './state-batch.ts';

const request = message('InitializeShareGroupStateRequest', '0', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      stateEpoch: int32('0+'),
      startOffset: int64('0+'),
      /** The complete state to import, used instead of `startOffset`. */
      imported: struct(
        '0+',
        { startOffset: int64('0+'), deliveryCompleteCount: int32('0+'), stateBatches: array('0+', STATE_BATCH) },
        { tag: SLUICE_TAG, nullable: '0+', default: null },
      ),
    }),
  }),
});

const response = message('InitializeShareGroupStateResponse', '0', '0+', {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      isImported: bool('0+', { tag: SLUICE_TAG, default: false }),
    }),
  }),
});

export const initializeShareGroupState = api({ key: 83, name: 'InitializeShareGroupState', request, response });

export type InitializeShareGroupStateRequest = Decoded<typeof request>;
export type InitializeShareGroupStateResponse = Encodable<typeof response>;
