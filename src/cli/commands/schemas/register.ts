/** `sluice schemas register` and `check` */
import { SluiceError } from '../../../base/errors.ts';
import { visibleLines } from '../../../base/text/visible-text.ts';
import { inContextOf, loadSchema, schemaTypeOf } from '../../../client/schemas/load-schema.ts';
import type { RegistryClient } from '../../../client/schemas/registry-client.ts';
import { unlessNotFound } from '../../../client/schemas/registry-errors.ts';
import type { SchemaReference, SchemaText, SchemaTypeName } from '../../../client/schemas/registry-types.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { withRegistry } from '../../connection/open-registry.ts';
import { ExitCode } from '../../exit-codes.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { readSchemaFile } from '../../input/schema-files.ts';
import { printJson, printLine, printRows } from '../../output/output.ts';
import { parseVersion, VERSION_COLUMNS, versionRow } from './versions.ts';

export interface ProposalOptions extends RegistryFlags {
  readonly type?: SchemaTypeName;
  readonly reference: readonly string[];
  readonly normalize: boolean;
}

interface CheckOptions extends ProposalOptions {
  readonly against?: string;
}

export async function registerSchema(subject: string, path: string, options: ProposalOptions): Promise<void> {
  const { normalize, json } = options;
  const registered = await withProposal(subject, path, options, async (registry, schema) => {
    const { version, ...ids } = await registry.register(subject, schema, { normalize });
    return version === undefined
      ? registry.find(subject, schema, { normalize })
      : { ...schema, ...ids, subject, version };
  });
  printRows([versionRow(registered)], { json, columns: VERSION_COLUMNS });
}

export async function checkSchema(subject: string, path: string, options: CheckOptions): Promise<void> {
  const { normalize, against } = options;
  const version = against === undefined ? undefined : parseVersion(against, '--against');
  const result = await withProposal(subject, path, options, async (registry, schema) => {
    if (version === undefined && (await registry.versions(subject).catch(unlessNotFound)) === undefined) {
      // Registries differ in what they answer for a subject that does not exist.
      await loadSchema(registry, {
        ...schema,
        references: schema.references.map((each) => inContextOf(subject, each)),
      });
      return { compatible: true, firstVersion: true, messages: [] };
    }
    const { isCompatible, messages } = await registry.check(subject, schema, { version, normalize });
    return { compatible: isCompatible, firstVersion: false, messages };
  });
  if (!result.compatible) process.exitCode = ExitCode.FAILED;
  if (options.json) return printJson({ subject, ...result });
  const verdict = result.firstVersion
    ? 'would be the first version of'
    : `is ${result.compatible ? '' : 'not '}compatible with`;
  printLine(visibleLines([`${path} ${verdict} ${subject}`, ...result.messages].join('\n  ')));
}

/** Reads the file before it connects, and adds its name to what is wrong with it. */
async function withProposal<T>(
  subject: string,
  path: string,
  options: ProposalOptions,
  run: (registry: RegistryClient, schema: SchemaText) => Promise<T>,
): Promise<T> {
  const file = await readSchemaFile('file', path);
  const given = options.reference.map(parseReference);
  return withRegistry(options, async (registry) => {
    const references: SchemaReference[] = [];
    for (const each of given) {
      const version = each.version || (await registry.version(inContextOf(subject, each).subject, 'latest')).version;
      references.push({ ...each, version });
    }
    try {
      return await run(registry, { schemaType: options.type ?? schemaTypeOf(file), schema: file.text, references });
    } catch (cause) {
      if (!(cause instanceof SluiceError && cause.code === 'INVALID_SCHEMA')) throw cause;
      const remedy =
        cause.remedy ?? 'Correct the file. --type sets its format, and --reference names what it refers to.';
      throw new SluiceError(cause.code, `${path}: ${cause.message}`, { cause, remedy });
    }
  });
}

/** The version 0 stands for the latest. */
function parseReference(text: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+?)(?::(\d+|latest))?$/s.exec(text) ?? [];
  if (name === undefined || subject === undefined)
    throw invalidArgument('--reference', text, 'give it as NAME=SUBJECT[:VERSION]');
  const number = parseVersion(version, '--reference');
  return { name, subject, version: number === 'latest' ? 0 : number };
}
