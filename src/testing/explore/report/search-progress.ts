/** Shows how far a search is: one updating line on a terminal, and occasional plain lines elsewhere. */

import type { Clock } from '../../../common/base/clock.ts';
import { type Point, pointName } from '../../faults/point.ts';
import type { Syntax } from './syntax.ts';

export interface Output {
  readonly isTerminal: boolean;
  readonly syntax: Syntax;
  write(text: string): void;
}

/** Before the default timeout of Jest and Vitest. */
const FIRST_LINE_MS = 3000;
const LINE_INTERVAL_MS = 20_000;
const CLEAR_LINE = '\r\x1b[K';

export class SearchProgress {
  readonly #output: Output;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #startedMs: number;
  #nextLineMs = FIRST_LINE_MS;
  #runs = 0;
  #position: { readonly point: Point; readonly counts: string; readonly remainingMs: number } | undefined;

  constructor(output: Output, clock: Pick<Clock, 'monotonicMs'>) {
    this.#output = output;
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
  }

  get elapsed(): string {
    return duration(this.#elapsedMs);
  }

  /** Call it before each point that needs a run. */
  onPoint(point: Point, { done, total, runsLeft }: Record<'done' | 'total' | 'runsLeft', number>): void {
    // The undisturbed run is the first sample.
    const remainingMs = (this.#elapsedMs / ++this.#runs) * runsLeft;
    this.#position = { point, counts: `${done} of ${total} fault points`, remainingMs };
    const line = `explore: ${this.#position.counts} in ${this.elapsed}, about ${duration(remainingMs)} left`;
    if (this.#output.isTerminal) this.#output.write(`${CLEAR_LINE}${line}\r`);
    else if (this.#elapsedMs >= this.#nextLineMs) {
      this.#nextLineMs = this.#elapsedMs + LINE_INTERVAL_MS;
      // A runner that kills the process leaves only these lines.
      this.print(`${line}; next: ${this.#startAt(point)}`);
    }
  }

  onStopped(): void {
    if (this.#position === undefined) {
      this.print(`explore was stopped after ${this.elapsed}, in the run without faults. It has tried 0 fault points.`);
      return;
    }
    const { point, counts, remainingMs } = this.#position;
    this.print(
      `explore was stopped after ${counts} and ${this.elapsed}. The rest needs about ${duration(remainingMs)}.\n` +
        `Raise the test's timeout, or continue with ${this.#startAt(point)}.`,
    );
  }

  onFailed(): void {
    if (this.#position !== undefined) this.print(`explore failed after ${this.#position.counts} and ${this.elapsed}.`);
  }

  print(text: string): void {
    this.#output.write(`${this.#output.isTerminal ? CLEAR_LINE : ''}${text}\n`);
  }

  get #elapsedMs(): number {
    return this.#clock.monotonicMs() - this.#startedMs;
  }

  #startAt(point: Point): string {
    return this.#output.syntax.option('startAt', pointName(point));
  }
}

function duration(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}
