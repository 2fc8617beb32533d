/** Routes for browsing, searching, producing, importing and exporting records. */

import { Readable } from 'node:stream';
import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import type { ConsumedRecord } from '../../../../client/consumer/fetching/fetched-batch.ts';
import {
  describeOpenTransactions,
  findStableEnds,
  isCutShort,
  type StableEnd,
} from '../../../../client/consumer/fetching/stable-ends.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { invalidRequest, RequestError } from '../../../../server/http/request-error.ts';
import { Download } from '../../../../server/http/responses.ts';
import { choiceParameter, numberParameter } from '../../../../server/http/validation.ts';
import { CSV_HEADER, csvLine } from '../../../inspect/record-text/csv-line.ts';
import { CsvReport } from '../../../inspect/record-text/csv-report.ts';
import type { BrowsedRecord, ChosenDecoder, ErrorResponse, RecordsEvent } from '../api-types.ts';
import { namingPermission, READS_TOPIC } from '../missing-permission.ts';
import type { ApiRequest, Route } from '../route.ts';
import { type Decoded, TopicDecoder } from '../schemas/topic-decoder.ts';
import type { ExportedLines } from './export-outcomes.ts';
import { importRoutes } from './import-routes.ts';
import { produceRecords } from './produce-records.ts';
import { topicRecreated } from './range-reader.ts';
import { browsedRecord, decodedRecord, recordLine } from './record-data.ts';
import { RecordFilter } from './record-filter.ts';
import { MAX_SORTED_RECORDS, type RecordSearch, type SearchEvent, searchRecords } from './record-search.ts';
import { parseStart } from './search-start.ts';

export const recordRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/topics/:name/records', needs: READS_TOPIC, handle: browseRecords },
  { method: 'GET', path: '/api/topics/:name/record', needs: READS_TOPIC, handle: downloadRecord },
  {
    method: 'POST',
    path: '/api/topics/:name/records',
    plan: 'only adds',
    handle: produceRecords,
  },
  ...importRoutes,
  { method: 'GET', path: '/api/topics/:name/export', needs: READS_TOPIC, handle: exportRecords },
];

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1000;
/** How much of a key, value or header a list shows. */
const MAX_SHOWN_BYTES = 16 * 1024;
/** The limit is higher for a single record, so that it can be edited and sent again. */
const MAX_SINGLE_BYTES = 1024 * 1024;
/** Each search buffers up to 8 MiB and competes with the broker's clients for CPU time. */
const MAX_SEARCHES = 12;
/**
 * A page should fail quickly because a user is waiting, but a long export should survive a brief object store outage.
 */
const PAGE_TIER_TIMEOUT_MS = 7000;
const EXPORT_TIER_TIMEOUT_MS = 60_000;

let searches = 0;

async function browseRecords(request: ApiRequest): Promise<Download> {
  const { query, params, cluster, signal } = request;
  const topic = params['name']!;
  // Cached metadata may be that of a deleted topic with this name.
  await cluster.retrying(signal, () => cluster.fetchMetadata([topic]));
  const { id } = await cluster.topic(topic, { signal });
  if ((query.get('topicId') ?? id) !== id) throw topicRecreated(topic);
  const isLive = query.get('live') === '1';
  const limit = numberParameter(query, 'limit', MAX_LIMIT) ?? DEFAULT_LIMIT;
  const maxBytes = limit === 1 ? MAX_SINGLE_BYTES : MAX_SHOWN_BYTES;
  const from = query.get('from') ?? 'newest';
  const search = await searchOf(request, { limit, isLive, from, maxChars: maxBytes }, (record, transaction, decoded) =>
    browsedRecord(record, transaction, maxBytes, decoded),
  );
  return new Download(
    'application/x-ndjson; charset=utf-8',
    eventLines({ ...search, isWholeTopic: !query.get('partition') }),
  );
}

/** One line per event. An error after the first line cannot change the status of the response, so it is an event too. */
async function* eventLines(search: RecordSearch<BrowsedRecord>): AsyncGenerator<string, void, void> {
  try {
    for await (const event of runCountedSearch(search)) yield toLines(event);
  } catch (error) {
    if (!search.signal.aborted) yield toLines({ type: 'damage', error: namingPermission(error, READS_TOPIC) });
  }
}

function toLines(event: SearchEvent<BrowsedRecord> | { readonly type: 'damage'; readonly error: unknown }): string {
  const line = (shown: RecordsEvent): string => `${JSON.stringify(shown)}\n`;
  if (event.type === 'records') return event.records.map((record) => line({ type: 'record', record })).join('');
  return line(event.type === 'damage' ? { type: 'error', error: describeError(event.error) } : event);
}

