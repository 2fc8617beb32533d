/**
 * An accepted connection. Splits the received bytes into requests, passes them to the handler, and sends the responses
 * in the order of the requests. Does not know what a request means.
 *
 *     onData -> FrameReader -> #serve (handler, in order) -> ReplyQueue -> SocketWriter -> socket
 *        └────> #serveOnFastPath (whole requests, no copy) ─────────^
 *
 * It stops reading if too many requests are in flight, too many responses are queued, the memory budget is
 * exhausted, a request waits for an earlier one, or it has had its share of this turn of the event loop.
 */

import { type Clock, nextTick, type Timer } from '../../common/base/clock.ts';
import type { LatencyHistogram } from '../../common/base/collections/latency-histogram.ts';
import { formatEndpoint } from '../../common/base/endpoint.ts';
import { messageOf, systemErrorCode } from '../../common/base/errors.ts';
import type { ReplyPart, ReplyRange } from '../../common/base/files/file-region.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import { IoBatch } from '../../common/base/scheduling/io-batch.ts';
import type { FrameMemory } from '../../common/network/frame-memory.ts';
import { FRAME_PREFIX_BYTES, FrameReader, FrameRejected, FrameTooLarge } from '../../common/network/frame-reader.ts';
import type { BudgetWaiter, MemoryBudget } from '../../common/network/memory-budget.ts';
import type { SocketListener, TransportSocket } from '../../common/network/transport.ts';
import type { UpgradedConnection, UpgradeReceiver } from '../../common/network/upgrade.ts';
import { SharedFrames } from '../system/file-threads/shared-frames.ts';
import type { Libc } from '../system/process/libc.ts';
import type { Rejections } from '../system/rejections.ts';
import type { SliceQueue } from '../system/scheduling/slice-queue.ts';
import { ConnectionBudget } from './connection-budget.ts';
import type { ConnectionLimits } from './connection-limits.ts';
import { type ConnectionEvent, type ConnectionState, TRANSITIONS } from './connection-state.ts';
import { hasParts, type Reply, type ReplyOwner, ReplyQueue, ReplySlot, releaseReply } from './reply-queue.ts';
import { RequestMemory } from './request-memory.ts';
import { apiKeyAt, type BlockedRequests, RequestOrder } from './request-order.ts';
import { PeerGone, type SendStatistics } from './send-file.ts';
import { SessionSlots } from './session-slots.ts';
import { SocketWriter } from './socket-writer.ts';
import { TurnShare } from './turn-share.ts';
import type { UnauthenticatedMemory } from './unauthenticated-memory.ts';

/** The kind of peer, which is unknown until a request reveals it. */
export type PeerRole = 'unknown' | 'client' | 'node';

/** The connection of a request, as its handler sees it. */
export interface Connection {
  /** Unique in this process. */
  readonly id: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localPort: number;
  /** Name of the listener, e.g. `PLAINTEXT`. */
  readonly listenerName: string;
  /** The size limit of a request after authentication. Absent on connections without a socket. */
  readonly maxRequestBytes?: number;
  /** Values that other modules store for the lifetime of the connection, such as the principal. */
  readonly state: SessionSlots;
  /** Set after authentication. Before, requests must be small, are served one at a time, and must arrive soon. */
  authenticated: boolean;
  /** Connections without a socket have neither this nor `admitAs`. */
  readonly peerRole?: PeerRole;
  /**
   * A node gets the memory and file descriptors that are reserved for nodes. Returns false if the client limit is
   * reached.
   */
  admitAs?(role: 'client' | 'node'): boolean;
  /** Releases the memory of a request that is no longer used, before or after its response. */
  recycle(frame: Buffer): void;
  /** Reads no further request for this time. Responses are sent. */
  throttle(delayMs: number): void;
  /** Stops reading requests until `end` resolves. `end` must not reject. Absent on connections without a socket. */
  pauseUntil?(end: Promise<unknown>): void;
  /** Like `pauseUntil`, but also holds back a request that has partly arrived, so that none can overtake the current one. */
  holdUntil?(end: Promise<unknown>): void;
  /** Notifies a request that blocks later ones when one of them is waiting, until the returned function is called. */
  onBlocked?(listener: () => void): () => void;
  /** Stops reading requests, and closes the connection after the responses to those in flight. */
  close(): void;
  /** Closes the connection at once, without finishing its requests. Absent on connections without a socket. */
  destroy?(): void;
  /** Calls `listener` once when the connection is closed, or at once if it is. */
  onClose(listener: () => void): void;
  /**
   * Calls `listener` once when the client has closed its sending side or the connection. It may still receive
   * responses.
   */
  onPeerEnd(listener: () => void): void;
  /**
   * Whether the client closed or reset the connection before this side began to close it. It is set before the listeners of
   * `onPeerEnd` are called, which also happens when this side closes. Absent on connections without a socket.
   */
  readonly isClosedByPeer?: boolean;
  /**
   * Calls `listener` once when this side closes the connection, or at once if it has: pending responses should be sent
   * soon.
   */
  onStop(listener: () => void): void;
  /**
   * Stops reading requests and passes all later bytes to `receiver`. Send only after the peer has sent something,
   * because until then the response to the current request may still be in flight. Absent on connections without a
   * socket.
   */
  upgrade?(receiver: UpgradeReceiver): UpgradedConnection<ReplyPart>;
}

