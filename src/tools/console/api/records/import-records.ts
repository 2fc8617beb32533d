/** Imports records from a file: one value per line, JSON lines as written by `sluice consume --json`, or CSV. */

import { isUtf8 } from 'node:buffer';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { allowRecordsUpTo } from '../../../../client/producer/options.ts';
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { notText } from '../../../../server/system/files/text-decoding.ts';
import { badEncoding, textLines } from '../../../../server/system/files/text-source.ts';
import { badInput, type InputRecord } from '../../../inspect/record-text/input-record.ts';
import { isBlank, parseJsonRecord } from '../../../inspect/record-text/json-record.ts';
import type { ImportResult } from '../api-types.ts';
import { CsvParser } from './csv.ts';
import { MAX_REQUEST_BYTES } from './produce-records.ts';

export const IMPORT_FORMATS = ['lines', 'jsonl', 'csv'] as const;
export type ImportFormat = (typeof IMPORT_FORMATS)[number];

export interface ImportOptions {
  readonly topic: string;
  readonly format: ImportFormat;
  /** Whether to use the partitions given in the file. Otherwise records are partitioned by key. */
  readonly keepsPartitions: boolean;
}

const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;
const BATCH_BYTES = 128 * 1024;
const CARRIAGE_RETURN = 0x0d;
const ENCODING_REMEDY = 'Save the file as UTF-8.';

/** On failure, the error reports the line of the first bad record and how many records were sent before it. */
export async function importRecords(
  cluster: Cluster,
  file: AsyncIterable<Buffer>,
  options: ImportOptions,
): Promise<ImportResult> {
  const { topic, format, keepsPartitions } = options;
  await using producer = new ProducerCore(cluster, {
    createTopics: false,
    bufferBytes: MAX_BUFFERED_BYTES,
    batchBytes: BATCH_BYTES,
    ...allowRecordsUpTo(MAX_REQUEST_BYTES),
  });
  const result = { records: 0, bytes: 0 };
  const position = { line: 0 };
  const count = async function* (): AsyncGenerator<Buffer, void, void> {
    for await (const chunk of file) {
      result.bytes += chunk.length;
      yield chunk;
    }
  };
  try {
    for await (const record of readRecords(count(), format, position)) {
      const partition = keepsPartitions ? record.partition : undefined;
      const hasCapacity = producer.write({ ...record, topic, partition });
      result.records++;
      if (!hasCapacity) await producer.drained();
    }
    position.line = 0;
    await producer.flush();
    return result;
  } catch (error) {
    await producer.flush().catch(() => undefined);
    throw withPosition(error, position.line, producer.totals.acknowledgedRecords);
  }
}

/** Sets `position.line` to the first line of the record that is being parsed or sent. */
async function* readRecords(
  file: AsyncIterable<Buffer>,
  format: ImportFormat,
  position: { line: number },
): AsyncGenerator<InputRecord, void, void> {
  const csv = format === 'csv' ? new CsvParser() : undefined;
  // Split only on LF, because CSV cells may contain both LF and CRLF.
  const delimiter = csv === undefined ? undefined : Buffer.from('\n');
  let count = 0;
  let hasText = false;
  for await (const lines of textLines(file, { delimiter })) {
    for (const line of lines) {
      count++;
      if (csv?.rows.isOpen !== true) position.line = count;
      // The first line shows whether the file is text. A later record may contain NUL.
      if (!hasText && line.includes(0)) throw notText();
      hasText ||= !isBlank(line);
      const record = csv === undefined ? parseLine(line, format) : csv.parse(checkedText(line).toString('utf8'));
      if (record !== undefined) yield record;
    }
  }
  csv?.rows.end();
}

function parseLine(line: Buffer, format: ImportFormat): InputRecord | undefined {
  // Files often end with a blank line.
  if (isBlank(line)) return undefined;
  if (format === 'jsonl') return parseJsonRecord(line, ENCODING_REMEDY);
  if (!line.includes(CARRIAGE_RETURN)) return { value: checkedText(line) };
  throw badInput(
    'some lines of the file end with CR, and others with LF',
    'Save the file with LF or CRLF line endings.',
  );
}

function checkedText(line: Buffer): Buffer {
  if (isUtf8(line)) return line;
  throw badEncoding('the line is not UTF-8', line, ENCODING_REMEDY);
}

/** `line` is 0 if the failure does not belong to a line. */
function withPosition(error: unknown, line: number, sent: number): SluiceError {
  const where = line === 0 ? '' : `line ${line}: `;
  const records = sent === 1 ? '1 record was sent' : `${sent === 0 ? 'no' : sent} records were sent`;
  const message = `${where}${messageOf(error)} (${records})`;
  if (!(error instanceof SluiceError)) return new SluiceError('UNEXPECTED', message, { cause: error });
  const rest = sent === 0 || line === 0 ? '' : ` Then import the rest, starting at line ${line}.`;
  return new SluiceError(error.code, message, { remedy: `${error.remedy ?? ''}${rest}`.trim(), cause: error });
}
