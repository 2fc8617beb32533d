/**
 * The exactly-once read-process-write loop. Each transaction processes batches that have already been fetched and
 * commits their offsets. It never waits for more input.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, sleep } from '../../common/base/scheduling/waiting.ts';
import { aborted } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TransactionalConsumer } from '../cluster/transactional-consumer.ts';
import type { Transactions } from './transactions.ts';

/**
 * A transaction that fails this many times in a row is unlikely ever to succeed, for example because it always times
 * out.
 */
const MAX_FAILURES = 20;
/**
 * A transaction older than this accepts no more batches. Kafka Streams commits its transactions at the same interval.
 */
const MAX_FILL_MS = 100;
const MAX_FILL_SHARE_OF_TIMEOUT = 0.1;
/** The batches stay in memory until their transaction ends. */
const MAX_FILL_BYTES = 4 * 1024 * 1024;
const MAX_FILL_BATCHES = 1000;

/** A consumer that can give one transaction several batches. It keeps the earlier ones until the transaction has ended. */
export interface ProcessedConsumer extends TransactionalConsumer {
  /** If it resolves with true, the last batch is kept, and the iterator returns another one without waiting. */
  keepAndContinue(): Promise<boolean>;
  /** If it returns true, the iterator returns this kept batch next. */
  repeatKept(index: number): boolean;
  /** For a transaction that commits only the kept batches. */
  keptInput(): TransactionalConsumer;
  /** Kept batches that are not committed will be read again. */
  rewindKept(): void;
}

export interface ReadProcessWrite<Batch> {
  readonly transactions: Transactions;
  readonly consumer: ProcessedConsumer;
  readonly batches: AsyncIterableIterator<Batch>;
  readonly handle: (batch: Batch) => unknown;
  /** Whether the producer's buffer has space for the output of another batch. */
  readonly hasSpace: () => boolean;
}

interface Failure {
  readonly error: unknown;
  /** How many batches have failed with it. */
  readonly batches: number;
}

export async function readProcessWrite<Batch extends { readonly byteLength: number }>(
  cluster: Cluster,
  loop: ReadProcessWrite<Batch>,
): Promise<void> {
  const { clock, random } = cluster.dependencies;
  let failure: Failure | undefined;
  let failures = 0;
  // Batches that failed together are retried in one transaction each, so that the loop fails on the batch that caused
  // the error.
  let singleBatches = 0;
  // The group withholds its offsets, and so the first batch, while a transaction from before a crash is open.
  loop.transactions.prepare();
  for await (const batch of loop.batches) {
    failure = await processFrom(batch, singleBatches > 0 ? 1 : MAX_FILL_BATCHES, loop);
    if (failure === undefined) {
      failures = 0;
      if (singleBatches > 0) singleBatches--;
      continue;
    }
    const { error, batches } = failure;
    const isFinal = batches === 1 ? !mayContinue(error) : isFenced(error);
    if (isFinal || ++failures >= MAX_FAILURES) throw error;
    if (!mayContinue(error) || failures > 1) singleBatches = Math.max(singleBatches, batches);
    await sleep(clock, backoffMs(cluster.options.backoff, failures, random), { signals: [cluster.closing] });
    if (cluster.closing.aborted) throw mayContinue(error) ? aborted(cluster.closing) : error;
  }
  if (failure !== undefined && !mayContinue(failure.error)) throw failure.error;
}

/** After a failure, the consumer continues with the first record that no transaction has committed. */
async function processFrom<Batch extends { readonly byteLength: number }>(
  first: Batch,
  maxBatches: number,
  loop: ReadProcessWrite<Batch>,
): Promise<Failure | undefined> {
  const { transactions, consumer, handle } = loop;
  const fillMs = Math.min(MAX_FILL_MS, MAX_FILL_SHARE_OF_TIMEOUT * transactions.timeoutMs);
  let batches = 1;
  let bytes = first.byteLength;
  const isFull = (): boolean =>
    batches >= maxBatches || bytes >= MAX_FILL_BYTES || !transactions.takesInput(fillMs) || !loop.hasSpace();
  let isHandled = false;
  let hasJoined = false;
  try {
    await transactions.run(async () => {
      await handle(first);
      while (!isFull() && (await consumer.keepAndContinue())) {
        batches++;
        const batch: Batch = (await loop.batches.next()).value;
        bytes += batch.byteLength;
        await handle(batch);
      }
      isHandled = true;
      await transactions.commitOffsetsOrFail(consumer);
      hasJoined = true;
    });
    return undefined;
  } catch (error) {
    // Once the offsets have been added to the transaction, it may have committed, so it determines the position.
    if (!hasJoined) consumer.rewind();
    if (batches === 1 || isHandled || mayContinue(error) || isFenced(error)) return { error, batches };
    return await commitKept(batches - 1, error, loop).then(
      () => ({ error, batches: 1 }),
      (later: unknown) => ({ error: isFenced(later) ? later : error, batches }),
    );
  } finally {
    consumer.rewindKept();
  }
}

/**
 * The abort also discarded the output of the batches before the failed one. Reprocess and commit them before reporting
 * the error, because the application may seek past the failed batch.
 */
function commitKept<Batch>(
  count: number,
  error: unknown,
  { transactions, consumer, batches, handle }: ReadProcessWrite<Batch>,
): Promise<void> {
  return transactions.run(async () => {
    for (let index = 0; index < count; index++) {
      if (!consumer.repeatKept(index)) throw error;
      await handle((await batches.next()).value);
    }
    await transactions.commitOffsetsOrFail(consumer.keptInput());
  });
}

function mayContinue(error: unknown): boolean {
  return error instanceof SluiceError && (error.retriable || error.code === 'TRANSACTION_OUTCOME_UNKNOWN');
}

function isFenced(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'PRODUCER_FENCED';
}
