import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { addFailures, type FilterFailures } from '../../../inspect/search/filter-failures.ts';
import type { BrowsedRecord, RecordsEvent } from '../../api/api-types.ts';
import { buildUrl, type Query } from '../model/url.ts';
import { ApiError, asApiError, open } from './api.ts';

export interface SearchState {
  readonly status: 'running' | 'ended' | 'stopped';
  readonly records: readonly BrowsedRecord[];
  readonly scannedRecords: number;
  readonly scannedBytes: number;
  /** Null for a live view. */
  readonly totalRecords: number | null;
  /** Where the next page begins; null if there are no more records. */
  readonly next: string | null;
  readonly error: ApiError | undefined;
  /** Whether a running live view has lost its connection. */
  readonly isReconnecting: boolean;
  readonly filterFailures: FilterFailures | undefined;
  /** Pages overlap in what they search, so their failures cannot be added up. */
  readonly hasSeveralPages: boolean;
}

const RENDER_INTERVAL_MS = 100;
const MAX_LIVE_RECORDS = 500;
const RECONNECT_DELAY_MS = 2000;

const BEGINNING: SearchState = {
  status: 'running',
  records: [],
  scannedRecords: 0,
  scannedBytes: 0,
  totalRecords: null,
  next: null,
  error: undefined,
  isReconnecting: false,
  filterFailures: undefined,
  hasSeveralPages: false,
};

type Totals = Pick<SearchState, 'scannedRecords' | 'scannedBytes' | 'filterFailures'>;

/** Newest first. Records of the same partition are ordered by offset. */
function compareLive(a: BrowsedRecord, b: BrowsedRecord): number {
  if (a.partition === b.partition) return Number(b.offset) - Number(a.offset);
  return b.timestamp - a.timestamp;
}

/** Runs a search while the component is mounted, and restarts it when the query or `run` changes. */
export function useRecordSearch(topic: string, query: Query, { run = '', isNeeded = true } = {}): RecordSearch {
  const search = useMemo(() => new RecordSearch(topic, query), [topic, JSON.stringify(query), run]);
  useEffect(() => {
    if (!isNeeded) return;
    void search.read();
    return () => search.stop();
  }, [search, isNeeded]);
  return search;
}

/** Streams records as the server finds them. Aborting the request also stops the search on the server. */
export class RecordSearch {
  readonly state = signal<SearchState>(BEGINNING);
  readonly #topic: string;
  readonly #query: Query;
  #abort = new AbortController();
  /** State updates buffered since the last render. */
  #changes: Partial<SearchState> = {};
  #found: BrowsedRecord[] = [];
  /** The number of records in fully loaded pages. */
  #completeRecords = 0;
  /** Where a live view resumes, and what it had searched up to there. */
  #checkpoint: { readonly from: string; readonly totals: Totals } | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(topic: string, query: Query) {
    this.#topic = topic;
    this.#query = query;
  }

  get isLive(): boolean {
    return this.#query['live'] === '1';
  }

  /** Reads the first page, or continues after the last one. A live view resumes where it was, and keeps reconnecting. */
  async read(): Promise<void> {
    this.#abort.abort();
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    this.#render();
    const { next, records } = this.state.peek();
    // A page that was stopped or failed is reloaded from its start.
    const kept = this.isLive ? records : records.slice(0, this.#completeRecords);
    this.#update({ records: kept, status: 'running', error: undefined, hasSeveralPages: next !== null });
    for (;;) {
      await this.#request(this.#checkpoint?.from ?? next, signal);
      if (signal.aborted) return;
      this.#render();
      const isReconnecting = this.#checkpoint !== undefined && !isPermanent(this.state.peek().error);
      this.#update({ isReconnecting, status: isReconnecting ? 'running' : 'ended' });
      if (!isReconnecting) return;
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_DELAY_MS));
      if (signal.aborted) return;
    }
  }

  async #request(from: string | null, signal: AbortSignal): Promise<void> {
    const query = from === null ? this.#query : { ...this.#query, from };
    const earlier = this.#checkpoint?.totals ?? BEGINNING;
    try {
      const response = await open(buildUrl(['api', 'topics', this.#topic, 'records'], query), { signal });
      let isFirst = true;
      for await (const line of linesOf(response.body!)) {
        if (signal.aborted) return;
        if (isFirst) this.#changes = { ...this.#changes, isReconnecting: false, error: undefined };
        isFirst = false;
        this.#take(JSON.parse(line), earlier);
      }
    } catch (cause) {
      // A live view reports a broken connection by reconnecting.
      const error = cause instanceof ApiError || this.#checkpoint === undefined ? asApiError(cause) : undefined;
      if (!signal.aborted) this.#changes = { ...this.#changes, error };
    }
  }

  stop(): void {
    this.#abort.abort();
    this.#update({ status: 'stopped', isReconnecting: false });
  }

  #update(changes: Partial<SearchState>): void {
    this.#changes = { ...this.#changes, ...changes };
    this.#render();
  }

  /** `earlier` is what the previous requests of a live view have searched. */
  #take(event: RecordsEvent, earlier: Totals): void {
    if (event.type === 'record') this.#found.push(event.record);
    else if (event.type === 'end') {
      this.#changes = { ...this.#changes, next: event.next };
      this.#completeRecords = this.state.peek().records.length + this.#found.length;
    } else if (event.type === 'error') {
      const { code, message, remedy } = event.error;
      this.#changes = { ...this.#changes, error: new ApiError(200, code, message, remedy ?? undefined) };
    } else {
      const known = this.#changes.filterFailures ?? this.state.peek().filterFailures;
      const failures = event.filterFailures && addFailures(earlier.filterFailures, event.filterFailures);
      const totals = {
        scannedRecords: earlier.scannedRecords + event.scannedRecords,
        scannedBytes: earlier.scannedBytes + event.scannedBytes,
        filterFailures: (failures?.records ?? 0) > (known?.records ?? 0) ? failures : known,
      };
      if (event.resumeFrom !== undefined) this.#checkpoint = { from: event.resumeFrom, totals };
      this.#changes = { ...this.#changes, ...totals, totalRecords: event.totalRecords };
    }
    this.#timer ??= setTimeout(() => this.#render(), RENDER_INTERVAL_MS);
  }

  #render(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const state = this.state.peek();
    let records = this.#changes.records ?? state.records;
    if (this.#found.length > 0) {
      records = [...records, ...this.#found];
      if (this.isLive) records = withoutDuplicates(records).sort(compareLive).slice(0, MAX_LIVE_RECORDS);
    }
    this.state.value = { ...state, ...this.#changes, records };
    this.#changes = {};
    this.#found = [];
  }
}

/** A live view that resumes gets the records since its last checkpoint again. */
function withoutDuplicates(records: readonly BrowsedRecord[]): BrowsedRecord[] {
  return [...new Map(records.map((record) => [`${record.partition}:${record.offset}`, record])).values()];
}

/** Whether the same request would fail again. */
function isPermanent(error: ApiError | undefined): boolean {
  if (error === undefined || error.code === 'THROTTLING_QUOTA_EXCEEDED') return false;
  return (error.status >= 400 && error.status < 500) || /^INVALID_ARGUMENT$|AUTHORIZATION_FAILED$/.test(error.code);
}

async function* linesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<string, void, void> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read();
    rest += decoder.decode(value, { stream: !done });
    const lines = rest.split('\n');
    rest = lines.pop()!;
    yield* lines.filter((line) => line !== '');
    if (done) return;
  }
}
