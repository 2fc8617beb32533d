import type { RegistryState, SchemaVersion } from '../store/registry-state.ts';
import { effectiveConfig, type RegistryConfig } from './settings.ts';

/** Records what a command reads during preparation, so that the decision can verify that none of it has changed. */
export class StateView {
  readonly #state: RegistryState;
  readonly #versions = new Map<string, readonly SchemaVersion[]>();
  readonly #configs = new Map<string, RegistryConfig>();

  constructor(state: RegistryState) {
    this.#state = state;
  }

  versions(subject: string): readonly SchemaVersion[] {
    return this.#versions.getOrInsertComputed(subject, () => this.#state.versions(subject));
  }

  config(subject: string): RegistryConfig {
    return this.#configs.getOrInsertComputed(subject, () => effectiveConfig(this.#state, subject));
  }

  holdsIn(state: RegistryState): boolean {
    for (const [subject, read] of this.#versions) {
      const now = state.versions(subject);
      if (now !== read && now.length + read.length > 0) return false;
    }
    for (const [subject, read] of this.#configs) {
      if (JSON.stringify(effectiveConfig(state, subject)) !== JSON.stringify(read)) return false;
    }
    return true;
  }
}
