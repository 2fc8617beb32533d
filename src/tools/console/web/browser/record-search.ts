import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { addFailures, type FilterFailures } from '../../../inspect/search/filter-failures.ts';
import type { BrowsedRecord, RecordsEvent } from '../../api/api-types.ts';
import { MAX_LIVE_RECORDS } from '../../api/records/live-limit.ts';
import { withArrived } from '../model/live-records.ts';
import { buildUrl, type Query } from '../model/url.ts';
import { ApiError, asApiError, open } from './api.ts';

export interface SearchState {
  readonly status: 'running' | 'ended' | 'stopped';
  readonly records: readonly BrowsedRecord[];
  /** These counts include the earlier pages. */
  readonly scannedRecords: number;
  readonly scannedBytes: number;
  /** Null for a live view. */
  readonly totalRecords: number | null;
  /** Whether the last page has been read. */
  readonly isComplete: boolean;
  readonly error: ApiError | undefined;
  /** Whether a running live view has lost its connection. */
  readonly isReconnecting: boolean;
  /** Whether a live view has left out records, which all precede those of their partition in `records`. */
  readonly hasGap: boolean;
  /** Whether a live view has moved on to a new topic with the same name. */
  readonly isRecreated: boolean;
  readonly filterFailures: FilterFailures | undefined;
  /** Pages overlap in what they search, so their failures cannot be added up. */
  readonly hasSeveralPages: boolean;
}

const RENDER_INTERVAL_MS = 100;
const RECONNECT_DELAY_MS = 2000;

const BEGINNING: SearchState = {
  status: 'running',
  records: [],
  scannedRecords: 0,
  scannedBytes: 0,
  totalRecords: null,
  isComplete: false,
  error: undefined,
  isReconnecting: false,
  hasGap: false,
  isRecreated: false,
  filterFailures: undefined,
  hasSeveralPages: false,
};

/** Where the next request continues, and what the search had done up to there. */
interface Checkpoint extends Pick<SearchState, 'scannedRecords' | 'scannedBytes' | 'filterFailures'> {
  readonly query: Query;
  readonly recordCount: number;
}