/**
 * Handles a request (without its length prefix). Requests are passed in order of arrival, and what a handler does
 * before its first `await` is done before the next request is passed. An error closes the connection.
 */
export interface RequestHandler {
  (frame: Buffer, connection: Connection): Reply | Promise<Reply>;
  /** The zero-copy fast path, tried first once the client has authenticated. */
  readonly fastPath?: FastPathHandler;
  /** Default: no request waits for the response to another one. */
  readonly blocks?: (apiKey: number, peer: PeerRole) => BlockedRequests;
}

/** Serves the request from `start` to `end` of bytes that are valid only until it returns, or returns false. */
export type FastPathHandler = (bytes: Buffer, start: number, end: number, connection: FastPathConnection) => boolean;

export interface FastPathConnection extends Connection {
  /** Requests whose handler has not answered yet. */
  readonly unansweredRequests: number;
  /** Reserves the next slot in the response order. */
  openReply(latency: LatencyHistogram | undefined): ReplySlot;
}

export interface ConnectionDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly rejections?: Rejections | undefined;
  readonly budget: MemoryBudget;
  readonly nodeBudget: MemoryBudget;
  readonly admitAs: (connection: ServedConnection, role: 'client' | 'node') => boolean;
  readonly unauthenticatedMemory: UnauthenticatedMemory;
  /** Unauthenticated and closing connections share one slice of each event-loop turn. */
  readonly logins: SliceQueue;
  readonly memory: FrameMemory;
  readonly libc: Libc | undefined;
  readonly statistics: SendStatistics;
  readonly limits: ConnectionLimits;
  readonly handler: RequestHandler;
}

/** API key, API version and correlation id: the shortest request header. */
const MIN_REQUEST_BYTES = 8;
/** Clients that send at least 64 KiB/s are slow, but not stalled. */
const SLOWEST_UPLOAD_BYTES_PER_MS = 64;
/** Covers the default request size of Kafka's clients. A larger request must prove its size by arriving in part. */
const MAX_RESERVED_AFTER_WAIT_BYTES = 2 ** 20 + 2 ** 16;
/** Fast-path requests are so short that reading the clock after each one would be measurable. */
const REQUESTS_PER_COUNT = 4;

