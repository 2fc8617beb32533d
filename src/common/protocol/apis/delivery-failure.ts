import { bool, int32, string, struct } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

/** Longer backoffs are rejected. A record that is backing off stays in its partition leader's memory. */
export const MAX_BACKOFF_MS = 24 * 60 * 60 * 1000;
/** The broker truncates longer reasons. */
export const MAX_REASON_LENGTH = 1000;
export const MAX_STACK_LENGTH = 2000;

/**
 * Why the released or rejected records of an acknowledgement failed, and how long released records back off before
 * redelivery. A `pauseMs` of -1 uses the group's setting. Apache Kafka ignores this field.
 */
export const deliveryFailure = struct(
  '0+',
  {
    pauseMs: int32('0+', { default: -1 }),
    reason: string('0+', { nullable: '0+', default: null }),
    /** Stored only for queues. */
    stack: string('0+', { nullable: '0+', default: null, tag: 0 }),
  },
  { nullable: '0+', tag: SLUICE_TAG, default: null },
);

/** The member never started processing the released records, so the delivery does not count and there is no backoff. */
export const unattempted = bool('0+', { tag: SLUICE_TAG + 1, default: false });
