/**
 * The state of one transactional id, and how requests change it. These functions are pure: each returns the new state, or
 * why the request is rejected. The coordinator writes the new state to `__transaction_state` before it takes effect.
 *
 *    Empty ──> Ongoing ──> PrepareCommit ──(markers written)──> CompleteCommit
 *                  └─────> PrepareAbort ───(markers written)──> CompleteAbort
 *
 * From the complete states, the next transaction begins with Ongoing.
 *
 * Producers with version 2 of the protocol (KIP-890) get a new epoch with each transaction, so that late requests of the
 * previous transaction are fenced. Other producers keep their epoch until the next InitProducerId.
 *
 * In the prepared states a producer already has the response to its EndTxn, with its next epoch and possibly another
 * producer id. So requests wait with CONCURRENT_TRANSACTIONS and are checked against the complete state, as in Kafka.
 */
import type { LeaderEpoch, Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';
import { NO_PRODUCER_ID } from '../../../common/records/batch.ts';
import { containsAll, EMPTY_PARTITIONS, type PartitionsByTopic, union } from './partitions-by-topic.ts';

/** In the order of their numbers in the log. The last two are never stored. */
export const TRANSACTION_STATUSES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'Dead',
  'PrepareEpochFence',
] as const;
export type TransactionStatus = Exclude<(typeof TRANSACTION_STATUSES)[number], 'Dead' | 'PrepareEpochFence'>;
type PreparedStatus = 'PrepareCommit' | 'PrepareAbort';
type SettledStatus = Exclude<TransactionStatus, PreparedStatus>;

export interface Transaction {
  readonly transactionalId: string;
  readonly status: TransactionStatus;
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
  /** The producer id before the last change of this state. A client may retry a request that it sent with this id. */
  readonly previousProducerId: ProducerId;
  /** The producer id after this transaction if the epochs of the current one are exhausted; otherwise -1. */
  readonly nextProducerId: ProducerId;
  /** The epoch that the producer had before it got the current one; -1 if another producer had it. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  /** The partitions that still need a marker when the transaction ends. */
  readonly partitions: PartitionsByTopic;
  /** -1 if no transaction has begun. */
  readonly startMs: Timestamp;
  readonly updateMs: Timestamp;
  /** The version of the transaction protocol that the producer uses. */
  readonly clientVersion: number;
  /** Identifies the records that this state's outcome applies to. The next state does not inherit it. See `MarkerRecovery`. */
  readonly positions?: readonly TransactionPosition[] | undefined;
}

/** The first batch of a transaction in a partition. The leader epoch distinguishes offsets that are reused after data loss. */
export interface TransactionPosition {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly firstOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
}

/** The transaction needs a new producer id. Retry the call with one. */
export const NEEDS_PRODUCER_ID = Symbol('needs a producer id');

/** The new state or an error code. NONE means that the request was already executed. */
export type Change = Transaction | Code | typeof NEEDS_PRODUCER_ID;

export interface ProducerEpoch {
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
}

/** With this version each transaction has its own producer epoch. */
export const EPOCH_BUMP_VERSION = 2;
const NO_EPOCH = -1;
const MAX_EPOCH = 2 ** 15 - 1;

/** The highest epoch is reserved, so that a producer can always be fenced. */
function isExhausted(epoch: number): boolean {
  return epoch >= MAX_EPOCH - 1;
}

/**
 * A copy of the state with some fields changed. Object spread would take V8 much longer here, because each state
 * derives from the previous one.
 */
function changed(from: Transaction, changes: Partial<Transaction>): Transaction {
  return {
    transactionalId: from.transactionalId,
    status: changes.status ?? from.status,
    producerId: changes.producerId ?? from.producerId,
    producerEpoch: changes.producerEpoch ?? from.producerEpoch,
    previousProducerId: changes.previousProducerId ?? from.previousProducerId,
    nextProducerId: changes.nextProducerId ?? from.nextProducerId,
    lastProducerEpoch: changes.lastProducerEpoch ?? from.lastProducerEpoch,
    timeoutMs: changes.timeoutMs ?? from.timeoutMs,
    partitions: changes.partitions ?? from.partitions,
    startMs: changes.startMs ?? from.startMs,
    updateMs: changes.updateMs ?? from.updateMs,
    clientVersion: changes.clientVersion ?? from.clientVersion,
    positions: changes.positions,
  };
}

