/** The `--grep` options of `consume`. */
import { decodeUtf8 } from '../../../client/base/decode-utf8.ts';
import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import { matchesWithEscapes } from '../../inspect/record-text/json-escapes.ts';
import { regularExpression } from './arguments.ts';

export interface FilterOptions {
  readonly grep?: string;
  readonly grepKey?: string;
  readonly grepValue?: string;
  readonly invertMatch: boolean;
}

export interface SearchedRecord extends ConsumedRecord {
  /** The decoded JSON of a key or value that is printed as raw bytes. A pattern may match either form. */
  readonly json?: { readonly key?: string; readonly value?: string };
}

export type RecordFilter = (record: SearchedRecord) => boolean;

/** Whether a pattern looks at this part of the records. */
export function searches({ grep, grepKey, grepValue }: FilterOptions, part: 'key' | 'value'): boolean {
  return (grep ?? (part === 'key' ? grepKey : grepValue)) !== undefined;
}

/** Returns a filter that requires every pattern to match, or undefined if there are no patterns. */
export function recordFilter(options: FilterOptions): RecordFilter | undefined {
  const tests: RecordFilter[] = [];
  if (options.grep !== undefined) {
    const regex = regularExpression('--grep', options.grep);
    tests.push(({ key, value, json }) => matches(regex, key, json?.key) || matches(regex, value, json?.value));
  }
  if (options.grepKey !== undefined) {
    const regex = regularExpression('--grep-key', options.grepKey);
    tests.push(({ key, json }) => matches(regex, key, json?.key));
  }
  if (options.grepValue !== undefined) {
    const regex = regularExpression('--grep-value', options.grepValue);
    tests.push(({ value, json }) => matches(regex, value, json?.value));
  }
  if (tests.length === 0) return undefined;
  return (record) => tests.every((test) => test(record)) !== options.invertMatch;
}

/** Matches bytes that are not UTF-8 as Latin-1, so that patterns such as `\xff` find them. */
function matches(regex: RegExp, bytes: Buffer | null, json: string | undefined): boolean {
  if (bytes === null) return false;
  const test = (text: string): boolean => regex.test(text);
  if (json !== undefined && matchesWithEscapes(json, test)) return true;
  const text = decodeUtf8(bytes, 0, bytes.length);
  return text === undefined ? test(bytes.toString('latin1')) : matchesWithEscapes(text, test);
}
