/**
 * Returns a non-negative integer, or undefined. Also accepts a string of digits, because programs that convert tables
 * to JSON write numbers that way.
 */
export function wholeNumberFromJson(value: unknown): number | undefined {
  const number = typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value;
  return typeof number === 'number' && Number.isSafeInteger(number) && number >= 0 ? number : undefined;
}

/** Like `JSON.stringify`, but a bigint becomes a number with all its digits. */
export function stringifyWithBigints(value: unknown, indent?: number): string {
  return JSON.stringify(value, (_name, each) => (typeof each === 'bigint' ? JSON.rawJSON(String(each)) : each), indent);
}
