/** An API that Kafka does not have. docs/internals/queue-definition.md describes it. */
import { api, array, bool, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const CONFIG = {
  name: string('0+'),
  value: string('0+'),
  /** It does not replace a value that the topic or group has. */
  isDefault: bool('0+', { default: false }),
};

const request = message('SluiceDefineQueueRequest', '0', '0+', {
  topic: string('0+'),
  groupId: string('0+', { nullable: '0+', default: null }),
  /** Of a new topic. */
  partitions: int32('0+', { default: 1 }),
  replicationFactor: int16('0+', { default: -1 }),
  /** Whether missing topics are created, and the one for the group's dead letters is prepared. */
  creates: bool('0+', { default: false }),
  /** Whether any topic becomes a queue, and not only one that an earlier release has set up for this group. */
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
  /** Why the topic is no queue, and does not become one. Nothing has changed then. */
  whyNot: string('0+', { nullable: '0+', default: null }),
  /** With `validateOnly`: the request would change nothing. */
  isCurrent: bool('0+', { default: false }),
  /** With `validateOnly`: how the name of a topic for dead letters must begin. */
  deadLetterPrefix: string('0+', { default: '' }),
  /** With `validateOnly`: the time of a test cluster, which a test can move. -1 from any other cluster. */
  movableTimeMs: int64('0+', { tag: 0, default: -1 }),
});

export const sluiceDefineQueue = api({ key: 0x5360, name: 'SluiceDefineQueue', request, response });

export type SluiceDefineQueueRequest = Decoded<typeof request>;
export type SluiceDefineQueueResponse = Encodable<typeof response>;
