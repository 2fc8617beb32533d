import { OWN_TAG } from '../own-tag.ts';
import { bool, int32, string, struct } from '../schema.ts';

/** A longer pause is refused. A paused record stays in the memory of its partition's leader. */
export const MAX_PAUSE_MS = 24 * 60 * 60 * 1000;
/** The broker cuts a longer reason. */
export const MAX_REASON_LENGTH = 1000;
export const MAX_STACK_LENGTH = 2000;

/**
 * Why the released or rejected records of an acknowledgement have failed, and how long the released ones wait for their next
 * delivery. A `pauseMs` of -1 leaves that to the group. Apache Kafka ignores the field.
 */
export const deliveryFailure = struct(
  '0+',
  {
    pauseMs: int32('0+', { default: -1 }),
    reason: string('0+', { nullable: '0+', default: null }),
    /** Only queues keep it. */
    stack: string('0+', { nullable: '0+', default: null, tag: 0 }),
  },
  { nullable: '0+', tag: OWN_TAG, default: null },
);

/** The member has not begun to process the released records, so this delivery does not count and no pause follows. */
export const unattempted = bool('0+', { tag: OWN_TAG + 1, default: false });
