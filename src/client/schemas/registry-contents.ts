/** Reads everything that a registry has, with the requests that all registries know. */
import type { RegistryClient } from './registry-client.ts';
import { RegistryResponseError, unlessNotFound } from './registry-errors.ts';
import type { RegistryConfig, SchemaVersion } from './registry-types.ts';

export interface StoredVersion extends SchemaVersion {
  readonly deleted: boolean;
}

export interface RegistryContents {
  /** Those of a subject in ascending order. */
  readonly versions: readonly StoredVersion[];
  /** By subject, by context such as `:.eu:`, and under undefined for the whole registry. */
  readonly configs: ReadonlyMap<string | undefined, RegistryConfig>;
  readonly modes: ReadonlyMap<string | undefined, string>;
}

const MAX_PARALLEL_REQUESTS = 8;

/** `otherScopes` are subjects and contexts that may have a config or a mode here although they have no versions. */
export async function readContents(
  registry: RegistryClient,
  otherScopes: readonly string[] = [],
): Promise<RegistryContents> {
  const contexts = (await registry.contexts()).filter((name) => name !== '.').map((name) => `:${name}:`);
  const lists = await inParallel([undefined, ...contexts], (prefix) => registry.subjects({ prefix, deleted: true }));
  const subjects = [...new Set(lists.flat())];
  const versions = (await inParallel(subjects, (subject) => readVersions(registry, subject, { deleted: true }))).flat();
  const configs = new Map<string | undefined, RegistryConfig>();
  const modes = new Map<string | undefined, string>();
  await inParallel([...new Set([undefined, ...contexts, ...subjects, ...otherScopes])], async (scope) => {
    const config = await registry.config(scope);
    if (config !== undefined) configs.set(scope, config);
    const mode = await registry.mode(scope).catch((error: unknown) => {
      // The oldest registries have no modes.
      if (!(error instanceof RegistryResponseError && error.status === 404)) throw error;
    });
    if (typeof mode === 'string') modes.set(scope, mode);
  });
  return { versions, configs, modes };
}

/** Rejects with SCHEMA_NOT_FOUND if the subject has none. */
export async function readVersions(
  registry: RegistryClient,
  subject: string,
  { deleted }: { readonly deleted: boolean },
): Promise<StoredVersion[]> {
  const numbers = (await registry.versions(subject, { deleted })).sort((one, other) => one - other);
  const live = new Set(deleted ? await registry.versions(subject).catch(unlessNotFound) : numbers);
  return inParallel(numbers, async (number) => {
    return { ...(await registry.version(subject, number, { deleted })), subject, deleted: !live.has(number) };
  });
}

/** Like `Promise.all` over `map`, with a limited number of calls at a time. Starts no more after a failure. */
export async function inParallel<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    try {
      for (let at = next++; at < items.length; at = next++) results[at] = await read(items[at]!);
    } finally {
      next = items.length;
    }
  };
  await Promise.all(Array.from({ length: MAX_PARALLEL_REQUESTS }, work));
  return results;
}
