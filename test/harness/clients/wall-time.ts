/**
 * Milliseconds since the Unix epoch, with a fraction, that can be compared between processes. `performance.timeOrigin` is not
 * precise enough: Node reads two clocks for it, and an interruption in between makes the value wrong by milliseconds.
 */
export const wallMs = (): number => OFFSET_MS + performance.now();

const SAMPLES = 20_000;

/** `Date.now()` rounds down and is read first, so the largest difference is the most precise. */
const OFFSET_MS = Array.from({ length: SAMPLES }, () => Date.now() - performance.now()).reduce((largest, difference) =>
  Math.max(largest, difference),
);
