/** Loads the schema code and locates the registry when the first record needs them. */
import { unlessAborted } from '../base/abort.ts';
import type { SerdeContext, SerdeSchemas } from './serde-schemas.ts';
import type { SerdeSettings } from './serde-settings.ts';

export class LazySchemas {
  readonly #settings: SerdeSettings;
  readonly #context: SerdeContext;
  #opening: Promise<SerdeSchemas> | undefined;
  #opened: SerdeSchemas | undefined;
  #clusterGeneration = 0;

  constructor(settings: SerdeSettings, context: SerdeContext) {
    this.#settings = settings;
    this.#context = context;
  }

  /** Whether the schema IDs come from the cluster's own registry, so that they mean nothing in another cluster. */
  get usesBuiltInRegistry(): boolean {
    return this.#settings.registry === undefined;
  }

  /** Undefined until `open` has succeeded, and again after the client has moved to a cluster with another registry. */
  get opened(): SerdeSchemas | undefined {
    this.#dropIfOfFormerCluster();
    return this.#opened;
  }

  #dropIfOfFormerCluster(): void {
    if (this.#clusterGeneration === this.#context.cluster.generation) return;
    if (this.#opened === undefined || !this.usesBuiltInRegistry) return;
    this.#opened = undefined;
    this.#opening = undefined;
  }

  /** After a failure, the next call tries again. */
  async open(): Promise<SerdeSchemas> {
    this.#dropIfOfFormerCluster();
    this.#opening ??= this.#settings
      .loadCode()
      .then((code) => (code as { SerdeSchemas: typeof SerdeSchemas }).SerdeSchemas.open(this.#settings, this.#context));
    try {
      const opened = await unlessAborted(this.#opening, [this.#context.signal]);
      if (opened !== this.#opened) this.#clusterGeneration = this.#context.cluster.generation;
      this.#opened = opened;
      return opened;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
  }
}
