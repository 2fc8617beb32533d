/**
 * `sluice consume --group`. A record counts as processed, and can be committed, only once it is written to the output.
 */

import { formatPartitions } from '../../../../client/admin/availability.ts';
import { LOOP_TIMEOUT_MS } from '../../../../client/base/shutdown.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { ConsumerCore } from '../../../../client/consumer/consumer-core.ts';
import type { OffsetReset } from '../../../../client/consumer/consumer-options.ts';
import { corruptBatchError } from '../../../../client/consumer/fetching/fetch-errors.ts';
import type { ConsumedRecord, FetchedBatch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { partsOf } from '../../../../client/consumer/fetching/joined-batch.ts';
import { systemClock, type Timer } from '../../../../common/base/clock.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { onAbort } from '../../../../common/base/scheduling/waiting.ts';
import { CorruptRecords } from '../../../../common/records/corrupt-records.ts';
import type { OffsetRange } from '../../input/offset-range.ts';
import { printMessage, printWarning } from '../../output/output.ts';
import type { ReadSettings } from './consume-options.ts';
import { whyEmptyForGroup } from './empty-result.ts';
import { findMemberObstacle } from './member-obstacle.ts';
import { reportCutShort } from './open-transactions.ts';
import { type PrintedBatch, printSource } from './read-loop.ts';
import type { RecordPrinter } from './record-printer.ts';
import { createMember, type SourceStatus } from './record-source.ts';

/** How long a rebalance waits for a write. The coordinator then removes the member. */
const REBALANCE_TIMEOUT_MS = 300_000;

export async function consumeAsMember(
  cluster: Cluster,
  topics: RegExp | readonly string[],
  settings: ReadSettings,
  printer: RecordPrinter,
): Promise<void> {
  const { options, range } = settings;
  const names = topics instanceof RegExp ? [] : topics;
  const obstacle = await findMemberObstacle(cluster, options.group!, names).catch(recoverWith(undefined));
  if (obstacle !== undefined)
    printMessage(
      `${obstacle.message}; waiting. With --exit and without --group, the available partitions are read immediately.`,
    );
  else if (options.exit) printer.emptyReason = await whyEmptyForGroup(cluster, options.group!, topics, range);
  const { consumer, status: memberStatus } = createMember(cluster, {
    groupId: options.group,
    groupProtocol: options.groupProtocol,
    groupInstanceId: options.instanceId,
    isolation: options.isolation,
    rack: options.rack,
    autoCommit: options.commit,
    offsetReset: offsetResetOf(range),
    until: options.exit ? 'end' : 'forever',
    // A blocked output is backpressure. If the member left its group, it would get the same records again and again.
    maxPollIntervalMs: Infinity,
    rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
    onReset: printMessage,
    onSlowJoin: printWarning,
    onCutShort: reportCutShort,
    onRevoked: (partitions) => {
      const repeated = partitions.filter((each) => consumer.partitions.get(each)?.progress.hasUncommittedRecords);
      if (options.commit && repeated.length > 0)
        printWarning(`the last records of ${formatPartitions(repeated)} are not committed, so they will be repeated`);
    },
  });
  consumer.subscribe(topics);
  const status = (): SourceStatus => {
    const current = memberStatus();
    return current.state === 'joining' ? { ...current, reason: obstacle?.message ?? current.reason } : current;
  };
  // Unlike the commit in `close`, this one reports a failure.
  const commit = async () => (options.commit ? consumer.commit() : undefined);
  const close = () => consumer.close({ timeoutMs: LOOP_TIMEOUT_MS });
  await printSource({ batches: batchesOf(consumer), status, commit, close }, settings, printer);
}

/** The part of a batch that is not marked as processed stays uncommitted, and is delivered again. */
async function* batchesOf(consumer: ConsumerCore): AsyncGenerator<PrintedBatch> {
  let blocked: Timer | undefined;
  const warn = () => printWarning('the output is still blocked, so the command is leaving its group');
  // No batch is delivered after `close`, so this can only expire during the current one.
  const detach = onAbort(consumer.closing, () => {
    blocked = systemClock.after(LOOP_TIMEOUT_MS, warn);
  });
  try {
    for await (const handled of consumer.batchesForHandlers(() => false)) {
      consumer.handled.start(handled, systemClock.monotonicMs());
      using _ = { [Symbol.dispose]: () => consumer.handled.endBatch(handled) };
      yield {
        records: () => recordsOf(handled.batch),
        markProcessed: (next) => {
          consumer.handled.resolve(handled, Math.min(next, handled.batch.lastOffset + 1));
          return !consumer.closing.aborted && !handled.isRevoked;
        },
      };
    }
  } finally {
    detach();
    blocked?.cancel();
  }
}

function* recordsOf(joined: FetchedBatch): Generator<ConsumedRecord> {
  for (const batch of partsOf(joined)) {
    try {
      yield* batch.records();
    } catch (error) {
      throw error instanceof CorruptRecords ? corruptBatchError(batch, error) : error;
    }
  }
}

function offsetResetOf(range: OffsetRange | undefined): OffsetReset {
  const from = range?.from ?? { at: 'start' };
  if (from.at === 'time') return { withinMs: Math.max(0, systemClock.wallMs() - from.time) };
  return from.at === 'start' ? 'earliest' : 'latest';
}
