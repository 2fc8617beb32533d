import type { LogLevel } from '../../../base/logger.ts';
import { printJsonLine, printLine } from '../../output/output.ts';
import type { ConfigurationOptions } from './configuration.ts';

export interface StartOptions extends ConfigurationOptions {
  readonly logLevel: LogLevel;
  /** A number, or `auto`. */
  readonly brokers?: string;
  readonly json: boolean;
  readonly detach?: boolean;
  readonly timeout?: string;
}

/** The brokers that the command started. */
export interface ReadyBrokers {
  /** The advertised listeners, as `host:port,...`. */
  readonly addresses: string;
  /** Tells the user that the brokers are ready. */
  readonly readyLine: string;
  /** The time from the start of the process until the brokers were ready. */
  readonly readyMs: number;
  readonly dataDirectories: readonly string[];
}

export function processAgeMs(): number {
  return Math.round(process.uptime() * 1000);
}

export function printReady({ addresses, readyMs, dataDirectories, readyLine }: ReadyBrokers, json: boolean): void {
  if (json) printJsonLine({ ready: true, addresses: addresses.split(','), dataDirectories, readyMs });
  else printLine(readyLine);
}
