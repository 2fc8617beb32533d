import { writeSync } from 'node:fs';
import { messageOf, systemErrorCode } from '../errors.ts';
import { visibleLines, visibleText } from '../text/visible-text.ts';
import { type LevelName, type LoggerName, LogLevels } from './log-levels.ts';

/** The structured fields of a log line. */
export type LogFields = Readonly<Record<string, unknown>>;

/** Writes one line per call. The hot path logs only failures. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** A logger that adds `fields` to each line. */
  with(fields: LogFields): Logger;
  /** Shared with all loggers that are derived from this one. Undefined if the logger does not filter by level. */
  readonly levels?: LogLevels | undefined;
  /** Returns the logger with this name, which has its own level. */
  named?(name: LoggerName): Logger;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent';

const LEVELS: Readonly<Record<LogLevel, LevelName>> = {
  debug: 'DEBUG',
  info: 'INFO',
  warn: 'WARN',
  error: 'ERROR',
  silent: 'OFF',
};
const STANDARD_ERROR = 2;
const NEWLINE = 0x0a;
const FULL_PIPE_BACKOFF_MS = 10;

/**
 * Logs to stderr, because stdout is reserved for data: plain text on a terminal, JSON lines otherwise. It avoids a
 * logging library, because loading one adds noticeably to broker startup time.
 */
export function createLogger(level: LogLevel): Logger {
  const write = process.stderr.isTTY === true ? (json: string) => writeFully(plainLine(json)) : writeFully;
  return jsonLogger(level, (json) => writeOrDrop(json, write));
}

/** Returns a copy of `dependencies` with the named logger, for a component that has its own log level. */
export function loggingAs<T extends { readonly logger: Logger }>(name: LoggerName, dependencies: T): T {
  return { ...dependencies, logger: dependencies.logger.named?.(name) ?? dependencies.logger };
}

export function jsonLogger(minLevel: LogLevel, write: (line: string) => void): Logger {
  return namedLogger(new LogLevels(LEVELS[minLevel]), 'kafka', write, '');
}

/** `shared` holds the pre-encoded fields that are added to every line. */
function namedLogger(levels: LogLevels, name: LoggerName, write: (line: string) => void, shared: string): Logger {
  const at = (level: LogLevel): Logger['info'] => {
    return (message, fields = {}) => {
      if (!levels.isEnabled(name, LEVELS[level])) return;
      const start = `"level":"${level}","time":"${new Date().toISOString()}"`;
      write(`{${start}${shared}${encodeFields(fields)},"msg":${JSON.stringify(message)}}\n`);
    };
  };
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    with: (fields) => namedLogger(levels, name, write, shared + encodeFields(fields)),
    levels,
    named: (other) => namedLogger(levels, other, write, shared),
  };
}

/** Each field begins with a comma. */
function encodeFields(fields: object, parents: readonly object[] = []): string {
  let text = '';
  for (const [name, value] of Object.entries(fields)) {
    const encoded = encodeValue(value, parents);
    if (encoded !== undefined) text += `,${JSON.stringify(name)}:${encoded}`;
  }
  return text;
}

/** Like `JSON.stringify`, but does not throw on bigints or cycles. */
function encodeValue(value: unknown, parents: readonly object[]): string | undefined {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return JSON.stringify(value);
  if (parents.includes(value)) return '"[Circular]"';
  const path = [...parents, value];
  if (Array.isArray(value)) return `[${Array.from(value, (item) => encodeValue(item, path) ?? 'null').join(',')}]`;
  return `{${encodeFields(value, path).slice(1)}}`;
}

/** The lines that could not be written and have not been reported yet. All loggers of a process share stderr. */
let dropped: { readonly lines: number; readonly reason: string } | undefined;
/** A full disk can accept the start of a line and reject the rest. */
let isMidLine = false;

/** Drops the line if it cannot be written, because a full disk or a closed terminal must not stop a server. */
function writeOrDrop(json: string, write: (json: string) => void): void {
  try {
    if (dropped !== undefined) {
      jsonLogger('warn', write).warn('Dropped log lines that could not be written', dropped);
      dropped = undefined;
    }
    write(json);
  } catch (error) {
    countDroppedLine(error);
  }
}

/** The count is logged before the next line that can be written. */
export function countDroppedLine(error: unknown): void {
  dropped = { lines: (dropped?.lines ?? 0) + 1, reason: messageOf(error) };
}

/** Writes synchronously, so that a crash loses no line, and waits for a slow reader. Throws system errors. */
function writeFully(line: string): void {
  const bytes = Buffer.from(isMidLine ? `\n${line}` : line);
  for (let written = 0; written < bytes.length;) {
    try {
      written += writeSync(STANDARD_ERROR, bytes, written);
      isMidLine = bytes[written - 1] !== NEWLINE;
    } catch (error) {
      const code = systemErrorCode(error);
      if (code !== 'EAGAIN' && code !== 'EBUSY') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_BACKOFF_MS);
    }
  }
}

/** `08:41:03.120 WARN  Cannot read a request  peer=127.0.0.1:1234` */
export function plainLine(json: string): string {
  const { level, time, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const details = Object.entries(fields).map(([name, value]) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return `${name}=${name === 'stack' ? visibleLines(text) : visibleText(text)}`;
  });
  const clock = String(time).slice(11, 23);
  return `${[clock, String(level).toUpperCase().padEnd(5), visibleText(String(msg)), ' ', ...details].join(' ').trimEnd()}\n`;
}

const ignore = (): void => undefined;

/** Discards everything, for example in tests that do not check the log. */
export const silentLogger: Logger = {
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  with: () => silentLogger,
};
