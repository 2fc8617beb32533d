/**
 * The transaction coordinator of this broker, for the transactional ids whose partition of `__transaction_state` it leads.
 *
 * A transaction ends in two steps. The first record contains the decision, and the producer is answered when it is
 * committed. Then every partition of the transaction gets a marker, and the second record completes the transaction. After
 * a crash, the next coordinator finds the decision in the log and writes the markers again, which is harmless.
 */
import type { Timer } from '../../../common/base/clock.ts';
import { pushAll } from '../../../common/base/collections/push-all.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { ProducerId } from '../../../common/base/units.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';
import { TRANSACTION_VERSION_FEATURE } from '../../metadata/records.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { Coordinator, type CoordinatorContext } from '../runtime/coordinator.ts';
import type { Shard, ShardOptions } from '../runtime/shard.ts';
import { CommitHolds } from './commit-holds.ts';
import { MarkerRecovery, type MarkerRecoveryContext } from './marker-recovery.ts';
import { MarkerSender, type MarkerSenderDependencies } from './marker-sender.ts';
import type { PartitionsByTopic } from './partitions-by-topic.ts';
import { type TransactionRecord, transactionFormat } from './records.ts';
import {
  addPartitions,
  type Change,
  checkProducer,
  complete,
  endTransaction,
  fence,
  hasTimedOut,
  initProducer,
  isExpired,
  isPrepared,
  NEEDS_PRODUCER_ID,
  type ProducerEpoch,
  replaceProducerId,
  type Transaction,
  withPositions,
} from './transaction.ts';
import { TransactionShard } from './transaction-shard.ts';

export interface TransactionContext
  extends CoordinatorContext,
    Pick<MarkerSenderDependencies, 'writeMarkers'>,
    Pick<MarkerRecoveryContext, 'logs'> {
  /** Rejects with a SluiceError if no producer id can be allocated. */
  readonly nextProducerId: () => Promise<ProducerId>;
}

export interface ProducerResult extends ProducerEpoch {
  readonly errorCode: Code;
}

export interface InitProducerOptions {
  readonly timeoutMs: number;
  /** The producer that continues after an error; undefined for a new one. */
  readonly expected: ProducerEpoch | undefined;
}

const UNCOMPRESSED = 0;
const NO_PRODUCER: ProducerEpoch = { producerId: -1, producerEpoch: -1 };
/**
 * How long a request waits while the previous transaction of its producer ends, which usually takes milliseconds.
 * Without the wait, the client would back off and retry.
 */
const MAX_COMPLETION_WAIT_MS = 1000;
/** Backoff before a request checks again whether the previous transaction is complete. */
const RETRY_MS = 100;

type TransactionsShard = Shard<TransactionShard, TransactionRecord>;
type Operation = (current: Transaction | undefined, newProducerId: ProducerId | undefined) => Change;

interface Outcome {
  readonly errorCode: Code;
  /** The state after the operation; undefined after an error. */
  readonly transaction?: Transaction | undefined;
}

export class TransactionCoordinator extends Coordinator<TransactionShard, TransactionRecord> {
  protected readonly shardOptions: ShardOptions<TransactionShard, TransactionRecord> = {
    format: transactionFormat(() => (this.#version > 0 ? 1 : 0)),
    createState: () =>
      new TransactionShard({
        onPrepared: (prepared) => this.#complete(prepared),
        onReplayed: (transaction) => this.#recovery.onReplayed(transaction),
        onLoaded: (state) => this.#recover(state),
      }),
    createCommittedState: () => new TransactionShard(),
    codec: () => UNCOMPRESSED,
    loadChunkBytes: () => this.context.config().get('transaction.state.log.load.buffer.size'),
    commitTimeoutMs: () => this.context.config().get('request.timeout.ms'),
  };
  readonly holds: CommitHolds;
  readonly #allocateProducerId: () => Promise<ProducerId>;
  readonly #markers: MarkerSender;
  readonly #recovery: MarkerRecovery;
  readonly #unchangedSinceMs = new WeakMap<Transaction, number>();
  /** Transactions whose markers are being written, by transactional id. */
  readonly #completing = new Map<string, Promise<void>>();
  #timers: Timer[] = [];

  constructor(context: TransactionContext) {
    super(context);
    this.holds = new CommitHolds(context.clock);
    this.#allocateProducerId = context.nextProducerId;
    this.#markers = new MarkerSender(context);
    this.#recovery = new MarkerRecovery(context);
  }

  /** The finalized level of `transaction.version`. */
  get #version(): number {
    return this.context.image().features.get(TRANSACTION_VERSION_FEATURE) ?? 0;
  }

  get #nowMs(): number {
    return this.context.clock.wallMs();
  }

