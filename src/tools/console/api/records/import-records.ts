/** Imports records from a file: one value per line, JSON lines as written by `sluice consume --json`, or CSV. */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { allowRecordsUpTo } from '../../../../client/producer/options.ts';
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { formatCount, formatCounted } from '../../../../common/base/text/quantities.ts';
import { givenColumns } from '../../../inspect/record-text/csv-header.ts';
import type { InputBatch } from '../../../inspect/record-text/input-reader.ts';
import { untilAborted } from '../../../inspect/record-text/until-aborted.ts';
import type { ImportResult } from '../api-types.ts';
import { type ImportOptions, readUpload, recordToSend, remedyOf } from './import-input.ts';
import { MAX_REQUEST_BYTES } from './produce-records.ts';

/** Buffered records are still written after a stop or a rejection, so the buffer is small. */
const MAX_BUFFERED_BYTES = 1024 * 1024;
const BATCH_BYTES = 128 * 1024;
/** A page that cancels also closes its upload, and either may arrive first. */
const STOPPED = 'the import stopped early';

interface Failure {
  readonly error: unknown;
  /** Undefined if no line is at fault, because the import was stopped or interrupted. */
  readonly line?: number;
  readonly recordsBefore: number;
}

/** One running or finished import. It stops reading at the first line that is invalid or that the broker rejects. */
export class RecordImport {
  /** Settles when every record that was read is acknowledged or has failed. An error says what was written. */
  readonly outcome: Promise<ImportResult>;
  readonly #stop = new AbortController();
  #bytes = 0;
  #columns: readonly string[] | undefined;
  #submitted = 0;
  #written = 0;
  #lastWrittenLine = 0;
  /** Whether a record has timed out, and may have been written nevertheless. */
  #isUncertain = false;
  /** The earliest in the file. Partitions report their failures in any order. */
  #failure: Failure | undefined;
  #hasFailed = false;

  constructor(cluster: Cluster, file: AsyncIterable<Buffer>, options: ImportOptions) {
    this.outcome = this.#run(cluster, file, options).catch((error: unknown) => {
      this.#hasFailed = true;
      throw error;
    });
  }

  get progress(): ImportResult {
    return {
      records: this.#written,
      bytes: this.#bytes,
      ...(this.#columns && { columns: this.#columns }),
      ...(this.#hasFailed && !this.#mayHaveWritten() && { wroteNothing: true }),
    };
  }

  #mayHaveWritten(): boolean {
    return this.#written > 0 || this.#isUncertain;
  }

  stop(): void {
    this.#stop.abort(new SluiceError('INTERRUPTED', STOPPED));
  }

  async #run(cluster: Cluster, file: AsyncIterable<Buffer>, options: ImportOptions): Promise<ImportResult> {
    await cluster.topic(options.topic);
    const producer = new ProducerCore(cluster, {
      createTopics: false,
      bufferBytes: MAX_BUFFERED_BYTES,
      batchBytes: BATCH_BYTES,
      ...allowRecordsUpTo(MAX_REQUEST_BYTES),
    });
    const chunks = untilAborted(this.#counted(file), this.#stop.signal);
    const input = readUpload(chunks, options, (names) => (this.#columns = names));
    try {
      for await (const batch of input) {
        for (let at = 0; at < batch.count; at++) {
          if (!this.#write(producer, batch, at, options)) await producer.drained();
          this.#stop.signal.throwIfAborted();
        }
      }
    } catch (error) {
      this.#fail({ error, recordsBefore: this.#submitted });
    }
    await producer.close();
    if (this.#failure !== undefined) throw this.#explain(this.#failure, options);
    return this.progress;
  }

  async *#counted(file: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, void> {
    try {
      for await (const chunk of file) {
        this.#bytes += chunk.length;
        yield chunk;
      }
    } catch (cause) {
      throw new SluiceError('INTERRUPTED', STOPPED, { cause });
    }
  }

  /** Returns false if the buffer is full. */
  #write(producer: ProducerCore, batch: InputBatch, at: number, options: ImportOptions): boolean {
    const recordsBefore = this.#submitted;
    const line = batch.lineOf(at);
    try {
      const parsed = batch.read(at);
      if (parsed === undefined) return true;
      const hasCapacity = producer.write(recordToSend(parsed, options), this.#onDelivery(line, recordsBefore));
      this.#submitted++;
      return hasCapacity;
    } catch (error) {
      this.#fail({ error, line, recordsBefore });
      return true;
    }
  }

  /** A method of its own, so that the callback does not keep the row in memory. */
  #onDelivery(line: number, recordsBefore: number): (error: SluiceError | undefined) => void {
    return (error) => {
      if (error === undefined) {
        this.#written++;
        this.#lastWrittenLine = Math.max(this.#lastWrittenLine, line);
      } else {
        this.#isUncertain ||= error.code === 'DELIVERY_TIMED_OUT' || error.code === 'CLIENT_CLOSED';
        this.#fail({ error, line, recordsBefore });
      }
    };
  }

  #fail(failure: Failure): void {
    if (failure.recordsBefore < (this.#failure?.recordsBefore ?? Infinity)) this.#failure = failure;
    this.#stop.abort(failure.error);
  }

  #explain({ error, line, recordsBefore }: Failure, options: ImportOptions): SluiceError {
    const hasHeader = options.format === 'csv' && givenColumns(options) === undefined;
    const [written, last] = [this.#written, this.#lastWrittenLine];
    const later = written - recordsBefore;
    // The broker names the record's position in its batch.
    const cause = messageOf(error).replace(/\brecord \d+: /, '');
    const partly = written === 0 ? '' : ', so only part of the file was written';
    const count =
      written === 0 ? 'no records were' : `${formatCounted(written, 'record')} ${written === 1 ? 'was' : 'were'}`;
    const after = later === 0 ? '' : `, including ${formatCount(later)} from later lines, up to line ${last}`;
    const doubt = this.#isUncertain ? '; others may have been written without an acknowledgment' : '';
    const message = `${line === undefined ? cause + partly : `line ${line}: ${cause}`} (${count} sent${after}${doubt})`;
    const known = error instanceof SluiceError ? error : undefined;
    const start = line === undefined ? `after the record on line ${last}` : `at line ${line}`;
    const next =
      later > 0 || this.#isUncertain
        ? 'Check the topic before you import these lines again, to avoid duplicates.'
        : `To avoid duplicates, import only ${hasHeader ? 'the header and ' : ''}the rest, starting ${start}.`;
    const remedy = `${remedyOf(error) ?? ''} ${this.#mayHaveWritten() ? next : ''}`.trim() || undefined;
    return new SluiceError(known?.code ?? 'UNEXPECTED', message, { remedy, cause: error });
  }
}