export class ServedConnection implements FastPathConnection, ReplyOwner {
  readonly id: number;
  readonly listenerName: string;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localPort: number;
  readonly state = new SessionSlots();
  authenticated: boolean;
  peerRole: PeerRole = 'unknown';
  isClosedByPeer = false;
  /** Receives the events of the socket. */
  readonly socketListener: SocketListener = {
    onData: (chunk) => this.#ioBatch.read(this.#onData, chunk),
    readInto: () => this.#reader.readInto(),
    onEnd: () => this.#onEnd(),
    onDrain: () => this.#onProgress(),
    onClose: (error) => this.#onGone(error),
  };
  readonly #socket: TransportSocket;
  readonly #ioBatch: IoBatch;
  readonly #turn: TurnShare;
  readonly #deps: ConnectionDependencies;
  readonly #limits: ConnectionLimits;
  readonly #budget: ConnectionBudget;
  readonly #order = new RequestOrder();
  /** The reply slots of requests that count against the budget. */
  readonly #slotsByFrame = new WeakMap<Buffer, ReplySlot>();
  readonly #memory: RequestMemory;
  readonly #reader: FrameReader;
  readonly #replies = new ReplyQueue();
  readonly #writer: SocketWriter;
  readonly #waiter: BudgetWaiter = { onBudget: (finishFrame) => this.#onBudget(finishFrame) };
  readonly #flushLater = (): void => this.#onFlushLater();
  readonly #sendLater = (): void => {
    this.#sendScheduled = false;
    this.#onProgress();
  };
  readonly #closeListeners: (() => void)[] = [];
  readonly #peerEndListeners: (() => void)[] = [];
  readonly #stopListeners: (() => void)[] = [];
  #receiver: UpgradeReceiver | undefined;
  /** The next request, if it waits for the response to an earlier one. */
  #blockedRequest: Buffer | undefined;
  #blockedListener: (() => void) | undefined;
  /** The API key of the request being passed to the handler. */
  #apiKey = 0;
  #isStopping = false;
  #phase: ConnectionState = 'serving';
  #reading = true;
  #pulling = false;
  #flushScheduled = false;
  #sendScheduled = false;
  #waitingForBudget = false;
  /** Ends the pause of a client that has exceeded a quota. */
  #throttle: { readonly timer: Timer; readonly untilMs: number } | undefined;
  /** Calls of `#pause` that have not ended. */
  #pauses = 0;
  #isHeld = false;
  /** The client has closed its sending side. Requests that it sent before are still served. */
  #peerEnded = false;
  /** A handler returned `close`. Later responses are not sent. */
  #dropsResponses = false;
  // State of the last `sweep`. The other methods only count events, because they run for every request.
  #events = 0;
  #seenEvents = -1;
  #seenQueuedBytes = 0;
  #seenFrames = -1;
  #partialSinceMs = 0;
  #lastActiveMs: number;
  #phaseSinceMs: number;
  readonly #openedMs: number;

  constructor(
    socket: TransportSocket,
    facts: { id: number; listenerName: string; authenticated: boolean },
    deps: ConnectionDependencies,
  ) {
    this.id = facts.id;
    this.listenerName = facts.listenerName;
    this.authenticated = facts.authenticated;
    this.remoteAddress = socket.remoteAddress;
    this.remotePort = socket.remotePort;
    this.localPort = socket.localPort;
    this.#socket = socket;
    this.#deps = deps;
    this.#ioBatch = IoBatch.of(deps.clock);
    this.#turn = new TurnShare(deps.clock, () => this.#pull());
    this.#limits = deps.limits;
    this.#openedMs = this.#lastActiveMs = this.#phaseSinceMs = deps.clock.monotonicMs();
    const maxBytes = (): number =>
      this.authenticated ? this.#limits.maxFrameBytes : this.#limits.maxUnauthenticatedFrameBytes;
    this.#budget = new ConnectionBudget(this, deps.unauthenticatedMemory, deps.budget, deps.limits.ownRequestBytes);
    const { readAheadBytes } = deps.limits;
    this.#memory = new RequestMemory(deps.memory, SharedFrames.of(deps.clock));
    this.#reader = new FrameReader(
      { minBytes: MIN_REQUEST_BYTES, maxBytes, readAheadBytes },
      this.#budget,
      this.#memory,
    );
    this.#writer = new SocketWriter({
      socket,
      clock: deps.clock,
      libc: deps.libc,
      statistics: deps.statistics,
      onProgress: () => this.#onProgress(),
      onFailure: (error) => {
        if (error instanceof PeerGone) this.#onBroken(error, 'fail');
        else this.#fail(`cannot read a response: ${messageOf(error)}`);
      },
    });
  }

  get maxRequestBytes(): number {
    return this.#limits.maxFrameBytes;
  }

  get tcpDescriptor(): number {
    return this.#socket.tcpDescriptor?.() ?? -1;
  }

  /** Requests whose response was not passed to the socket. */
  get requestsInFlight(): number {
    return this.#replies.length;
  }

  get unansweredRequests(): number {
    return this.#replies.unanswered;
  }

  /** Size of all responses that were not sent yet. */
  get queuedReplyBytes(): number {
    return this.#replies.readyBytes + this.#writer.queuedBytes;
  }

  /** Time of the last use, as accurate as the interval of `sweep`. */
  get lastActiveMs(): number {
    return this.#events === this.#seenEvents ? this.#lastActiveMs : this.#deps.clock.monotonicMs();
  }

  throttle(delayMs: number): void {
    const untilMs = this.#deps.clock.monotonicMs() + delayMs;
    if (this.#phase !== 'serving' || (this.#throttle !== undefined && this.#throttle.untilMs >= untilMs)) return;
    this.#throttle?.timer.cancel();
    const timer = this.#deps.clock.after(delayMs, () => {
      this.#throttle = undefined;
      if (this.#phase === 'serving') this.#pull();
    });
    this.#throttle = { timer, untilMs };
  }

  pauseUntil(end: Promise<unknown>): void {
    void end.then(this.#pause());
  }

  holdUntil(end: Promise<unknown>): void {
    this.#isHeld = true;
    void end.then(() => {
      this.#isHeld = false;
      if (this.#phase === 'serving') this.#pull();
    });
  }

  /** Returns the function that ends the pause. */
  #pause(): () => void {
    this.#pauses++;
    return () => {
      if (--this.#pauses === 0 && this.#phase === 'serving') this.#pull();
    };
  }

  recycle(frame: Buffer): void {
    this.#deps.memory.give(frame);
    const slot = this.#slotsByFrame.get(frame);
    if (slot !== undefined) this.#releaseRequest(slot);
  }

  #releaseRequest(slot: ReplySlot): void {
    const { requestBytes } = slot;
    slot.requestBytes = 0;
    if (requestBytes > 0) this.#budget.release(requestBytes);
  }

  admitAs(role: 'client' | 'node'): boolean {
    if (this.peerRole === role || this.peerRole === 'node') return true;
    if (!this.#deps.admitAs(this, role)) return false;
    this.peerRole = role;
    if (role === 'node') {
      this.#stopWaitingForBudget();
      this.#budget.moveTo(this.#deps.nodeBudget);
    }
    return true;
  }

  close(): void {
    this.#move('stop');
    this.#flush();
  }

  onClose(listener: () => void): void {
    if (this.#phase === 'closed') listener();
    else this.#closeListeners.push(listener);
  }

  destroy(): void {
    this.#move('fail');
  }

  evict(): void {
    this.#fail('pending authentications use too much memory, and this one is the oldest');
  }

  /** V8 optimizes a shared method better than a per-connection closure. */
  readonly #onData = (chunk: Buffer): void => this.#handleData(chunk);

  #handleData(chunk: Buffer): void {
    if (this.#phase !== 'serving') return;
    this.#events++;
    if (this.#receiver !== undefined) {
      this.#receive(this.#receiver, chunk);
      return;
    }
    this.#turn.begin(this.#ioBatch.monotonicMs());
    if (!this.authenticated && this.#pauses === 0 && this.#deps.logins.mustWait()) this.#deps.logins.add(this.#pause());
    const served = this.#hasUnservedBytes() ? 0 : this.#serveOnFastPath(chunk);
    if (served < chunk.length && this.#phase === 'serving') {
      this.#reader.push(served === 0 ? chunk : chunk.subarray(served));
      this.#serveCompleteRequests();
      this.#reader.settle();
      this.#scheduleSend();
    }
    this.#turn.count();
    this.#updateReading();
    this.#waitForBudget();
    if (!this.authenticated) this.#deps.unauthenticatedMemory.evictExcess();
  }

  onBlocked(listener: () => void): () => void {
    this.#blockedListener = listener;
    if (this.#blockedRequest !== undefined) listener();
    return () => {
      this.#blockedListener = undefined;
    };
  }

  #hasUnservedBytes(): boolean {
    return this.#reader.heldBytes > 0 || this.#blockedRequest !== undefined;
  }

  upgrade(receiver: UpgradeReceiver): UpgradedConnection<ReplyPart> {
    if (this.#receiver !== undefined) this.#fail('the connection was upgraded twice');
    this.#receiver = receiver;
    this.#reader.discard();
    this.onClose(() => receiver.onClose());
    this.onPeerEnd(() => this.destroy());
    return {
      queuedBytes: () => this.#writer.queuedBytes,
      send: (parts) => {
        if (this.#phase !== 'serving') releaseReply(parts);
        else {
          this.#writer.enqueue(parts);
          this.#writer.flush();
        }
      },
      close: () => this.destroy(),
    };
  }

  #receive(receiver: UpgradeReceiver, chunk: Buffer): void {
    try {
      receiver.onData(chunk);
    } catch (error) {
      this.#fail(messageOf(error), error instanceof FrameRejected ? undefined : error);
    }
  }

  /** Serves whole requests from the start of the chunk, as long as that needs no copy. Returns their size. */
  #serveOnFastPath(chunk: Buffer): number {
    const { fastPath } = this.#deps.handler;
    if (fastPath === undefined || !this.authenticated) return 0;
    let at = 0;
    while (chunk.length - at >= FRAME_PREFIX_BYTES && this.#mayServe()) {
      const size = (chunk[at]! << 24) | (chunk[at + 1]! << 16) | (chunk[at + 2]! << 8) | chunk[at + 3]!;
      const start = at + FRAME_PREFIX_BYTES;
      if (size < MIN_REQUEST_BYTES || size > this.#limits.maxFrameBytes || start + size > chunk.length) break;
      this.#apiKey = apiKeyAt(chunk, start);
      if (start + size === chunk.length) this.#ioBatch.noteLastRequest();
      if (!this.#order.mayBegin(this.#apiKey) || !this.#triesFastPath(fastPath, chunk, start, start + size)) break;
      this.#reader.countFrame(size);
      if (this.#reader.framesRead % REQUESTS_PER_COUNT === 0) this.#turn.count();
      at = start + size;
    }
    return at;
  }

  #triesFastPath(fastPath: FastPathHandler, bytes: Buffer, start: number, end: number): boolean {
    try {
      return fastPath(bytes, start, end, this);
    } catch (error) {
      this.#fail(`a request failed: ${messageOf(error)}`, error);
      return true;
    }
  }

  openReply(latency: LatencyHistogram | undefined): ReplySlot {
    const slot = new ReplySlot(this);
    slot.latency = latency;
    slot.blocks = this.#order.begin(this.#apiKey, this.#deps.handler.blocks?.(this.#apiKey, this.peerRole) ?? 'none');
    if (latency !== undefined) slot.startMs = this.#ioBatch.monotonicMs();
    this.#replies.add(slot);
    return slot;
  }

  onAnswer(slot: ReplySlot, reply: Reply | ReplyRange): void {
    if (slot.latency !== undefined) {
      const nowMs = this.#ioBatch.monotonicMs();
      slot.latency.record(nowMs - slot.startMs, nowMs);
    }
    this.#answered(slot, reply);
    this.#scheduleSend();
  }

  onPeerEnd(listener: () => void): void {
    if (this.#peerEnded || this.#phase === 'closed') listener();
    else this.#peerEndListeners.push(listener);
  }

  onStop(listener: () => void): void {
    if (this.#isStopping) listener();
    else this.#stopListeners.push(listener);
  }

  #onEnd(): void {
    this.#peerEnded = true;
    this.isClosedByPeer ||= this.#phase === 'serving';
    for (const listener of this.#peerEndListeners.splice(0)) listener();
    // Clients on one host often disconnect together, and closing a thousand TLS sockets takes a third of a second.
    if (this.#deps.logins.mustWait()) this.#deps.logins.add(() => this.#pull());
    else this.#pull();
  }

  #onGone(error: Error | undefined): void {
    if (error === undefined) this.#move('gone');
    else this.#onBroken(error, 'gone');
    this.#memory.close();
  }

  /** Logged at level debug, because clients disconnect all the time. */
  #onBroken(error: Error, event: ConnectionEvent): void {
    this.isClosedByPeer ||= this.#phase === 'serving' && isReset(error);
    if (this.#phase !== 'closed') {
      this.#deps.logger.debug('Connection lost', { peer: this.#peer(), reason: error.message });
    }
    this.#move(event);
  }

  /** Handles complete requests, then sends the responses that are ready. */
  #pull(): void {
    if (this.#pulling) return;
    this.#turn.begin();
    this.#serveCompleteRequests();
    this.#sendReady();
  }

  #sendReady(): void {
    this.#flush();
    this.#updateReading();
  }

  #scheduleSend(): void {
    if (this.#sendScheduled) return;
    this.#sendScheduled = true;
    this.#ioBatch.send(this.#sendLater);
  }

  /** Passes complete requests to the handler while the limits allow. */
  #serveCompleteRequests(): void {
    if (this.#pulling) return;
    this.#pulling = true;
    try {
      while (this.#mayServe()) {
        const frame = this.#blockedRequest ?? this.#reader.next();
        if (frame === undefined) {
          if (this.#peerEnded) this.#move('peer-ended');
          break;
        }
        this.#apiKey = apiKeyAt(frame, 0);
        this.#blockedRequest = this.#order.mayBegin(this.#apiKey) ? undefined : frame;
        if (this.#blockedRequest !== undefined) {
          this.#blockedListener?.();
          break;
        }
        if (!this.authenticated) this.#checkUnauthenticatedLimit(frame);
        this.#serve(frame);
        this.#turn.count();
        if (!this.#mayServe()) this.#flush();
      }
    } catch (error) {
      if (!(error instanceof FrameRejected)) throw error;
      this.#reject(error);
    } finally {
      this.#pulling = false;
    }
  }

  /** Throws FrameRejected for a client that keeps sending requests without authenticating. */
  #checkUnauthenticatedLimit(frame: Buffer): void {
    const { maxUnauthenticatedRequests } = this.#limits;
    if (this.#reader.framesRead <= maxUnauthenticatedRequests) return;
    this.#budget.release(frame.length + FRAME_PREFIX_BYTES);
    throw new FrameRejected(`more than ${maxUnauthenticatedRequests} requests before authentication`);
  }

  #mayServe(): boolean {
    return (
      this.#phase === 'serving' &&
      !this.#isHeld &&
      (this.#blockedRequest === undefined || this.#order.mayBegin(this.#apiKey)) &&
      // A throttled connection finishes a partly received request, which holds memory that all connections share.
      ((this.#throttle === undefined && this.#pauses === 0 && !this.#turn.isSpent) || this.#reader.reserved) &&
      this.#replies.length < (this.authenticated ? this.#limits.maxRequestsInFlight : 1) &&
      this.queuedReplyBytes <= this.#limits.maxQueuedReplyBytes
    );
  }

  #serve(received: Buffer): void {
    const { fastPath } = this.#deps.handler;
    const requestBytes = received.length + FRAME_PREFIX_BYTES;
    if (fastPath !== undefined && this.authenticated && this.#triesFastPath(fastPath, received, 0, received.length)) {
      this.#memory.release(received);
      this.#budget.release(requestBytes);
      return;
    }
    const frame = this.#memory.forHandler(received);
    const slot = this.openReply(undefined);
    slot.requestBytes = requestBytes;
    this.#slotsByFrame.set(frame, slot);
    let outcome: Reply | Promise<Reply>;
    try {
      outcome = this.#deps.handler(frame, this);
    } catch (error) {
      this.#handlerFailed(slot, error);
      return;
    }
    if (outcome instanceof Promise) {
      outcome.then(
        (reply) => {
          this.#answered(slot, reply);
          this.#scheduleFlush();
        },
        (error: unknown) => this.#handlerFailed(slot, error),
      );
    } else this.#answered(slot, outcome);
  }

  #answered(slot: ReplySlot, reply: Reply | ReplyRange): void {
    this.#events++;
    if (this.#phase === 'closed' || this.#dropsResponses) releaseReply(reply);
    else this.#replies.answer(slot, reply);
    if (slot.blocks) this.#order.end();
    this.#releaseRequest(slot);
  }

  #handlerFailed(slot: ReplySlot, error: unknown): void {
    this.#releaseRequest(slot);
    this.#fail(`a request failed: ${messageOf(error)}`, error);
  }

  /** Responses that are ready in the same turn of the event loop are sent with one system call. */
  #scheduleFlush(): void {
    // A send that is already scheduled takes this response along, after the other sockets have been read.
    if (this.#flushScheduled || this.#sendScheduled) return;
    this.#flushScheduled = true;
    nextTick(this.#flushLater);
  }

  #onFlushLater(): void {
    this.#flushScheduled = false;
    this.#onProgress();
  }

  /** Called when a response is ready or was sent. Continues to send, and to read if a limit had stopped it. */
  #onProgress(): void {
    this.#events++;
    if (this.#phase === 'closed') return;
    this.#flush();
    if (!this.#reading || this.#hasUnservedBytes() || this.#peerEnded) this.#pull();
    else this.#updateReading();
  }

  #flush(): void {
    if (this.#phase === 'closed') return;
    for (let reply = this.#takeReply(); reply !== undefined; reply = this.#takeReply()) {
      if (reply === 'close') {
        this.#dropsResponses = true;
        this.#replies.discard();
        this.#move('stop');
      } else if (hasParts(reply)) this.#writer.enqueue(reply);
      else if (reply !== 'none') this.#writer.enqueueRange(reply);
    }
    this.#writer.flush();
    if (this.#phase !== 'draining') return;
    if (this.#writer.idle && (this.#dropsResponses || this.#replies.length === 0)) this.#move('flushed');
  }

  #takeReply(): Reply | ReplyRange | undefined {
    return this.#dropsResponses ? undefined : this.#replies.takeReady();
  }

  #waitForBudget(): void {
    const budget = this.#budget;
    if (!budget.mustWait(this.#reader) || this.#waitingForBudget || this.#phase !== 'serving' || this.#reader.reserved)
      return;
    this.#waitingForBudget = true;
    this.#updateReading();
    budget.wait(this.#waiter, this.#reader.heldBytes);
  }

  #onBudget(finishFrame: boolean): void {
    this.#waitingForBudget = false;
    // Without a reservation, all waiters would wake up and fill the budget with fragments that none of them can complete.
    if (finishFrame || this.#reader.unreservedFrameBytes <= MAX_RESERVED_AFTER_WAIT_BYTES) {
      try {
        this.#reader.reserve();
      } catch (error) {
        if (!(error instanceof FrameRejected)) throw error;
        this.#reject(error);
        return;
      }
    }
    this.#pull();
  }

  #updateReading(): void {
    const readsAlways = this.#phase === 'lingering' || this.#receiver !== undefined;
    const wanted = readsAlways || (!this.#waitingForBudget && this.#mayServe());
    if (wanted === this.#reading || this.#phase === 'closed') return;
    this.#reading = wanted;
    if (wanted) this.#socket.resume();
    else this.#socket.pause();
  }

  #move(event: ConnectionEvent): void {
    const transition = TRANSITIONS[this.#phase][event];
    const before = this.#phase;
    if (transition.to !== before) this.#phaseSinceMs = this.#deps.clock.monotonicMs();
    this.#phase = transition.to;
    if (before === 'serving' && transition.to !== before) this.#stopServing();
    for (const action of transition.actions) {
      if (action === 'end') this.#socket.end();
      else if (action === 'destroy') this.#socket.destroy();
      else this.#clean();
    }
    if (event === 'stop') this.#notifyStopListeners();
    this.#updateReading();
  }

  #notifyStopListeners(): void {
    this.#isStopping = true;
    for (const listener of this.#stopListeners.splice(0)) listener();
  }

  /** Discards received requests that were not handled yet. */
  #stopServing(): void {
    this.#throttle?.timer.cancel();
    this.#stopWaitingForBudget();
    this.#reader.discard();
    if (this.#blockedRequest !== undefined) this.#budget.release(this.#blockedRequest.length + FRAME_PREFIX_BYTES);
    this.#blockedRequest = undefined;
  }

  #stopWaitingForBudget(): void {
    if (this.#waitingForBudget) this.#budget.leave(this.#waiter);
    this.#waitingForBudget = false;
  }

  /** Runs once when the connection closes. Responses of handlers that still run are released in `#answered`. */
  #clean(): void {
    this.#replies.discard();
    this.#writer.abort();
    for (const listener of this.#peerEndListeners.splice(0)) listener();
    for (const listener of this.#closeListeners.splice(0)) listener();
  }

  /** The rest of the stream cannot be read. Earlier requests still get their responses. */
  #reject(rejected: FrameRejected): void {
    if (rejected instanceof FrameTooLarge && this.authenticated) {
      this.#deps.rejections?.record({
        subject: `oversized requests to listener ${this.listenerName}`,
        reason: `a client at ${this.remoteAddress} sent a request of more than ${this.#limits.maxFrameBytes} bytes`,
        remedy: 'Send smaller requests, or raise socket.request.max.bytes (docs/reference/limits.md).',
      });
    }
    if (this.#replies.length === 0 && this.#writer.idle) {
      this.#fail(rejected.message);
      return;
    }
    this.#report(rejected.message);
    this.#move('stop');
  }

  #fail(reason: string, error?: unknown): void {
    if (this.#phase === 'closed') return;
    this.#report(reason, error);
    this.#move('fail');
  }

  #report(reason: string, error?: unknown): void {
    const stack = error instanceof Error ? { stack: error.stack } : {};
    this.#deps.logger.warn('Connection closed', {
      peer: this.#peer(),
      listener: this.listenerName,
      reason,
      ...stack,
    });
  }

  #peer(): string {
    return formatEndpoint({ host: this.remoteAddress, port: this.remotePort });
  }

  /** Checks the time limits. The listener calls it for all connections at least once per second. */
  sweep(nowMs: number): void {
    if (this.#phase === 'closed') return;
    const queuedBytes = this.#writer.queuedBytes;
    const active = this.#events !== this.#seenEvents || queuedBytes !== this.#seenQueuedBytes;
    if (active || this.#replies.unanswered > 0) this.#lastActiveMs = nowMs;
    this.#seenEvents = this.#events;
    this.#seenQueuedBytes = queuedBytes;
    if (this.#phase === 'serving') this.#sweepServing(nowMs);
    else this.#sweepEnding(nowMs, queuedBytes);
  }

  #sweepServing(nowMs: number): void {
    const limits = this.#limits;
    if (!this.authenticated && nowMs - this.#openedMs >= limits.authenticationMs) {
      this.#fail(`not authenticated within ${limits.authenticationMs} ms`);
    } else if (this.#stalls(nowMs)) {
      this.#fail(`a frame was not completed within ${limits.partialFrameMs} ms`);
    } else if (nowMs - this.#lastActiveMs >= limits.idleMs) {
      this.#deps.logger.debug('Idle connection closed', { peer: this.#peer() });
      this.#move(this.#replies.length === 0 && this.#writer.queuedBytes === 0 ? 'stop' : 'fail');
      this.#flush();
    }
  }

  /** Whether a request takes too long to arrive although the connection is reading. */
  #stalls(nowMs: number): boolean {
    const partialBytes = this.#reader.partialBytes;
    if (!this.#reading || partialBytes === 0 || this.#seenFrames !== this.#reader.framesRead) {
      this.#seenFrames = partialBytes === 0 ? -1 : this.#reader.framesRead;
      this.#partialSinceMs = nowMs;
      return false;
    }
    const allowedMs = this.#limits.partialFrameMs + partialBytes / SLOWEST_UPLOAD_BYTES_PER_MS;
    return nowMs - this.#partialSinceMs >= allowedMs;
  }

  #sweepEnding(nowMs: number, queuedBytes: number): void {
    const limits = this.#limits;
    if (this.#phase === 'lingering' && queuedBytes === 0) {
      if (nowMs - Math.max(this.#phaseSinceMs, this.#lastActiveMs) >= limits.lingerMs) this.#move('fail');
    } else if (
      nowMs - Math.max(this.#phaseSinceMs, this.#replies.unanswered > 0 ? 0 : this.#lastActiveMs) >=
      limits.endingMs
    ) {
      this.#fail(`the last responses were not sent within ${limits.endingMs} ms`);
    }
  }
}

function isReset(error: Error): boolean {
  const code = systemErrorCode(error);
  return error instanceof PeerGone || code === 'ECONNRESET' || code === 'EPIPE';
}
