/**
 * The states of an accepted connection. The type of the table requires an entry for each state and event.
 *
 *     serving ──(no more requests)──> draining ──(all responses sent)──> lingering ──> closed
 *        └──────────────(reset, timeout, invalid frame, failed handler)──────────────────^
 *
 * serving: reads requests. draining: finishes the requests in flight, but reads no more. lingering: has sent everything
 * and closed its side, and discards what the client still sends. Closing the socket earlier would reset the connection,
 * and the client could lose the last response.
 */

export type ConnectionState = 'serving' | 'draining' | 'lingering' | 'closed';

export type ConnectionEvent =
  /** The client has closed its sending side. */
  | 'peer-ended'
  /**
   * The listener stops, the broker closes the connection, a handler returned `close`, or there was an invalid frame
   * after valid ones.
   */
  | 'stop'
  /** All responses were passed to the socket and no handler is running. */
  | 'flushed'
  /** The connection must be closed without a response: reset, timeout, invalid frame or failed handler. */
  | 'fail'
  /** The socket is closed. */
  | 'gone';

export interface Transition {
  readonly to: ConnectionState;
  /**
   * `end` closes the sending side after the last byte, `destroy` closes the socket, and `clean` releases all resources.
   */
  readonly actions: readonly ('end' | 'destroy' | 'clean')[];
}

const goTo = (to: ConnectionState): Transition => ({ to, actions: [] });
const destroyed: Transition = { to: 'closed', actions: ['destroy', 'clean'] };
const cleaned: Transition = { to: 'closed', actions: ['clean'] };

export const TRANSITIONS: Readonly<Record<ConnectionState, Readonly<Record<ConnectionEvent, Transition>>>> = {
  serving: {
    'peer-ended': goTo('draining'),
    stop: goTo('draining'),
    flushed: goTo('serving'),
    fail: destroyed,
    gone: cleaned,
  },
  draining: {
    'peer-ended': goTo('draining'),
    stop: goTo('draining'),
    flushed: { to: 'lingering', actions: ['end'] },
    fail: destroyed,
    gone: cleaned,
  },
  lingering: {
    // Both sides are closed, so the socket closes after its last byte.
    'peer-ended': goTo('lingering'),
    stop: goTo('lingering'),
    flushed: goTo('lingering'),
    fail: destroyed,
    gone: cleaned,
  },
  closed: {
    'peer-ended': goTo('closed'),
    stop: goTo('closed'),
    flushed: goTo('closed'),
    fail: goTo('closed'),
    gone: goTo('closed'),
  },
};
