/** Reads the schema files that a command line names. */
import { dirname, join } from 'node:path';
import { knownLength } from '../../base/bytes/byte-source.ts';
import { schemaTypeOf } from '../../client/schemas/load-schema.ts';
import type { SchemaFile } from '../../client/schemas/registry-types.ts';
import { DEFAULT_SCHEMA_LIMITS } from '../../schemas/limits.ts';
import { invalidArgument } from './arguments.ts';
import { readTextFile } from './input-file.ts';

export async function readSchemaFile(option: string, path: string): Promise<SchemaFile> {
  const text = await readTextFile(option, path);
  if (text.trim() === '') throw invalidArgument(option, path, 'the file is empty');
  return { name: path, text };
}

const MENTIONS = {
  AVRO: undefined,
  PROTOBUF: /\bimport\s+(?:public\s+|weak\s+)?["']([^"'\n]+)["']\s*;/g,
  JSON: /"\$ref"\s*:\s*"([^"#]+)[^"]*"/g,
};

/**
 * Returns the schema of the first path, and then what it refers to, each after what it needs. Imports and `$ref`s are
 * found among the other paths, beside the file that has them, or from the working directory. Avro needs them as paths.
 */
export async function readSchemaFiles(option: string, [path, ...others]: readonly string[]): Promise<SchemaFile[]> {
  const main = await readSchemaFile(option, path!);
  const pattern = MENTIONS[schemaTypeOf(main)];
  const references: SchemaFile[] = [];
  if (pattern === undefined) {
    for (const other of others) references.push(await readSchemaFile(option, other));
    return [main, ...references];
  }
  const seen = new Set<string>();
  const visit = async (file: SchemaFile): Promise<void> => {
    for (const [, name = ''] of file.text.matchAll(pattern)) {
      if (seen.has(name) || seen.add(name).size > DEFAULT_SCHEMA_LIMITS.maxReferences) continue;
      const given = others.find(
        (other) => `/${other}`.endsWith(`/${name}`) || name.endsWith(`/${other.split('/').at(-1)}`),
      );
      const found = given ?? [dirname(file.name), dirname(main.name), '.'].map((from) => join(from, name)).find(isFile);
      // The format knows some names itself, and reports the others.
      if (found === undefined) continue;
      const reference = await readSchemaFile(option, found);
      await visit(reference);
      references.push({ name, text: reference.text });
    }
  };
  await visit(main);
  return [main, ...references];
}

/** A name in a schema must not make the command read a device or wait for a pipe. */
function isFile(path: string): boolean {
  try {
    return knownLength(path) !== undefined;
  } catch {
    return false;
  }
}
