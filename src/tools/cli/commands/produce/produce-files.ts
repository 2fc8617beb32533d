/** Sends the lines of files as records. On failure, reports how many records were sent. */

import { allowRecordsUpTo } from '../../../../client/producer/options.ts';
import type { PARTITIONERS } from '../../../../client/producer/partitioner.ts';
import {
  type DeliveryCallback,
  ProducerCore,
  type ProducerTotals,
  type Receipt,
} from '../../../../client/producer/producer-core.ts';
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { onAbort } from '../../../../common/base/scheduling/waiting.ts';
import { stringifyWithBigints } from '../../../../common/base/text/json-number.ts';
import { OutputClosedError } from '../../../../server/system/files/byte-sink.ts';
import { knownLength, STANDARD_STREAM } from '../../../../server/system/files/byte-source.ts';
import type { CellTypes } from '../../../inspect/record-text/csv-header.ts';
import { type InputRecord, seemsInSeconds } from '../../../inspect/record-text/input-record.ts';
import { untilAborted } from '../../../inspect/record-text/until-aborted.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { reportRetries } from '../../connection/retry-messages.ts';
import { waitForTopic } from '../../connection/wait-for-topic.ts';
import { byteCount, keyAndValue, wholeNumber } from '../../input/arguments.ts';
import { unreadableFile } from '../../input/input-file.ts';
import { type BatchOptions, parseAcks } from '../../input/producer-options.ts';
import { createRecordParser } from '../../input/record-parser.ts';
import { duration } from '../../input/times.ts';
import { printJson, printMessage, printWarning } from '../../output/output.ts';
import { formatBytes, formatCount, formatCounted, type Progress, startProgress } from '../../output/progress.ts';
import { ignoreClosedOutput, RecordWriter } from '../../output/record-writer.ts';
import { onStopSignal } from '../../stop-signals.ts';
import type { EncodingOptions } from './encoding.ts';
import { OversizedLines } from './oversized-lines.ts';
import {
  checkFileTypes,
  type FileBatch,
  type InputPosition,
  locationOf,
  type ReadOptions,
  readFiles,
} from './read-input.ts';

export interface ProduceOptions extends EncodingOptions, ReadOptions, BatchOptions {
  readonly partition?: string;
  readonly keepPartitions: boolean;
  readonly partitioner: (typeof PARTITIONERS)[number];
  readonly key?: string;
  readonly header: readonly string[];
  readonly tombstones: boolean;
  readonly report: boolean;
  readonly transactionalId?: string;
  readonly transactionTimeout: string;
}

/**
 * High enough that the topic's max.message.bytes is the effective limit, so that the broker's error names that limit.
 */
const MAX_REQUEST_BYTES = 64 * 1024 * 1024;
/** Limits the records that are waiting for an acknowledgment before they can be reported. */
const MAX_PENDING_REPORTS = 10_000;

