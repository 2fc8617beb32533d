/**
 * Connects a client's non-transactional producers with its auto-committing consumers. A handler may return while its output is still
 * buffered, and nothing says which records are output, so an automatic commit waits for all of them.
 */
import type { SluiceError } from '../../common/base/errors.ts';

export interface OutputSource {
  /** Whether a record has been accepted, and is neither acknowledged nor failed. */
  isPending(): boolean;
  /** Resolves when the records accepted so far have settled. With `flush`, they do not linger. Never rejects. */
  whenSettled(options: { readonly flush: boolean }): Promise<void>;
}

/** A consumer whose offsets must not pass a failed `write` that nobody else would notice. */
export interface OutputDependent {
  hasRecordInProgress(): boolean;
  onWriteFailed(error: SluiceError): void;
}

export class PendingOutput {
  readonly sources = new Set<OutputSource>();
  /** Each consumer as a list of one, so that a `write` usually allocates nothing. */
  #consumers: readonly (readonly [OutputDependent])[] = [];

  addConsumer(consumer: OutputDependent): void {
    this.#consumers = [...this.#consumers, [consumer]];
  }

  removeConsumer(consumer: OutputDependent): void {
    this.#consumers = this.#consumers.filter(([each]) => each !== consumer);
  }

  /** The consumers for which a record that is written now may be output. */
  dependents(): readonly OutputDependent[] | undefined {
    let found: readonly OutputDependent[] | undefined;
    for (const one of this.#consumers) if (one[0].hasRecordInProgress()) found = found?.concat(one) ?? one;
    return found;
  }

  get isPending(): boolean {
    return this.sources.values().some((source) => source.isPending());
  }

  async whenSettled(options: { readonly flush: boolean }): Promise<void> {
    const pending = [...this.sources].filter((source) => source.isPending());
    await Promise.all(pending.map((source) => source.whenSettled(options)));
  }
}
