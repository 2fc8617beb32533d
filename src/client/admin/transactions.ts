/** Lists, describes and aborts transactions, and finds hanging transactions. */

import { SluiceError } from '../../common/base/errors.ts';
import {
  type BrokerId,
  type Offset,
  type ProducerId,
  partitionName,
  type Timestamp,
  type TopicPartition,
} from '../../common/base/units.ts';
import { describeTransactions as describeTransactionsApi } from '../../common/protocol/apis/describe-transactions.ts';
import { initProducerId } from '../../common/protocol/apis/init-producer-id.ts';
import { listTransactions as listTransactionsApi } from '../../common/protocol/apis/list-transactions.ts';
import { writeTxnMarkers } from '../../common/protocol/apis/write-txn-markers.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { FIRST_COPIED_PRODUCER_ID } from '../../common/records/batch.ts';
import { brokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { findCoordinator } from '../cluster/find-coordinator.ts';
import { OUTAGE_REMEDY } from '../cluster/silent-brokers.ts';
import { formatPartitions } from './availability.ts';
import { type CoordinatorResults, fromCoordinators } from './coordinators.ts';
import { allOrThrow } from './outcome.ts';
import { describeProducers, type ProducerState } from './partitions.ts';
import type { CallSettings } from './topics.ts';

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly coordinator: BrokerId;
  readonly producerId: ProducerId;
  /** For example `Ongoing` or `CompleteCommit`. */
  readonly state: string;
}

export interface ListTransactionsSettings extends CallSettings {
  /** Only transactional ids in one of these states. Default: all. */
  readonly states?: readonly string[];
  /** Only these producers. Default: all. */
  readonly producerIds?: readonly ProducerId[];
}

/** Lists the transactional IDs on all brokers. */
export async function listTransactions(
  cluster: Cluster,
  settings: ListTransactionsSettings = {},
): Promise<ListedTransaction[]> {
  await cluster.retrying(settings.signal, () => cluster.fetchMetadata([]));
  const lists = await Promise.all(cluster.brokers.map(({ id }) => listTransactionsOf(cluster, id, settings)));
  return lists.flat().sort(compareTransactions);
}

/** Like `listTransactions`, but does not wait for brokers that are down or unresponsive. */
export async function listAvailableTransactions(
  cluster: Cluster,
  filters: Omit<ListTransactionsSettings, 'signal'> = {},
): Promise<CoordinatorResults<ListedTransaction>> {
  const listed = await fromCoordinators(cluster, 'transactional id', (id, signal) =>
    listTransactionsOf(cluster, id, { ...filters, signal }),
  );
  listed.results.sort(compareTransactions);
  return listed;
}

function listTransactionsOf(
  cluster: Cluster,
  coordinator: BrokerId,
  { states: stateFilters = [], producerIds: producerIdFilters = [], signal }: ListTransactionsSettings,
): Promise<ListedTransaction[]> {
  return cluster.retrying(signal, async () => {
    const connection = await cluster.connection(coordinator);
    const response = await connection.request(listTransactionsApi, { stateFilters, producerIdFilters });
    if (response.errorCode !== ErrorCode.NONE) {
      throw brokerError(response.errorCode, `the transactions of broker ${coordinator}`);
    }
    return response.transactionStates.map(({ transactionalId, producerId, transactionState: state }) => {
      return { transactionalId, coordinator, producerId, state };
    });
  });
}

function compareTransactions(left: ListedTransaction, right: ListedTransaction): number {
  return left.transactionalId < right.transactionalId ? -1 : 1;
}

export interface DescribedTransaction extends ListedTransaction {
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** -1 if no transaction has begun yet. */
  readonly startedAt: Timestamp;
  /** The partitions of the open transaction. */
  readonly partitions: readonly TopicPartition[];
}

/** Rejects with TRANSACTIONAL_ID_NOT_FOUND if there is no such id. */
export function describeTransaction(
  cluster: Cluster,
  transactionalId: string,
  { signal }: CallSettings = {},
): Promise<DescribedTransaction> {
  return cluster.retrying(signal, async () => {
    const coordinator = await findCoordinator(cluster, transactionalId, 'transactional id');
    const connection = await cluster.connection(coordinator);
    const response = await connection.request(describeTransactionsApi, { transactionalIds: [transactionalId] });
    const found = response.transactionStates[0];
    const code = found?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (found === undefined || code !== ErrorCode.NONE) throw brokerError(code, `transactional id ${transactionalId}`);
    return {
      transactionalId,
      coordinator,
      producerId: found.producerId,
      producerEpoch: found.producerEpoch,
      state: found.transactionState,
      timeoutMs: found.transactionTimeoutMs,
      startedAt: found.transactionStartTimeMs,
      partitions: found.topics.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    };
  });
}

