/** The last warnings and errors of a test cluster, whatever its log level. They explain why a test has failed. */

import { createLogger, jsonLogger, type Logger, type LogLevel, plainLine } from '../common/base/logging/logger.ts';
import type { BrokerId } from '../common/base/units.ts';

const MAX_LINES = 20;

export class RecentWarnings {
  #lines: string[] = [];

  /** Oldest first. */
  list(): string[] {
    return this.#lines.map((line) => plainLine(line).trimEnd());
  }

  clear(): void {
    this.#lines = [];
  }

  /** A logger for standard error that also adds to this list. */
  createLogger(level: LogLevel, node: BrokerId | undefined): Logger {
    const recording = jsonLogger('warn', (line) => {
      if (this.#lines.push(line) > MAX_LINES) this.#lines.shift();
    });
    const logger = withRecording(createLogger(level), recording);
    return node === undefined ? logger : logger.with({ node });
  }
}

function withRecording(logger: Logger, recording: Logger): Logger {
  const toBoth =
    (level: 'warn' | 'error'): Logger['warn'] =>
    (message, fields) => {
      logger[level](message, fields);
      recording[level](message, fields);
    };
  return {
    ...logger,
    warn: toBoth('warn'),
    error: toBoth('error'),
    with: (fields) => withRecording(logger.with(fields), recording.with(fields)),
    named: (name) => withRecording(logger.named?.(name) ?? logger, recording),
  };
}
