const FLOAT_DIGITS = 9;

/** The double with the fewest digits that rounds to the same 32-bit float: 0.1 rather than 0.10000000149011612. */
export function shortestFloat(float: number): number {
  for (let digits = 1; digits <= FLOAT_DIGITS && float !== 0; digits++) {
    const shorter = Number(float.toPrecision(digits));
    if (Math.fround(shorter) === float) return shorter;
  }
  return float;
}
