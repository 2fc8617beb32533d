/**
 * One partition of a coordinator's topic that this broker leads: the state in memory and the log that it is loaded
 * from.
 *
 *    loading ──(log replayed)──> active ──(leadership lost, log failed)──> closed
 *       └────────────────────────────────────────────────────────────────────^
 *
 * A request runs, and its records are appended and replayed, in one event-loop turn, so no locks are needed. The reply
 * is sent when the records are committed. A read-only request gets the committed state immediately.
 *
 * Once the log has accepted records, either they are eventually committed or the shard closes. So the coordinator's own
 * tasks are retried only if the log rejects their records. A flush that fails on a full disk is therefore like a
 * timeout: the request fails, but the log keeps the records and retries the flush, and the state still matches the log.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { type BatchHeader, BatchWriter, maxRecordBytesOf } from '../../../common/records/builder.ts';
import { buildMarker, type TransactionMarker } from '../../../common/records/transaction-marker.ts';
import type { WritablePartition } from '../../replication/partition-roles.ts';
import type { VerificationGuard } from '../../storage/logs.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { CommitQueue } from './commit-queue.ts';
import { CommittedState } from './committed-state.ts';
import { KeyedTimers, type TaskOutcome } from './keyed-timers.ts';
import { LoadQueue, type QueuedLoad } from './load-queue.ts';
import { replayLog } from './replay-log.ts';
import type { CoordinatorResult, RecordFormat, ShardState, ShardTask, ShardTimers } from './shard-state.ts';

export type ShardPhase = 'loading' | 'active' | 'closed';

export interface ShardOptions<State, Rec> {
  readonly format: RecordFormat<Rec>;
  readonly createState: (timers: ShardTimers<Rec>) => State;
  /**
   * Creates the state for `read`, which receives only `replay` and `endTransaction`. Without it, reads wait like
   * writes.
   */
  readonly createCommittedState?: (latest: State) => State;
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

/**
 * During this first part of a load, requests wait instead of getting COORDINATOR_LOAD_IN_PROGRESS. librdkafka gives up
 * on a commit after two quick retries, and KafkaJS gives up on a transaction immediately. Heartbeats wait too, so this
 * plus the default heartbeat interval must not exceed the shortest session timeout, which is 6 s.
 */
export const MAX_LOAD_WAIT_MS = 3000;

/** For estimating the part of a log above its start offset. */
const TYPICAL_RECORD_BYTES = 128;

/** Backoff after a load could not read the log, for example for lack of file descriptors. */
export const LOAD_RETRY_MS = 1000;

const LOAD_FAILED = 'Cannot load the coordinator partition';
const FAILED = Symbol('the operation has thrown');

export class Shard<State extends ShardState<Rec>, Rec> {
  readonly partition: WritablePartition;
  readonly state: State;
  /** Why the shard has closed itself. */
  failure: string | undefined;
  readonly #options: ShardOptions<State, Rec>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers: KeyedTimers<Rec>;
  /** Suppresses repeated messages, for errors that recur on every retry. */
  readonly #problemLogger: Logger;
  readonly #committed: CommittedState<State> | undefined;
  readonly #commits: CommitQueue;
  readonly #reload: (() => void) | undefined;
  readonly #stopListening: (() => void)[];
  #phase: ShardPhase = 'loading';
  /** End offset of the last write. Replies wait until all records below it are committed. */
  #writtenTo: Offset = 0;
  #loadedTo: Offset = 0;
  /** Set while requests wait for the load. */
  #loadWait: Promise<void> | undefined;
  #queuedLoad: QueuedLoad | undefined;

