/** Splits a comma-separated list, trims its elements, and leaves out empty ones. */
export function splitList(text: string): readonly string[] {
  return text
    .split(',')
    .map((element) => element.trim())
    .filter((element) => element !== '');
}
