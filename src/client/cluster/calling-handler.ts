/** Tells a commit or a transaction which call of a `run` or `runBatches` handler it belongs to. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { SLUICE_VERSION } from '../../common/base/version.ts';
import type { TransactionalConsumer } from './transactional-consumer.ts';

/**
 * What made a transaction fail:
 *
 * - `input`: the handler threw, or wrote a record that the broker rejected
 * - `timeout`: either the input or the cluster was too slow
 * - `cluster`: a rebalance or an outage, which ends by itself
 * - `producer`: it is fenced, closed or misconfigured, so every other input would fail too
 */
export type Culprit = 'input' | 'timeout' | 'cluster' | 'producer';

export interface CallingHandler {
  /** Work that outlives a successful call, such as a timer, is no longer part of the handler. */
  readonly hasResolved: boolean;
  readonly hasRejected: boolean;
  readonly isRunning: boolean;
  /** Settles like `work`, or rejects once the handler has failed. */
  unlessAbandoned<T>(work: Promise<T> | T): Promise<T>;
  /** What `commitOffsets(consumer)` adds to the transaction: this call's records, if they are from that consumer. */
  inputFrom(consumer: TransactionalConsumer): TransactionalConsumer;
  onTransactionStarted(): void;
  onTransactionFailed(error: unknown, culprit: Culprit): void;
}

class HandlerContext {
  readonly #storage = new AsyncLocalStorage<CallingHandler>();
  #users = 0;

  get current(): CallingHandler | undefined {
    return this.#storage.getStore();
  }

  run<Input>(call: CallingHandler, handler: (input: Input) => unknown, input: Input): unknown {
    return this.#storage.run(call, handler, input);
  }

  retain(): void {
    this.#users++;
  }

  /** AsyncLocalStorage slows down every promise in the process, so it is disabled when its last user is done. */
  release(): void {
    if (--this.#users === 0) this.#storage.disable();
  }
}

/** Shared by all copies of the same version, because a producer and a consumer can come from different bundles. */
const KEY = Symbol.for(`sluice.handlerContext.${SLUICE_VERSION}`);
const shared = globalThis as { [KEY]?: HandlerContext };

export function handlerContext(): HandlerContext {
  shared[KEY] ??= new HandlerContext();
  return shared[KEY];
}

export function callingHandler(): CallingHandler | undefined {
  const call = shared[KEY]?.current;
  return call?.hasResolved === false ? call : undefined;
}
