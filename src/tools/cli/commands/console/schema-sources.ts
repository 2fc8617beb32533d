/** The `sluice console` options that configure schema sources. */
import { basename } from 'node:path';
import { loadSchemaFiles } from '../../../../client/schemas/load-schema.ts';
import { registryAddresses } from '../../../../client/schemas/registry-options.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { SchemaSources } from '../../../console/api/schemas/user-schemas.ts';
import type { TopicFiles } from '../../../console/api/schemas/worker-messages.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { builtInRegistryAt, namedRegistry } from '../../connection/open-registry.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { readSchemaFiles } from '../../input/schema-files.ts';
import { printWarning } from '../../output/output.ts';

export interface SchemaSourceOptions extends RegistryFlags {
  readonly registryLogin: boolean;
  readonly schemaFile: readonly string[];
  readonly keySchemaFile: readonly string[];
}

/** Reads and validates the files up front, so that errors surface at startup instead of at the first record. */
export async function readSchemaSources(options: SchemaSourceOptions): Promise<SchemaSources> {
  const registry = await externalRegistry(options);
  const addresses = registry === undefined ? [] : registryAddresses(registry);
  if (options.registryLogin && (addresses.length !== 1 || addresses[0]!.auth !== undefined)) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      '--registry-login needs --registry with one URL, and no other credentials',
      {
        remedy: "The cluster's own registry receives each user's credentials without these options.",
      },
    );
  }
  const files = new Map<string, TopicFiles>();
  for (const [part, option, values] of [
    ['key', '--key-schema-file', options.keySchemaFile],
    ['value', '--schema-file', options.schemaFile],
  ] as const) {
    for (const [topic, { paths, message }] of pathsByTopic(option, values)) {
      const [main, ...references] = await readSchemaFiles(option, paths);
      loadSchemaFiles([main!, ...references]).codec(message);
      // The console displays the name, which should not reveal this machine's directories.
      const schema = { files: [{ ...main!, name: basename(main!.name) }, ...references], message };
      files.set(topic, { ...files.get(topic), [part]: schema });
    }
  }
  return { registry, sharesLogin: options.registryLogin, files };
}

/** A file may name the built-in registry, which has to keep checking each user's own permissions. */
async function externalRegistry(options: SchemaSourceOptions): Promise<SchemaSources['registry']> {
  // Most of the console needs no registry.
  const named = await namedRegistry(options, !options.registryLogin, ({ message }) =>
    printWarning(`ignoring ${message}`),
  );
  if (!named?.isFromFile || options.registryLogin) return named?.registry;
  await using cluster = await openCluster(options, 'sluice-console');
  return (await builtInRegistryAt(named.registry.url, cluster, options)) === undefined ? named.registry : undefined;
}

function pathsByTopic(option: string, values: readonly string[]) {
  const topics = new Map<string, { readonly paths: string[]; readonly message: string | undefined }>();
  for (const value of values) {
    const [, topic, path, message] = /^([\w.-]+)=(.+?)(?:#([\w.]+))?$/s.exec(value) ?? [];
    if (topic === undefined || path === undefined) {
      throw invalidArgument(option, value, 'specify the topic and the file, as in orders=order.avsc');
    }
    if (!topics.has(topic)) topics.set(topic, { paths: [], message });
    topics.get(topic)!.paths.push(path);
  }
  return topics;
}
