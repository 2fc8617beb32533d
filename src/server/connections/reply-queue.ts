/**
 * Puts the responses of a connection in the order of its requests, whatever order their handlers finish in. Owns the
 * responses and their file regions until the writer takes them.
 */
import type { LatencyHistogram } from '../../common/base/collections/latency-histogram.ts';
import { isFileRegion, partsLength, type ReplyPart, type ReplyRange } from '../../common/base/files/file-region.ts';

/**
 * A response: parts that include the length prefix, `none` if the request has no response (acks=0), or `close` to close
 * the connection after the earlier responses.
 */
export type Reply = readonly ReplyPart[] | 'none' | 'close';

export interface ReplyOwner {
  onAnswer(slot: ReplySlot, reply: Reply | ReplyRange): void;
}

/** The place of a request in the queue. */
export class ReplySlot {
  reply: Reply | ReplyRange | undefined = undefined;
  next: ReplySlot | undefined = undefined;
  /** Size of the request in the memory budget. */
  requestBytes = 0;
  /** Later requests may be waiting for its response. */
  blocks = false;
  /** Gets the time from `startMs` to the answer. */
  latency: LatencyHistogram | undefined = undefined;
  startMs = 0;
  readonly #owner: ReplyOwner;

  constructor(owner: ReplyOwner) {
    this.#owner = owner;
  }

  /** Call exactly once, even if the connection has closed. */
  answer(reply: Reply | ReplyRange): void {
    this.#owner.onAnswer(this, reply);
  }
}

export class ReplyQueue {
  #first: ReplySlot | undefined;
  #last: ReplySlot | undefined;
  #length = 0;
  #unanswered = 0;
  #readyBytes = 0;

  /** Requests whose response has not been taken. */
  get length(): number {
    return this.#length;
  }

  /** Requests whose handler has not finished. */
  get unanswered(): number {
    return this.#unanswered;
  }

  /** Size of the responses that wait for an earlier one. */
  get readyBytes(): number {
    return this.#readyBytes;
  }

  add(slot: ReplySlot): void {
    if (this.#last === undefined) this.#first = slot;
    else this.#last.next = slot;
    this.#last = slot;
    this.#length++;
    this.#unanswered++;
  }

  answer(slot: ReplySlot, reply: Reply | ReplyRange): void {
    slot.reply = reply;
    this.#unanswered--;
    this.#readyBytes += sizeOf(reply);
  }

  /** The next response in order, or undefined. The caller must release its file regions. */
  takeReady(): Reply | ReplyRange | undefined {
    const slot = this.#first;
    if (slot?.reply === undefined) return undefined;
    this.#first = slot.next;
    slot.next = undefined;
    if (--this.#length === 0) this.#last = undefined;
    this.#readyBytes -= sizeOf(slot.reply);
    return slot.reply;
  }

  /** Releases all responses that will not be sent, and forgets the requests that are still being handled. */
  discard(): void {
    for (let slot = this.#first; slot !== undefined; slot = slot.next) {
      if (slot.reply !== undefined) releaseReply(slot.reply);
    }
    this.#first = this.#last = undefined;
    this.#length = this.#unanswered = this.#readyBytes = 0;
  }
}

export function hasParts(reply: Reply | ReplyRange): reply is readonly ReplyPart[] {
  return Array.isArray(reply);
}

function sizeOf(reply: Reply | ReplyRange): number {
  if (typeof reply === 'string') return 0;
  return hasParts(reply) ? partsLength(reply) : reply.end - reply.start;
}

/** Releases the file regions of a response that will not be sent. */
export function releaseReply(reply: Reply | ReplyRange): void {
  if (!hasParts(reply)) return;
  for (const part of reply) if (isFileRegion(part)) part.release();
}
