/**
 * Routes that import a file. A browser cannot read a response while it uploads, so the page gives the import an ID, and
 * uses separate requests to follow it and to stop it.
 */
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import { RequestError } from '../../../../server/http/request-error.ts';
import { choiceParameter } from '../../../../server/http/validation.ts';
import { ROW_KINDS } from '../../../inspect/record-text/csv-header.ts';
import type { ImportPreview, ImportResult } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';
import { IMPORT_ENCODINGS } from './import-encodings.ts';
import { IMPORT_FORMATS, type ImportOptions } from './import-input.ts';
import { previewImport } from './import-preview.ts';
import { RecordImport } from './import-records.ts';

const path = '/api/topics/:name/import';
const ENCODINGS = IMPORT_ENCODINGS.map(([name]) => name);
const SEPARATORS = [',', ';', '\t', '|'];

export const importRoutes: readonly Route[] = [
  { method: 'POST', path, body: 'stream', plan: 'only adds', handle: importFile },
  { method: 'POST', path: `${path}/preview`, body: 'stream', plan: 'changes nothing', handle: previewFile },
  { method: 'GET', path, handle: async (request) => importOf(request).progress },
  { method: 'DELETE', path, plan: 'changes nothing', handle: stopImport },
];

/** By the user's connection, and then by ID. The last one to finish stays, because its response may have been lost. */
const imports = new WeakMap<Cluster, { readonly byId: Map<string, RecordImport>; finishedId: string }>();

async function importFile({ cluster, params, query, stream, signal, logger }: ApiRequest): Promise<ImportResult> {
  const topic = params['name']!;
  const started = new RecordImport(cluster, stream, optionsOf(topic, query));
  const id = query.get('id') ?? '';
  const ofUser = imports.get(cluster) ?? { byId: new Map(), finishedId: '' };
  imports.set(cluster, ofUser);
  if (id !== '') ofUser.byId.set(id, started);
  try {
    return await started.outcome;
  } catch (error) {
    // The page may be closed, so the log is the only place left to say it.
    if (signal.aborted) logger.warn('A console import was interrupted', { topic, reason: messageOf(error) });
    throw error;
  } finally {
    if (ofUser.finishedId !== id) ofUser.byId.delete(ofUser.finishedId);
    ofUser.finishedId = id;
  }
}

async function previewFile({ params, query, stream }: ApiRequest): Promise<ImportPreview> {
  return previewImport(stream, optionsOf(params['name']!, query), query.get('partial') === '1');
}

function optionsOf(topic: string, query: URLSearchParams): ImportOptions {
  const rows = choiceParameter(query, 'rows', ['auto', ...ROW_KINDS], 'auto');
  const encoding = choiceParameter(query, 'encoding', ENCODINGS, 'utf-8');
  return {
    topic,
    format: choiceParameter(query, 'format', IMPORT_FORMATS, IMPORT_FORMATS[0]),
    keepsPartitions: query.get('partitions') === 'keep',
    // UTF-8 needs no conversion, and is checked line by line.
    encoding: encoding === 'utf-8' ? undefined : encoding,
    separator: query.has('separator') ? choiceParameter(query, 'separator', SEPARATORS) : undefined,
    columns: query.get('columns') || undefined,
    rows: rows === 'auto' ? undefined : rows,
    keyColumn: query.get('keyColumn') || undefined,
  };
}

/** Responds as the import itself does. */
async function stopImport(request: ApiRequest): Promise<ImportResult> {
  const found = importOf(request);
  found.stop();
  return found.outcome;
}

function importOf({ cluster, query }: ApiRequest): RecordImport {
  const found = imports.get(cluster)?.byId.get(query.get('id') ?? '');
  if (found === undefined) throw new RequestError(404, 'NO_SUCH_IMPORT', 'The console does not know this import.');
  return found;
}
