/** The `--grep` options of `consume`. */
import { isUtf8 } from 'node:buffer';
import type { ConsumedRecord } from '../../../client/consumer/fetched-batch.ts';
import { regularExpression } from './arguments.ts';

export interface FilterOptions {
  readonly grep?: string;
  readonly grepKey?: string;
  readonly grepValue?: string;
  readonly invertMatch: boolean;
}

export type RecordFilter = (record: ConsumedRecord) => boolean;

/** Returns a filter that needs all given patterns to match, or undefined if there are none. */
export function recordFilter(options: FilterOptions): RecordFilter | undefined {
  const tests: RecordFilter[] = [];
  if (options.grep !== undefined) {
    const regex = regularExpression('--grep', options.grep);
    tests.push(({ key, value }) => matches(regex, key) || matches(regex, value));
  }
  if (options.grepKey !== undefined) {
    const regex = regularExpression('--grep-key', options.grepKey);
    tests.push(({ key }) => matches(regex, key));
  }
  if (options.grepValue !== undefined) {
    const regex = regularExpression('--grep-value', options.grepValue);
    tests.push(({ value }) => matches(regex, value));
  }
  if (tests.length === 0) return undefined;
  return (record) => tests.every((test) => test(record)) !== options.invertMatch;
}

/** Matches bytes that are not UTF-8 as Latin-1, so that patterns such as `\xff` find them. */
function matches(regex: RegExp, bytes: Buffer | null): boolean {
  return bytes !== null && regex.test(bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1'));
}
