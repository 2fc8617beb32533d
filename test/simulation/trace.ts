/**
 * A trace of a simulation: a digest, which is the same for every run of a seed, and lines for people who replay one.
 */
import type { LogFields, Logger } from '../../src/common/base/logging/logger.ts';
import type { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import { crc32c } from '../../src/common/records/crc32c.ts';

export interface TraceOptions {
  readonly clock: SimulatedClock;
  /** Gets each line. Without it, no debug lines are built. */
  readonly print?: ((line: string) => void) | undefined;
}

/** A log line that reports a bug in a broker. */
export interface ReportedBug {
  readonly host: string;
  readonly text: string;
}

/** Warnings of every start, which say nothing about a fault. */
const ADVICE = /^Other machines can use|^Some options have no effect|^The cluster's min.insync.replicas/;

export class Trace {
  readonly #clock: SimulatedClock;
  readonly #print: ((line: string) => void) | undefined;
  #digest = 0;
  /** The number of stream parts that arrived, and their bytes. */
  arrivals = 0;
  bytes = 0;
  lines = 0;
  /** Exceptions in request handlers, which are always bugs. */
  readonly reportedBugs: ReportedBug[] = [];

  /** The hosts that have logged an error or a warning with a remedy. */
  readonly remedies = new Set<string>();

  constructor({ clock, print }: TraceOptions) {
    this.#clock = clock;
    this.#print = print;
  }

  /** The same for every run of the same seed. */
  get digest(): string {
    return `${(this.#digest >>> 0).toString(16).padStart(8, '0')}-${this.arrivals}-${this.lines}`;
  }

  get isPrinting(): boolean {
    return this.#print !== undefined;
  }

  arrival(bytes: Buffer): void {
    this.arrivals++;
    this.bytes += bytes.length;
    this.#mix(crc32c(bytes, 0, bytes.length));
    this.#mix(Math.round(this.#clock.monotonicMs() * 1000));
  }

  note(who: string, text: string): void {
    this.lines++;
    const bytes = Buffer.from(text);
    this.#mix(crc32c(bytes, 0, bytes.length));
    this.#print?.(`${this.#clock.monotonicMs().toFixed(3).padStart(10)} ${who.padEnd(3)} ${text}`);
  }

  #mix(value: number): void {
    const mixed = Math.imul(this.#digest ^ value, 0x9e3779b1);
    this.#digest = (mixed ^ (mixed >>> 15)) | 0;
  }

  /** Returns a logger that adds log lines to the trace. `fields` contain the host. */
  logger(fields: LogFields = {}): Logger {
    const line =
      (level: string, always: boolean) =>
      (message: string, lineFields: LogFields = {}): void => {
        const { host = '?', ...rest } = { ...fields, ...lineFields };
        if (level === 'warn' && String(lineFields['reason']).startsWith('a request failed')) {
          this.reportedBugs.push({
            host: String(host),
            text: `${message}: ${lineFields['reason']} ${lineFields['stack'] ?? ''}`,
          });
        }
        if (level !== 'info' && 'remedy' in rest && !ADVICE.test(message)) this.remedies.add(String(host));
        if (!always && !this.isPrinting) return;
        const { stack, ...details } = rest;
        this.note(
          String(host),
          `${level} ${message} ${JSON.stringify(details)}${stack === undefined ? '' : ` ${stack}`}`,
        );
      };
    return {
      // Debug lines are printed but not part of the digest, so printing does not change it.
      debug: (message, lineFields = {}) => this.#debug({ ...fields, ...lineFields }, message),
      info: line('info', true),
      warn: line('warn', true),
      error: line('error', true),
      with: (more) => this.logger({ ...fields, ...more }),
    };
  }

  #debug({ host = '?', ...rest }: LogFields, message: string): void {
    if (this.#print === undefined) return;
    const at = this.#clock.monotonicMs().toFixed(3).padStart(10);
    this.#print(`${at} ${String(host).padEnd(3)} debug ${message} ${JSON.stringify(rest)}`);
  }
}
