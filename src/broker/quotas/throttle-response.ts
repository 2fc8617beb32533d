/** Throttles the client of a handled request if it is above a quota. */
import type { Connection } from '../../network/connection.ts';
import { produce } from '../../protocol/apis/produce.ts';
import type { Api } from '../../protocol/schema.ts';
import { CLOSE, NO_REPLY, type Outcome } from '../requests/handler.ts';
import type { RequestUsage } from './client-quotas.ts';

export interface CountedRequest {
  readonly api: Api;
  /** Without its length prefix. */
  readonly frameBytes: number;
  readonly usage: RequestUsage;
  readonly connection: Connection;
}

/**
 * Records the request against the client's quotas. The response is sent at once and contains the throttle time
 * (KIP-219). Until that has passed, no further request of the connection is read.
 */
export function throttleResponse(request: CountedRequest, outcome: Outcome<unknown>): Outcome<unknown> {
  if (outcome === CLOSE) return outcome;
  const { api, frameBytes, usage, connection } = request;
  const handlerThrottleMs =
    outcome === NO_REPLY ? 0 : ((outcome as { readonly throttleTimeMs?: number }).throttleTimeMs ?? 0);
  const throttleTimeMs = Math.max(
    handlerThrottleMs,
    api.key === produce.key ? usage.countProduced(frameBytes) : 0,
    // As in Kafka, the time of requests without a response does not count.
    outcome === NO_REPLY ? 0 : usage.countTime(),
  );
  if (throttleTimeMs === 0) return outcome;
  connection.throttle(throttleTimeMs);
  return outcome === NO_REPLY ? outcome : { ...(outcome as object), throttleTimeMs };
}
