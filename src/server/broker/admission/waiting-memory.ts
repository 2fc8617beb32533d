/** Counts what is left of a request in the heap while its response waits. */
import type { Connection } from '../../connections/connection.ts';
import type { StateLimit } from '../../system/state-limits.ts';

/** Without its partitions. */
export const WAITING_REQUEST_BYTES = 1500;

/**
 * Counts a request that has had its effect, and so cannot be refused. Without room, its connection reads nothing more
 * until the caller calls the result. The caller must release the bytes in any case.
 */
export function beginWait(limit: StateLimit, connection: Connection, bytes: number): (() => void) | undefined {
  if (limit.tryTake(bytes, 'low')) return undefined;
  limit.take(bytes);
  if (connection.peerRole === 'node') return undefined;
  let resume: (() => void) | undefined;
  connection.pauseUntil?.(
    new Promise<void>((resolve) => {
      resume = resolve;
    }),
  );
  return resume;
}
