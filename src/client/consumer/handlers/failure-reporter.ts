/** Reports the failures of a handler of `run`: to the program's `onError`, or else as warnings. Dead letters are always logged. */

import { describeError } from '../../base/describe-error.ts';
import { publishHandlerFailure } from '../../base/test-channels.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { HandledRecord } from './handled-records.ts';

/** Warnings are rate-limited because every record may fail, for example while a database is down. */
const MIN_WARNING_INTERVAL_MS = 10_000;

type OnError<Input> = (error: unknown, input: Input, failures: number) => unknown;

export class FailureReporter<Input> {
  readonly #cluster: Cluster;
  readonly #onError: OnError<Input> | undefined;
  /** Keyed by the message's prefix, so that warnings about failed attempts do not suppress those about dead letters. */
  readonly #lastMessages = new Map<string, { readonly atMs: number; omitted: number }>();

  constructor(cluster: Cluster, onError: OnError<Input> | undefined) {
    this.#cluster = cluster;
    this.#onError = onError;
  }

  /** Calls `onError` at once, and never rejects. */
  async onFailure(error: unknown, input: Input, handled: HandledRecord): Promise<void> {
    const subject = handled.name;
    publishHandlerFailure(this.#cluster, subject, error);
    const onError = this.#onError;
    if (onError === undefined) return this.#log('warn', 'the handler failed', subject, describeError(error), error);
    try {
      await onError(error, input, handled.state.failures.total);
    } catch (own) {
      const reason = `${describeError(own)}; the handler's error was: ${describeError(error)}`;
      this.#log('warn', 'onError failed', subject, reason, own);
    }
  }

  onDeadLetter(error: unknown, handled: HandledRecord, topic: string): void {
    this.#log('warn', `a dead letter was written to ${topic}`, handled.name, describeError(error), error);
  }

  /** Not rate-limited, because the loop rejects with only one error, and nothing else records that the work was skipped. */
  onWorkSkipped(error: unknown, { name }: HandledRecord): void {
    const what = `the handler failed after its commit, and the group stays past ${name}, so its remaining work is skipped`;
    this.#cluster.log.warn(`${what}: ${onOneLine(describeError(error))}`, error);
  }

  onRecovered(handled: HandledRecord): void {
    this.#log('info', 'the handler has recovered', handled.name, 'retries are no longer throttled');
  }

  #log(level: 'info' | 'warn', what: string, subject: string, reason: string, error?: unknown): void {
    const atMs = this.#cluster.dependencies.clock.monotonicMs();
    const last = this.#lastMessages.get(what);
    if (last !== undefined && atMs - last.atMs < MIN_WARNING_INTERVAL_MS) return void last.omitted++;
    this.#lastMessages.set(what, { atMs, omitted: 0 });
    const more = level === 'warn' && last?.omitted ? ` (and ${last.omitted} more since the last warning)` : '';
    this.#cluster.log[level](`${what} for ${subject}${more}: ${onOneLine(reason)}`, error);
  }
}

function onOneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, ' ');
}
