/**
 * Resolves host names, and keeps working while DNS is slow or down. Every connection queries DNS, so a changed address takes
 * effect immediately. If the answer is late or DNS fails, the connection uses the last good addresses instead, and the lookup
 * completes in the background. "No such name" counts as a failure too: with `hosts: files dns myhostname` in nsswitch.conf, the
 * default of RHEL, the operating system reports a DNS outage that way.
 *
 * A cached address may belong to another machine by now, so whoever connects to one must verify its peer.
 *
 * `dns.lookup` cannot be cancelled and blocks a thread of libuv's pool. libuv gives lookups at most half of the pool
 * (`slow_work_thread_threshold` in threadpool.c), so they cannot starve file I/O, but they do queue behind each other.
 * That is why each name has at most one lookup in flight.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { type Clock, nextTick, systemClock, type Timer } from '../base/clock.ts';
import { BoundedMap } from '../base/collections/bounded-map.ts';
import { systemErrorCode } from '../base/errors.ts';

export interface HostAddress {
  readonly address: string;
  /** 4 or 6. */
  readonly family: number;
}

export interface Resolution {
  readonly addresses: readonly HostAddress[];
  /** DNS did not answer in time, so the addresses may be out of date. */
  readonly isCached: boolean;
}

export interface ResolveOptions {
  /** Whether the caller can tell that a cached address now leads to another peer. Default true. */
  readonly verifiesPeer?: boolean | undefined;
}

export type ResolveListener = (outcome: Resolution | Error) => void;

interface HostState {
  addresses?: readonly HostAddress[] | undefined;
  last?: { readonly endMs: number; readonly durationMs: number; readonly error: Error | undefined };
  pending?: { readonly startMs: number; readonly listeners: Set<ResolveListener> } | undefined;
}

/** How long a connection waits for DNS if it could use cached addresses. */
const MAX_LOOKUP_WAIT_MS = 200;
/** A slow answer is reused for this long, so that the retry of a connection that gave up on it needs no further lookup. */
const SLOW_ANSWER_TTL_MS = 2000;
const SLOW_LOOKUP_MS = 2000;
const VERIFY_INTERVAL_MS = 1000;
const MAX_HOSTS = 4096;

export class HostResolver {
  readonly #clock: Clock;
  readonly #lookup: LookupFunction;
  readonly #hosts = new BoundedMap<string, HostState>(MAX_HOSTS);
  #rotation = 0;

  constructor(clock: Clock, lookup: LookupFunction) {
    this.#clock = clock;
    this.#lookup = lookup;
  }

