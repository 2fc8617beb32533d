/** A Sluice-specific API. See docs/internals/queue-definition.md. */
import { api, array, bool, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const CONFIG = {
  name: string('0+'),
  value: string('0+'),
  /** A default does not override a value that the topic or group already has. */
  isDefault: bool('0+', { default: false }),
};

const request = message('SluiceDefineQueueRequest', '0', '0+', {
  topic: string('0+'),
  groupId: string('0+', { nullable: '0+', default: null }),
  /** Applies only to a new topic. */
  partitions: int32('0+', { default: 1 }),
  replicationFactor: int16('0+', { default: -1 }),
  /** Whether to create missing topics and prepare the group's dead-letter topic. */
  creates: bool('0+', { default: false }),
  /** Whether to convert any topic to a queue, rather than only one that an earlier release set up for this group. */
  adopts: bool('0+', { default: false }),
  /** The broker responds from its own metadata, and changes nothing. */
  validateOnly: bool('0+', { default: false }),
  topicConfigs: array('0+', CONFIG),
  groupConfigs: array('0+', CONFIG),
});

const response = message('SluiceDefineQueueResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  /** Why the topic is not a queue and cannot become one. If set, nothing was changed. */
  whyNot: string('0+', { nullable: '0+', default: null }),
  /** With `validateOnly`: the request would change nothing. */
  isCurrent: bool('0+', { default: false }),
  /** With `validateOnly`: the required name prefix for dead-letter topics. */
  deadLetterPrefix: string('0+', { default: '' }),
  /** With `validateOnly`: the current time of a test cluster, which tests can advance. -1 for any other cluster. */
  movableTimeMs: int64('0+', { tag: 0, default: -1 }),
  /** With `validateOnly`: an administrator could convert the topic, and until then retention can delete its jobs. */
  needsConversion: bool('0+', { tag: 1, default: false }),
});

export const sluiceDefineQueue = api({ key: 0x5360, name: 'SluiceDefineQueue', request, response });

export type SluiceDefineQueueRequest = Decoded<typeof request>;
export type SluiceDefineQueueResponse = Encodable<typeof response>;
