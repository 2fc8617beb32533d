/** Reads the schema files that a command line names. */
import { schemaTypeOf } from '../../../client/schemas/load-schema.ts';
import type { SchemaFile } from '../../../client/schemas/registry-types.ts';
import { avroNames } from '../../../common/schemas/mentions.ts';
import { invalidArgument } from './arguments.ts';
import { readTextFile } from './input-file.ts';
import { findImports } from './schema-imports.ts';

export async function readSchemaFile(option: string, path: string): Promise<SchemaFile> {
  const text = await readTextFile(option, path);
  if (text.trim() === '') throw invalidArgument(option, path, 'the file is empty');
  return { name: path, text };
}

/**
 * Returns the schema of the first path, and then what it refers to, each after what it needs. The other paths are
 * preferred to files that are found. In Protobuf, they may also have the messages that an Any holds.
 */
export async function readSchemaFiles(option: string, [path, ...paths]: readonly string[]): Promise<SchemaFile[]> {
  const main = await readSchemaFile(option, path!);
  const type = schemaTypeOf(main);
  const given: SchemaFile[] = [];
  for (const each of type === 'JSON' ? [] : paths) given.push(await readSchemaFile(option, each));
  const known = type === 'AVRO' ? given.flatMap(({ text }) => avroNames(text).defined) : [];
  const references = new Map<string, SchemaFile>();
  for (const file of [...given, main]) {
    for (const { name, text } of await findImports(file, { type, paths, known })) references.set(name, { name, text });
    if (file !== main && !references.has(file.name)) references.set(file.name, file);
  }
  return [main, ...references.values()];
}
