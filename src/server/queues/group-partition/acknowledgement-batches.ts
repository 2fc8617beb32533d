/** Acknowledgement batches for one partition of a request, and their validation. */

import type { Offset } from '../../../common/base/units.ts';
import { MAX_BACKOFF_MS } from '../../../common/protocol/apis/delivery-failure.ts';
import type { JobDetails } from '../../../common/protocol/apis/queue-tags.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { type OffsetRange, sizeOf } from './record-ranges.ts';

export const AcknowledgeType = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export interface AcknowledgementBatch extends OffsetRange {
  /** Either a single type for the whole range, or one type per offset. */
  readonly acknowledgeTypes: readonly number[];
  readonly failure?: {
    readonly pauseMs: number;
    readonly reason: string | null;
    readonly stack?: string | null;
  } | null;
  readonly unattempted?: boolean;
  readonly unstarted?: boolean;
  readonly details?: readonly JobDetails[];
  readonly releasedDelivery?: number;
}

export interface ShareError {
  readonly errorCode: ErrorCode;
  /** Null to use the error code's default message. */
  readonly message: string | null;
}

export function shareError(errorCode: ErrorCode, message: string | null = null): ShareError {
  return { errorCode, message };
}

export const NOT_LEADER: ShareError = shareError(ErrorCode.NOT_LEADER_OR_FOLLOWER);
export const NOT_DELIVERED: ShareError = shareError(
  ErrorCode.INVALID_RECORD_STATE,
  'The records were not delivered by the current partition leader.',
);

/** Performs the validation that needs no partition state. `isRenewal` is the request's IsRenewAck flag. */
export function checkBatches(batches: readonly AcknowledgementBatch[], isRenewal: boolean): ShareError | undefined {
  let previousOffset = -1;
  for (const batch of batches) {
    const problem =
      batch.firstOffset <= previousOffset
        ? 'Acknowledgement batches must be in ascending offset order and must not overlap.'
        : problemOf(batch, isRenewal);
    if (problem !== undefined) return shareError(ErrorCode.INVALID_REQUEST, problem);
    previousOffset = batch.lastOffset;
  }
  return undefined;
}

function problemOf(batch: AcknowledgementBatch, isRenewal: boolean): string | undefined {
  const { firstOffset, lastOffset, acknowledgeTypes: types, failure } = batch;
  if (firstOffset > lastOffset)
    return 'The first offset of an acknowledgement batch must not be greater than its last offset.';
  if (types.length !== 1 && types.length !== sizeOf(batch)) {
    return 'An acknowledgement batch must have either a single acknowledge type or one per offset.';
  }
  for (const type of types) {
    if (type < AcknowledgeType.gap || type > AcknowledgeType.renew) return `Unknown acknowledge type ${type}.`;
    if (type === AcknowledgeType.renew && !isRenewal) return 'A request that renews locks must set IsRenewAck.';
  }
  const pauseMs = failure?.pauseMs ?? -1;
  if (pauseMs < -1 || pauseMs > MAX_BACKOFF_MS)
    return `The retry delay must be between 0 and ${MAX_BACKOFF_MS} ms, but was ${pauseMs}.`;
  return undefined;
}

export function notHeld(offset: Offset, isHeldByOther: boolean): ShareError {
  const message = isHeldByOther
    ? `Offset ${offset} is acquired by another member. This member's acquisition lock may have expired.`
    : `Offset ${offset} is not acquired: it is already acknowledged, or its lock has expired.`;
  return shareError(ErrorCode.INVALID_RECORD_STATE, message);
}

export function checkRenewal(batch: AcknowledgementBatch, settings: ShareGroupSettings): ShareError | undefined {
  if (settings.allowsRenewal || !batch.acknowledgeTypes.includes(AcknowledgeType.renew)) return undefined;
  return shareError(
    ErrorCode.INVALID_RECORD_STATE,
    'Lock renewal is disabled for this group (share.renew.acknowledge.enable=false).',
  );
}

/** Calls `visit` for each run of offsets with the same type. */
export function forEachRun(batch: AcknowledgementBatch, visit: (offsets: OffsetRange, type: number) => void): void {
  const { firstOffset, acknowledgeTypes: types } = batch;
  if (types.length === 1) {
    visit(batch, types[0]!);
    return;
  }
  let from = 0;
  for (let index = 1; index <= types.length; index++) {
    if (index < types.length && types[index] === types[from]) continue;
    visit({ firstOffset: firstOffset + from, lastOffset: firstOffset + index - 1 }, types[from]!);
    from = index;
  }
}
