/** The ways in which a delivery can fail, and the backoff before redelivery. */
import { MAX_BACKOFF_MS, MAX_REASON_LENGTH, MAX_STACK_LENGTH } from '../../../common/protocol/apis/delivery-failure.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { ByteQuota } from '../byte-quota.ts';
import { type AcknowledgementBatch, AcknowledgeType } from './acknowledgement-batches.ts';

export interface Failure {
  readonly kind: 'released' | 'rejected' | 'unacknowledged' | 'returned';
  readonly reason?: string | undefined;
  readonly stack?: string | undefined;
  /** The retry backoff. Defaults to the group's backoff. */
  readonly pauseMs?: number | undefined;
  /** The quota that is charged if the failure produces a dead letter. */
  readonly quota?: ByteQuota | undefined;
}

export const EXPIRED: Failure = {
  kind: 'unacknowledged',
  reason: 'The lock expired before the worker acknowledged the record.',
};
export const DISCONNECTED: Failure = {
  kind: 'unacknowledged',
  reason: 'The worker disconnected while it held the record.',
};
export const CLOSED: Failure = { kind: 'returned', reason: 'The worker closed while it held the record.', pauseMs: 0 };

/** `type` is release or reject. */
export function failureOf(type: number, { failure }: AcknowledgementBatch, quota: ByteQuota | undefined): Failure {
  const { pauseMs = -1, reason = null, stack = null } = failure ?? {};
  return {
    kind: type === AcknowledgeType.reject ? 'rejected' : 'released',
    reason: reason?.slice(0, MAX_REASON_LENGTH),
    stack: stack?.slice(0, MAX_STACK_LENGTH),
    pauseMs: pauseMs < 0 ? undefined : pauseMs,
    quota,
  };
}

type Backoff = Pick<ShareGroupSettings, 'retryBackoffMs' | 'retryBackoffMaxMs' | 'retryBackoffMultiplier'>;

/** Returns the exponential backoff after delivery number `deliveryCount` has failed. */
export function backoffAfterMs(deliveryCount: number, settings: Backoff): number {
  const { retryBackoffMs, retryBackoffMaxMs, retryBackoffMultiplier } = settings;
  if (retryBackoffMs === 0 || deliveryCount === 0) return 0;
  const grownMs = Math.round(retryBackoffMs * retryBackoffMultiplier ** (deliveryCount - 1));
  return Math.min(grownMs, Math.max(retryBackoffMs, retryBackoffMaxMs), MAX_BACKOFF_MS);
}
