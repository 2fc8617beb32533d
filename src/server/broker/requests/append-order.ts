/**
 * Keeps the Produce requests of a connection in order. The first records of a transaction wait for the transaction
 * coordinator, records with a new schema for the registry, and large batches for a thread that checks or compresses them.
 * A later request must not overtake them, because its sequence numbers would be refused.
 */
import { type SessionSlots, sessionKey } from '../../connections/session-slots.ts';

/** Resolves when the last request of the connection that had to wait has appended its records. */
const LAST_WAITING = sessionKey<Promise<unknown>>('waiting produce');

export function hasWaitingAppend(connection: SessionSlots): boolean {
  return connection.get(LAST_WAITING) !== undefined;
}

export interface OrderedRequest<Verified, Response> {
  verify(): Verified | Promise<Verified>;
  /** Appends before it returns. The next request does not wait for the response. */
  append(verified: Verified): Response | Promise<Response>;
  /** Called at once if the request has to wait. A callback of `appended` runs after `append`. */
  onDelayed(appended: Promise<unknown>): void;
}

export function appendInOrder<Verified, Response>(
  connection: SessionSlots,
  { verify, append, onDelayed }: OrderedRequest<Verified, Response>,
): Response | Promise<Response> {
  const verified = connection.get(LAST_WAITING)?.then(verify) ?? verify();
  if (!(verified instanceof Promise)) return append(verified);
  // Callbacks of one promise run in the order in which they were added, so `leave` runs right after `append`.
  const response = verified.then(append);
  const leave = (): void => {
    if (connection.get(LAST_WAITING) === appended) connection.delete(LAST_WAITING);
  };
  const appended = verified.then(leave, leave);
  connection.set(LAST_WAITING, appended);
  onDelayed(verified);
  return response;
}
