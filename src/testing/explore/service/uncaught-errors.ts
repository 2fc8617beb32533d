/**
 * Hides uncaught errors caused by a simulated crash from the test runner. Other errors are handled as usual.
 *
 * A listener cannot hide an error from the runner's own listener, so this wraps `process.emit`. The wrapper is never
 * removed, because a crashed instance's timers can fire long after its run.
 */

import { runInThisContext } from 'node:vm';
import { INJECTED_SQL_ERROR } from '../proxy/postgres-failure.ts';
import { Instance } from './instance.ts';

/** Returns true if the error is expected. */
type Filter = (error: unknown) => boolean;

const EVENTS: readonly unknown[] = ['uncaughtException', 'uncaughtExceptionMonitor', 'unhandledRejection'];
const CONNECTION_CODES: readonly unknown[] = ['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET', 'CONNECTION_CLOSED'];
/** Many drivers give these errors no code. */
const CONNECTION_MESSAGE = /connection (terminated|lost|(is )?closed)|socket closed|not queryable/i;
const MAX_CAUSES = 10;

const filters = new Set<Filter>();
let isInstalled = false;

/**
 * Until the returned function is called, `filter` sees each uncaught error first. Errors from a crashed instance are
 * always ignored.
 */
export function filterUncaughtErrors(filter: Filter): () => void {
  if (!isInstalled) install();
  filters.add(filter);
  return () => void filters.delete(filter);
}

/** Whether a proxy may have caused the error. */
export function isFailedCall(error: unknown): boolean {
  return causesOf(error).some(
    ({ code, message }) =>
      CONNECTION_CODES.includes(code) || CONNECTION_MESSAGE.test(String(message)) || message === INJECTED_SQL_ERROR,
  );
}

/** Whether a Kafka client reports the error code with which `explore` fails writes. */
export function isFailedSend(error: unknown): boolean {
  return causesOf(error).some(({ code }) => code === 'UNKNOWN_SERVER_ERROR' || code === -1);
}

/** Recognizes those of node:assert, Vitest, Chai and Jest. */
export function isFailedAssertion(error: unknown): boolean {
  return causesOf(error).some((each) => (each as Error).name === 'AssertionError' || 'matcherResult' in each);
}

export function isPortTaken(error: unknown): boolean {
  return causesOf(error).some(({ code }) => code === 'EADDRINUSE');
}

function causesOf(error: unknown): { readonly code?: unknown; readonly message?: unknown }[] {
  const causes: object[] = [];
  for (let each = error; typeof each === 'object' && each !== null && causes.length < MAX_CAUSES;) {
    causes.push(each);
    each = (each as Error).cause;
  }
  return causes;
}

function install(): void {
  isInstalled = true;
  // Jest gives each test file a copy of `process`, which gets no events.
  const real: NodeJS.EventEmitter = runInThisContext('process');
  const { emit } = real;
  real.emit = function (this: unknown, event, ...values) {
    return (EVENTS.includes(event) && isExpected(values[0])) || emit.call(this, event, ...values);
  };
}

function isExpected(error: unknown): boolean {
  return [...filters].some((filter) => filter(error)) || Instance.current?.state === 'crashed';
}
