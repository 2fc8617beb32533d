/**
 * The memory of requests on a listener whose clients must log in. Until a client has, its bytes count against a small limit of
 * the listener instead of the budget of all requests. Nobody waits for that memory: above the limit, the connections that
 * have held some for the longest time are closed. A real login holds it for a moment only.
 */
import type { BudgetWaiter, RequestBudget } from './memory-budget.ts';

export interface LoggingIn {
  readonly authenticated: boolean;
  /** Closes the connection at once. */
  evict(): void;
}

export class LoginMemory {
  readonly #limitBytes: number;
  /** In the order in which they began to hold memory. */
  readonly #heldBytes = new Map<LoggingIn, number>();
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** `bytes` is negative to release memory. */
  add(holder: LoggingIn, bytes: number): void {
    const before = this.#heldBytes.get(holder) ?? 0;
    // A connection that was evicted releases its memory later.
    const after = Math.max(0, before + bytes);
    this.#usedBytes += after - before;
    if (after === 0) this.#heldBytes.delete(holder);
    else this.#heldBytes.set(holder, after);
  }

  evictExcess(): void {
    for (const [holder, bytes] of this.#heldBytes) {
      if (this.#usedBytes <= this.#limitBytes) return;
      this.add(holder, -bytes);
      if (!holder.authenticated) holder.evict();
    }
  }
}

/** The budget as one connection sees it. Its bytes move to the shared budget when the client has logged in. */
export class LoginBudget implements RequestBudget {
  readonly #connection: LoggingIn;
  readonly #logins: LoginMemory;
  readonly #shared: RequestBudget;
  #loginBytes = 0;
  /** Stays true if a later login on the same connection fails. */
  #usesShared = false;

  constructor(connection: LoggingIn, logins: LoginMemory, shared: RequestBudget) {
    this.#connection = connection;
    this.#logins = logins;
    this.#shared = shared;
  }

  get exhausted(): boolean {
    return this.#hasLoggedIn() && this.#shared.exhausted;
  }

  take(bytes: number): void {
    if (this.#hasLoggedIn()) this.#shared.take(bytes);
    else this.#addLoginBytes(bytes);
  }

  release(bytes: number): void {
    if (this.#hasLoggedIn()) this.#shared.release(bytes);
    else this.#addLoginBytes(-bytes);
  }

  wait(waiter: BudgetWaiter, heldBytes: number): void {
    this.#shared.wait(waiter, heldBytes);
  }

  leave(waiter: BudgetWaiter): void {
    this.#shared.leave(waiter);
  }

  #hasLoggedIn(): boolean {
    if (this.#usesShared || !this.#connection.authenticated) return this.#usesShared;
    this.#usesShared = true;
    this.#shared.take(this.#loginBytes);
    this.#addLoginBytes(-this.#loginBytes);
    return true;
  }

  #addLoginBytes(bytes: number): void {
    this.#loginBytes += bytes;
    this.#logins.add(this.#connection, bytes);
  }
}