  /**
   * Calls `listener` once, possibly synchronously. Fails only if the name has no cached addresses. Returns a cancel function.
   * A caller that cannot verify its peer gets cached addresses only once a lookup has failed, and never for an unknown name.
   */
  resolve(host: string, onOutcome: ResolveListener, { verifiesPeer = true }: ResolveOptions = {}): () => void {
    const rotation = this.#rotation;
    const listener: ResolveListener = (outcome) =>
      onOutcome(outcome instanceof Error ? outcome : rotated(outcome, rotation));
    const { addresses, last, pending } = this.#hosts.get(host) ?? {};
    if (addresses === undefined || last === undefined) return this.#query(host, listener);
    const nowMs = this.#clock.monotonicMs();
    const wasSlow = last.durationMs > MAX_LOOKUP_WAIT_MS;
    if (wasSlow && last.error === undefined && nowMs - last.endMs < SLOW_ANSWER_TTL_MS) {
      listener({ addresses, isCached: false });
      return () => undefined;
    }
    const cached = { addresses, isCached: true };
    const waitMs = Math.max(0, (pending?.startMs ?? nowMs) + MAX_LOOKUP_WAIT_MS - nowMs);
    const onLate = (): void => {
      if (unsubscribe()) listener(cached);
    };
    const allowsCache = (error: Error | undefined): boolean =>
      verifiesPeer || (error !== undefined && !isUnknownName(error));
    const timer = allowsCache(last.error) ? this.#clock.after(waitMs, onLate) : undefined;
    const unsubscribe = this.#query(host, (outcome) => {
      timer?.cancel();
      listener(outcome instanceof Error && allowsCache(outcome) ? cached : outcome);
    });
    return () => {
      timer?.cancel();
      unsubscribe();
    };
  }

  /**
   * The connection that `connect` opens begins with another address of its host for each `rotation`; 0 keeps the order of DNS.
   * A connection uses the first address that accepts it, so if the server there is of no use, the next attempt must begin elsewhere.
   */
  withRotation<Result>(rotation: number, connect: () => Result): Result {
    this.#rotation = rotation;
    try {
      return connect();
    } finally {
      this.#rotation = 0;
    }
  }

  /** `resolve` as a promise. */
  addressesOf(host: string): Promise<string[]> {
    return new Promise((resolve, reject) => {
      this.resolve(host, (outcome) =>
        outcome instanceof Error ? reject(outcome) : resolve(outcome.addresses.map(({ address }) => address)),
      );
    });
  }

  /**
   * `resolve` for the `lookup` option of Node's HTTP client, which expects an asynchronous callback. Only HTTPS verifies the
   * server, so plain HTTP waits for slow DNS.
   */
  lookupFor(url: URL): LookupFunction {
    const options = { verifiesPeer: url.protocol === 'https:' };
    return (host, { all }, callback) => {
      const respond: ResolveListener = (outcome) => {
        if (outcome instanceof Error) callback(outcome, []);
        else if (all === true) callback(null, [...outcome.addresses]);
        else callback(null, outcome.addresses[0]!.address, outcome.addresses[0]!.family);
      };
      this.resolve(host, (outcome) => nextTick(() => respond(outcome)), options);
    };
  }

  /** Updates the cache, however long DNS takes. Resolves to the current addresses, or to undefined if the lookup failed. */
  refresh(host: string): Promise<string[] | undefined> {
    return new Promise((resolve) => {
      this.#query(host, (outcome) =>
        resolve(outcome instanceof Error ? undefined : outcome.addresses.map(({ address }) => address)),
      );
    });
  }

  /**
   * For a connection to a cached address, which may belong to another machine by now. Retries until DNS answers, and calls
   * `onStale` if the answer lacks the address. Returns a cancel function.
   */
  verify(host: string, address: string, onStale: () => void): () => void {
    let timer: Timer | undefined;
    let unsubscribe: () => void;
    const attempt = (): void => {
      unsubscribe = this.#query(host, (outcome) => {
        if (outcome instanceof Error)
          timer = this.#clock.after(VERIFY_INTERVAL_MS, attempt, { keepsProcessAlive: false });
        else if (!outcome.addresses.some((each) => each.address === address)) onStale();
      });
    };
    attempt();
    return () => {
      timer?.cancel();
      unsubscribe();
    };
  }

  /** Describes a failed or slow lookup. Undefined if DNS works for this name. */
  problemWith(host: string): string | undefined {
    const { last, pending } = this.#hosts.get(host) ?? {};
    if (last?.error !== undefined) return `the DNS lookup failed: ${last.error.message}`;
    const nowMs = this.#clock.monotonicMs();
    const durationMs = Math.max(last?.durationMs ?? 0, nowMs - (pending?.startMs ?? nowMs));
    return durationMs < SLOW_LOOKUP_MS ? undefined : `the DNS lookup of ${host} took ${Math.round(durationMs)} ms`;
  }

  /** Joins the lookup in flight, or starts one. The returned function unsubscribes, and says if the listener was still waiting. */
  #query(host: string, listener: ResolveListener): () => boolean {
    const state = this.#hosts.getOrInsertComputed(host, () => ({}));
    const isInFlight = state.pending !== undefined;
    state.pending ??= { startMs: this.#clock.monotonicMs(), listeners: new Set() };
    const { startMs, listeners } = state.pending;
    listeners.add(listener);
    const finish: ResolveListener = (outcome) => {
      const endMs = this.#clock.monotonicMs();
      state.pending = undefined;
      state.last = { endMs, durationMs: endMs - startMs, error: outcome instanceof Error ? outcome : undefined };
      if (!(outcome instanceof Error)) state.addresses = outcome.addresses;
      this.#hosts.set(host, state);
      for (const each of listeners) each(outcome);
      listeners.clear();
    };
    if (!isInFlight) lookUpAll(this.#lookup, host, finish);
    return () => listeners.delete(listener);
  }
}

/** Sorts first, because round-robin DNS rotates its answers too, and the two rotations could cancel out. */
function rotated(resolution: Resolution, rotation: number): Resolution {
  if (rotation === 0) return resolution;
  const addresses = [...resolution.addresses].sort((left, right) => (left.address < right.address ? -1 : 1));
  const first = rotation % addresses.length;
  return { ...resolution, addresses: [...addresses.slice(first), ...addresses.slice(0, first)] };
}

/** Node reports NXDOMAIN and an empty answer as ENOTFOUND. An outage usually gives EAI_AGAIN. */
function isUnknownName(error: Error): boolean {
  return systemErrorCode(error) === 'ENOTFOUND';
}

function lookUpAll(lookup: LookupFunction, host: string, listener: ResolveListener): void {
  // Under Jest, Node's own errors come from another realm and fail `instanceof Error`.
  const fail = (error: unknown): void =>
    listener(error instanceof Error ? error : Object.assign(new Error((error as Error).message), error));
  let hasAnswered = false;
  try {
    lookup(host, { all: true }, (error, found, family) => {
      hasAnswered = true;
      if (error) return fail(error);
      // A custom lookup function may return a single address instead of a list.
      const addresses = typeof found === 'string' ? [{ address: found, family: family ?? 4 }] : found;
      if (addresses.length > 0) listener({ addresses, isCached: false });
      else fail(Object.assign(new Error(`${host} has no address`), { code: 'ENOTFOUND' }));
    });
  } catch (error) {
    if (hasAnswered) throw error;
    // An invalid name throws, and must not leave its lookup in flight forever.
    nextTick(() => fail(error));
  }
}

/** The operating system's resolver, with one cache for all connections of this thread. */
export const systemResolver: HostResolver = new HostResolver(systemClock, (host, options, callback) =>
  dns.lookup(host, options, callback),
);