  override start(): void {
    this.#recovery.start();
    super.start();
    const { clock } = this.context;
    const config = this.context.config();
    const timeoutCheckMs = config.get('transaction.abort.timed.out.transaction.cleanup.interval.ms');
    const expiryCheckMs = config.get('transaction.remove.expired.transaction.cleanup.interval.ms');
    const options = { keepsProcessAlive: false };
    this.#timers = [
      clock.every(timeoutCheckMs, () => this.#abortTimedOut(), { ...options, followsWallClock: true }),
      clock.every(expiryCheckMs, () => this.#forgetExpired(), options),
    ];
  }

  override close(): void {
    for (const timer of this.#timers) timer.cancel();
    super.close();
    this.holds.end();
  }

  #shardOf(transactionalId: string): TransactionsShard | undefined {
    return this.shard(this.partitionFor(transactionalId));
  }

  /** Whether the producer must not write yet, because its open transactions may lack markers. See `MarkerRecovery`. */
  isRecovering(producerId: ProducerId): boolean {
    return this.#recovery.isPending(producerId);
  }

  /** InitProducerId: gives the producer an id and an epoch. An open transaction of its predecessor is aborted first. */
  async initProducer(transactionalId: string, options: InitProducerOptions): Promise<ProducerResult> {
    const { timeoutMs, expected } = options;
    if (timeoutMs <= 0 || timeoutMs > this.context.config().get('transaction.max.timeout.ms')) {
      return { errorCode: ErrorCode.INVALID_TRANSACTION_TIMEOUT, ...NO_PRODUCER };
    }
    const deadlineMs = this.#completionDeadlineMs();
    for (;;) {
      const { errorCode, transaction } = await this.#change(transactionalId, (current, newProducerId) => {
        const change = initProducer(current, {
          transactionalId,
          timeoutMs,
          expected,
          newProducerId,
          nowMs: this.#nowMs,
        });
        return change === ErrorCode.CONCURRENT_TRANSACTIONS && current?.status === 'Ongoing'
          ? fence(current, { version: this.#version, newProducerId, nowMs: this.#nowMs })
          : change;
      });
      if (transaction === undefined) return { errorCode, ...NO_PRODUCER };
      if (!isPrepared(transaction)) return resultOf(transaction);
      if (!(await this.#waitForCompletion(transactionalId, deadlineMs))) {
        return { errorCode: ErrorCode.CONCURRENT_TRANSACTIONS, ...NO_PRODUCER };
      }
    }
  }

  /** AddPartitionsToTxn and AddOffsetsToTxn. */
  async addPartitions(
    transactionalId: string,
    producer: ProducerEpoch,
    partitions: PartitionsByTopic,
    clientVersion: number,
  ): Promise<Code> {
    const { producerId, producerEpoch } = producer;
    const { errorCode } = await this.#change(transactionalId, (current) =>
      addPartitions(current, { producerId, producerEpoch, partitions, clientVersion, nowMs: this.#nowMs }),
    );
    return errorCode;
  }

  /**
   * Resolves with a function that returns the error code of a partition: TRANSACTION_ABORTABLE if the partition is not
   * in the producer's transaction.
   */
  async verifyPartitions(
    transactionalId: string,
    producer: ProducerEpoch,
  ): Promise<(topic: string, partition: number) => Code> {
    const shard = this.#shardOf(transactionalId);
    if (shard === undefined) return () => ErrorCode.NOT_COORDINATOR;
    const current = await shard.readLatest<Transaction | Code | undefined>(
      ({ transactions }) => transactions.get(transactionalId),
      (errorCode) => errorCode,
    );
    if (typeof current === 'number') return () => current;
    const errorCode = checkProducer(current, producer);
    if (errorCode !== ErrorCode.NONE) return () => errorCode;
    return (topic, partition) =>
      current?.partitions.get(topic)?.has(partition) === true ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE;
  }

  /** EndTxn. The result contains the producer id and epoch of the next transaction. */
  async endTransaction(
    transactionalId: string,
    producer: ProducerEpoch,
    options: { readonly committed: boolean; readonly clientVersion: number },
  ): Promise<ProducerResult> {
    const { producerId, producerEpoch } = producer;
    const { committed, clientVersion } = options;
    const end = () =>
      this.#change(transactionalId, (current, newProducerId) => {
        const request = { producerId, producerEpoch, committed, clientVersion, newProducerId, nowMs: this.#nowMs };
        return endTransaction(current, request);
      });
    const { errorCode, transaction } = await (committed ? this.holds.run(end) : end());
    if (transaction === undefined) return { errorCode, ...NO_PRODUCER };
    // Such a client keeps its epoch. If a power failure undid the abort, its next commit would include the aborted records.
    const needsFlush = !committed && clientVersion < 2 && this.#recovery.isEnabled;
    if (needsFlush && !(await this.#flush(transactionalId)))
      return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, ...NO_PRODUCER };
    return resultOf(isPrepared(transaction) ? complete(transaction, transaction.updateMs) : transaction);
  }

  /** Resolves with false if the state of the transactional ID could not be made durable. The log reports the cause. */
  async #flush(transactionalId: string): Promise<boolean> {
    const flushed = this.#shardOf(transactionalId)?.partition.log.flush();
    return (
      flushed?.then(
        () => true,
        () => false,
      ) ?? false
    );
  }

  /** The partitions of this coordinator in which every commit has all its markers. */
  settledPartitions(): { partition: number; leaderEpoch: number }[] {
    if (this.holds.hasRunningCommits) return [];
    const isSettled = ({ phase, state }: TransactionsShard): boolean =>
      phase === 'active' && !state.transactions.values().some(({ status }) => status === 'PrepareCommit');
    return this.shards()
      .filter(isSettled)
      .map(({ partition: { partition, state } }) => ({ partition, leaderEpoch: state.leaderEpoch }));
  }

  /** Undefined if there is no such transactional id. */
  describe(transactionalId: string): Promise<Transaction | Code | undefined> {
    const shard = this.#shardOf(transactionalId);
    if (shard === undefined) return Promise.resolve(ErrorCode.NOT_COORDINATOR);
    return shard.read<Transaction | Code | undefined>(
      ({ transactions }) => transactions.get(transactionalId),
      (errorCode) => errorCode,
    );
  }

  /** Lists the transactional ids of this broker. Returns an error code if a partition is still being loaded. */
  async list(isIncluded: (transaction: Transaction) => boolean): Promise<Transaction[] | Code> {
    const lists = await Promise.all(
      this.shards().map((shard) =>
        shard.read<Transaction[] | Code>(
          ({ transactions }) => [...transactions.values()].filter(isIncluded),
          (errorCode) => errorCode,
        ),
      ),
    );
    const found: Transaction[] = [];
    for (const list of lists) {
      if (typeof list !== 'number') pushAll(found, list);
      else if (list !== ErrorCode.NOT_COORDINATOR) return list;
    }
    return found;
  }

  /**
   * Executes `operation` on the current state and writes the result. Gets a producer id if the operation needs one, and
   * waits while the previous transaction is being completed.
   */
  async #change(transactionalId: string, operation: Operation): Promise<Outcome> {
    const deadlineMs = this.#completionDeadlineMs();
    let newProducerId: ProducerId | undefined;
    for (;;) {
      const shard = this.#shardOf(transactionalId);
      if (shard === undefined) return { errorCode: ErrorCode.NOT_COORDINATOR };
      const outcome = await shard.write<Outcome | typeof NEEDS_PRODUCER_ID>(
        ({ transactions }) => {
          const current = transactions.get(transactionalId);
          const isRecovering = current !== undefined && this.isRecovering(current.producerId);
          const change = isRecovering ? ErrorCode.CONCURRENT_TRANSACTIONS : operation(current, newProducerId);
          if (change === NEEDS_PRODUCER_ID) return { records: [], reply: change };
          if (typeof change === 'number') {
            const transaction = change === ErrorCode.NONE ? current : undefined;
            return { records: [], reply: { errorCode: change, transaction } };
          }
          // A producer commits only after its last write, so the positions are final. An abort can overtake a write.
          const transaction =
            change.status === 'PrepareCommit' ? withPositions(change, this.#recovery.positionsOf(change)) : change;
          return { records: [{ transactionalId, transaction }], reply: { errorCode: ErrorCode.NONE, transaction } };
        },
        (errorCode) => ({ errorCode }),
      );
      if (outcome === NEEDS_PRODUCER_ID) {
        newProducerId = await this.#nextProducerId();
        if (newProducerId === undefined) return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS };
        continue;
      }
      if (outcome.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) return outcome;
      if (!(await this.#waitForCompletion(transactionalId, deadlineMs))) return outcome;
    }
  }

  /** Undefined if no producer id can be allocated now. As in Kafka, the client retries later. */
  async #nextProducerId(): Promise<ProducerId | undefined> {
    try {
      return await this.#allocateProducerId();
    } catch (error) {
      if (error instanceof SluiceError) return undefined;
      throw error;
    }
  }

  #completionDeadlineMs(): number {
    return this.context.clock.monotonicMs() + MAX_COMPLETION_WAIT_MS;
  }

  /** Resolves with false after the deadline. */
  async #waitForCompletion(transactionalId: string, deadlineMs: number): Promise<boolean> {
    const { clock } = this.context;
    const waitMs = deadlineMs - clock.monotonicMs();
    if (waitMs <= 0) return false;
    await withTimeout(clock, waitMs, Promise.resolve(this.#completionOf(transactionalId)));
    return clock.monotonicMs() < deadlineMs;
  }

  /** Undefined if the transaction is complete. */
  #completionOf(transactionalId: string): Promise<void> | undefined {
    const completion = this.#completing.get(transactionalId);
    if (completion !== undefined) return completion;
    const current = this.#shardOf(transactionalId)?.state.transactions.get(transactionalId);
    // If it is still prepared, the log has rejected its last record, or a newer coordinator has fenced this one.
    return current !== undefined && (isPrepared(current) || this.isRecovering(current.producerId))
      ? this.#backOff()
      : undefined;
  }

  /** Completes a transaction as soon as its decision is committed. */
  #complete(prepared: Transaction): void {
    const { transactionalId } = prepared;
    const completion = this.#writeMarkers(prepared).finally(() => {
      if (this.#completing.get(transactionalId) === completion) this.#completing.delete(transactionalId);
    });
    this.#completing.set(transactionalId, completion);
  }

  async #writeMarkers(prepared: Transaction): Promise<void> {
    const { transactionalId, producerId, producerEpoch, clientVersion: transactionVersion } = prepared;
    const endOfTurn = () => new Promise<void>((resolve) => this.context.clock.afterTurn(resolve));
    // The shard calls this while it writes the decision.
    await endOfTurn();
    const shard = this.#shardOf(transactionalId);
    if (shard === undefined) return;
    const isCurrent = (): boolean =>
      shard.phase === 'active' && shard.state.transactions.get(transactionalId) === prepared;
    await shard.untilCommitted();
    // The commit also releases the producer's answer, which goes first.
    await endOfTurn();
    // The marker of an earlier transaction may have to be written first.
    const repair = this.#recovery.repairOf(producerId);
    if (repair !== undefined) await repair;
    const positions = prepared.positions ?? this.#recovery.positionsOf(prepared);
    const marker = {
      transactionalId,
      producerId,
      producerEpoch,
      transactionVersion,
      committed: prepared.status === 'PrepareCommit',
      coordinatorEpoch: shard.partition.state.leaderEpoch,
    };
    if (!isCurrent() || !(await this.#markers.send(marker, prepared.partitions, isCurrent))) return;
    shard.runTask(`complete:${transactionalId}`, () => ({
      records: isCurrent()
        ? [{ transactionalId, transaction: withPositions(complete(prepared, this.#nowMs), positions) }]
        : [],
      reply: undefined,
    }));
  }

  #recover(state: TransactionShard): void {
    const shards = this.shards();
    const shard = shards.find((each) => each.state === state);
    if (shard === undefined) return;
    this.#recovery.onLoaded(state.transactions.values(), {
      sendMarker: (marker, partitions) => this.#markers.send(marker, partitions, () => shard.phase === 'active'),
      replaceProducerId: (transactionalId, partitions) => this.#replaceProducerId(shard, transactionalId, partitions),
    });
    const { image, topic } = this.context;
    const loaded = shards.filter(({ phase }) => phase === 'active');
    if (loaded.length === image().topics.byName.get(topic)?.partitions.length) this.#recovery.onAllLoaded();
  }

  /** Resolves with false if the shard is unloaded first. */
  async #replaceProducerId(
    shard: TransactionsShard,
    transactionalId: string,
    partitions: PartitionsByTopic,
  ): Promise<boolean> {
    for (; shard.phase === 'active'; await this.#backOff()) {
      const newProducerId = await this.#nextProducerId();
      if (newProducerId === undefined) continue;
      const errorCode = await shard.write<Code>(
        ({ transactions }) => {
          const current = transactions.get(transactionalId);
          const transaction = current && replaceProducerId(current, { newProducerId, partitions, nowMs: this.#nowMs });
          return { records: transaction ? [{ transactionalId, transaction }] : [], reply: ErrorCode.NONE };
        },
        (error) => error,
      );
      if (errorCode !== ErrorCode.NONE) continue;
      const fields = { transactionalId, newProducerId };
      this.context.logger.warn(
        'Fenced a producer because the transaction log has lost its recent transactions',
        fields,
      );
      return true;
    }
    return false;
  }

  #backOff(): Promise<void> {
    return sleep(this.context.clock, RETRY_MS, { keepsProcessAlive: false });
  }

  #abortTimedOut(): void {
    const nowMs = this.#nowMs;
    void TurnBudget.of(this.context.clock).map('aborting transactions', this.shards(), (shard) => {
      if (shard.phase !== 'active') return;
      for (const transaction of shard.state.transactions.values()) {
        if (hasTimedOut(transaction, nowMs) || this.#isAbandoned(transaction)) void this.#abort(transaction);
      }
    });
  }

  /**
   * Whether an open transaction has not changed for its timeout, by the monotonic clock. Its start time can be in the future,
   * if the clock was set back or that of the previous coordinator was ahead. Consumers would then wait for it until that time.
   */
  #isAbandoned(transaction: Transaction): boolean {
    if (transaction.status !== 'Ongoing') return false;
    const nowMs = this.context.clock.monotonicMs();
    const sinceMs = this.#unchangedSinceMs.get(transaction) ?? nowMs;
    this.#unchangedSinceMs.set(transaction, sinceMs);
    return nowMs - sinceMs > transaction.timeoutMs;
  }

  async #abort(timedOut: Transaction): Promise<void> {
    const { transactionalId, producerId, producerEpoch, timeoutMs } = timedOut;
    const { errorCode } = await this.#change(transactionalId, (current, newProducerId) =>
      current === timedOut
        ? fence(current, { version: this.#version, newProducerId, nowMs: this.#nowMs })
        : ErrorCode.PRODUCER_FENCED,
    );
    if (errorCode !== ErrorCode.NONE) return;
    const fields = { transactionalId, producerId, producerEpoch, timeoutMs };
    this.context.logger.info('Aborted a transaction that exceeded its timeout', fields);
  }

  #forgetExpired(): void {
    const nowMs = this.#nowMs;
    const idExpirationMs = this.context.config().get('transactional.id.expiration.ms');
    void TurnBudget.of(this.context.clock).map('expiring transactional ids', this.shards(), (shard) => {
      shard.runTask('expire-ids', () => ({
        records: [...shard.state.transactions.values()]
          .filter((transaction) => isExpired(transaction, nowMs, idExpirationMs))
          .map(({ transactionalId }) => ({ transactionalId, transaction: null })),
        reply: undefined,
      }));
    });
  }
}

function resultOf({ producerId, producerEpoch }: ProducerEpoch): ProducerResult {
  return { errorCode: ErrorCode.NONE, producerId, producerEpoch };
}
