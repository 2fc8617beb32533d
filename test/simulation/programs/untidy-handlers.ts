/** Transactional handlers that depart from one transaction per call, as real applications do. */
import { AsyncResource } from 'node:async_hooks';
import type { MemberContext } from './handler.ts';
import type { Delivery } from './history.ts';
import { commitsInTransaction, type HandlerStyle, isFilteredOut, type Program } from './program.ts';

const FLUSH_MS = 500;
const BUSY_POLL_MS = 10;

/** The steps of a call. `work` calls the program's handler, which may fail. */
export interface HandlerSteps<R> {
  deliveryOf(record: R): Delivery;
  isClosing(): boolean;
  work(records: readonly R[]): Promise<void>;
  /** Writes the results of the records and commits the consumer's offsets. The work is part of the transaction. */
  workInTransaction(records: readonly R[]): Promise<void>;
  /** The same with other work, or none. The records are taken when the transaction has begun. */
  transact(take: () => readonly R[], work?: () => Promise<void>): Promise<void>;
  /** Calls `consumer.commit()`. */
  commit(): Promise<void>;
}

/** The errors with which a loop may reject each style. The others must keep running. */
const REJECTIONS: Partial<Record<HandlerStyle, RegExp>> = {
  worksAfterCommit: /after its transaction had committed .* moved back/,
  transactionPerRecord: /in a second transaction|after its transaction had committed .* moved back/,
  flushesFromTimer: /must be part of a running call/,
  commitsInTransaction: /consumer\.commit\(\) during its transaction/,
  // Without their context, handlers do not take turns with a producer.
  losesContext: /must be part of a running call|already has an open transaction/,
};

/** Whether the loop has ended because of the handler's style, so that only a fixed program can go on. */
export function isRejection(program: Program, error: string): boolean {
  const style = commitsInTransaction(program) ? 'commitsInTransaction' : program.transaction?.style;
  return (style && REJECTIONS[style]?.test(error)) ?? false;
}

type Handler<R> = (records: readonly R[]) => Promise<void>;

export function untidyHandler<R>(style: HandlerStyle, context: MemberContext, steps: HandlerSteps<R>): Handler<R> {
  const noteCommit = (records: readonly R[]): void =>
    context.note({ type: 'committingAhead', records: records.map(steps.deliveryOf) });
  switch (style) {
    case 'worksAfterCommit':
      return async (records) => {
        noteCommit(records);
        await steps.transact(() => records);
        await steps.work(records);
      };
    case 'transactionPerRecord':
      return async (records) => {
        noteCommit(records);
        for (const record of records) await steps.workInTransaction([record]);
      };
    case 'filters':
      return (records) =>
        records.every((each) => isFilteredOut(context.program, steps.deliveryOf(each).id))
          ? steps.work(records)
          : steps.workInTransaction(records);
    case 'flushesFromTimer':
      return timedHandler(context, steps);
    case 'buffers':
    case 'retriesInCall':
      return bufferingHandler(context, steps);
    case 'commitsInTransaction':
      return (records) =>
        steps.transact(
          () => records,
          // The program ignores the error, and the loop must end nevertheless.
          () =>
            steps
              .commit()
              .catch(() => undefined)
              .then(() => steps.work(records)),
        );
    case 'losesContext':
      return AsyncResource.bind(steps.workInTransaction);
  }
}

/** Every third call empties the buffer, and can then fail before or in its transaction. Concurrent handlers share no buffer. */
function bufferingHandler<R>({ program }: MemberContext, steps: HandlerSteps<R>): Handler<R> {
  const buffers: R[][] = [];
  return async (records) => {
    const { id, partition } = steps.deliveryOf(records.at(-1)!);
    const index = program.concurrency > 1 ? partition : 0;
    buffers[index] ??= [];
    if (id % 3 !== 0) return steps.work(records).then(() => void buffers[index]!.push(...records));
    const taken = [...records, ...buffers[index].splice(0)];
    if (id % 2 === 0) return steps.work(records).then(() => steps.transact(() => taken));
    try {
      await steps.transact(
        () => taken,
        () => steps.work(records),
      );
    } catch (error) {
      if (program.transaction?.style !== 'retriesInCall') throw error;
      await steps.workInTransaction(records).catch(() => Promise.reject(error));
    }
  };
}

/** The timer starts before the work, so it can inherit the context of a call that fails. */
function timedHandler<R>({ sleep }: MemberContext, steps: HandlerSteps<R>): Handler<R> {
  const buffer: R[] = [];
  let [hasTimer, isBusy] = [false, false];
  let flushing = Promise.resolve();
  const flush = async (): Promise<void> => {
    // The offsets would include the running call, whose records are not in the buffer yet.
    while (isBusy) await sleep(BUSY_POLL_MS);
    hasTimer = false;
    // An abort redelivers the records. If the transaction cannot begin, they stay in the buffer.
    let isTaken = false;
    const take = (): R[] => {
      isTaken = true;
      return buffer.splice(0);
    };
    if (buffer.length > 0) flushing = steps.transact(take).catch(() => (isTaken ? undefined : startTimer()));
  };
  const startTimer = (): void => {
    if (hasTimer || steps.isClosing()) return;
    hasTimer = true;
    void sleep(FLUSH_MS)
      .then(() => flushing)
      .then(flush);
  };
  return async (records) => {
    isBusy = true;
    try {
      startTimer();
      await flushing;
      await steps.work(records);
      buffer.push(...records);
    } finally {
      isBusy = false;
    }
  };
}
