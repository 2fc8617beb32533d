/**
 * One partition of a coordinator's topic that this broker leads: the state in memory and the log that it is loaded
 * from.
 *
 *    loading ──(log replayed)──> active ──(leadership lost, log failed)──> closed
 *       └────────────────────────────────────────────────────────────────────^
 *
 * A request runs, and its records are appended and replayed, in one event-loop turn, so no locks are needed. The reply
 * is sent when the records are committed. A request that only reads waits until the records that it saw are committed.
 */
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Offset, ProducerId } from '../../base/units.ts';
import { type ErrorCode as Code, ErrorCode, errorName } from '../../protocol/error-codes.ts';
import * as batch from '../../records/batch.ts';
import { type BatchHeader, BatchWriter, maxRecordBytesOf } from '../../records/builder.ts';
import { buildMarker, type TransactionMarker } from '../../records/transaction-marker.ts';
import type { Partition } from '../../replication/partition.ts';
import type { VerificationGuard } from '../../storage/producers/transaction-verification.ts';
import { CommitQueue } from './commit-queue.ts';
import { KeyedTimers } from './keyed-timers.ts';
import type { ReplayBudget } from './replay-budget.ts';
import { replayLog } from './replay-log.ts';
import type { CoordinatorResult, RecordFormat, ShardState, ShardTimers } from './shard-state.ts';

export type ShardPhase = 'loading' | 'active' | 'closed';

export interface ShardOptions<State, Rec> {
  readonly format: RecordFormat<Rec>;
  readonly createState: (timers: ShardTimers<Rec>) => State;
  /** For a coordinator that reads the log by itself. The shard then only writes. */
  readonly skipsReplay?: boolean;
  /** Codec number of the batches; see CODECS. */
  readonly codec: () => number;
  readonly loadChunkBytes: () => number;
  /** Time within which a write must be committed. */
  readonly commitTimeoutMs: () => number;
}

export interface ShardDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The transaction of a client to which the records of a request belong. They take effect when it commits. */
export interface ClientTransaction {
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
  /** See `LeaderAppendOptions.verification`. */
  readonly verification: { readonly guard: VerificationGuard | undefined } | undefined;
}

/** Target size of a batch, well below the default fetch size of consumers. A single larger record exceeds it. */
const BATCH_TARGET_BYTES = 512 * 1024;

export class Shard<State extends ShardState<Rec>, Rec> {
  readonly partition: Partition;
  readonly state: State;
  readonly #options: ShardOptions<State, Rec>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers: KeyedTimers<Rec>;
  readonly #commits: CommitQueue;
  readonly #stopListening: (() => void)[];
  #phase: ShardPhase = 'loading';
  /** End offset of the last write. Replies wait until all records below it are committed. */
  #writtenTo: Offset = 0;