export async function produceFiles(topic: string, files: readonly string[], options: ProduceOptions): Promise<void> {
  const paths = files.length === 0 ? [STANDARD_STREAM] : files;
  const startedMs = systemClock.monotonicMs();
  const hasFields = options.keySeparator !== undefined || (options.format ?? 'value') !== 'value';
  if (options.whole && (hasFields || options.delimiter !== undefined || options.encoding !== undefined)) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      '--format, --key-separator, --delimiter and --encoding cannot be combined with --whole, which sends files byte for byte',
    );
  }
  if (
    options.format !== 'csv' &&
    (options.columns ?? options.separator ?? options.keyColumn ?? options.rows) !== undefined
  )
    throw new SluiceError('INVALID_ARGUMENT', '--columns, --separator, --key-column and --rows need --format csv');
  const parser = createRecordParser(options);
  const isEncoded = usesSchemas(options);
  const toPlain = recordBuilder(topic, options);
  const skipsBlankLines = isEncoded && !options.tombstones;
  const length = totalLength(paths);
  await checkFileTypes(paths, parser, options);
  const isCheckable = length !== undefined && !options.whole;
  if (isCheckable && hasFields && !isEncoded) await checkInput(readFiles(paths, parser, options), toPlain);
  const progress = startProgress(length, systemClock);
  const timeoutMs = options.timeout === undefined ? undefined : duration('--timeout', options.timeout);
  await using cluster = await openCluster(options, 'sluice-produce');
  let toRecord = toPlain;
  let types: CellTypes | undefined;
  if (isEncoded) {
    const encoding = await (await import('./encoding.ts')).openEncoding(cluster, topic, options);
    types = encoding.types;
    toRecord = (input) => encoding.encode(toPlain(input));
    if (isCheckable) await checkInput(readFiles(paths, parser, options, { types, skipsBlankLines }), toRecord);
  }
  // If the lines name their topics, this one need not exist.
  if (!parser.namesTopics) await waitForTopic(cluster, topic, options);
  const { transactionalId } = options;
  const isTransactional = transactionalId !== undefined;
  await using producer = new ProducerCore(cluster, {
    transactionalId,
    transactionTimeoutMs: duration('--transaction-timeout', options.transactionTimeout),
    acks: parseAcks(options.acks),
    compression: options.compression,
    partitioner: options.partitioner,
    lingerMs: duration('--linger', options.linger),
    batchBytes: byteCount('--batch-size', options.batchSize),
    ...allowRecordsUpTo(MAX_REQUEST_BYTES),
    deliveryTimeoutMs: timeoutMs,
  });
  const stopReportingRetries = reportRetries(systemClock);
  const interruption = new AbortController();
  const removeSignalHandlers = onStopSignal(() => {
    interruption.abort(new SluiceError('INTERRUPTED', 'interrupted: the rest of the input was not sent'));
  });
  const oversized = new OversizedLines();
  let sent = { records: 0, bytes: 0 };
  try {
    const reporter = options.report ? new Reporter(producer, options.json) : undefined;
    if (reporter !== undefined) onAbort(reporter.failed, () => interruption.abort(reporter.failed.reason));
    const pass = { isSending: true, types, skipsBlankLines };
    const input = untilAborted(readFiles(paths, parser, options, pass), interruption.signal);
    const context = { producer, isTransactional, reporter, toRecord, oversized, progress };
    const send = (): ReturnType<typeof sendInput> => sendInput(input, context);
    sent = isTransactional ? await producer.transactions.run(send) : await send();
  } catch (error) {
    const explained = oversized.explain(error);
    const failure = isTransactional ? withAbortNotice(explained) : withSentCount(explained, producer.totals);
    if (!(error instanceof OutputClosedError) || producer.totals.failedRecords > 0) throw failure;
    // The input may never end, so a closed pipe stops the command, as it stops any other.
    return printWarning(`stopped before the end of the input, because ${failure.message}`);
  } finally {
    progress.end();
    stopReportingRetries();
    removeSignalHandlers();
    // A pending read would keep the process alive until the next line arrives.
    if (interruption.signal.aborted && paths.includes(STANDARD_STREAM)) process.stdin.destroy();
  }
  const { records, bytes } = sent;
  const seconds = (systemClock.monotonicMs() - startedMs) / 1000;
  const recordsPerSecond = Math.round(records / seconds);
  if (options.json && !options.report) printJson({ topic, records, bytes, seconds, recordsPerSecond });
  const size = `${formatCounted(records, 'record')} (${formatBytes(bytes)})`;
  printMessage(`${size} sent to ${topic} in ${seconds.toFixed(2)} s, ${formatCount(recordsPerSecond)} records/s`);
}

/** Throws INVALID_ARGUMENT for an option that has no effect without a schema, because plain JSON would be sent. */
function usesSchemas(options: ProduceOptions): boolean {
  const isRegistered = options.schema !== undefined || options.keySchema !== undefined;
  const hasValue = options.schema !== undefined || options.schemaFile.length > 0;
  const hasKey = options.keySchema !== undefined || options.keySchemaFile.length > 0;
  const needs = [
    [options.registry, isRegistered, '--registry needs --schema or --key-schema'],
    [options.framing, isRegistered, '--framing needs --schema or --key-schema'],
    [options.message, hasValue, '--message needs --schema or --schema-file'],
    [options.keyMessage, hasKey, '--key-message needs --key-schema or --key-schema-file'],
  ] as const;
  for (const [given, isMet, message] of needs) {
    if (given !== undefined && !isMet) throw new SluiceError('INVALID_ARGUMENT', message);
  }
  return hasValue || hasKey;
}

