import { Console } from 'node:console';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import { callback, fields } from './arguments.ts';
import { sanitizeError } from './sanitize-error.ts';

/**
 * A logger such as `console`, pino or winston. Each method is called with one line of text, followed by the error if there
 * is one. A pino logger gets that error as `err`. If the error holds URLs, headers or other objects, it is a copy without them.
 *
 * The text describes the error and its causes in up to 1,000 characters. For an error of NestJS, class-validator, Ajv, Joi, Yup,
 * Zod or Valibot, it lists up to 20 invalid fields. A custom message of class-validator can quote the value, so it is replaced by
 * the names of the field and the rule. NestJS's `ValidationPipe` drops those names, unless you set its `exceptionFactory` to
 * `(errors) => new BadRequestException(errors)`.
 */
export interface ClientLogger {
  /** Receives problems that the client works around, such as a failed handler call. */
  warn(message: string, error?: unknown): unknown;
  /** Receives partition assignments, and the recovery of a failing handler. */
  info?(message: string): unknown;
  /** Receives the error that stops a consumer. */
  error?(message: string, error?: unknown): unknown;
}

export const clientLogger = fields<ClientLogger>({ warn: callback }, { info: callback, error: callback });

/** Marks a pino logger, which takes the error first and ignores arguments after the message. */
const PINO = Symbol.for('pino.serializers');

/** Writes to the application's logger, and never throws. Without a logger, only warnings are emitted, as process warnings. */
export class ClientLog {
  readonly #logger: ClientLogger;

  constructor(logger: ClientLogger = { warn: emitWarning }) {
    this.#logger = logger;
  }

  readonly info = (message: string): void => void this.#write('info', message);
  readonly warn = (message: string, error?: unknown): void => void this.#write('warn', message, error);
  readonly error = (message: string, error?: unknown): void => void this.#write('error', message, error);

  async #write(level: keyof ClientLogger, text: string, original?: unknown): Promise<void> {
    const message = hideSecrets(text);
    const logger = this.#logger as Partial<Record<typeof level, (...parts: unknown[]) => unknown>>;
    try {
      const error = sanitizeError(original);
      if (error === undefined) await logger[level]?.(message);
      else if (PINO in logger) await logger[level]?.({ err: error }, message);
      // With a second argument, `console` would treat the message as a format string.
      else if (this.#logger instanceof Console) await logger[level]?.(message.replaceAll('%', '%%'), error);
      else await logger[level]?.(message, error);
    } catch {
      // The logger's second parameter may have another meaning, or it cannot serialize the error.
      if (original !== undefined) await this.#write(level, message);
      else emitWarning(`the logger failed to write: ${message}`);
    }
  }
}

/** For code that has no client. */
export const processLog = new ClientLog();

function emitWarning(message: string): void {
  process.emitWarning(message, 'SluiceWarning');
}
