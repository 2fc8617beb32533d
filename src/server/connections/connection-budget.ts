/**
 * Accounts for the memory of one connection's requests. It is charged to the pre-authentication limit at first, then to
 * the client budget, or to the node reserve if the peer turns out to be a node.
 *
 * The first `ownBytes` are not charged to a shared budget, so small requests are served while large ones wait for
 * memory, and a reconnecting node can identify itself.
 */
import type { FrameReader } from '../../common/network/frame-reader.ts';
import type { BudgetWaiter, RequestBudget } from '../../common/network/memory-budget.ts';
import type { UnauthenticatedConnection, UnauthenticatedMemory } from './unauthenticated-memory.ts';

export class ConnectionBudget implements RequestBudget {
  readonly #connection: UnauthenticatedConnection;
  readonly #unauthenticated: UnauthenticatedMemory;
  readonly #ownBytes: number;
  #shared: RequestBudget;
  #usedBytes = 0;
  /** Stays true if a later reauthentication on the same connection fails. */
  #usesShared = false;

  constructor(
    connection: UnauthenticatedConnection,
    unauthenticated: UnauthenticatedMemory,
    shared: RequestBudget,
    ownBytes: number,
  ) {
    this.#connection = connection;
    this.#unauthenticated = unauthenticated;
    this.#shared = shared;
    this.#ownBytes = ownBytes;
  }

  get exhausted(): boolean {
    return this.#isAuthenticated() && this.#shared.exhausted;
  }

  /** Whether the connection must stop reading. The rest of a large request stays in the socket until it can be completed. */
  mustWait(reader: Pick<FrameReader, 'unreservedFrameBytes'>): boolean {
    return this.exhausted && Math.max(this.#usedBytes, reader.unreservedFrameBytes) >= this.#ownBytes;
  }

  take(bytes: number): void {
    this.#add(bytes);
  }

  release(bytes: number): void {
    this.#add(-bytes);
  }

  wait(waiter: BudgetWaiter, heldBytes: number): void {
    this.#shared.wait(waiter, this.#sharedPart(heldBytes));
  }

  leave(waiter: BudgetWaiter): void {
    this.#shared.leave(waiter);
  }

  /** The connection must not be waiting. */
  moveTo(shared: RequestBudget): void {
    const bytes = this.#isAuthenticated() ? this.#sharedPart(this.#usedBytes) : 0;
    const before = this.#shared;
    this.#shared = shared;
    shared.take(bytes);
    before.release(bytes);
  }

  #add(bytes: number): void {
    const isAuthenticated = this.#isAuthenticated();
    const change = this.#sharedPart(this.#usedBytes + bytes) - this.#sharedPart(this.#usedBytes);
    this.#usedBytes += bytes;
    if (!isAuthenticated) this.#unauthenticated.add(this.#connection, bytes);
    else if (change > 0) this.#shared.take(change);
    else if (change < 0) this.#shared.release(-change);
  }

  #sharedPart(bytes: number): number {
    return Math.max(0, bytes - this.#ownBytes);
  }

  #isAuthenticated(): boolean {
    if (this.#usesShared || !this.#connection.authenticated) return this.#usesShared;
    this.#usesShared = true;
    this.#shared.take(this.#sharedPart(this.#usedBytes));
    this.#unauthenticated.add(this.#connection, -this.#usedBytes);
    return true;
  }
}
