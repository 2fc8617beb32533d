/**
 * Connects to the first address of a host that accepts (RFC 8305). Node gives up on every address but the last one
 * after 250 ms, so a host with several addresses cannot be reached over a slow link. Here, an attempt continues while
 * the next address is tried.
 */
import { isIP, type LookupFunction, type Socket } from 'node:net';
import { type Clock, systemClock, type Timer } from '../base/clock.ts';
import { systemErrorCode } from '../base/errors.ts';
import {
  type HostAddress,
  HostResolver,
  type ResolveListener,
  type ResolveOptions,
  systemResolver,
} from './host-resolver.ts';

/** Time after which the next address is tried as well. */
const NEXT_ADDRESS_MS = 250;

export interface HostConnectorOptions extends ResolveOptions {
  readonly host: string;
  /** Starts to connect to one address. */
  readonly open: (address: string) => Socket;
  /** Replaces the system's resolver and its cache. */
  readonly lookup?: LookupFunction | undefined;
  readonly clock?: Clock;
}

/** Either `onConnect` or `onFailure` is called once, unless the connector is cancelled. */
export interface HostConnectorListener {
  /** Not called if the host is an IP address. */
  onPhase?(phase: 'dns' | 'tcp'): void;
  /** Called in the same turn of the event loop in which the socket connects. */
  onConnect(socket: Socket): void;
  onFailure(error: Error): void;
}

export class HostConnector {
  readonly #options: HostConnectorOptions;
  readonly #listener: HostConnectorListener;
  readonly #clock: Clock;
  readonly #resolver: HostResolver;
  readonly #attempts = new Set<Socket>();
  readonly #failures: Error[] = [];
  #addresses: readonly string[] = [];
  #tried = 0;
  #timer: Timer | undefined;
  #isOver = false;
  #isCached = false;
  #cancelLookup: (() => void) | undefined;

  constructor(options: HostConnectorOptions, listener: HostConnectorListener) {
    this.#options = options;
    this.#listener = listener;
    this.#clock = options.clock ?? systemClock;
    const { host, lookup } = options;
    this.#resolver = lookup === undefined ? systemResolver : new HostResolver(this.#clock, lookup);
    if (isIP(host) !== 0) {
      this.#begin([host]);
      return;
    }
    listener.onPhase?.('dns');
    const onOutcome: ResolveListener = (outcome) => {
      if (outcome instanceof Error) return this.#end(() => listener.onFailure(outcome));
      listener.onPhase?.('tcp');
      this.#isCached = outcome.isCached;
      this.#begin(alternating(outcome.addresses));
    };
    this.#cancelLookup = this.#resolver.resolve(host, onOutcome, options);
  }

  /** Whether DNS has not confirmed the addresses. */
  get isCached(): boolean {
    return this.#isCached;
  }

  /** Ends all attempts without calling the listener. */
  cancel(): void {
    this.#end(() => undefined);
  }

  #begin(addresses: readonly string[]): void {
    this.#addresses = addresses;
    if (!this.#isOver) this.#tryNext();
  }

  #tryNext(): void {
    this.#timer?.cancel();
    const address = this.#addresses[this.#tried++];
    if (address === undefined) {
      if (this.#attempts.size === 0) this.#end(() => this.#listener.onFailure(combineErrors(this.#failures)));
      return;
    }
    const socket = this.#options.open(address);
    this.#attempts.add(socket);
    const onError = (error: Error): void => {
      this.#attempts.delete(socket);
      this.#failures.push(error);
      if (!this.#isOver) this.#tryNext();
    };
    socket.once('error', onError);
    socket.once('connect', () => {
      if (this.#isOver) return;
      socket.off('error', onError);
      this.#attempts.delete(socket);
      this.#end(() => this.#listener.onConnect(socket));
      if (this.#isCached)
        socket.once(
          'close',
          this.#resolver.verify(this.#options.host, address, () => socket.destroy()),
        );
    });
    if (this.#tried < this.#addresses.length) {
      this.#timer = this.#clock.after(NEXT_ADDRESS_MS, () => this.#tryNext());
    }
  }

  #end(notifyListener: () => void): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelLookup?.();
    this.#timer?.cancel();
    for (const socket of this.#attempts) socket.destroy();
    notifyListener();
  }
}

/**
 * Alternates between IPv4 and IPv6, beginning with the family that the system prefers, because one of them may not
 * work.
 */
function alternating(found: readonly HostAddress[]): string[] {
  const preferred = found.filter(({ family }) => family === found[0]?.family);
  const others = found.filter(({ family }) => family !== found[0]?.family);
  const longest = Math.max(preferred.length, others.length);
  return Array.from({ length: longest }, (_, index) => [preferred[index], others[index]])
    .flat()
    .filter((each) => each !== undefined)
    .map(({ address }) => address);
}

function combineErrors(failures: readonly Error[]): Error {
  const [first] = failures;
  if (first !== undefined && failures.length === 1) return first;
  const error = new AggregateError(failures, failures.map(({ message }) => message).join(', '));
  return Object.assign(error, { code: systemErrorCode(first) });
}
