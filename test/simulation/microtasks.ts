/**
 * Node runs all microtasks between two immediates, but polls for I/O only after all that are queued. A simulation has no real I/O,
 * so immediates are queued many at a time.
 */
const IMMEDIATES_PER_POLL = 64;

const waiting: (() => void)[] = [];
let queuedImmediates = 0;

/** Resolves when all microtasks have run. Nothing else can be pending, because time, network and disks are simulated. */
export function microtasks(): Promise<void> {
  if (queuedImmediates === waiting.length) {
    for (let count = 0; count < IMMEDIATES_PER_POLL; count++) setImmediate(resumeNext);
    queuedImmediates += IMMEDIATES_PER_POLL;
  }
  return new Promise((resolve) => waiting.push(resolve));
}

function resumeNext(): void {
  queuedImmediates--;
  waiting.shift()?.();
}
