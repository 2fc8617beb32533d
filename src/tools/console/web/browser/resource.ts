import { type Signal, signal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import { type ApiError, asApiError, request } from './api.ts';

export interface Resource<T> {
  /** The most recent data. It is kept while a refresh is in progress or has failed. */
  readonly data: T | undefined;
  readonly error: ApiError | undefined;
  /** When the data arrived. */
  readonly loadedAt: number | undefined;
  /** When the data was read from the cluster. Undefined for data that is loaded only once, and so is never outdated. */
  readonly readAt: number | undefined;
  readonly reload: () => Promise<void>;
}

type State = Omit<Resource<unknown>, 'reload'>;

const NOT_LOADED: State = { data: undefined, error: undefined, loadedAt: undefined, readAt: undefined };

/** Data of previously visited views is cached, so that navigating back shows them immediately. */
const MAX_ENTRIES = 40;
const DEFAULT_REFRESH_MS = 5000;
/**
 * The refresh interval of an expensive view grows to this multiple of the work that the server reports. A request's
 * duration would also count network latency, which costs the brokers nothing.
 */
const INTERVAL_FACTOR = 100;
/** For data that the server has cached. */
export const LIVE_REFRESH_MS = 1500;
const LIVE_INTERVAL_FACTOR = 10;
const MAX_REFRESH_MS = 60_000;

class Entry {
  readonly state: Signal<State> = signal(NOT_LOADED);
  readonly #url: string;
  /** The refresh intervals requested by the mounted components. */
  readonly #intervals: number[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  #loading: Promise<void> | undefined;
  #isRepeating = false;
  #isPreloaded = false;
  /** The work of the last two requests, so that a single slow one, such as the first, does not delay refreshes. */
  #workMs: readonly [number, number] = [0, 0];

  constructor(url: string) {
    this.#url = url;
  }

  get isUsed(): boolean {
    return this.#intervals.length > 0;
  }

  preload(): void {
    this.#isPreloaded = true;
    void this.load();
  }

  /** Loads and refreshes until the returned function is called. */
  use(refreshMs: number): () => void {
    this.#intervals.push(refreshMs);
    if (!this.#isPreloaded) void this.load();
    else if (this.#loading === undefined) this.#schedule();
    this.#isPreloaded = false;
    return () => {
      this.#intervals.splice(this.#intervals.indexOf(refreshMs), 1);
      if (!this.isUsed) clearTimeout(this.#timer);
    };
  }

  /** Resolves when the state is at least as new as this call. */
  async load(): Promise<void> {
    if (this.#loading !== undefined) {
      this.#isRepeating = true;
      return this.#loading;
    }
    this.#loading = this.#fetch();
    await this.#loading;
  }

  async #fetch(): Promise<void> {
    clearTimeout(this.#timer);
    do {
      this.#isRepeating = false;
      let timing = '';
      const onHeaders = (headers: Headers): void => {
        timing = headers.get('server-timing') ?? '';
      };
      try {
        const data = await request(this.#url, { onHeaders });
        const loadedAt = Date.now();
        this.state.value = { data, error: undefined, loadedAt, readAt: loadedAt - durationIn(timing, 'age') };
      } catch (error) {
        this.state.value = { ...this.state.peek(), error: asApiError(error) };
      }
      this.#workMs = [this.#workMs[1], durationIn(timing, 'work')];
    } while (this.#isRepeating);
    this.#loading = undefined;
    this.#schedule();
  }

  #schedule(): void {
    const refreshMs = Math.min(...this.#intervals);
    // Stop polling while the tab is hidden.
    if (!Number.isFinite(refreshMs) || document.hidden) return;
    const factor = refreshMs === LIVE_REFRESH_MS ? LIVE_INTERVAL_FACTOR : INTERVAL_FACTOR;
    const intervalMs = Math.min(Math.min(...this.#workMs) * factor, MAX_REFRESH_MS);
    this.#timer = setTimeout(() => void this.load(), Math.max(refreshMs, intervalMs));
  }
}

/** Reads one metric of a `Server-Timing` header, in milliseconds. */
function durationIn(timing: string, metric: 'work' | 'age'): number {
  return Number(new RegExp(`(?:^|, *)${metric};dur=(\\d+)`).exec(timing)?.[1] ?? 0);
}

const entries = new Map<string, Entry>();

document.addEventListener('visibilitychange', () => {
  if (document.hidden) return;
  for (const entry of entries.values()) if (entry.isUsed) void entry.load();
});

function entryOf(url: string): Entry {
  const entry = entries.get(url) ?? new Entry(url);
  // Reinsert the entry to keep the map in LRU order.
  entries.delete(url);
  entries.set(url, entry);
  for (const [old, { isUsed }] of entries) {
    if (entries.size <= MAX_ENTRIES) break;
    if (!isUsed && old !== url) entries.delete(old);
  }
  return entry;
}

/** Starts the request for a component that is about to appear. */
export function preload(url: string): void {
  entryOf(url).preload();
}

/**
 * Loads data from the API and refreshes it while the component is on a visible page. `Infinity` loads it once. Without a URL
 * there is no data.
 */
export function useResource<T>(url: string | undefined, refreshMs = DEFAULT_REFRESH_MS): Resource<T> {
  const entry = url === undefined ? undefined : entryOf(url);
  // With useEffect, the request would wait until the browser has painted the empty page.
  useLayoutEffect(() => entry?.use(refreshMs), [entry, refreshMs]);
  const state = (entry?.state.value ?? NOT_LOADED) as Omit<Resource<T>, 'reload'>;
  return { ...state, readAt: Number.isFinite(refreshMs) ? state.readAt : undefined, reload: async () => entry?.load() };
}

/** The number of changes made from this browser tab. */
export const changes = signal(0);

/** Reloads all data on the current page. Call it after making a change. */
export async function reloadAll(): Promise<void> {
  changes.value++;
  await Promise.all([...entries.values()].filter((entry) => entry.isUsed).map((entry) => entry.load()));
}

/** Clears the cache after a login or logout. */
export function forgetResources(): void {
  entries.clear();
}