export function withPositions(transaction: Transaction, positions: Transaction['positions']): Transaction {
  return positions === undefined ? transaction : changed(transaction, { positions });
}

export function isPrepared({ status }: Transaction): boolean {
  return isPreparedStatus(status);
}

function isPreparedStatus(status: TransactionStatus): status is PreparedStatus {
  return status === 'PrepareCommit' || status === 'PrepareAbort';
}

export interface InitRequest {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** The producer that continues after an error; undefined for a new one, which fences all others. */
  readonly expected: ProducerEpoch | undefined;
  readonly newProducerId: ProducerId | undefined;
  readonly nowMs: Timestamp;
}

/**
 * InitProducerId: assigns a producer id and epoch. An ongoing transaction must end first, see `fence`: the result is then
 * CONCURRENT_TRANSACTIONS.
 */
export function initProducer(current: Transaction | undefined, request: InitRequest): Change {
  const { transactionalId, timeoutMs, expected, newProducerId, nowMs } = request;
  const initialized = {
    transactionalId,
    status: 'Empty',
    nextProducerId: NO_PRODUCER_ID,
    timeoutMs,
    partitions: EMPTY_PARTITIONS,
    startMs: -1,
    updateMs: nowMs,
    positions: undefined,
  } as const;
  if (current === undefined) {
    if (newProducerId === undefined) return NEEDS_PRODUCER_ID;
    const first = { producerId: newProducerId, previousProducerId: newProducerId, producerEpoch: 0 };
    return { ...initialized, ...first, lastProducerEpoch: NO_EPOCH, clientVersion: 0 };
  }
  if (isPrepared(current)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  if (expected !== undefined && !mayContinue(current, expected)) return ErrorCode.PRODUCER_FENCED;
  if (current.status === 'Ongoing') return ErrorCode.CONCURRENT_TRANSACTIONS;
  const next = changed(current, { ...initialized, previousProducerId: current.producerId });
  const { producerEpoch } = current;
  if (expected !== undefined && expected.producerEpoch !== producerEpoch) {
    // The producer is retrying a request whose response was lost.
    return expected.producerEpoch === current.lastProducerEpoch ? next : ErrorCode.PRODUCER_FENCED;
  }
  const lastProducerEpoch = expected === undefined ? NO_EPOCH : producerEpoch;
  if (!isExhausted(producerEpoch)) return changed(next, { producerEpoch: producerEpoch + 1, lastProducerEpoch });
  if (newProducerId === undefined) return NEEDS_PRODUCER_ID;
  return changed(next, { producerId: newProducerId, producerEpoch: 0, lastProducerEpoch });
}

/** Whether a producer with this id may get a new epoch. `initProducer` checks the epoch. */
function mayContinue(current: Transaction, { producerId, producerEpoch }: ProducerEpoch): boolean {
  return producerId === current.producerId || (producerId === current.previousProducerId && isExhausted(producerEpoch));
}

export interface AddPartitionsRequest extends ProducerEpoch {
  readonly partitions: PartitionsByTopic;
  readonly clientVersion: number;
  readonly nowMs: Timestamp;
}

/** Adds partitions to the transaction, and begins it if necessary. */
export function addPartitions(current: Transaction | undefined, request: AddPartitionsRequest): Change {
  if (current !== undefined && isPrepared(current)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  const errorCode = checkProducer(current, request);
  if (current === undefined || errorCode !== ErrorCode.NONE) return errorCode;
  const isOngoing = current.status === 'Ongoing';
  if (isOngoing && containsAll(current.partitions, request.partitions)) return ErrorCode.NONE;
  return changed(current, {
    status: 'Ongoing',
    previousProducerId: current.producerId,
    partitions: union(current.partitions, request.partitions),
    startMs: isOngoing ? current.startMs : request.nowMs,
    updateMs: request.nowMs,
    clientVersion: request.clientVersion,
  });
}

/** Why the producer may not write in its transaction now; NONE if it may. */
export function checkProducer(current: Transaction | undefined, producer: ProducerEpoch): Code {
  if (current?.producerId !== producer.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (current.producerEpoch !== producer.producerEpoch) return ErrorCode.PRODUCER_FENCED;
  return isPrepared(current) ? ErrorCode.CONCURRENT_TRANSACTIONS : ErrorCode.NONE;
}

/** What EndTxn does: `prepare` starts ending the transaction, and `done` returns the earlier response again. */
type EndStep = 'prepare' | 'done' | 'invalid' | 'fenced';
interface EndSteps {
  readonly commit: EndStep;
  readonly abort: EndStep;
}
const INVALID: EndSteps = { commit: 'invalid', abort: 'invalid' };
const FENCED: EndSteps = { commit: 'fenced', abort: 'fenced' };

/** For producers that keep their epoch. A retried request cannot be distinguished from the first one. */
const END_WITH_SAME_EPOCH: Readonly<Record<SettledStatus, EndSteps>> = {
  Empty: INVALID,
  Ongoing: { commit: 'prepare', abort: 'prepare' },
  CompleteCommit: { commit: 'done', abort: 'invalid' },
  CompleteAbort: { commit: 'invalid', abort: 'done' },
};

/**
 * For producers that get a new epoch with each transaction. A request with the current epoch is new. It may abort even
 * a transaction without partitions, because the producer does not know whether its records have arrived. A request with
 * the previous epoch is a retry.
 */
const END_WITH_NEW_EPOCH: Readonly<Record<SettledStatus, { readonly current: EndSteps; readonly repeated: EndSteps }>> =
  {
    Empty: { current: { commit: 'invalid', abort: 'prepare' }, repeated: FENCED },
    Ongoing: { current: { commit: 'prepare', abort: 'prepare' }, repeated: FENCED },
    CompleteCommit: {
      current: { commit: 'invalid', abort: 'prepare' },
      repeated: { commit: 'done', abort: 'invalid' },
    },
    CompleteAbort: {
      current: { commit: 'invalid', abort: 'prepare' },
      repeated: { commit: 'invalid', abort: 'done' },
    },
  };

const STEP_ERRORS = {
  done: ErrorCode.NONE,
  invalid: ErrorCode.INVALID_TXN_STATE,
  fenced: ErrorCode.PRODUCER_FENCED,
} as const;

export interface EndRequest extends ProducerEpoch {
  readonly committed: boolean;
  readonly clientVersion: number;
  readonly newProducerId: ProducerId | undefined;
  readonly nowMs: Timestamp;
}

/** EndTxn: decides that the transaction commits or aborts. The decision is final as soon as it is written. */
export function endTransaction(current: Transaction | undefined, request: EndRequest): Change {
  const { producerId, producerEpoch, committed, clientVersion, nowMs, newProducerId } = request;
  if (current === undefined) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  const bumpsEpoch = clientVersion >= EPOCH_BUMP_VERSION;
  if (isPreparedStatus(current.status)) {
    // A producer that keeps its epoch cannot be ahead of this state, so it need not wait to learn that it is fenced.
    return bumpsEpoch ? ErrorCode.CONCURRENT_TRANSACTIONS : checkProducer(current, request);
  }
  const isBeforeOverflow =
    bumpsEpoch &&
    producerId === current.previousProducerId &&
    producerEpoch === MAX_EPOCH - 1 &&
    current.producerEpoch === 0;
  if (producerId !== current.producerId && !isBeforeOverflow) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  const isRepeated = isBeforeOverflow || (bumpsEpoch && producerEpoch === current.producerEpoch - 1);
  if (!isRepeated && producerEpoch !== current.producerEpoch) return ErrorCode.PRODUCER_FENCED;
  const steps = bumpsEpoch
    ? END_WITH_NEW_EPOCH[current.status][isRepeated ? 'repeated' : 'current']
    : END_WITH_SAME_EPOCH[current.status];
  const step = committed ? steps.commit : steps.abort;
  if (step !== 'prepare') return STEP_ERRORS[step];
  const status = committed ? 'PrepareCommit' : 'PrepareAbort';
  return prepare(current, { status, clientVersion, newProducerId, nowMs });
}

export interface FenceRequest {
  /** The version of the transaction protocol that the cluster uses. */
  readonly version: number;
  readonly newProducerId: ProducerId | undefined;
  readonly nowMs: Timestamp;
}

/**
 * Aborts an ongoing transaction whose producer has timed out or is replaced. Its epoch increases, so that the producer
 * can no longer write.
 */
export function fence(current: Transaction, { version, newProducerId, nowMs }: FenceRequest): Change {
  if (current.status !== 'Ongoing') return ErrorCode.INVALID_TXN_STATE;
  const change = { status: 'PrepareAbort', newProducerId, nowMs } as const;
  if (version >= EPOCH_BUMP_VERSION) return prepare(current, { ...change, clientVersion: version });
  const producerEpoch = Math.min(current.producerEpoch + 1, MAX_EPOCH);
  return prepare(changed(current, { producerEpoch, lastProducerEpoch: NO_EPOCH }), { ...change, clientVersion: 0 });
}

export interface ReplaceProducerRequest {
  readonly newProducerId: ProducerId;
  /** The partitions that still get the marker of the current transaction. */
  readonly partitions: PartitionsByTopic;
  readonly nowMs: Timestamp;
}

/**
 * Gives the transactional ID a new producer ID, so that none of its later markers applies to the old ID's records. An ongoing
 * transaction is aborted, and a decided one keeps its outcome.
 */
export function replaceProducerId(current: Transaction, request: ReplaceProducerRequest): Transaction {
  const { newProducerId, partitions, nowMs: updateMs } = request;
  const next = { partitions, updateMs, lastProducerEpoch: NO_EPOCH, nextProducerId: newProducerId };
  if (isPrepared(current)) return changed(current, { ...next, positions: current.positions });
  if (current.status === 'Ongoing') {
    return changed(current, {
      ...next,
      status: 'PrepareAbort',
      producerEpoch: Math.min(current.producerEpoch + 1, MAX_EPOCH),
    });
  }
  const producer = { producerId: newProducerId, previousProducerId: newProducerId, producerEpoch: 0 };
  return changed(current, { ...next, ...producer, status: 'Empty', nextProducerId: NO_PRODUCER_ID, startMs: -1 });
}

function prepare(
  current: Transaction,
  change: {
    readonly status: PreparedStatus;
    readonly clientVersion: number;
    readonly newProducerId: ProducerId | undefined;
    readonly nowMs: Timestamp;
  },
): Change {
  const { status, clientVersion, newProducerId, nowMs } = change;
  const startMs = current.status === 'Ongoing' ? current.startMs : nowMs;
  const { producerId: previousProducerId, producerEpoch } = current;
  const prepared = changed(current, { status, clientVersion, startMs, updateMs: nowMs, previousProducerId });
  if (clientVersion < EPOCH_BUMP_VERSION) return prepared;
  if (isExhausted(producerEpoch) && newProducerId === undefined) return NEEDS_PRODUCER_ID;
  return changed(prepared, {
    producerEpoch: Math.min(producerEpoch + 1, MAX_EPOCH),
    lastProducerEpoch: producerEpoch,
    nextProducerId: isExhausted(producerEpoch) ? newProducerId! : NO_PRODUCER_ID,
  });
}

/** The state after all markers of a prepared transaction are written. */
export function complete(prepared: Transaction, nowMs: Timestamp): Transaction {
  const { nextProducerId, producerId } = prepared;
  const completed = changed(prepared, {
    status: prepared.status === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    previousProducerId: producerId,
    nextProducerId: NO_PRODUCER_ID,
    partitions: EMPTY_PARTITIONS,
    updateMs: nowMs,
  });
  return nextProducerId === NO_PRODUCER_ID
    ? completed
    : changed(completed, { producerId: nextProducerId, producerEpoch: 0 });
}

export function hasTimedOut({ status, startMs, timeoutMs }: Transaction, nowMs: Timestamp): boolean {
  return status === 'Ongoing' && startMs + timeoutMs < nowMs;
}

/** Whether the transactional id has been unused for long enough to expire. */
export function isExpired(transaction: Transaction, nowMs: Timestamp, expirationMs: number): boolean {
  return transaction.status !== 'Ongoing' && !isPrepared(transaction) && transaction.updateMs <= nowMs - expirationMs;
}
