/**
 * A second copy of a shard's state, for read-only requests. It replays the same records as the latest state, but only
 * once they are committed.
 */
import type { Offset } from '../../../common/base/units.ts';

interface Change<State> {
  readonly endOffset: Offset;
  readonly apply: (state: State) => void;
  next: Change<State> | undefined;
}

/**
 * After a crash, the high watermark can be far behind. Changes beyond this limit are applied early, and reads wait for
 * them.
 */
export const MAX_UNCOMMITTED_CHANGES = 10_000;

export class CommittedState<State> {
  readonly #state: State;
  readonly #highWatermark: () => Offset;
  #first: Change<State> | undefined;
  #last: Change<State> | undefined;
  #count = 0;
  #lastApplied: Change<State> | undefined;

  constructor(state: State, highWatermark: () => Offset) {
    this.#state = state;
    this.#highWatermark = highWatermark;
  }

  /** Undefined while the state contains a change that was applied before its commit. */
  get state(): State | undefined {
    return this.#lastApplied === undefined ? this.#state : undefined;
  }

  /** Whether the latest state has changes that this one lacks. */
  get isBehind(): boolean {
    return this.#count > 0;
  }

  /** The change is committed when the high watermark, which waits for any required flush, has reached `endOffset`. */
  add(endOffset: Offset, apply: (state: State) => void): void {
    const change: Change<State> = { endOffset, apply, next: undefined };
    if (this.#last === undefined) this.#first = change;
    else this.#last.next = change;
    this.#last = change;
    this.#count++;
  }

  /** Applies the changes that are committed. */
  advance(): void {
    while (this.#first !== undefined && (this.#isCommitted(this.#first) || this.#count > MAX_UNCOMMITTED_CHANGES)) {
      const change = this.#first;
      this.#first = change.next;
      if (change === this.#last) this.#last = undefined;
      this.#count--;
      this.#lastApplied = change;
      change.apply(this.#state);
    }
    if (this.#lastApplied !== undefined && this.#isCommitted(this.#lastApplied)) this.#lastApplied = undefined;
  }

  #isCommitted({ endOffset }: Change<State>): boolean {
    return endOffset <= this.#highWatermark();
  }
}