  /** If a write fails after its records were replayed, the shard closes and calls `onLost`. */
  constructor(
    partition: Partition,
    options: ShardOptions<State, Rec>,
    dependencies: ShardDependencies,
    onLost?: () => void,
  ) {
    this.#options = options;
    this.#clock = dependencies.clock;
    this.partition = partition;
    this.#logger = dependencies.logger.with({ topic: partition.topic, partition: partition.partition });
    this.#timers = new KeyedTimers(dependencies.clock, (operation) => this.#runTimer(operation));
    this.state = options.createState(this.#timers);
    this.#commits = new CommitQueue(
      { timeoutMs: options.commitTimeoutMs, highWatermark: () => this.partition.highWatermark },
      dependencies,
    );
    this.#stopListening = [
      partition.onReadable(() => this.#commits.advance()),
      partition.onDropped(() => {
        if (this.#writtenTo <= partition.log.endOffset) return;
        this.close();
        onLost?.();
      }),
    ];
  }

  get phase(): ShardPhase {
    return this.#phase;
  }

  /** Replays the log. Resolves when the shard is active or closed; never rejects. */
  async load(budget: ReplayBudget): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    try {
      for (
        let write = this.partition.log.pendingWrite();
        write !== undefined;
        write = this.partition.log.pendingWrite()
      ) {
        await write;
      }
      if (this.#phase !== 'loading') return;
      const records = this.#options.skipsReplay ? 0 : await this.#replayLog(budget);
      if (records === undefined) return;
      this.#writtenTo = this.partition.log.endOffset;
      this.#phase = 'active';
      this.state.onLoaded?.();
      const ms = Math.round(this.#clock.monotonicMs() - startedMs);
      if (records > 0) this.#logger.info('Coordinator partition loaded', { records, ms });
    } catch (error) {
      this.#fail('Cannot load the coordinator partition', error);
    }
  }

  #replayLog(budget: ReplayBudget): Promise<number | undefined> {
    return replayLog(
      this.partition.log,
      {
        record: (key, value, position) => {
          const record = this.#options.format.decode(key, value);
          if (record !== undefined) this.state.replay(record, position);
        },
        endTransaction: (producerId, committed) => this.state.endTransaction?.(producerId, committed),
      },
      {
        chunkBytes: this.#options.loadChunkBytes(),
        shouldContinue: () => this.#phase === 'loading',
        budget,
      },
    );
  }

  /**
   * Runs a request, writes its records and resolves with its reply when they are committed. If the shard is not active
   * or the write fails, resolves with `errorReply` of the error code.
   */
  write<Reply>(
    operation: (state: State) => CoordinatorResult<Reply, Rec>,
    errorReply: (errorCode: Code) => Reply,
    transaction?: ClientTransaction,
  ): Promise<Reply> {
    const phaseError = this.#phaseError();
    if (phaseError !== ErrorCode.NONE) return Promise.resolve(errorReply(phaseError));
    let result: CoordinatorResult<Reply, Rec>;
    try {
      result = operation(this.state);
    } catch (error) {
      this.#logger.error('Coordinator request failed', { reason: messageOf(error), stack: stackOf(error) });
      return Promise.resolve(errorReply(ErrorCode.UNKNOWN_SERVER_ERROR));
    }
    return new Promise((resolve) => {
      const done = (errorCode: Code): void => {
        resolve(errorCode === ErrorCode.NONE ? result.reply : errorReply(errorCode));
      };
      this.#commit(result, done, transaction);
    });
  }

  /** Writes the marker that ends a client's transaction, and applies or drops its records. Resolves when it is committed. */
  endTransaction(marker: TransactionMarker, transactionVersion: number): Promise<Code> {
    const phaseError = this.#phaseError();
    if (phaseError !== ErrorCode.NONE) return Promise.resolve(phaseError);
    const bytes = buildMarker(marker, this.#clock.wallMs());
    const outcome = this.partition.append(bytes, { origin: 'coordinator', transactionVersion }, -1);
    if (!outcome.ok) return Promise.resolve(outcome.errorCode);
    this.#writtenTo = outcome.lastOffset + 1;
    try {
      this.state.endTransaction?.(marker.producerId, marker.committed);
    } catch (error) {
      this.#fail('Cannot end a transaction', error);
      return Promise.resolve(ErrorCode.NOT_COORDINATOR);
    }
    return new Promise((resolve) => this.#commits.add(this.#writtenTo, outcome.durable, resolve));
  }

  /** Runs a request that only reads. The reply is sent when all records that the state contains are committed. */
  read<Reply>(operation: (state: State) => Reply, errorReply: (errorCode: Code) => Reply): Promise<Reply> {
    return this.write((state) => ({ records: [], reply: operation(state) }), errorReply);
  }

  /** Stops serving the partition and fails pending requests with NOT_COORDINATOR. */
  close(): void {
    if (this.#phase === 'closed') return;
    const wasActive = this.#phase === 'active';
    this.#phase = 'closed';
    for (const stop of this.#stopListening) stop();
    this.#timers.cancelAll();
    this.#commits.failAll(ErrorCode.NOT_COORDINATOR);
    if (wasActive) this.state.onUnloaded?.();
  }

  #phaseError(): Code {
    switch (this.#phase) {
      case 'active':
        return ErrorCode.NONE;
      case 'loading':
        return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
      case 'closed':
        return ErrorCode.NOT_COORDINATOR;
    }
  }

  #runTimer(operation: () => CoordinatorResult<unknown, Rec>): void {
    if (this.#phase !== 'active') return;
    void this.write<unknown>(operation, (errorCode) => {
      // After a change of the coordinator the new one runs this operation itself.
      const level = errorCode === ErrorCode.NOT_COORDINATOR ? 'debug' : 'warn';
      this.#logger[level]('Cannot write the records of a coordinator timer', { error: errorName(errorCode) });
    });
  }

  /** Appends and replays the records of a result synchronously; calls `done` when they are committed or failed. */
  #commit(
    result: CoordinatorResult<unknown, Rec>,
    done: (errorCode: Code) => void,
    transaction?: ClientTransaction,
  ): void {
    const complete = (appendError: Code): void => {
      const errorCode = toCoordinatorError(appendError);
      if (this.#phase !== 'closed') this.#notifyResult(result, errorCode);
      done(errorCode);
    };
    if (result.records.length === 0) {
      this.#commits.add(this.#writtenTo, undefined, complete);
      return;
    }
    const bytes = encodeBatches(result.records, this.#options.format, {
      timestamp: this.#clock.wallMs(),
      header: {
        codec: this.#options.codec(),
        ...(transaction !== undefined && {
          producerId: transaction.producerId,
          producerEpoch: transaction.producerEpoch,
          transactional: true,
        }),
      },
    });
    const verification = transaction?.verification;
    const outcome = this.partition.append(bytes, { origin: 'coordinator', verification }, -1);
    if (!outcome.ok) {
      this.#logger.warn('Cannot append coordinator records', { reason: outcome.message });
      complete(outcome.errorCode);
      return;
    }
    this.#writtenTo = outcome.lastOffset + 1;
    const producerId = transaction?.producerId ?? batch.NO_PRODUCER_ID;
    const mustReplay = result.onWriteCompleted === undefined;
    if (mustReplay && !this.#replay(result.records, outcome.firstOffset, producerId)) {
      done(ErrorCode.NOT_COORDINATOR);
      return;
    }
    this.#commits.add(this.#writtenTo, outcome.durable, (errorCode) => {
      complete(errorCode);
      if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) this.#fail('Cannot flush coordinator records', undefined);
    });
  }