function describeError(error: unknown): ErrorResponse['error'] {
  if (!(error instanceof SluiceError)) return { code: 'UNEXPECTED', message: messageOf(error), remedy: null };
  return { code: error.code, message: error.message, remedy: error.remedy ?? null };
}

async function exportRecords(request: ApiRequest): Promise<Download> {
  const { query } = request;
  const format = choiceParameter(query, 'format', ['jsonl', 'csv'], 'jsonl');
  const limit = numberParameter(query, 'limit') ?? Infinity;
  const asked = query.get('from') ?? 'oldest';
  // Without a limit both directions export every record, so read forward.
  const from = asked === 'newest' && limit === Infinity ? 'oldest' : asked;
  if (from.startsWith('newest') && limit > MAX_SORTED_RECORDS) {
    throw new SluiceError('INVALID_ARGUMENT', `limit=${limit} is too high for exporting the newest records`, {
      remedy: `Export at most ${MAX_SORTED_RECORDS} records, or export from a start time instead.`,
    });
  }
  const columns = query.get('columns');
  if (columns && format !== 'csv') throw invalidRequest('columns requires format=csv');
  const report = columns ? new CsvReport(columns) : undefined;
  const render = (record: ConsumedRecord, decoded: Decoded | undefined): string => {
    if (report !== undefined) return report.line(decodedRecord(record, decoded));
    return format === 'csv' ? csvLine(decodedRecord(record, decoded)) : recordLine(record, decoded);
  };
  const isDecoded = query.get('decode') === '1' || report !== undefined;
  const search = await searchOf(
    request,
    { limit, isLive: false, from, maxChars: isDecoded ? Infinity : 0 },
    (record, _, decoded) => render(record, isDecoded ? decoded : undefined),
  );
  const contentType = format === 'csv' ? 'text/csv; charset=utf-8' : 'application/x-ndjson; charset=utf-8';
  const header = format === 'csv' ? (report?.header ?? CSV_HEADER) : '';
  if (query.get('aborted') === 'show')
    return new Download(contentType, exportedLines(search, header), `${search.topic}.${format}`);
  // The name of the file and its last line are all that a download can show to the user.
  const { ends, cutShort } = await committedEnds(search);
  const committed = { ...search, hidesAborted: true, ends };
  const footer = cutShort.length === 0 || (await reachesLimit(committed)) ? '' : incompleteLine(cutShort);
  const lines = exportedLines(committed, header, footer);
  return new Download(contentType, lines, `${search.topic}${footer === '' ? '' : '.incomplete'}.${format}`);
}

/**
 * Counts in a pass of its own, because the name of the file is sent before the records. An export of the newest records
 * is never complete while a transaction hides them.
 */
async function reachesLimit(search: RecordSearch<string>): Promise<boolean> {
  if (search.limit === Infinity || search.start.base.at === 'newest') return false;
  let count = 0;
  for await (const event of runCountedSearch({ ...search, render: () => '' })) {
    if (event.type === 'records') count += event.records.length;
  }
  return count >= search.limit;
}

/** One quoted CSV cell, which no format takes for a record. */
function incompleteLine(cutShort: readonly StableEnd[]): string {
  return `"This export is incomplete: ${visibleText(describeOpenTransactions(cutShort)).replaceAll('"', '""')}"\n`;
}

/** Waits for the transactions that are open now. */
async function committedEnds({ cluster, topic, partitions, signal }: RecordSearch<string>) {
  const wanted = partitions.map((partition) => ({ topic, partition }));
  const { unavailable } = await readablePartitions(cluster, wanted);
  if (unavailable.length > 0) throw incompleteResult(unavailable);
  const found = await findStableEnds(cluster, wanted, { signal });
  return {
    ends: new Map(found.map(({ partition, offset }) => [partition, offset])),
    cutShort: found.filter(isCutShort),
  };
}

/** Throws on a corrupt batch, so that an incomplete file is not mistaken for a complete one. */
async function* exportedLines(search: RecordSearch<string>, header: string, footer = ''): ExportedLines {
  const { decoder } = search;
  // `reachesLimit` may have counted the same records.
  if (decoder !== undefined) decoder.failures = undefined;
  if (header !== '') yield header;
  for await (const event of runCountedSearch(search)) {
    if (event.type === 'records') yield event.records.join('');
    else if (event.type === 'damage') throw event.error;
  }
  if (footer !== '') yield footer;
  return decoder?.failures;
}

