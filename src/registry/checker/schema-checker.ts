/** Where schemas are parsed and compared. */
import { type Clock, systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { invalidSchema } from '../errors.ts';
import type { JobInput, JobName, JobOutput, TypedSource } from './jobs.ts';
import { hasWorkerFile, type JobRunner, ProcessPool } from './process-pool.ts';

/** A job has one deadline, and other subjects get their turn between jobs. */
const MAX_BATCH_SCHEMAS = 32;
const MAX_BATCH_CHARACTERS = 256 * 1024;

export interface CheckerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** By default, child processes do the jobs if the clock is real. A simulation must not wait for them. */
  readonly runner?: JobRunner | undefined;
}

/** Has no deadline and no limit of memory. */
export const IN_PROCESS: JobRunner = {
  run: async (job) => (await import('./jobs.ts')).runJob(job),
  close: async () => undefined,
};

export class SchemaChecker {
  readonly #runner: JobRunner;

  constructor({ clock, logger, runner }: CheckerOptions) {
    this.#runner = runner ?? (hasWorkerFile && clock === systemClock ? new ProcessPool({ clock, logger }) : IN_PROCESS);
  }

  /** Rejects with a RegistryError. */
  async run<Name extends JobName>(subject: string, name: Name, input: JobInput<Name>): Promise<JobOutput<Name>> {
    const result = await this.#runner.run({ name, input }, subject);
    if ('problem' in result) throw invalidSchema(result.problem);
    return result.output as JobOutput<Name>;
  }

  close(): Promise<void> {
    return this.#runner.close();
  }
}

/** Splits the work on many schemas into jobs. It makes the sources of a batch when that is needed. */
export function* inBatches<Item>(
  items: readonly Item[],
  sourceOf: (item: Item) => TypedSource,
): Generator<{ readonly items: Item[]; readonly sources: TypedSource[] }> {
  let batch = { items: [] as Item[], sources: [] as TypedSource[] };
  let characters = 0;
  for (const item of items) {
    const source = sourceOf(item);
    batch.items.push(item);
    batch.sources.push(source);
    characters += (source.references ?? []).reduce((sum, { text }) => sum + text.length, source.text.length);
    if (batch.items.length < MAX_BATCH_SCHEMAS && characters < MAX_BATCH_CHARACTERS) continue;
    yield batch;
    batch = { items: [], sources: [] };
    characters = 0;
  }
  if (batch.items.length > 0) yield batch;
}
