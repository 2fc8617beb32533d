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
  /** Completes "a producer" with the outage that holds up its records. Undefined if there is none, even if records linger. */
  describeOutage(nowMs: number): string | undefined;
}

/** A consumer whose offsets must not pass a failed `write` that nobody else would notice. */
export interface OutputConsumer {
  /** Undefined unless a record is in progress. */
  dependentOfWrite(): OutputDependent | undefined;
}

/** The work of a consumer that a written record may be the output of. */
export interface OutputDependent {
  onWriteFailed(error: SluiceError): void;
}

export class PendingOutput {
  readonly sources = new Set<OutputSource>();
  #consumers: readonly OutputConsumer[] = [];

  addConsumer(consumer: OutputConsumer): void {
    this.#consumers = [...this.#consumers, consumer];
  }

  removeConsumer(consumer: OutputConsumer): void {
    this.#consumers = this.#consumers.filter((each) => each !== consumer);
  }

  /** The work for which a record that is written now may be output. */
  dependent(): OutputDependent | undefined {
    let found: OutputDependent | undefined;
    for (const consumer of this.#consumers) {
      const next = consumer.dependentOfWrite();
      if (next !== undefined) found = found === undefined ? next : allDependents([found, next]);
    }
    return found;
  }

  describeOutage(nowMs: number): string | undefined {
    return [...this.sources].map((source) => source.describeOutage(nowMs)).find(Boolean);
  }

  get isPending(): boolean {
    return this.sources.values().some((source) => source.isPending());
  }

  async whenSettled(options: { readonly flush: boolean }): Promise<void> {
    const pending = [...this.sources].filter((source) => source.isPending());
    await Promise.all(pending.map((source) => source.whenSettled(options)));
  }
}

export function allDependents(dependents: readonly (OutputDependent | undefined)[] = []): OutputDependent {
  return {
    onWriteFailed(error) {
      for (const each of new Set(dependents)) each?.onWriteFailed(error);
    },
  };
}
