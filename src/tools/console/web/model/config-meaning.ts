import { parseBytes, parseDuration } from '../../../../common/base/text/parse-units.ts';
import type { ConfigEntry, Retention } from '../../api/api-types.ts';
import { parseAmount } from './amounts.ts';
import { formatBytes, formatExactDuration } from './format.ts';

const LARGEST_LONG = 2 ** 63;
const SIZE_NAME = /\.(bytes|size|throttled\.rate|bytes\.per\.second)$/;
const TIME_NAME = /\.(ms|seconds|minutes|hours)$/;
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000 };

/** What a number of milliseconds or bytes means; undefined for other configs. */
export function meaningOf({ name, value }: Pick<ConfigEntry, 'name' | 'value'>): string | undefined {
  const number = Number(value);
  if (value === null || value === '' || !Number.isFinite(number)) return undefined;
  if ((number === -1 && /\.(ms|bytes)$/.test(name)) || number >= LARGEST_LONG) return 'no limit';
  if (/\.ms$/.test(name) && number >= 1000) return formatExactDuration(number);
  return SIZE_NAME.test(name) && number >= 1024 ? formatBytes(number) : undefined;
}

/** The value to send for what the user has typed, or why there is none. */
export type TypedValue =
  | { readonly value: string; readonly fault?: undefined }
  | { readonly value?: undefined; readonly fault: string };

/** Converts a duration or size such as `3d` or `1GiB` to the unit of the config. Plain numbers and other configs stay as they are. */
export function typedValue(name: string, text: string): TypedValue {
  const trimmed = text.trim();
  const timeUnit = TIME_NAME.exec(name)?.[1];
  if (timeUnit === undefined && !SIZE_NAME.test(name)) return { value: text };
  if (/^-?\d+(\.\d+)?(e\d+)?$/i.test(trimmed)) return { value: trimmed };
  if (timeUnit === undefined) {
    const bytes = parseBytes(trimmed);
    return bytes === undefined ? { fault: 'Enter a number, or a size such as 50MiB.' } : { value: String(bytes) };
  }
  const ms = parseDuration(trimmed.replace(/(?<=\d) +(?=[a-z])|(?<=[a-z]) +(?=\d)/g, ''));
  if (ms === undefined) return { fault: 'Enter a number, or a duration such as 3d or 1h30m.' };
  const count = ms / UNITS_MS[timeUnit]!;
  return Number.isSafeInteger(count) ? { value: String(count) } : { fault: `Enter a whole number of ${timeUnit}.` };
}

/** What the user has typed for a config. Small numbers get their unit too, because `30` may be meant as days. */
export function typedMeaning(name: string, text: string): string | undefined {
  const { value = null } = typedValue(name, text);
  const meaning = meaningOf({ name, value });
  if (meaning !== undefined || value === null || !/^\d+$/.test(value)) return meaning;
  const unit = /\.(ms|seconds|minutes|hours)$/.exec(name)?.[1];
  if (unit !== undefined) return parseAmount('duration', value + (unit === 'ms' ? unit : unit[0])).meaning;
  return SIZE_NAME.test(name) ? formatBytes(Number(value)) : undefined;
}

/** Which records a topic keeps, as a phrase. */
export function retentionText({ compacts, deletes, ms, bytes }: Retention): string {
  const isLimit = (value: number): boolean => deletes && value >= 0 && value < LARGEST_LONG;
  const time = isLimit(ms) ? `for ${formatExactDuration(ms)}` : 'without a time limit';
  const size = isLimit(bytes) ? `, up to ${formatBytes(bytes)} in each partition` : '';
  return `${compacts ? 'The newest record of each key' : 'All records'} ${time}${size}`;
}