  #notifyResult(result: CoordinatorResult<unknown, Rec>, errorCode: Code): void {
    try {
      result.onWriteCompleted?.(errorCode);
    } catch (error) {
      this.#fail('Cannot apply committed coordinator records', error);
    }
  }

  #replay(records: readonly Rec[], firstOffset: Offset, producerId: ProducerId): boolean {
    try {
      for (let index = 0; index < records.length; index++) {
        this.state.replay(records[index]!, { offset: firstOffset + index, producerId });
      }
      return true;
    } catch (error) {
      this.#fail('Cannot replay new coordinator records', error);
      return false;
    }
  }

  /** Closes the shard after an error that may have left state and log different. */
  #fail(message: string, error: unknown): void {
    if (this.#phase === 'closed') return;
    this.#logger.error(message, error === undefined ? {} : { reason: messageOf(error), stack: stackOf(error) });
    this.close();
  }
}

/** Encodes the records as consecutive batches, which are appended together. */
function encodeBatches<Rec>(
  records: readonly Rec[],
  format: RecordFormat<Rec>,
  { header, timestamp }: { readonly header: BatchHeader; readonly timestamp: number },
): Buffer {
  const batches: Buffer[] = [];
  let writer = new BatchWriter();
  for (const record of records) {
    const { key, value } = format.encode(record);
    if (writer.count > 0 && writer.bytes + maxRecordBytesOf({ key, value }) > BATCH_TARGET_BYTES) {
      batches.push(writer.finish(header));
      writer = new BatchWriter();
    }
    writer.append(timestamp, key, value);
  }
  batches.push(writer.finish(header));
  return batches.length === 1 ? batches[0]! : Buffer.concat(batches);
}

/**
 * Translates the error of a failed append into the error that a client of a coordinator understands, as Kafka's
 * CoordinatorOperationExceptionHelper does.
 */
function toCoordinatorError(appendError: Code): Code {
  switch (appendError) {
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return ErrorCode.NOT_COORDINATOR;
    case ErrorCode.MESSAGE_TOO_LARGE:
    case ErrorCode.RECORD_LIST_TOO_LARGE:
    case ErrorCode.INVALID_FETCH_SIZE:
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    case ErrorCode.NETWORK_EXCEPTION:
      return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    default:
      return appendError;
  }
}

function stackOf(error: unknown): string | undefined {
  return error instanceof Error ? error.stack : undefined;
}
