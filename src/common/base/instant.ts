/**
 * A `Temporal.Instant`, built in or from a polyfill. Only the members that Sluice needs are declared, so that this type
 * compiles where TypeScript does not know Temporal.
 */
export interface Instant {
  readonly [Symbol.toStringTag]: 'Temporal.Instant';
  readonly epochMilliseconds: number;
  readonly epochNanoseconds: bigint;
  /** Returns the instant in ISO 8601 format, in UTC. */
  toJSON(): string;
}

/** Unlike `instanceof`, the tag also identifies the instants of a polyfill, or of another realm, as under Jest. */
export function isInstant(value: unknown): value is Instant {
  return typeof value === 'object' && (value as Instant | null)?.[Symbol.toStringTag] === 'Temporal.Instant';
}

/** Converts a `Date` or an instant to whole milliseconds since the epoch, and returns any other value unchanged. */
export function toEpochMs<Other>(time: Date | Instant | Other): number | Other {
  if (time instanceof Date) return time.getTime();
  return isInstant(time) ? time.epochMilliseconds : time;
}
