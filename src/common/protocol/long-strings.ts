/**
 * V8 hashes a string of 16,384 characters or more by its length alone. A map of many such keys compares each with all others,
 * which took minutes for one request with 3,200 names that differ only at their end. So a request may contain only a few
 * different long strings with the same length and beginning.
 */

/** Keys can consist of two strings. */
export const LONG_STRING_BYTES = 8000;
export const MAX_SIMILAR_STRINGS = 32;
/** Strings that differ within this beginning are compared quickly. */
const BEGINNING_LENGTH = 256;

export class LongStrings {
  /** By length and beginning. */
  readonly #similar = new Map<string, Set<string>>();

  /** Returns false if there are too many like this one. */
  add(text: string): boolean {
    const key = `${text.length} ${text.slice(0, BEGINNING_LENGTH)}`;
    const similar = this.#similar.get(key) ?? new Set();
    this.#similar.set(key, similar.add(text));
    return similar.size <= MAX_SIMILAR_STRINGS;
  }
}