  /**
   * `reload` must replace the shard with a new one. It is called after a storage error has closed the shard: either the
   * log has dropped records that were already replayed, or it could not be read.
   */
  constructor(
    partition: WritablePartition,
    options: ShardOptions<State, Rec>,
    dependencies: ShardDependencies,
    reload?: () => void,
  ) {
    this.#options = options;
    this.#reload = reload;
    this.#clock = dependencies.clock;
    this.partition = partition;
    this.#logger = dependencies.logger.with({ topic: partition.topic, partition: partition.partition });
    this.#timers = new KeyedTimers(dependencies.clock, (task, isRetry) => this.#attempt(task, isRetry));
    this.state = options.createState(this.#timers);
    this.#problemLogger = suppressRepeats(this.#logger, dependencies.clock);
    const committed = options.createCommittedState?.(this.state);
    this.#committed = committed && new CommittedState(committed, () => partition.highWatermark);
    this.#commits = new CommitQueue(
      { timeoutMs: options.commitTimeoutMs, highWatermark: () => this.partition.highWatermark },
      dependencies,
    );
    this.#stopListening = [
      partition.reader.onReadable(() => {
        this.#advanceCommitted();
        this.#commits.advance();
      }),
      partition.commits.onLost(() => {
        if (this.#writtenTo <= partition.log.endOffset) return;
        this.close();
        this.#clock.afterTurn(() => this.#reload?.());
      }),
    ];
  }

  get phase(): ShardPhase {
    return this.#phase;
  }

  /** Whether the previous coordinator may have acknowledged records that the committed state does not have yet. */
  get mayLackAcknowledged(): boolean {
    return this.partition.highWatermark < this.#loadedTo;
  }

