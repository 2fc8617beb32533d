/** Compares strings by UTF-16 code unit as Java does, independently of the locale. */
export function compareText(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
