import { systemClock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';

/** Runs an operation, and aborts it and throws REQUEST_TIMED_OUT if it takes too long. */
export function abortAfter<T>(timeoutMs: number, operation: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const timeout = new AbortController();
  return withTimeout(systemClock, timeoutMs, operation(timeout.signal), () => {
    timeout.abort();
    throw new SluiceError('REQUEST_TIMED_OUT', `no response within ${timeoutMs} ms`, { retriable: true });
  });
}
