/**
 * Finds where a `read_committed` read that has an end must stop. The last stable offset alone would cut it short without a
 * trace, because one open transaction hides all later records of its partition, even those of other producers.
 */
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { describeProducers } from '../../../common/protocol/apis/describe-producers.ts';
import { listTransactions } from '../../../common/protocol/apis/list-transactions.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { type LookupSettings, listOffsetsAt } from '../../cluster/list-offsets.ts';

const MAX_WAIT_MS = 5000;
const POLL_BACKOFF = { firstMs: 10, maxMs: 250 };
const NAME_TIMEOUT_MS = 1000;
const MAX_NAMED_PARTITIONS = 5;

export interface WantedEnd extends TopicPartition {
  /** The read needs the records below this offset, which is at most the high watermark. */
  readonly before: Offset;
}

export interface StableEnd extends WantedEnd {
  /**
   * The last stable offset. It is below `before` if a transaction has stayed open. It can also be above, so that the read
   * includes the rest of a transaction that it has waited for.
   */
  readonly offset: Offset;
  /** The ID of the open transaction, if the brokers reveal it. */
  readonly transactionalId?: string | undefined;
}

export function isCutShort({ offset, before }: StableEnd): boolean {
  return offset < before;
}

/** Like `awaitStableEnds`, for a read of everything that has been written so far. */
export async function findStableEnds(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  settings: LookupSettings = {},
): Promise<StableEnd[]> {
  const ends = await listOffsetsAt(cluster, partitions, 'latest', { ...settings, isolation: 'read_uncommitted' });
  const wanted = ends.map(({ topic, partition, offset }) => ({ topic, partition, before: offset }));
  return awaitStableEnds(cluster, wanted, settings);
}

/** Waits up to `waitMs` for the transactions that began below `before`. Returns the ends in the same order. */
export async function awaitStableEnds(
  cluster: Cluster,
  wanted: readonly WantedEnd[],
  { waitMs = MAX_WAIT_MS, ...settings }: LookupSettings & { readonly waitMs?: number } = {},
): Promise<StableEnd[]> {
  const { clock } = cluster.dependencies;
  const deadlineMs = clock.monotonicMs() + waitMs;
  const ends = wanted.map(({ topic, partition, before }) => ({ topic, partition, before, offset: -1 }));
  for (let polls = 1, open = ends; ; polls++) {
    const leftMs = deadlineMs - clock.monotonicMs();
    const found = await listOffsetsAt(cluster, open, 'latest', { ...settings, isolation: 'read_committed' });
    for (const [index, end] of open.entries()) end.offset = found[index]!.offset;
    open = open.filter(isCutShort);
    if (open.length === 0) return ends;
    if (leftMs <= 0) return withTransactionalIds(cluster, ends);
    const delayMs = Math.min(Math.ceil(leftMs), backoffMs(POLL_BACKOFF, polls));
    await sleep(clock, delayMs, { signals: [settings.signal, cluster.closing] });
  }
}

/** The offset identifies a transaction too, so an old broker, a slow one or a missing permission is no error. */
function withTransactionalIds(cluster: Cluster, ends: readonly StableEnd[]): Promise<StableEnd[]> {
  const named = new Set(ends.filter(isCutShort).slice(0, MAX_NAMED_PARTITIONS));
  const idOf = (end: StableEnd) =>
    withTimeout(cluster.dependencies.clock, NAME_TIMEOUT_MS, findTransactionalId(cluster, end)).catch(
      recoverWith(undefined),
    );
  return Promise.all(ends.map(async (end) => (named.has(end) ? { ...end, transactionalId: await idOf(end) } : end)));
}

async function findTransactionalId(cluster: Cluster, end: StableEnd): Promise<string | undefined> {
  const { leader } = await cluster.leader(end.topic, end.partition);
  const asked = { topics: [{ name: end.topic, partitionIndexes: [end.partition] }] };
  const { topics } = await (await cluster.connection(leader)).request(describeProducers, asked);
  const producer = topics[0]?.partitions[0]?.activeProducers.find((each) => each.currentTxnStartOffset === end.offset);
  if (producer === undefined) return undefined;
  const filters = { stateFilters: [], producerIdFilters: [producer.producerId] };
  const lists = await Promise.allSettled(
    cluster.brokers.map(async ({ id }) => (await cluster.connection(id)).request(listTransactions, filters)),
  );
  return lists.flatMap((each) => (each.status === 'fulfilled' ? each.value.transactionStates : []))[0]?.transactionalId;
}

/** Such as `the open transaction checkout-1 hides the records of orders-0 from offset 17`. */
export function describeOpenTransactions(ends: readonly StableEnd[]): string {
  const named = ends.slice(0, MAX_NAMED_PARTITIONS).map(({ topic, partition, offset, transactionalId }) => {
    const which = transactionalId === undefined ? 'an open transaction' : `the open transaction ${transactionalId}`;
    return `${which} hides the records of ${partitionName(topic, partition)} from offset ${offset}`;
  });
  const more = ends.length - named.length;
  return named.join('; ') + (more > 0 ? ` (and ${more} more)` : '');
}

/** `alternative` names the setting that reads uncommitted records. */
export function openTransactionsError(ends: readonly StableEnd[], alternative: string): SluiceError {
  return new SluiceError('OPEN_TRANSACTION', `the read is incomplete: ${describeOpenTransactions(ends)}`, {
    remedy: `Read again when the transaction has ended; sluice transactions list shows its state. To include the records of open and aborted transactions, ${alternative}.`,
  });
}
