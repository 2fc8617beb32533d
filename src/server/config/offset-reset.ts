/** The values of `share.auto.offset.reset`. */

export type OffsetReset =
  { readonly kind: 'latest' | 'earliest' } | { readonly kind: 'by_duration'; readonly durationMs: number };

const BY_DURATION = /^by_duration:P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,9})?)S)?)?$/;

/** Returns undefined if the text is invalid. */
export function parseOffsetReset(text: string): OffsetReset | undefined {
  if (text === 'latest' || text === 'earliest') return { kind: text };
  const match = BY_DURATION.exec(text);
  if (match === null) return undefined;
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = match.slice(1).map((part) => Number(part ?? 0));
  return { kind: 'by_duration', durationMs: Math.round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000) };
}
