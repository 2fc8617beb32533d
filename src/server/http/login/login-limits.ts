/** Delays logins after failures, to prevent password guessing. */
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';

interface Failures {
  count: number;
  /** Undefined if the attempts named several users, or one with a very long name. */
  user: string | undefined;
  /** No further attempt before this time. */
  blockedUntilMs: number;
}

const FREE_ATTEMPTS = 3;
const MAX_WAIT_MS = 60_000;
/** After this time without a failure, an address starts anew. */
const FORGET_MS = 15 * 60_000;
const MAX_USER_LENGTH = 256;
const MAX_ADDRESSES = 10_000;

export class LoginLimits {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By address of the client; the latest failure comes last. */
  readonly #failures = new BoundedMap<string, Failures>(MAX_ADDRESSES);

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** How long this address has to wait before it can try again. */
  waitMs(address: string): number {
    const failures = this.#failures.get(address);
    return failures === undefined ? 0 : Math.max(0, failures.blockedUntilMs - this.#clock.monotonicMs());
  }

  /** After a few attempts, each failure doubles the wait. */
  failed(address: string, user: string): void {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#failures.get(address);
    const count = before === undefined || nowMs - before.blockedUntilMs > FORGET_MS ? 1 : before.count + 1;
    const waitMs = count < FREE_ATTEMPTS ? 0 : Math.min(MAX_WAIT_MS, 1000 * 2 ** (count - FREE_ATTEMPTS));
    const isOneUser = (count === 1 || before?.user === user) && user.length <= MAX_USER_LENGTH;
    this.#failures.set(address, { count, user: isOneUser ? user : undefined, blockedUntilMs: nowMs + waitMs });
  }

  /** Keeps the failures with other users. Otherwise a user could guess their passwords between logins of its own. */
  succeeded(address: string, user: string): void {
    if (this.#failures.get(address)?.user === user) this.#failures.delete(address);
  }
}
