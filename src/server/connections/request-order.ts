/** Decides whether a request may begin while earlier ones of its connection have no response. */

/**
 * Which later requests wait for the response to a request: all, those of other APIs, or none.
 */
export type BlockedRequests = 'all' | 'other APIs' | 'none';

const NO_API = -1;

export class RequestOrder {
  /** The number of in-flight requests that block later ones. All have the same API key. */
  #count = 0;
  #pipelinedApi = NO_API;

  mayBegin(apiKey: number): boolean {
    return this.#count === 0 || apiKey === this.#pipelinedApi;
  }

  /** Returns whether the caller must call `end` when the request has its response. */
  begin(apiKey: number, blocks: BlockedRequests): boolean {
    if (blocks === 'none') return false;
    this.#count++;
    this.#pipelinedApi = blocks === 'all' ? NO_API : apiKey;
    return true;
  }

  end(): void {
    this.#count--;
  }
}

/** `start` is the position of a request, after its length prefix. */
export function apiKeyAt(bytes: Buffer, start: number): number {
  return (bytes[start]! << 8) | bytes[start + 1]!;
}
