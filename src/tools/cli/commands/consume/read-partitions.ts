/** `sluice consume` without a group. */

import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { describeOpenTransactions } from '../../../../client/consumer/fetching/stable-ends.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { onAbort } from '../../../../common/base/scheduling/waiting.ts';
import type { TopicPartition } from '../../../../common/base/units.ts';
import { type ResolvedRange, resolveOffsetRange } from '../../input/offset-range.ts';
import { printMessage, printWarning, reportError } from '../../output/output.ts';
import type { ReadSettings } from './consume-options.ts';
import { whyEmptySelection } from './empty-result.ts';
import { IdleLimit } from './idle-limit.ts';
import { committedRanges, reportCutShort } from './open-transactions.ts';
import { printBatch, printSource } from './read-loop.ts';
import type { RecordPrinter } from './record-printer.ts';
import { openPartitions } from './record-source.ts';
import { readTail } from './tail.ts';

/** `--tail` is a quick look, so it waits only for a transaction that is about to end. */
const TAIL_WAIT_MS = 500;

/** Resolves to false if it was interrupted before it had any result. */
export async function readPartitions(
  cluster: Cluster,
  topics: readonly string[],
  settings: ReadSettings,
  printer: RecordPrinter,
): Promise<boolean> {
  const { options, range, tail } = settings;
  const stopAtEnd = options.exit || tail !== undefined;
  const partitions = await partitionsToRead(
    cluster,
    await selectPartitions(cluster, topics, settings.partitions),
    stopAtEnd,
  );
  const spec = range ?? { from: { at: tail === undefined ? 'end' : 'start' }, until: undefined };
  if (tail === undefined) printer.emptyReason = whyEmptySelection(range, options.exit);
  const awaitsTransactions = options.isolation === 'read_committed' && (stopAtEnd || spec.until !== undefined);
  const wanted = await resolveOffsetRange(new Admin(cluster), partitions, spec, {
    isolation: awaitsTransactions ? 'read_uncommitted' : options.isolation,
    stopAtEnd,
    onOutside: printMessage,
  });
  const { ranges, cutShort } = awaitsTransactions
    ? await committedRanges(cluster, wanted, spec, tail === undefined ? undefined : TAIL_WAIT_MS)
    : { ranges: wanted, cutShort: [] };
  const open = (parts: readonly ResolvedRange[]) =>
    openPartitions(cluster, parts, { isolation: options.isolation, rack: options.rack, whenOutOfRange: 'fail' });
  if (tail === undefined) {
    await printSource(await open(ranges), settings, printer);
    if (cutShort.length > 0 && printer.count < printer.max) reportCutShort(cutShort);
    return true;
  }
  const interruption = new AbortController();
  using _ = printer.onInterrupted(() => interruption.abort());
  const { signal } = interruption;
  async function* read(parts: readonly ResolvedRange[]) {
    const source = await open(parts);
    using _ = { [Symbol.dispose]: onAbort(signal, () => void source.close()) };
    yield* new IdleLimit(systemClock, settings.idleMs, source).batches();
  }
  const newest = await readTail(ranges, tail, read, signal);
  await printBatch({ records: () => newest }, printer);
  if (cutShort.length > 0) printWarning(`newer records may be missing: ${describeOpenTransactions(cutShort)}`);
  return newest.length > 0 || !signal.aborted;
}

/** Without --exit, waits for unavailable partitions, because skipping them would miss all their future records. */
async function partitionsToRead(
  cluster: Cluster,
  selected: readonly TopicPartition[],
  exit: boolean,
): Promise<readonly TopicPartition[]> {
  const { results: available, unavailable } = await readablePartitions(cluster, selected);
  if (unavailable.length === 0) return selected;
  const error = incompleteResult(unavailable);
  if (!exit) {
    printMessage(
      `${error.message}; waiting. With --exit or --partition, the available partitions are read immediately.`,
    );
    return selected;
  }
  if (available.length === 0) throw error;
  reportError(error);
  return available;
}

async function selectPartitions(
  cluster: Cluster,
  topics: readonly string[],
  numbers: readonly number[],
): Promise<TopicPartition[]> {
  const selected: TopicPartition[] = [];
  for (const topic of new Set(topics)) {
    const { partitions } = await cluster.topic(topic);
    const missing = numbers.find((number) => partitions[number] === undefined);
    if (missing !== undefined) {
      throw new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', `${topic} has no partition ${missing}`, {
        remedy: `Its partitions are 0 to ${partitions.length - 1}.`,
      });
    }
    const all = partitions.map(({ partition }) => partition);
    for (const partition of numbers.length > 0 ? numbers : all) selected.push({ topic, partition });
  }
  return selected;
}