  get #isUnderMinIsr(): boolean {
    return this.partition.state.inSyncReplicas.length < this.partition.commits.effectiveMinIsr;
  }

  /** Replays the log. Resolves when the shard is active or closed; never rejects. */
  load(): Promise<void> {
    const loading = this.#load();
    if (this.#phase !== 'loading') return loading;
    this.#loadWait = withTimeout(this.#clock, MAX_LOAD_WAIT_MS, loading).then(() => {
      this.#loadWait = undefined;
    });
    return loading;
  }

  async #load(): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    try {
      for (
        let write = this.partition.log.writes.pending();
        write !== undefined;
        write = this.partition.log.writes.pending()
      ) {
        await write;
      }
      if (this.#phase !== 'loading') return;
      const records = this.#options.skipsReplay ? 0 : await this.#replayInTurn(this.#options.loadChunkBytes());
      if (records === undefined || this.#phase !== 'loading') return;
      this.#writtenTo = this.partition.log.endOffset;
      this.#loadedTo = this.#writtenTo;
      this.#phase = 'active';
      this.state.onLoaded?.();
      const ms = Math.round(this.#clock.monotonicMs() - startedMs);
      if (records > 0) this.#logger.info('Coordinator partition loaded', { records, ms });
    } catch (error) {
      if (error instanceof SluiceError && error.code === 'STORAGE_FAILED') this.#retryLoad(error);
      else this.#fail(LOAD_FAILED, error);
    }
  }

  /** Logs nothing, because the log reports its own errors, and `failure` is reported as a problem. */
  #retryLoad(error: unknown): void {
    if (this.#phase === 'closed') return;
    this.failure = `${LOAD_FAILED}: ${messageOf(error)}`;
    this.close();
    this.#clock.after(LOAD_RETRY_MS, () => this.#reload?.(), { keepsProcessAlive: false });
  }

  async #replayInTurn(chunkBytes: number): Promise<number | undefined> {
    const { log } = this.partition;
    if (log.startOffset === log.endOffset) return 0;
    // A pruned log keeps the records below its start until their whole segment can be deleted.
    const bytes = (): number => Math.min(log.size, (log.endOffset - log.startOffset) * TYPICAL_RECORD_BYTES);
    this.#queuedLoad = LoadQueue.of(this.#clock).enter(bytes);
    try {
      await this.#queuedLoad.admitted;
      return this.#phase === 'loading' ? await this.#replayLog(chunkBytes) : undefined;
    } finally {
      this.#queuedLoad.leave();
    }
  }

  #replayLog(chunkBytes: number): Promise<number | undefined> {
    const applyToBoth = (offset: Offset, apply: (state: State) => void): void => {
      apply(this.state);
      this.#committed?.add(offset + 1, apply);
      this.#committed?.advance();
    };
    return replayLog(
      this.partition.log,
      {
        record: (key, value, position, headers) => {
          const record = this.#options.format.decode(key, value, headers);
          if (record !== undefined) applyToBoth(position.offset, (state) => state.replay(record, position));
        },
        endTransaction: (producerId, committed, offset) =>
          applyToBoth(offset, (state) => state.endTransaction?.(producerId, committed)),
      },
      {
        chunkBytes,
        shouldContinue: () => this.#phase === 'loading',
        budget: TurnBudget.of(this.#clock),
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
    if (this.#phase === 'loading' && this.#loadWait !== undefined)
      return this.#loadWait.then(() => this.write(operation, errorReply, transaction));
    const phaseError = this.#phaseError();
    if (phaseError !== ErrorCode.NONE) return Promise.resolve(errorReply(phaseError));
    const result = this.#decide(operation, this.state);
    if (result === FAILED) return Promise.resolve(errorReply(ErrorCode.UNKNOWN_SERVER_ERROR));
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
    this.#committed?.add(this.#writtenTo, (state) => state.endTransaction?.(marker.producerId, marker.committed));
    return new Promise((resolve) => this.#commits.add(this.#writtenTo, outcome.durable, resolve));
  }

  /** Runs a request on the committed state. */
  read<Reply>(operation: (state: State) => Reply, errorReply: (errorCode: Code) => Reply): Promise<Reply> {
    // A new leader learns what is committed from its followers' next fetches, provided that enough of them are in sync.
    if (this.mayLackAcknowledged && !this.#isUnderMinIsr) return this.readLatest(operation, errorReply);
    const committed = this.#advanceCommitted();
    if (committed === undefined) return this.#readAndWait(operation, errorReply);
    const reply = this.#decide(operation, committed);
    return Promise.resolve(reply === FAILED ? errorReply(ErrorCode.UNKNOWN_SERVER_ERROR) : reply);
  }

  /** For a reply that must reflect all earlier writes. It waits for their commit only if they change the reply. */
  readLatest<Reply>(operation: (state: State) => Reply, errorReply: (errorCode: Code) => Reply): Promise<Reply> {
    const committed = this.#advanceCommitted();
    if (committed !== undefined && this.#committed?.isBehind) {
      const reply = this.#decide(operation, committed);
      if (reply !== FAILED && isDeepStrictEqual(reply, this.#decide(operation, this.state)))
        return Promise.resolve(reply);
    }
    return this.#readAndWait(operation, errorReply);
  }

  #readAndWait<Reply>(operation: (state: State) => Reply, errorReply: (errorCode: Code) => Reply): Promise<Reply> {
    return this.write((state) => ({ records: [], reply: operation(state) }), errorReply);
  }

  /**
   * Runs a task now, and retries it until the log accepts its records. Replaces any task or timer with the same key.
   */
  runTask(key: string, task: ShardTask<Rec>): void {
    this.#timers.runNow(key, task);
  }

  /** Resolves when the records so far are committed, however long that takes, or when the shard is closed. */
  async untilCommitted(): Promise<void> {
    const endOffset = this.#writtenTo;
    while (this.#phase === 'active') {
      const errorCode = await new Promise<Code>((resolve) => this.#commits.add(endOffset, undefined, resolve));
      if (errorCode === ErrorCode.NONE) return;
    }
  }

  /** Stops serving the partition and fails pending requests with NOT_COORDINATOR. */
  close(): void {
    if (this.#phase === 'closed') return;
    const wasActive = this.#phase === 'active';
    this.#phase = 'closed';
    // The replay may be stuck on a hung disk, and must not block the partitions on other disks.
    this.#queuedLoad?.leave();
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

  #attempt(task: ShardTask<Rec>, isRetry: boolean): TaskOutcome {
    if (this.#phase === 'closed') return undefined;
    if (this.#phase === 'loading' || (isRetry && this.#isUnderMinIsr)) return 'postponed';
    const result = this.#decide(task, this.state);
    if (result === FAILED) return undefined;
    const writtenTo = this.#writtenTo;
    this.#commit(result, () => undefined);
    const isRejected = result.records.length > 0 && this.#writtenTo === writtenTo;
    return isRejected && this.phase === 'active' ? 'refused' : undefined;
  }

  #decide<Result>(operation: (state: State) => Result, state: State): Result | typeof FAILED {
    this.#timers.beginRequest();
    try {
      return operation(state);
    } catch (error) {
      this.#logger.error('Coordinator request failed', { reason: messageOf(error), stack: stackOf(error) });
      return FAILED;
    }
  }

  /** Returns the committed state if requests may read it. */
  #advanceCommitted(): State | undefined {
    if (this.#phase !== 'active') return undefined;
    try {
      this.#committed?.advance();
      return this.#committed?.state;
    } catch (error) {
      this.#fail('Cannot apply committed coordinator records', error);
      return undefined;
    }
  }

  /** Appends and replays the records of a result synchronously; calls `done` when they are committed or failed. */
  #commit(
    result: CoordinatorResult<unknown, Rec>,
    done: (errorCode: Code) => void,
    transaction?: ClientTransaction,
  ): void {
    const complete = (appendError: Code, isAppended = true): void => {
      const errorCode = toCoordinatorError(appendError);
      if (this.#phase !== 'closed') this.#notifyResult(result, errorCode, isAppended);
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
      this.#problemLogger.warn('Cannot append coordinator records', { reason: outcome.message });
      this.#timers.restoreCancelled();
      complete(outcome.errorCode, false);
      return;
    }
    this.#writtenTo = outcome.lastOffset + 1;
    const producerId = transaction?.producerId ?? batch.NO_PRODUCER_ID;
    const { records } = result;
    const replay = (state: State): void => {
      for (let index = 0; index < records.length; index++) {
        state.replay(records[index]!, { offset: outcome.firstOffset + index, producerId });
      }
    };
    this.#committed?.add(this.#writtenTo, replay);
    const mustReplay = result.onWriteCompleted === undefined;
    if (mustReplay && !this.#replay(replay)) {
      done(ErrorCode.NOT_COORDINATOR);
      return;
    }
    this.#commits.add(this.#writtenTo, outcome.durable, (errorCode) => {
      this.#advanceCommitted();
      complete(errorCode);
      if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR && this.partition.log.offline)
        this.#fail('Cannot flush coordinator records', undefined);
    });
  }

  #notifyResult(result: CoordinatorResult<unknown, Rec>, errorCode: Code, isAppended: boolean): void {
    try {
      result.onWriteCompleted?.(errorCode, isAppended);
    } catch (error) {
      this.#fail('Cannot apply committed coordinator records', error);
    }
  }

  #replay(replay: (state: State) => void): boolean {
    try {
      replay(this.state);
      return true;
    } catch (error) {
      this.#fail('Cannot replay new coordinator records', error);
      return false;
    }
  }

  /** Closes the shard after an error that may have left the state inconsistent with the log. */
  #fail(message: string, error: unknown): void {
    if (this.#phase === 'closed') return;
    this.failure = error === undefined ? message : `${message}: ${messageOf(error)}`;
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
    const { key, value, headers } = format.encode(record);
    if (writer.count > 0 && writer.bytes + maxRecordBytesOf({ key, value, headers }) > BATCH_TARGET_BYTES) {
      batches.push(writer.finish(header));
      writer = new BatchWriter();
    }
    writer.append(timestamp, key, value, headers);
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
