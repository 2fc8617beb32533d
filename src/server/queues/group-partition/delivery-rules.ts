/** How a delivery can fail, how long a failed record waits, and how many records a member gets together. */
import { MAX_PAUSE_MS, MAX_REASON_LENGTH } from '../../../common/protocol/apis/delivery-failure.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { sizeOf, type WindowRange } from '../share/share-window.ts';
import type { WriteQuota } from '../write-quota.ts';
import { type AcknowledgementBatch, AcknowledgeType } from './acknowledgement-batches.ts';

/**
 * With this many records that are locked, paused, or wait for their key or their dead letter, a share partition takes no fresh
 * ones. Its stored state has at most twice as many ranges, and so fits into a batch of 1 MiB.
 */
export const MAX_UNFINISHED_RECORDS = 12_000;
/** As in Kafka, the first deliveries are never made smaller. */
const MIN_FULL_DELIVERIES = 2;

export interface Failure {
  readonly kind: 'released' | 'rejected' | 'unacknowledged' | 'returned';
  readonly reason?: string | undefined;
  /** Default: the pause of the group. */
  readonly pauseMs?: number | undefined;
  /** It pays for a dead letter. */
  readonly quota?: WriteQuota | undefined;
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
export function failureOf(type: number, { failure }: AcknowledgementBatch, quota: WriteQuota | undefined): Failure {
  const { pauseMs = -1, reason = null } = failure ?? {};
  return {
    kind: type === AcknowledgeType.reject ? 'rejected' : 'released',
    reason: reason?.slice(0, MAX_REASON_LENGTH),
    pauseMs: pauseMs < 0 ? undefined : pauseMs,
    quota,
  };
}

type Backoff = Pick<ShareGroupSettings, 'retryBackoffMs' | 'retryBackoffMaxMs' | 'retryBackoffMultiplier'>;

/** The pause after the delivery with this number has failed. */
export function pauseAfterMs(deliveryCount: number, settings: Backoff): number {
  const { retryBackoffMs, retryBackoffMaxMs, retryBackoffMultiplier } = settings;
  if (retryBackoffMs === 0 || deliveryCount === 0) return 0;
  const grownMs = Math.round(retryBackoffMs * retryBackoffMultiplier ** (deliveryCount - 1));
  return Math.min(grownMs, Math.max(retryBackoffMs, retryBackoffMaxMs), MAX_PAUSE_MS);
}

/**
 * How many records of an available range go into one response, which then has no others of the partition. Infinity if they may
 * go with any others. Records that fail often are separated, so that the good ones among them can succeed.
 */
export function separateCount(range: WindowRange, settings: ShareGroupSettings): number {
  const { deliveryCountLimit } = settings;
  const fullDeliveries = Math.max(MIN_FULL_DELIVERIES, Math.ceil(deliveryCountLimit / 2));
  if (needsWholeMember(range, settings)) return 1;
  if (range.deliveryCount < fullDeliveries) return Number.POSITIVE_INFINITY;
  if (range.deliveryCount >= deliveryCountLimit - 1) return 1;
  return Math.max(1, Math.floor(sizeOf(range) / 2 ** (range.deliveryCount - fullDeliveries + 1)));
}

/**
 * Whether the next delivery of these records is their last, and they were with a worker that died or hung. A response of their
 * own does not protect them from the culprit, which the member may get from another partition or with another fetch.
 */
export function needsWholeMember({ isSuspect, deliveryCount }: WindowRange, settings: ShareGroupSettings): boolean {
  return isSuspect && deliveryCount >= settings.deliveryCountLimit - 1;
}