/** A transaction that is open in a partition. */
export interface OpenTransaction extends TopicPartition {
  readonly producer: ProducerState;
}

export interface FindHangingSettings extends CallSettings {
  /**
   * Skips transactions with a more recent record. By default, that applies only to the transactions of a mirror or a
   * restore, or to all if the user may not describe every transactional ID.
   */
  readonly minAgeMs?: number;
}

/** Kafka's default for `transaction.max.timeout.ms`, which kafka-transactions.sh uses in the same way. */
const MAX_TRANSACTION_MS = 15 * 60_000;

/**
 * Finds open transactions in `partitions` that their coordinator is unaware of and will therefore never complete. These
 * block `read_committed` consumers. Rejects with COORDINATOR_NOT_AVAILABLE if an unavailable coordinator might own one
 * of them.
 */
export async function findHangingTransactions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  { minAgeMs, ...settings }: FindHangingSettings = {},
): Promise<OpenTransaction[]> {
  const since = cluster.dependencies.clock.wallMs() - (minAgeMs ?? MAX_TRANSACTION_MS);
  const isOld = ({ producer }: OpenTransaction): boolean => producer.lastTimestamp <= since;
  // The source cluster ends the transactions of a mirror or a restore, so no coordinator here knows the healthy ones.
  const candidates = (await openTransactions(cluster, partitions, settings)).filter(
    (each) => isOld(each) || (minAgeMs === undefined && each.producer.producerId < FIRST_COPIED_PRODUCER_ID),
  );
  const { unknown: suspects } = await askCoordinators(cluster, candidates, settings);
  // The coordinators are asked again too, because one that was just moving is missing from the first answer.
  const { unknown, gap } = await askCoordinators(cluster, await stillOpen(cluster, suspects, settings), settings);
  if (unknown.length > 0 && gap !== undefined) {
    // The unavailable coordinator may have decided to commit, in which case an abort would break atomicity.
    const message = `cannot tell whether the open transactions in ${formatPartitions(unknown)} are hanging, because ${gap}`;
    throw new SluiceError('COORDINATOR_NOT_AVAILABLE', message, { retriable: true, remedy: OUTAGE_REMEDY });
  }
  return unknown.every(isOld) || (await seesAllTransactions(cluster)) ? unknown : unknown.filter(isOld);
}

/** Returns the transactions that no coordinator knows. `gap` says why a coordinator could not be asked. */
async function askCoordinators(
  cluster: Cluster,
  open: readonly OpenTransaction[],
  settings: CallSettings,
): Promise<{ unknown: OpenTransaction[]; gap?: string }> {
  if (open.length === 0) return { unknown: [] };
  const producerIds = [...new Set(open.map(({ producer }) => producer.producerId))];
  const { results: known, errors, uncoordinated } = await listAvailableTransactions(cluster, { producerIds });
  const details = await Promise.all(
    known.map(({ transactionalId }) => describeTransaction(cluster, transactionalId, settings)),
  );
  const isKnown = ({ topic, partition, producer }: OpenTransaction): boolean =>
    details.some(
      (each) =>
        each.producerId === producer.producerId &&
        each.partitions.some(
          (topicPartition) => topicPartition.topic === topic && topicPartition.partition === partition,
        ),
    );
  return { unknown: open.filter((transaction) => !isKnown(transaction)), gap: errors[0]?.message ?? uncoordinated };
}

/**
 * A healthy transaction may have ended between the request to its partition and the one to its coordinator. A
 * coordinator forgets a partition only after its marker is written, so a second look at the partition decides.
 */
async function stillOpen(
  cluster: Cluster,
  suspects: readonly OpenTransaction[],
  settings: CallSettings,
): Promise<OpenTransaction[]> {
  if (suspects.length === 0) return [];
  const partitions = new Map(
    suspects.map(({ topic, partition }) => [partitionName(topic, partition), { topic, partition }]),
  );
  const startOf = ({ topic, partition, producer }: OpenTransaction): string =>
    `${partitionName(topic, partition)} ${producer.transactionStart}`;
  const starts = new Set((await openTransactions(cluster, [...partitions.values()], settings)).map(startOf));
  return suspects.filter((suspect) => starts.has(startOf(suspect)));
}

