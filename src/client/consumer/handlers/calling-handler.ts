/** Tells a commit or a transaction which call of a `run` or `runBatches` handler it belongs to. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { SLUICE_VERSION } from '../../../common/base/version.ts';
import type { CallingHandler } from '../../cluster/transactional-consumer.ts';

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

/** A timer inherits the context of the call that has started it, so that call may be over. */
export function callingHandler(): CallingHandler | undefined {
  return shared[KEY]?.current;
}
