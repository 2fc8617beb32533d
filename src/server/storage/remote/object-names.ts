/**
 * The names of a segment's three objects, as Aiven's plug-in for Kafka chooses them:
 * `TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.{log,indexes,rsm-manifest}`. The store adds its prefix.
 */
import type { RemoteSegmentName, TopicIdPartition } from './remote-segment.ts';

/** In the order of an upload. The manifest comes last, so a segment that has one is complete. */
export const OBJECT_KINDS = ['log', 'indexes', 'rsm-manifest'] as const;
export type ObjectKind = (typeof OBJECT_KINDS)[number];

export interface ParsedObjectName extends RemoteSegmentName {
  readonly kind: ObjectKind;
}

const OFFSET_DIGITS = 20;
const MAX_PARTITION = 2 ** 31 - 1;
// Names and ids may contain dashes. The fixed length of an id tells them apart.
const OBJECT_NAME = /^([\w.-]{1,249})-([\w-]{22})\/(0|[1-9]\d{0,9})\/(\d{20})-([\w-]{22})\.(log|indexes|rsm-manifest)$/;

export function objectName(segment: RemoteSegmentName, kind: ObjectKind): string {
  const offset = String(segment.startOffset).padStart(OFFSET_DIGITS, '0');
  return `${partitionPrefix(segment)}${offset}-${segment.segmentId}.${kind}`;
}

/** What the names of all objects of a topic begin with. */
export function topicPrefix({ topic, topicId }: Pick<TopicIdPartition, 'topic' | 'topicId'>): string {
  return `${topic}-${topicId}/`;
}

/** What the names of all objects of a partition begin with. A list returns them by rising offset. */
export function partitionPrefix(partition: TopicIdPartition): string {
  return `${topicPrefix(partition)}${partition.partition}/`;
}

/** Undefined if the object is not part of a segment. */
export function parseObjectName(name: string): ParsedObjectName | undefined {
  const match = OBJECT_NAME.exec(name);
  if (match === null) return undefined;
  const partition = Number(match[3]);
  const startOffset = Number(match[4]);
  if (partition > MAX_PARTITION || !Number.isSafeInteger(startOffset)) return undefined;
  const kind = match[6] as ObjectKind;
  return { topic: match[1]!, topicId: match[2]!, partition, startOffset, segmentId: match[5]!, kind };
}