/** Downloads one untruncated record in the export format, or the raw bytes of its key or value. */
async function downloadRecord(request: ApiRequest): Promise<Download> {
  const { query, params } = request;
  const part = choiceParameter(query, 'part', ['record', 'key', 'value'], 'record');
  const [partition, offset] = [query.get('partition') ?? '', query.get('offset') ?? ''];
  if (!/^\d+$/.test(partition) || !/^\d+$/.test(offset)) throw invalidRequest('partition and offset are required');
  const isDecoded = query.get('decode') === '1';
  const settings = { limit: 1, isLive: false, from: `offset:${offset}`, maxChars: isDecoded ? Infinity : 0 };
  const search = await searchOf(request, settings, (record, _, found) => {
    const decoded = isDecoded ? found : undefined;
    // If the offset has no record, the search finds the next one.
    if (record.offset !== Number(offset)) return null;
    const bytes = part === 'record' ? recordLine(record, decoded) : decodedRecord(record, decoded)[part];
    return bytes === null ? null : Buffer.from(bytes);
  });
  let content: Buffer | null = null;
  let damage: SluiceError | undefined;
  for await (const event of runCountedSearch(search)) {
    if (event.type === 'records') content = event.records[0] ?? null;
    else if (event.type === 'damage') damage ??= event.error;
  }
  if (content === null) {
    throw damage ?? new RequestError(404, 'NOT_FOUND', `Partition ${partition} has no ${part} at offset ${offset}.`);
  }
  const name = `${params['name']}-${partition}-${offset}.${part === 'record' ? 'jsonl' : isDecoded ? `${part}.json` : part}`;
  return new Download('application/octet-stream', Readable.from([content]), name);
}

interface SearchSettings {
  readonly limit: number;
  readonly isLive: boolean;
  readonly from: string;
  /** How much decoded JSON `render` needs: 0 for none, Infinity for a file. */
  readonly maxChars: number;
}

/** Rejects if the topic does not exist, before the response begins. */
async function searchOf<T>(
  { cluster, schemas, params, query, signal, clock }: ApiRequest,
  { limit, isLive, from, maxChars }: SearchSettings,
  render: RecordSearch<T>['render'],
): Promise<RecordSearch<T>> {
  if (searches >= MAX_SEARCHES) {
    throw new SluiceError('THROTTLING_QUOTA_EXCEEDED', `${searches} searches are already running`, {
      remedy: 'Stop one of them, or close its page.',
    });
  }
  const topic = params['name']!;
  const start = parseStart(from);
  const { id: topicId, partitions: all } = await cluster.topic(topic, { signal });
  const partitions = partitionsOf(query, all.length);
  const texts = {
    text: query.get('text'),
    key: query.get('key'),
    value: query.get('value'),
    isKeyExact: choiceParameter(query, 'keyMatch', ['contains', 'exact'], 'contains') === 'exact',
    ignoresCase: choiceParameter(query, 'case', ['match', 'ignore'], 'match') === 'ignore',
  };
  const filter = new RecordFilter({ ...texts, header: query.get('header') });
  const decoding = {
    filter: query.get('filter')?.trim() || undefined,
    texts: texts.text || texts.key || texts.value ? texts : undefined,
    chosen: { key: chosenDecoder(query, 'keyDecoder'), value: chosenDecoder(query, 'valueDecoder') },
    needsRegistry: maxChars === Infinity,
  };
  const needsDecoder = maxChars > 0 || decoding.filter !== undefined || decoding.texts !== undefined;
  const opened = needsDecoder ? await TopicDecoder.open(schemas, { ...decoding, topic, maxChars, signal }) : undefined;
  const decoder = opened?.hasWork ? opened : undefined;
  const hidesAborted = choiceParameter(query, 'aborted', ['show', 'hide'], 'show') === 'hide';
  const tierTimeoutMs = limit <= MAX_LIMIT ? PAGE_TIER_TIMEOUT_MS : EXPORT_TIER_TIMEOUT_MS;
  return {
    cluster,
    topic,
    topicId,
    partitions,
    start,
    filter,
    decoder,
    hidesAborted,
    limit,
    isLive,
    tierTimeoutMs,
    render,
    signal,
    clock,
  };
}

function chosenDecoder(query: URLSearchParams, name: string): ChosenDecoder | undefined {
  const choice = choiceParameter(query, name, ['auto', 'long', 'uuid', 'raw_protobuf'], 'auto');
  return choice === 'auto' ? undefined : choice;
}

async function* runCountedSearch<T>(search: RecordSearch<T>): AsyncGenerator<SearchEvent<T>, void, void> {
  searches++;
  try {
    yield* searchRecords(search);
  } finally {
    searches--;
  }
}

function partitionsOf(query: URLSearchParams, count: number): number[] {
  const text = query.get('partition');
  if (text === null || text === '') return Array.from({ length: count }, (_, partition) => partition);
  const partitions = [...new Set(text.split(',').map(Number))];
  const missing = partitions.find((partition) => !Number.isInteger(partition) || partition < 0 || partition >= count);
  if (missing === undefined) return partitions;
  throw new SluiceError('INVALID_ARGUMENT', `partition=${text.slice(0, 100)}: there is no such partition`, {
    remedy: `The partitions are 0 to ${count - 1}.`,
  });
}
