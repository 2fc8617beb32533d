/** The loop that processes the records of a consumer exactly once: each batch in a transaction, together with its offsets. */
import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, sleep } from '../../common/base/scheduling/waiting.ts';
import type { Cluster } from '../cluster.ts';
import { aborted } from '../errors.ts';
import type { TransactionalConsumer, Transactions } from './transactions.ts';

/** A transaction that fails this often in a row will hardly succeed, for example because it always exceeds its timeout. */
const MAX_FAILURES = 20;

export interface ReadProcessWrite<Batch> {
  readonly transactions: Transactions;
  readonly consumer: TransactionalConsumer;
  readonly batches: AsyncIterable<Batch>;
  readonly handle: (batch: Batch) => unknown;
}

export async function readProcessWrite<Batch>(cluster: Cluster, loop: ReadProcessWrite<Batch>): Promise<void> {
  const { clock, random } = cluster.dependencies;
  let failures = 0;
  for await (const batch of loop.batches) {
    try {
      await processBatch(batch, loop);
      failures = 0;
    } catch (error) {
      if (!mayContinue(error) || ++failures >= MAX_FAILURES) throw error;
      await sleep(clock, backoffMs(cluster.options.backoff, failures, random), { signals: [cluster.closing] });
      if (cluster.closing.aborted) throw aborted(cluster.closing);
    }
  }
}

/** After a rejection, the consumer continues with the first record that no transaction has committed. */
async function processBatch<Batch>(
  batch: Batch,
  { transactions, consumer, handle }: ReadProcessWrite<Batch>,
): Promise<void> {
  let hasJoined = false;
  try {
    await transactions.run(async () => {
      await handle(batch);
      await transactions.commitOffsetsOrFail(consumer);
      hasJoined = true;
    });
  } catch (error) {
    // Once the offsets have joined, the transaction sets the position, because it may have committed.
    if (!hasJoined) consumer.rewind();
    throw error;
  }
}

function mayContinue(error: unknown): boolean {
  return error instanceof SluiceError && (error.retriable || error.code === 'TRANSACTION_OUTCOME_UNKNOWN');
}
