/** Appends any number of items. Spreading them into `push` overflows the stack at about 125,000 arguments. */
export function pushAll<T>(target: T[], items: Iterable<NoInfer<T>>): void {
  for (const item of items) target.push(item);
}
