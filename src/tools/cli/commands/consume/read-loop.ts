/** The read loop of `consume`, with or without a group. It writes records, then marks them as processed, and never skips. */

import type { ConsumedRecord } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { systemClock, type Timer } from '../../../../common/base/clock.ts';
import type { Offset } from '../../../../common/base/units.ts';
import { colours } from '../../output/colours.ts';
import { printMessage } from '../../output/output.ts';
import type { ConsumeOptions, ReadSettings } from './consume-options.ts';
import { howToReadEarlier } from './empty-result.ts';
import { IdleLimit } from './idle-limit.ts';
import { describeHiddenRecords } from './open-transactions.ts';
import type { RecordPrinter } from './record-printer.ts';
import type { RecordSource } from './record-source.ts';

const END_CHECK_INTERVAL_MS = 500;

export interface PrintedBatch {
  records(): Iterable<ConsumedRecord>;
  /**
   * For a group member: its records before `next` are written and may be committed. Returns false if the member is
   * giving up the partition, so that the rest of the batch must stay unprinted.
   */
  markProcessed?(next: Offset): boolean;
}

export interface PrintedSource extends RecordSource<PrintedBatch> {
  /** Called when --max is reached. */
  commit?(): Promise<void>;
}

/** Ends with the source, at --max or --idle, on Ctrl-C, or when the output fails. Closes the source. */
export async function printSource(
  source: PrintedSource,
  { options, idleMs }: ReadSettings,
  printer: RecordPrinter,
): Promise<void> {
  using _ = printer.onInterrupted(() => void source.close());
  using _note = process.stderr.isTTY && !options.exit ? noteEnd(source, options, printer) : undefined;
  try {
    for await (const batch of new IdleLimit(systemClock, idleMs, source).batches()) {
      await printBatch(batch, printer);
      if (printer.count >= printer.max) break;
    }
    if (printer.count >= printer.max) await source.commit?.();
  } finally {
    await source.close();
  }
}

export async function printBatch(batch: PrintedBatch, printer: RecordPrinter): Promise<void> {
  let next: Offset | undefined;
  const confirm = async (): Promise<boolean> => {
    await printer.flush();
    return next === undefined || batch.markProcessed!(next);
  };
  try {
    for (const record of batch.records()) {
      // Skip the await when the result is synchronous, to keep this loop fast.
      const printed = printer.print(record);
      const wantsMore = typeof printed === 'boolean' ? printed : await printed;
      next = record.offset + 1;
      if (!wantsMore || (typeof printed !== 'boolean' && batch.markProcessed && !(await confirm()))) return;
    }
    next = Infinity;
  } finally {
    // Without a group, small batches share a write.
    if (batch.markProcessed) await confirm();
  }
}

/** Says once that the command is waiting at the end of the log, which would look like a hang. Polling costs nothing per record. */
function noteEnd(source: PrintedSource, options: ConsumeOptions, printer: RecordPrinter): Disposable {
  let timer: Timer;
  const checkLater = (countBefore: number): void => {
    timer = systemClock.after(END_CHECK_INTERVAL_MS, () => {
      const status = source.status();
      if (printer.count > countBefore || status.state !== 'at-end') return checkLater(printer.count);
      printer.explainResult();
      const hidden = describeHiddenRecords(status);
      if (hidden !== undefined) return printMessage(`${hidden}; waiting`);
      const advice = (countBefore === 0 && howToReadEarlier(options)) || '--exit stops here.';
      printMessage(colours.dim(`At the end of the log. Waiting for new records until Ctrl-C. ${advice}`));
    });
  };
  checkLater(0);
  return { [Symbol.dispose]: () => timer.cancel() };
}