/** Rejects at the first invalid line, so that a bad file is not partially sent. */
async function checkInput(input: AsyncIterable<FileBatch>, toRecord: SendContext['toRecord']): Promise<void> {
  for await (const { count, read, placeOf } of input) {
    for (let at = 0; at < count; at++) {
      try {
        const parsed = read(at);
        if (parsed !== undefined) toRecord(parsed);
      } catch (error) {
        throw withMessage(error, `${locationOf(placeOf(at))}: ${messageOf(error)} (nothing was sent)`);
      }
    }
  }
}

interface SendContext {
  readonly producer: ProducerCore;
  readonly isTransactional: boolean;
  readonly reporter: Reporter | undefined;
  readonly toRecord: (input: InputRecord) => ProducerRecord;
  readonly oversized: OversizedLines;
  readonly progress: Progress;
}

/** Resolves when all records are acknowledged. If one fails, waits for those before it and rejects with the first error. */
async function sendInput(
  input: AsyncIterable<FileBatch>,
  { producer, isTransactional, reporter, toRecord, oversized, progress }: SendContext,
): Promise<{ readonly records: number; readonly bytes: number }> {
  let records = 0;
  let bytes = 0;
  let failure: unknown;
  // A function of its own, so that the callback does not keep the batch in memory.
  const onDelivery =
    (sequence: number, place: InputPosition): DeliveryCallback =>
    (error) => {
      if (error === undefined) return;
      oversized.add(error, sequence, locationOf(place));
      producer.reportWriteFailure(error);
    };
  try {
    for await (const { count, bytes: length, read, placeOf } of input) {
      for (let at = 0; at < count; at++) {
        let hasCapacity = true;
        try {
          const parsed = read(at);
          if (parsed === undefined) continue;
          const record = toRecord(parsed);
          const callback = OversizedLines.mayInclude(record) ? onDelivery(records, placeOf(at)) : undefined;
          if (reporter !== undefined) await reporter.send(record, callback);
          else hasCapacity = producer.write(record, callback);
          records++;
        } catch (error) {
          throw withLineNumber(placeOf(at), error, !isTransactional && records > 0);
        }
        if (!hasCapacity) await producer.drained();
      }
      bytes += length;
      progress.update(bytes, () => `${formatCounted(records, 'record')}, ${formatBytes(bytes)}`);
    }
  } catch (error) {
    failure = error;
  }
  const outcomes = [await settled(producer.flush()), await settled(reporter?.end())];
  failure ??= outcomes.find((outcome) => outcome !== undefined);
  if (failure !== undefined) throw failure;
  return { records, bytes };
}

/** What a promise rejects with; undefined if it resolves. */
async function settled(promise: Promise<void> | undefined): Promise<unknown> {
  try {
    await promise;
    return undefined;
  } catch (error) {
    return error;
  }
}

/** Adds the line to an error, so that the user can correct it and send the rest. */
function withLineNumber(position: InputPosition, error: unknown, isPartlySent: boolean): SluiceError {
  const { line } = position;
  const next =
    line === undefined || line === 1 || !isPartlySent
      ? ''
      : ` Then resume from line ${line}: the earlier lines were already sent.`;
  const remedy = error instanceof SluiceError ? `${error.remedy ?? ''}${next}`.trim() || undefined : undefined;
  return withMessage(error, `${locationOf(position)}: ${messageOf(error)}`, remedy);
}

/** Adds the number of sent records to an error: sending the whole input again would duplicate them. */
function withSentCount(error: unknown, { acknowledgedRecords, failedRecords }: ProducerTotals): SluiceError {
  const failed = failedRecords === 0 ? '' : ` and ${formatCount(failedRecords)} failed`;
  const sent = acknowledgedRecords === 0 ? 'nothing was sent' : `${formatCounted(acknowledgedRecords, 'record')} sent`;
  return withMessage(error, `${messageOf(error)} (${sent}${failed})`);
}

/** After a failure in a transaction, the whole input has to be sent again. */
function withAbortNotice(error: unknown): SluiceError {
  if (error instanceof SluiceError && error.code === 'TRANSACTION_OUTCOME_UNKNOWN') return error;
  return withMessage(error, `${messageOf(error)} (the transaction was aborted, so no records were committed)`);
}

