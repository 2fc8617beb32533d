/** Parses config values as users type them in the console and the CLI. */
import { parseBytes, parseDuration } from './parse-units.ts';

export const SIZE_NAME = /\.(bytes|size|throttled\.rate|bytes\.per\.second)$/;
const TIME_NAME = /\.(ms|seconds|minutes|hours)$/;
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000 };

/** The value to send, or the reason the input is invalid. */
export type TypedValue =
  { readonly value: string; readonly fault?: undefined } | { readonly value?: undefined; readonly fault: string };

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
  const ms = parseDuration(trimmed);
  if (ms === undefined) return { fault: 'Enter a number, or a duration such as 3d or 1h30m.' };
  const count = ms / UNITS_MS[timeUnit]!;
  return Number.isSafeInteger(count) ? { value: String(count) } : { fault: `Enter a whole number of ${timeUnit}.` };
}
