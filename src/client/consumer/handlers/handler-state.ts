import { assert } from '../../../common/base/assert.ts';

type Phase = 'waiting' | 'running' | 'returned' | 'failed';

export interface Failures {
  readonly lastError: unknown;
  readonly total: number;
  /** The failures that count toward `retries`. */
  readonly counted: number;
  /** Set if the last failure was transient. */
  readonly outageSinceMs: number | undefined;
}

const NO_FAILURES: Failures = { lastError: undefined, total: 0, counted: 0, outageSinceMs: undefined };

/**
 * The state of a record, or a batch, in a handler. The handler loops report events to it, and `health()`, commits and the
 * `maxPollIntervalMs` check read it.
 *
 * | Phase      | The record                                            | Transitions                                       |
 * | ---------- | ----------------------------------------------------- | ------------------------------------------------- |
 * | `waiting`  | needs a free handler, or its partition is paused      | `start` → running                                 |
 * | `running`  | is in a call of the handler                           | `onReturned` → returned, `onFailed` → failed      |
 * | `failed`   | waits for a retry, or for its dead letter to be sent  | `callAgain` → running, `putBack` → waiting,       |
 * |            |                                                       | `nextRange` → returned                            |
 * | `returned` | is done, unless more of a split batch follows         | the same as `failed`                              |
 *
 * In every phase but `waiting`, the record occupies a handler. Its failures survive retries and pauses, but not `nextRange`.
 */
export class HandlerState {
  #phase: Phase = 'waiting';
  #startedMs = 0;
  #calledMs = 0;
  #failures = NO_FAILURES;

  get phase(): Phase {
    return this.#phase;
  }

  /** When the record last got a handler. */
  get startedMs(): number {
    return this.#startedMs;
  }

  /** When the last call began, or last showed that it is alive. */
  get calledMs(): number {
    return this.#calledMs;
  }

  get failures(): Failures {
    return this.#failures;
  }

  /** Since when the handler has been at work. Time spent waiting for a dependency to recover does not count. */
  get busySinceMs(): number | undefined {
    if (this.#phase === 'waiting') return undefined;
    if (this.#failures.outageSinceMs === undefined) return this.#startedMs;
    return this.#phase === 'failed' ? undefined : this.#calledMs;
  }

  /** Since when the record has occupied a handler with transient failures. */
  get retryingSinceMs(): number | undefined {
    return this.#phase === 'waiting' ? undefined : this.#failures.outageSinceMs;
  }

  start(nowMs: number): void {
    assert(this.#phase === 'waiting', 'only a waiting record starts');
    this.#phase = 'running';
    this.#startedMs = this.#calledMs = nowMs;
  }

  /** Restarts the time that counts against `maxPollIntervalMs`. */
  onHeartbeat(atMs: number): void {
    this.#calledMs = Math.max(this.#calledMs, atMs);
  }

  onReturned(): void {
    this.#endCall('returned');
  }

  /** Pass `earlier` if the record has failed in a previous delivery. */
  onFailed(error: unknown, earlier: Failures = this.#failures): void {
    this.#endCall('failed');
    this.#failures = { ...earlier, lastError: error, total: earlier.total + 1 };
  }

  /** The last failure is part of an outage that began at `sinceMs`. */
  markTransient(sinceMs: number): void {
    assert(this.#phase === 'failed', 'only a failure is classified');
    this.#failures = { ...this.#failures, outageSinceMs: this.#failures.outageSinceMs ?? sinceMs };
  }

  /** The last failure counts toward `retries`. */
  markCounted(): void {
    assert(this.#phase === 'failed', 'only a failure is classified');
    this.#failures = { ...this.#failures, counted: this.#failures.counted + 1, outageSinceMs: undefined };
  }

  callAgain(nowMs: number): void {
    this.#continueAs('running');
    this.#calledMs = nowMs;
  }

  /** Each part of a split batch starts like a new record. */
  nextRange(nowMs: number): void {
    this.#continueAs('returned');
    this.#startedMs = nowMs;
    this.#failures = NO_FAILURES;
  }

  putBack(): void {
    this.#continueAs('waiting');
  }

  #endCall(next: Phase): void {
    assert(this.#phase === 'running', 'only a running call ends');
    this.#phase = next;
  }

  #continueAs(next: Phase): void {
    assert(this.#phase === 'returned' || this.#phase === 'failed', 'the last call has ended');
    this.#phase = next;
  }
}