function withMessage(error: unknown, message: string, remedy?: string): SluiceError {
  if (error instanceof SluiceError) {
    const { code, retriable } = error;
    return new SluiceError(code, message, { remedy: remedy ?? error.remedy, retriable, cause: error });
  }
  return new SluiceError('UNEXPECTED', message, { cause: error });
}

/** Undefined if a path is a pipe or a device. */
function totalLength(paths: readonly string[]): number | undefined {
  let total: number | undefined = 0;
  for (const path of paths) {
    try {
      const length = knownLength(path);
      total = total === undefined || length === undefined ? undefined : total + length;
    } catch (error) {
      throw unreadableFile(path, error);
    }
  }
  return total;
}

/** Returns a function that completes a parsed line with what the options supply. */
function recordBuilder(topic: string, options: ProduceOptions): (input: InputRecord) => ProducerRecord {
  const fixedPartition = options.partition === undefined ? undefined : wholeNumber('--partition', options.partition);
  const headers = options.header.map((text) => {
    const [key, value] = keyAndValue('--header', text);
    return { key, value };
  });
  const fixedHeaders = headers.length === 0 ? undefined : headers;
  const keepsPartitions = options.keepPartitions || (options.format !== 'json' && options.format !== 'csv');
  let hasWarned = false;
  // The parsers reject such a timestamp, except in an export.
  const warnIfSeconds = (timestamp: InputRecord['timestamp']): InputRecord['timestamp'] => {
    if (hasWarned || !seemsInSeconds(Number(timestamp))) return timestamp;
    hasWarned = true;
    printWarning(`timestamp ${timestamp} is sent as a time in 1970, because timestamps are in milliseconds`);
    return timestamp;
  };
  return (input) => ({
    // The topic in a line of `consume --json` is the one that the record was read from.
    topic: options.format === 'json' ? topic : (input.topic ?? topic),
    partition: fixedPartition ?? (keepsPartitions ? input.partition : undefined),
    key: input.key ?? options.key ?? null,
    value: options.tombstones && input.value?.length === 0 ? null : input.value,
    headers: input.headers === undefined ? fixedHeaders : [...input.headers, ...headers],
    timestamp: warnIfSeconds(input.timestamp),
  });
}

/** Sends records and prints the partition and offset of each, in the order of the input. */
class Reporter {
  readonly #producer: ProducerCore;
  readonly #json: boolean;
  readonly #writer = new RecordWriter(STANDARD_STREAM);
  #reported: Promise<void> = Promise.resolve();
  #pending = 0;
  #firstFailure: unknown;

  constructor(producer: ProducerCore, json: boolean) {
    this.#producer = producer;
    this.#json = json;
  }

  /** Fires when the report cannot be written. */
  get failed(): AbortSignal {
    return this.#writer.failed;
  }

  async send(record: ProducerRecord, onFailure: DeliveryCallback | undefined): Promise<void> {
    const sent = this.#producer.send(record);
    // The send may fail before its turn to be reported.
    sent.catch((error) => onFailure?.(error, undefined));
    this.#pending++;
    this.#reported = this.#reported.then(() => this.#report(sent, record.timestamp));
    if (this.#pending >= MAX_PENDING_REPORTS) await this.#reported;
  }

  /** Also reports the records after one that failed. */
  async #report(sent: Promise<Receipt>, given: ProducerRecord['timestamp']): Promise<void> {
    try {
      const { topic, partition, offset, timestamp: rounded } = await sent;
      const timestamp = Number(given) === rounded ? given : rounded;
      const line = this.#json
        ? (typeof timestamp === 'bigint' ? stringifyWithBigints : JSON.stringify)({
            topic,
            partition,
            offset,
            timestamp,
          })
        : `${topic}\t${partition}\t${offset}\t${timestamp}`;
      await this.#writer.write([line, '\n']);
    } catch (error) {
      if (!(error instanceof OutputClosedError)) this.#firstFailure ??= error;
    }
    this.#pending--;
  }

  /** Rejects with the first failure. A closed pipe is none, because its reader wants no more. */
  async end(): Promise<void> {
    await this.#reported;
    await this.#writer.close().catch(ignoreClosedOutput);
    if (this.#firstFailure !== undefined) throw this.#firstFailure;
  }
}