const NO_PROGRESS: Checkpoint = {
  query: {},
  recordCount: 0,
  scannedRecords: 0,
  scannedBytes: 0,
  filterFailures: undefined,
};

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
  /** The state that the next render publishes, without the records in `#found`. */
  #next = BEGINNING;
  #found: BrowsedRecord[] = [];
  #checkpoint = NO_PROGRESS;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(topic: string, query: Query) {
    this.#topic = topic;
    this.#query = query;
  }

  get isLive(): boolean {
    return this.#query['live'] === '1';
  }

  /** Whether a live view is past its first page. */
  get #isFollowing(): boolean {
    return this.isLive && this.#checkpoint !== NO_PROGRESS;
  }

  /** Reads the first page, or continues where the search has ended or was stopped. A live view keeps reconnecting. */
  async read(): Promise<void> {
    this.#abort.abort();
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    this.#render();
    const { records } = this.#next;
    this.#update({
      // The records after the checkpoint arrive again.
      records: this.#isFollowing ? records : records.slice(0, this.#checkpoint.recordCount),
      status: 'running',
      error: undefined,
      hasSeveralPages: !this.isLive && this.#checkpoint !== NO_PROGRESS,
    });
    for (;;) {
      await this.#request(signal);
      if (signal.aborted) return;
      const { error } = this.#next;
      if (this.#isFollowing && error?.status === 404 && error.code === 'UNKNOWN_TOPIC_ID') {
        this.#checkpoint = { ...NO_PROGRESS, query: { from: 'oldest' } };
        this.#update({ ...BEGINNING, isRecreated: true });
        continue;
      }
      const isReconnecting = this.#isFollowing && !isPermanent(error);
      this.#update({ isReconnecting, status: isReconnecting ? 'running' : 'ended' });
      if (!isReconnecting) return;
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_DELAY_MS));
      if (signal.aborted) return;
    }
  }

  async #request(signal: AbortSignal): Promise<void> {
    const earlier = this.#checkpoint;
    const url = buildUrl(['api', 'topics', this.#topic, 'records'], { ...this.#query, ...earlier.query });
    try {
      const response = await open(url, { signal });
      let isFirst = true;
      for await (const line of linesOf(response.body!)) {
        if (signal.aborted) return;
        if (isFirst) this.#change({ isReconnecting: false, error: undefined });
        isFirst = false;
        this.#take(JSON.parse(line), earlier);
      }
    } catch (cause) {
      // A live view reports a broken connection by reconnecting.
      const error = cause instanceof ApiError || !this.#isFollowing ? asApiError(cause) : undefined;
      if (!signal.aborted) this.#change({ error });
    }
  }

  stop(): void {
    this.#abort.abort();
    this.#update({ status: 'stopped', isReconnecting: false });
  }

  /** `earlier` is the checkpoint at which the request began. */
  #take(event: RecordsEvent, earlier: Checkpoint): void {
    if (event.type === 'record') {
      this.#found.push(event.record);
      // The records of one poll are sorted together, at the progress event that follows them.
      if (this.#isFollowing) return;
    } else if (event.type === 'progress') this.#onProgress(event, earlier);
    else if (event.type === 'end') this.#change({ isComplete: event.next === null });
    else if (event.type === 'gap') {
      const records = this.#next.records.filter(({ partition }) => partition !== event.partition);
      this.#change({ records, hasGap: true });
      return;
    } else {
      const { code, message, remedy } = event.error;
      this.#change({ error: new ApiError(200, code, message, remedy ?? undefined) });
    }
    this.#timer ??= setTimeout(() => this.#render(), RENDER_INTERVAL_MS);
  }

  #onProgress(event: Extract<RecordsEvent, { type: 'progress' }>, earlier: Checkpoint): void {
    this.#addFound();
    const known = this.#next.filterFailures;
    const failures =
      event.filterFailures && addFailures(this.isLive ? earlier.filterFailures : undefined, event.filterFailures);
    const totals = {
      scannedRecords: earlier.scannedRecords + event.scannedRecords,
      scannedBytes: earlier.scannedBytes + event.scannedBytes,
      filterFailures: (failures?.records ?? 0) > (known?.records ?? 0) ? failures : known,
    };
    const totalRecords = event.totalRecords === null ? null : earlier.scannedRecords + event.totalRecords;
    this.#change({ ...totals, totalRecords });
    if (event.checkpoint === undefined) return;
    const { scannedRecords, ...query } = event.checkpoint;
    const recordCount = this.#next.records.length;
    this.#checkpoint = { ...totals, query, recordCount, scannedRecords: earlier.scannedRecords + scannedRecords };
  }

  #addFound(): void {
    const found = this.#found.splice(0);
    if (found.length === 0) return;
    const { records, hasGap } = this.#next;
    if (this.#isFollowing) {
      const all = withArrived(records, found);
      this.#change({ records: all.slice(0, MAX_LIVE_RECORDS), hasGap: hasGap || all.length > MAX_LIVE_RECORDS });
    } else this.#change({ records: [...records, ...found] });
  }

  #change(changes: Partial<SearchState>): void {
    this.#next = { ...this.#next, ...changes };
  }

  #update(changes: Partial<SearchState>): void {
    this.#change(changes);
    this.#render();
  }

  #render(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#addFound();
    this.state.value = this.#next;
  }
}

/** Whether the same request would fail again. A deleted topic may be recreated. */
function isPermanent(error: ApiError | undefined): boolean {
  if (error === undefined || /^(THROTTLING_QUOTA_EXCEEDED|UNKNOWN_TOPIC_OR_PARTITION)$/.test(error.code)) return false;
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
