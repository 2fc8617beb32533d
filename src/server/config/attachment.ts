/**
 * The topic config of a topic whose records are the objects that another topic has left in a store. It is all that replicas
 * know of the topic, so it never changes, and it gives access to those objects, so only an administrator may set it.
 */
import type { LeaderEpoch, Offset } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';

export const ATTACHMENT_CONFIG = 'sluice.attachment';
export const READ_ONLY_REASON = 'the topic is attached from an object store, and is read-only';

export interface Attachment {
  readonly url: string;
  /** The name and id of the original. */
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partitions: readonly AttachedRange[];
}

/** The end is exclusive. The epoch is that of the last record, and tells it from those of other lineages at that offset. */
export type AttachedRange = readonly [startOffset: Offset, endOffset: Offset, lastEpoch: LeaderEpoch];

/** The others are about writing, keeping or delaying records. */
const REPLICATION_CONFIGS = [
  'follower.replication.throttled.replicas',
  'leader.replication.throttled.replicas',
  'min.insync.replicas',
  'unclean.leader.election.enable',
];
/** They say what happens anyway. Copies of the topic, such as a restored backup, then keep its records too. */
export const ATTACHED_RETENTION: Readonly<Record<string, string>> = {
  'cleanup.policy': 'delete',
  'retention.bytes': '-1',
  'retention.ms': '-1',
};

/** Undefined if the text is not an attachment. */
export function parseAttachment(text: string): Attachment | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  const { url, topic, topicId, partitions } = Object(value);
  const matches = (each: unknown, pattern: RegExp): boolean => typeof each === 'string' && pattern.test(each);
  const isValid =
    matches(url, /^(s3|file):\/\//) &&
    matches(topic, /^[\w.-]{1,249}$/) &&
    matches(topicId, /^[\w-]{22}$/) &&
    Array.isArray(partitions) &&
    partitions.length > 0 &&
    partitions.every(isRange);
  return isValid ? { url, topic, topicId, partitions } : undefined;
}

function isRange(value: unknown): boolean {
  if (!Array.isArray(value) || value.length !== 3 || !value.every(Number.isSafeInteger)) return false;
  return value[0] >= 0 && value[0] <= value[1];
}

/** Returns a sentence if an attached topic cannot have these configs. */
export function attachedTopicProblem(values: ReadonlyMap<string, string>): string | undefined {
  for (const [name, value] of values) {
    if (name === ATTACHMENT_CONFIG || REPLICATION_CONFIGS.includes(name)) continue;
    if (ATTACHED_RETENTION[name] !== value.trim()) return `${name}=${value}: not allowed, because ${READ_ONLY_REASON}`;
  }
  return undefined;
}
