import { constants } from 'node:os';

/**
 * The kernel drops a signal for the first process of a container unless it has a handler. This gives that process the
 * behaviour of any other: a signal ends it while no other code listens.
 */
export function endOnSignalsAsFirstProcess(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}
