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
  uuid,
} from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const request = message('BrokerHeartbeatRequest', '0-2', '0+', {
  brokerId: int32('0+'),
  brokerEpoch: int64('0+', { default: -1 }),
  currentMetadataOffset: int64('0+'),
  wantFence: bool('0+'),
  wantShutDown: bool('0+'),
  offlineLogDirs: array('1+', uuid('1+'), { tag: 0 }),
  cordonedLogDirs: array('2+', uuid('2+'), { nullable: '2+', tag: 1, default: null }),
  /** The internal topic replication factors that are set in the broker's configuration. */
  replicationFactors: array('0+', { topic: string('0+'), factor: int16('0+') }, { tag: SLUICE_TAG }),
});

const response = message('BrokerHeartbeatResponse', '0-2', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  isCaughtUp: bool('0+', { default: false }),
  isFenced: bool('0+', { default: true }),
  shouldShutDown: bool('0+'),
  /** The controller's `broker.session.timeout.ms`, which can differ from the broker's. -1 if the controller does not send it. */
  sessionTimeoutMs: int32('0+', { tag: SLUICE_TAG, default: -1 }),
});

export const brokerHeartbeat = api({ key: 63, name: 'BrokerHeartbeat', request, response });

export type BrokerHeartbeatRequest = Decoded<typeof request>;
export type BrokerHeartbeatResponse = Encodable<typeof response>;