async function openTransactions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  settings: CallSettings,
): Promise<OpenTransaction[]> {
  return allOrThrow(await describeProducers(cluster, partitions, settings)).flatMap(({ topic, partition, producers }) =>
    producers
      .filter(({ transactionStart }) => transactionStart >= 0)
      .map((producer) => ({ topic, partition, producer })),
  );
}

/** Coordinators silently omit what the user may not describe. Only a wildcard ACL covers an ID that nobody uses. */
export async function seesAllTransactions(cluster: Cluster): Promise<boolean> {
  const unused = cluster.dependencies.random.bytes(16).toString('hex');
  const error = await describeTransaction(cluster, unused).catch((thrown: unknown) => thrown);
  return !(error instanceof SluiceError && error.code === 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
}

/** The producer of the transaction that begins at an offset. Rejects with INVALID_TXN_STATE if none begins there. */
export async function producerOfTransaction(
  cluster: Cluster,
  topicPartition: TopicPartition,
  start: Offset,
  settings: CallSettings = {},
): Promise<ProducerState> {
  const [described] = allOrThrow(await describeProducers(cluster, [topicPartition], settings));
  const producer = described?.producers.find(({ transactionStart }) => transactionStart === BigInt(start));
  if (producer !== undefined) return producer;
  const subject = `${topicPartition.topic}-${topicPartition.partition}`;
  throw brokerError(ErrorCode.INVALID_TXN_STATE, subject, `no open transaction begins at offset ${start}`);
}

/**
 * Aborts the transaction that starts at the given offset. Use it only for hanging transactions, because it bypasses the
 * coordinator. Rejects with INVALID_TXN_STATE if no transaction starts there.
 */
export async function abortTransaction(
  cluster: Cluster,
  topicPartition: TopicPartition,
  start: Offset,
  settings: CallSettings = {},
): Promise<ProducerState> {
  const { topic: name, partition } = topicPartition;
  const producer = await producerOfTransaction(cluster, topicPartition, start, settings);
  const { producerId, producerEpoch, coordinatorEpoch } = producer;
  const marker = {
    producerId,
    producerEpoch,
    transactionResult: false,
    // Negative if no coordinator has written to the partition for this producer yet.
    coordinatorEpoch: Math.max(0, coordinatorEpoch),
    topics: [{ name, partitionIndexes: [partition] }],
  };
  await cluster.retrying(settings.signal, async () => {
    const { leader } = await cluster.leader(name, partition, settings.signal);
    const connection = await cluster.connection(leader);
    const { markers } = await connection.request(writeTxnMarkers, { markers: [marker] });
    const code = markers[0]?.topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (code === ErrorCode.NONE) return;
    cluster.forgetTopic(name);
    throw brokerError(code, `${name}-${partition}`);
  });
  return producer;
}

/** Replaces a transaction timeout that is above `transaction.max.timeout.ms`, because that limit was lowered. */
const FALLBACK_TIMEOUT_MS = 1000;

/**
 * Aborts the open transaction of a transactional id, if there is one, and fences its producer, whose next request fails with
 * PRODUCER_FENCED. Rejects with TRANSACTIONAL_ID_NOT_FOUND if there is no such id.
 */
export async function terminateTransaction(
  cluster: Cluster,
  transactionalId: string,
  settings: CallSettings = {},
): Promise<void> {
  // Checks that the id exists, because InitProducerId would create it.
  const { timeoutMs } = await describeTransaction(cluster, transactionalId, settings);
  await cluster.retrying(settings.signal, async () => {
    const coordinator = await findCoordinator(cluster, transactionalId, 'transactional id');
    const connection = await cluster.connection(coordinator);
    const fence = async (transactionTimeoutMs: number) =>
      (await connection.request(initProducerId, { transactionalId, transactionTimeoutMs })).errorCode;
    // The coordinator stores the request's timeout, so repeat the producer's.
    let errorCode = await fence(timeoutMs);
    if (errorCode === ErrorCode.INVALID_TRANSACTION_TIMEOUT) errorCode = await fence(FALLBACK_TIMEOUT_MS);
    // While the coordinator aborts the transaction, it responds with CONCURRENT_TRANSACTIONS.
    if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, `transactional id ${transactionalId}`);
  });
}
