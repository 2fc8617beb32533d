/** Short texts for the tables about queues. JSON has the exact values. */

const MAX_TEXT_LENGTH = 80;
const UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['min', 60],
] as const;

/** `45 s`, `12 min`, `3 d` */
export function formatSpan(ms: number): string {
  const seconds = Math.max(0, ms / 1000);
  const [unit, size] = UNITS.find(([, each]) => seconds >= 2 * each) ?? ['s', 1];
  return `${Math.floor(seconds / size)} ${unit}`;
}

export function shorten(text: string | null): string | null {
  return text !== null && text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;
}

export function formatRateLimit({ max, perMs }: { readonly max: number; readonly perMs: number }): string {
  return `${max} per ${perMs / 1000} s`;
}

/** In UTC, to the second. */
export function formatInstant(ms: number | null): string | null {
  return ms === null ? null : (new Date(ms).toJSON()?.replace(/\.\d+/, '') ?? String(ms));
}
