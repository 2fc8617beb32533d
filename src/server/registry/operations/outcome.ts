import type { Change } from '../store/schema-store.ts';

/** What an operation decides. It refuses by throwing a RegistryError. */
export interface Outcome {
  readonly changes: readonly Change[];
  /** The body of the response. */
  readonly value: unknown;
}
