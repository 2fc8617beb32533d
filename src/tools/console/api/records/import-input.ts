/** Reads an uploaded file. An import and its preview share this, so that they cannot differ. */
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { clipText } from '../../../../common/base/text/clip-text.ts';
import { narrowestRemedy } from '../../../inspect/narrowest-remedy.ts';
import type { CsvReadOptions } from '../../../inspect/record-text/csv-reader.ts';
import { type InputBatch, readInput } from '../../../inspect/record-text/input-reader.ts';
import type { InputRecord, InputTerms } from '../../../inspect/record-text/input-record.ts';

export const IMPORT_FORMATS = ['lines', 'jsonl', 'csv'] as const;

export interface ImportOptions
  extends Pick<CsvReadOptions, 'encoding' | 'separator' | 'columns' | 'rows' | 'keyColumn'> {
  readonly topic: string;
  readonly format: (typeof IMPORT_FORMATS)[number];
  /** Whether to use the partitions given in the file. Otherwise records are partitioned by key. */
  readonly keepsPartitions: boolean;
}

const READ_AS = { lines: 'text', jsonl: 'json', csv: 'csv' } as const;
const TERMS: InputTerms = {
  encoding:
    'Set Encoding to that of the file, or save the file as UTF-8. In Western Europe and the Americas, Excel saves CSV as Windows-1252.',
  utf16: 'save the file as UTF-8',
  lines: 'choose the format Lines',
  records: 'set Rows to "Exported records"',
  objects: 'set Rows to "JSON objects"',
  keyColumn: 'Key column',
  columns: 'Column names',
  separator: 'Separator',
  seconds: 'in milliseconds',
};

/** `onColumns` gets the field names if the rows of a CSV file become objects. */
export function readUpload(
  chunks: AsyncIterable<Buffer>,
  options: ImportOptions,
  onColumns: (names: readonly string[]) => void,
): AsyncIterable<InputBatch> {
  const onHeader: CsvReadOptions['onHeader'] = ({ kind, names }) => {
    if (kind === 'objects') onColumns(names.map(clipText));
  };
  return readInput(chunks, { ...options, format: READ_AS[options.format], terms: TERMS, onHeader });
}

export function recordToSend(input: InputRecord, { topic, keepsPartitions }: ImportOptions): ProducerRecord {
  const { key, value, headers, timestamp, partition } = input;
  return { topic, key, value, headers, timestamp, partition: keepsPartitions ? partition : undefined };
}

export function remedyOf(error: unknown): string | undefined {
  return error instanceof SluiceError && error.code === 'BAD_ENCODING' ? TERMS.encoding : narrowestRemedy(error);
}
