/** Shows what an import would write, without contacting the cluster. */
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { clipText } from '../../../../common/base/text/clip-text.ts';
import type { ImportPreview, PreviewedRecord, RecordData } from '../api-types.ts';
import { type ImportOptions, readUpload, recordToSend, remedyOf } from './import-input.ts';
import { recordData } from './record-data.ts';

const MAX_RECORDS = 10;
const MAX_HEADERS = 100;
/** For each key, value and header. */
const MAX_SHOWN_BYTES = 2048;

/** Ends the beginning of a file. A normal end would make the reader take the cut-off line for a whole one. */
class EndOfSample extends Error {}

/** Checks every row of the sample, and returns the first records. `isPartial` says that the file continues. */
export async function previewImport(
  sample: Readable,
  options: ImportOptions,
  isPartial: boolean,
): Promise<ImportPreview> {
  const chunks = async function* (): AsyncGenerator<Buffer, void, void> {
    yield* sample.iterator({ destroyOnReturn: false });
    if (isPartial) throw new EndOfSample();
  };
  const records: PreviewedRecord[] = [];
  let columns: ImportPreview['columns'];
  let line: number | undefined;
  try {
    for await (const batch of readUpload(chunks(), options, (names) => (columns = names))) {
      for (let at = 0; at < batch.count; at++) {
        line = batch.lineOf(at);
        const input = batch.read(at);
        if (input !== undefined && records.length < MAX_RECORDS)
          records.push(previewedRecord(recordToSend(input, options), line));
      }
      line = undefined;
    }
  } catch (error) {
    if (error instanceof EndOfSample) return { records, columns };
    if (!(error instanceof SluiceError)) throw error;
    // A browser cannot read the response until its upload is complete.
    await finished(sample.resume());
    const message = line === undefined ? error.message : `line ${line}: ${error.message}`;
    return { records, columns, error: { code: error.code, message, remedy: remedyOf(error) ?? null } };
  }
  return { records, columns };
}

function previewedRecord(record: ProducerRecord, line: number): PreviewedRecord {
  const { key, value, headers = [], partition, timestamp } = record;
  return {
    line,
    key: shown(key),
    value: shown(value),
    headers: headers.slice(0, MAX_HEADERS).map((header) => ({ key: clipText(header.key), value: shown(header.value) })),
    partition,
    timestamp: timestamp?.toString(),
  };
}

function shown(content: ProducerRecord['key'] = null): RecordData | null {
  return recordData(content === null ? null : Buffer.from(content), MAX_SHOWN_BYTES);
}
