/** The produce requests that one broker has not answered yet. */
import { STALL_MS } from '../cluster/stalled-leader.ts';
import type { ProduceEntry } from './produce-request.ts';

export interface InFlightRequest {
  /** The batches that still wait for this response. */
  entries: readonly ProduceEntry[];
}

export class InFlightRequests {
  /** When the broker counts as stalled, unless it responds first. Infinity without requests. */
  stallAtMs = Infinity;
  readonly #requests = new Set<InFlightRequest>();

  add(entries: readonly ProduceEntry[], nowMs: number): InFlightRequest {
    if (this.#requests.size === 0) this.stallAtMs = nowMs + STALL_MS;
    const request = { entries };
    this.#requests.add(request);
    return request;
  }

  /** Returns the batches to which the outcome of the request applies. */
  finish(request: InFlightRequest, nowMs: number): readonly ProduceEntry[] {
    this.#requests.delete(request);
    this.stallAtMs = this.#requests.size === 0 ? Infinity : nowMs + STALL_MS;
    return request.entries;
  }

  /** Takes batches out of their requests, so that a late response or timeout cannot affect their next attempt. */
  abandon(isAbandoned: (entry: ProduceEntry) => boolean): ProduceEntry[] {
    return [...this.#requests].flatMap((request) => {
      const { abandoned = [], kept = [] } = Object.groupBy(request.entries, (entry) =>
        isAbandoned(entry) ? 'abandoned' : 'kept',
      );
      request.entries = kept;
      return abandoned;
    });
  }
}
