/**
 * Limits the heap of requests that have been decoded and are not answered yet. The network's budget counts only their bytes, and a
 * partition that takes six bytes in a request takes a hundred times as many while it is handled.
 *
 * While the budget is exhausted, requests with many elements stay undecoded, and begin in order of arrival. One request may exceed
 * it. Neither small requests nor those that a charged request may be waiting for are ever delayed, so the wait always ends.
 */
import { MemoryBudget } from '../../../common/network/memory-budget.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { shareFetch } from '../../../common/protocol/apis/share-fetch.ts';
import type { Connection } from '../../connections/connection.ts';
import type { Reply } from '../../connections/reply-queue.ts';
import type { Handler } from './handler.ts';

/** A request with at most this many array elements is neither charged nor delayed. */
export const MAX_SMALL_ELEMENTS = 256;
/** A partition of a Produce request: its decoded form, its state in the pipeline and its response. */
const ELEMENT_BYTES = 600;
const HEAP_PERCENT = 8;
/** These are meant to wait, and their sessions have limits of their own. */
const LONG_POLLS: ReadonlySet<number> = new Set([fetch.key, shareFetch.key]);

export class DecodedRequests {
  readonly #budget: MemoryBudget;

  constructor(heapBytes: number) {
    this.#budget = new MemoryBudget((heapBytes * HEAP_PERCENT) / 100);
  }

  get isFull(): boolean {
    return this.#budget.exhausted;
  }

  /** Whether this request counts, if it is large. */
  covers({ api, traits }: Handler, connection: Connection): boolean {
    const isFromClient = traits.interBroker !== true && connection.peerRole !== 'node';
    return isFromClient && connection.holdUntil !== undefined && !LONG_POLLS.has(api.key);
  }

  /** Charges a request until it is answered. */
  charge(elements: number, reply: Reply | Promise<Reply>): void {
    if (elements <= MAX_SMALL_ELEMENTS || !(reply instanceof Promise)) return;
    const release = (): void => this.#budget.release(elements * ELEMENT_BYTES);
    this.#budget.take(elements * ELEMENT_BYTES);
    reply.then(release, release);
  }

  /** Calls `begin` once there is capacity. Until then, the connection passes on no later request. */
  defer(connection: Connection, begin: () => Reply | Promise<Reply>): Promise<Reply> {
    return new Promise((resolve, reject) => {
      connection.holdUntil!(
        new Promise<void>((resume) => {
          const onBudget = (): void => {
            try {
              resolve(begin());
            } catch (error) {
              reject(error);
            }
            resume();
          };
          this.#budget.wait({ onBudget }, 0);
        }),
      );
    });
  }
}
