/**
 * Waits for abort signals. However many operations wait for one signal, it has a single listener, because programs
 * often use one signal for everything and Node.js warns about many listeners as a possible leak.
 */
import { aborted } from './errors.ts';

type Stop = (signal: AbortSignal) => void;

const waiting = new WeakMap<AbortSignal, Set<Stop>>();

/** Calls `stop` once when the signal fires, or at once if it has fired already. The returned function cancels this. */
export function onAbort(signal: AbortSignal, stop: Stop): () => void {
  if (signal.aborted) {
    stop(signal);
    return () => undefined;
  }
  const stops = waiting.get(signal) ?? listenTo(signal);
  // A separate function for each call, so that a caller that waits twice is called twice.
  const entry: Stop = (fired) => stop(fired);
  stops.add(entry);
  return () => void stops.delete(entry);
}

function listenTo(signal: AbortSignal): Set<Stop> {
  const stops = new Set<Stop>();
  waiting.set(signal, stops);
  const stopAll = (): void => {
    waiting.delete(signal);
    for (const stop of stops) stop(signal);
  };
  signal.addEventListener('abort', stopAll, { once: true });
  return stops;
}

/** Signals of which any can stop the operation: the caller's and the client's own. */
export type StopSignals = readonly (AbortSignal | undefined)[];

/**
 * Resolves like `work`, or rejects with ABORTED as soon as a signal fires. `work` itself continues, and its result is
 * ignored.
 */
export function unlessAborted<T>(work: Promise<T>, signals: StopSignals): Promise<T> {
  return new Promise((resolve, reject) => {
    const detach: (() => void)[] = [];
    const done = (): void => {
      for (const each of detach.splice(0)) each();
    };
    const stop: Stop = (signal) => {
      done();
      reject(aborted(signal));
    };
    work.then(resolve, reject).finally(done);
    for (const signal of signals) {
      // Programs in plain JavaScript may pass null.
      if (!signal) continue;
      if (signal.aborted) return stop(signal);
      detach.push(onAbort(signal, stop));
    }
  });
}
