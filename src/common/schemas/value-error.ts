import { isBytes } from '../base/bytes/is-bytes.ts';
import { isInstant } from '../base/instant.ts';
import { clipText } from '../base/text/clip-text.ts';
import { ExactNumber } from './exact-json.ts';

const MAX_PATH_STEPS = 20;

/** A value that does not match its type. The path is extended as the error propagates through the enclosing values. */
export class ValueError extends Error {
  #path = '';
  #steps = 0;

  /** Prepends `step` to the path and returns the error, to be rethrown. */
  static within(step: string, error: unknown): unknown {
    if (!(error instanceof ValueError)) return error;
    if (++error.#steps <= MAX_PATH_STEPS) error.#path = clipText(step) + error.#path;
    else if (error.#steps === MAX_PATH_STEPS + 1) error.#path = `…${error.#path}`;
    return error;
  }

  static expected(what: string, value: unknown): ValueError {
    return new ValueError(`expected ${what}, but found ${describeValue(value)}`);
  }

  describe(root: string): string {
    return `${root}${this.#path}: ${this.message}`;
  }
}

function describeValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(clipText(value));
  if (value instanceof ExactNumber || typeof value !== 'object' || value === null) return clipText(String(value));
  if (isBytes(value)) return `${value.length} bytes`;
  if (isInstant(value)) return 'a Temporal.Instant';
  return Array.isArray(value) ? 'an array' : value instanceof Date ? 'a Date' : 'an object';
}
