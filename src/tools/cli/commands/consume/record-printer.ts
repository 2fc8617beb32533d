/** The output side of `sluice consume`. */

import { isUtf8 } from 'node:buffer';
import type { ConsumedRecord } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { onAbort } from '../../../../common/base/scheduling/waiting.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { CSV_HEADER } from '../../../inspect/record-text/csv-line.ts';
import { CsvReport } from '../../../inspect/record-text/csv-report.ts';
import { readableJson } from '../../../inspect/record-text/json-escapes.ts';
import { describeFailures } from '../../../inspect/search/filter-failures.ts';
import { invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { recordFilter } from '../../input/record-filter.ts';
import { printMessage, printWarning } from '../../output/output.ts';
import { recordFormatter } from '../../output/record-format.ts';
import { recordUnpacker, type UnpackedRecord } from '../../output/record-unpack.ts';
import { RecordWriter } from '../../output/record-writer.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { type ConsumeOptions, hasEndOffset, isForReading, type ReadSettings } from './consume-options.ts';
import type { Decoding } from './decoding.ts';
import { explainEmptyResult } from './empty-result.ts';

/** Filters, formats, writes and counts records. */
export class RecordPrinter implements AsyncDisposable {
  readonly max: number;
  count = 0;
  /** Why the options select no records, if that is known before reading. */
  emptyReason: string | undefined;
  #searched = 0;
  #hasExplained = false;
  /** Whether a signal has stopped the read before its end offset. */
  #isIncomplete = false;
  readonly #hasEndOffset: boolean;
  /** Cleared after the first warning. */
  #ambiguousNulls: readonly ('key' | 'value')[];
  /** Waits for the first record or a successful end, so that a failed command does not replace the output file. */
  #header: string | undefined;
  #reportedFailures = 0;
  readonly #report: CsvReport | undefined;
  readonly #options: ConsumeOptions;
  readonly #showsCharacters: boolean;
  readonly #format: ReturnType<typeof recordFormatter>;
  readonly #filter: ReturnType<typeof recordFilter>;
  readonly #unpack: ReturnType<typeof recordUnpacker>;
  readonly #decoding: Decoding | undefined;
  readonly #writer: RecordWriter;

  constructor(settings: ReadSettings, decoding: Decoding | undefined) {
    const { options } = settings;
    this.#hasEndOffset = hasEndOffset(settings);
    this.#options = options;
    this.#showsCharacters = options.formatter === undefined && isForReading(options, process.stdout.isTTY === true);
    this.#decoding = decoding;
    this.max = options.max === undefined ? Number.POSITIVE_INFINITY : wholeNumber('--max', options.max);
    const format = options.json ? 'json' : options.format;
    const report = options.columns === undefined ? undefined : new CsvReport(options.columns);
    if (report !== undefined && format !== 'csv') throw invalidArgument('--format', format, '--columns requires csv');
    this.#report = report;
    this.#header = format === 'csv' ? (report?.header ?? CSV_HEADER) : undefined;
    this.#format = report ? (record) => [report.line(record)] : (options.formatter ?? recordFormatter(format));
    this.#ambiguousNulls = options.json ? [] : ambiguousNulls(options.format);
    this.#filter = recordFilter(options);
    this.#unpack = recordUnpacker(options.unpack);
    const { group, commit } = options;
    const commits = group !== undefined && commit;
    const isBounded = this.#hasEndOffset || this.max < Infinity || settings.idleMs !== undefined;
    this.#writer = new RecordWriter(options.output, {
      commits,
      // Records whose offsets are committed are not read again, so they must reach the file even if the read fails later.
      replacesAtClose: isBounded && !commits,
      onBlocked: group === undefined ? undefined : (blockedMs) => warnOfBlockedOutput(group, blockedMs),
    });
  }

  /** Returns false if --max is reached. Returns a promise only if the caller must wait for the output or a schema. */
  print(stored: ConsumedRecord): Promise<boolean> | boolean {
    this.#searched++;
    const record = this.#unpack === undefined ? stored : this.#unpack(stored);
    if (this.#decoding === undefined) return this.#write(record);
    const shown = this.#decoding.apply(record);
    return shown instanceof Promise ? shown.then((each) => this.#write(each)) : this.#write(shown);
  }

  #write(record: UnpackedRecord | undefined): Promise<boolean> | boolean {
    if (record === undefined || (this.#filter !== undefined && !this.#filter(record))) return true;
    if (this.#ambiguousNulls.length > 0) this.#warnAboutNull(record);
    const line = this.#format(this.#showsCharacters ? withCharacters(record) : record, this.count);
    const written = this.#writer.write(this.#header === undefined ? line : [this.#header, ...line]);
    this.#header = undefined;
    const more = ++this.count < this.max;
    return written === undefined ? more : written.then(() => more);
  }

  #warnAboutNull(record: UnpackedRecord): void {
    const field = this.#ambiguousNulls.find((each) => record[each] === null);
    if (field === undefined) return;
    this.#ambiguousNulls = [];
    printWarning(
      `offset ${record.offset} of ${record.topic}-${record.partition} has a null ${field}, which this format prints as ` +
        'empty. To preserve null keys and tombstones in a copy, use --format json.',
    );
  }

  /** Says what the filter could not evaluate, and why nothing was printed. It does not repeat itself. */
  explainResult(): void {
    const failures = this.#decoding?.failures;
    if (failures !== undefined && failures.records > this.#reportedFailures) {
      this.#reportedFailures = failures.records;
      printWarning(visibleText(`the filter ${describeFailures(failures)}`));
    }
    if (this.count > 0 || this.#hasExplained) return;
    // Before any record has arrived, there is nothing to compare the fields with.
    this.#hasExplained = this.#searched > 0;
    const notes = explainEmptyResult(this.#options, this.#searched, this.#decoding?.sample);
    const { offset, fromBeginning, group, tail } = this.#options;
    if (this.emptyReason !== undefined && this.#searched === 0) notes.push(this.emptyReason);
    else if (notes.length > 0 && tail !== undefined)
      notes.push('only the newest records are searched; to search all, replace --tail with --from-beginning --exit');
    else if (notes.length > 0 && offset === undefined && !fromBeginning && group === undefined)
      notes.push('only new records are searched; --from-beginning includes earlier records');
    for (const note of notes) printMessage(`note: ${visibleText(note)}`);
  }

  /** Calls `end` on Ctrl-C, and when the output fails or is closed. */
  onInterrupted(end: () => void): Disposable {
    const removeSignalHandlers = onStopSignal(() => {
      this.#isIncomplete = this.#hasEndOffset;
      end();
    });
    const detach = onAbort(this.#writer.failed, end);
    return {
      [Symbol.dispose]: () => {
        removeSignalHandlers();
        detach();
      },
    };
  }

  flush(): Promise<void> {
    return this.#writer.flush();
  }

  /** Call when the read has ended without throwing. It may still have reported an error, such as an unavailable partition. */
  async close(): Promise<void> {
    if (this.#writer.replacesAtClose && (this.#isIncomplete || process.exitCode !== undefined)) {
      const message = `${this.#options.output} is unchanged, because the read is incomplete`;
      if (this.#isIncomplete) throw new SluiceError('INTERRUPTED', message);
      return printMessage(`note: ${visibleText(message)}; to keep a partial result, write to a new file`);
    }
    if (this.#header !== undefined) await this.#writer.write([this.#header]);
    await this.#writer.close();
    const unseen = this.count === 0 ? [] : (this.#report?.unseenColumns ?? []);
    if (unseen.length > 0)
      printWarning(`these columns are empty, because no record has the field: ${unseen.join(', ')}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#writer.discard();
  }
}

function warnOfBlockedOutput(group: string, blockedMs: number): void {
  printWarning(
    `the output has been blocked for ${blockedMs / 60_000} minutes, so group ${group} makes no progress on the partitions of this command. Check the program that reads the output.`,
  );
}

/**
 * Hex and base64 output looks lossless, but prints null and empty identically unless the format also has a size token.
 */
function ambiguousNulls(format: string): ('key' | 'value')[] {
  const tokens = format.replaceAll('%%', '');
  const fields: ('key' | 'value')[] = [];
  if (/%k\{(hex|base64)\}/.test(tokens) && !tokens.includes('%K')) fields.push('key');
  if (/%[vs]\{(hex|base64)\}/.test(tokens) && !/%[SVR]/.test(tokens)) fields.push('value');
  return fields;
}

/** Decodes JSON escapes for display. Reported sizes remain those of the stored record. */
function withCharacters(record: UnpackedRecord): UnpackedRecord {
  const readable = (bytes: Buffer | null): Buffer | null =>
    bytes?.includes('\\u') && isUtf8(bytes) ? Buffer.from(readableJson(bytes.toString())) : bytes;
  const [key, value] = [readable(record.key), readable(record.value)];
  return key === record.key && value === record.value
    ? record
    : { ...record, key, value, packed: record.packed ?? record };
}
