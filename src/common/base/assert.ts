/** A broken invariant: a bug in this program, never a consequence of input. */
export class AssertionError extends Error {
  /** For the simulation: a `catch` that keeps a broker running must not hide a broken invariant from it. */
  static onCreated: ((error: AssertionError) => void) | undefined;
  override readonly name = 'AssertionError';

  constructor(why: string) {
    super(why);
    AssertionError.onCreated?.(this);
  }
}

/** Throws if `condition` is false. `why` states the invariant in words. */
export function assert(condition: unknown, why: string): asserts condition {
  if (!condition) throw new AssertionError(why);
}

/** Marks a branch that the types rule out. Throws if a value that the types do not cover gets there after all. */
export function unreachable(value: never, why: string): never {
  throw new AssertionError(`${why}: ${String(value)}`);
}
