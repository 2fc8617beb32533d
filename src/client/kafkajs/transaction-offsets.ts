import type { OffsetToCommit } from '../consumer/group/committed-offsets.ts';

type Listener = (groupId: string, offsets: readonly OffsetToCommit[]) => void;

/** Tells the running consumers of one `Kafka` object which offsets its producers have sent in transactions. */
export class TransactionOffsets {
  readonly #listeners = new Set<Listener>();

  /** Returns a function that removes the listener. */
  listen(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  onSent(groupId: string, offsets: readonly OffsetToCommit[]): void {
    for (const listener of this.#listeners) listener(groupId, offsets);
  }
}
