/** `sluice schemas register` and `check` */

import { inContextOf, schemaTypeOf } from '../../../../client/schemas/load-schema.ts';
import type { RegistryClient } from '../../../../client/schemas/registry-client.ts';
import type { SchemaReference, SchemaTypeName } from '../../../../client/schemas/registry-types.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { visibleLines } from '../../../../common/base/text/visible-text.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { planRegistration, whyNoRegistration } from '../../../inspect/plans/schemas.ts';
import type { RegistryFlags } from '../../connection/connection-options.ts';
import { withRegistry } from '../../connection/open-registry.ts';
import { ExitCode } from '../../exit-codes.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { invalidArgument } from '../../input/arguments.ts';
import { readSchemaFile } from '../../input/schema-files.ts';
import { printJson, printLine, printMessage, printRows } from '../../output/output.ts';
import { Proposal } from './proposal.ts';
import { parseVersion, VERSION_COLUMNS, versionRow } from './versions.ts';

export interface ProposalOptions extends RegistryFlags {
  readonly type?: SchemaTypeName;
  readonly reference: readonly string[];
  readonly importPath: readonly string[];
  readonly normalize: boolean;
}

interface CheckOptions extends ProposalOptions {
  readonly against?: string;
}

export function registerSchema(subject: string, path: string, options: ProposalOptions & SafetyOptions): Promise<void> {
  return withProposal(subject, path, options, async (proposal, registry) => {
    const { main, newImports } = proposal;
    const warnings: string[] = [];
    // Check everything first, so that a rejected schema does not leave its imports registered.
    for (const file of newImports.length === 0 && !options.dryRun ? [] : [...newImports, main]) {
      const { isCompatible, messages, warnings: found = [] } = await proposal.check(file);
      warnings.push(...found);
      if (isCompatible) continue;
      const lines = [`${file.path} is not compatible with ${file.subject}, so nothing was registered`, ...messages];
      throw new SluiceError('SCHEMA_INCOMPATIBLE', lines.join('\n  '));
    }
    const targets = [...newImports, main].map((file) => ({ file: file.path, subject: file.subject }));
    const makePlan = async () => {
      const refusal = await whyNoRegistration(registry, subject);
      // A read-only registry still returns the ID of a schema that is already registered.
      const isKnown = refusal !== undefined && (await proposal.isRegistered(main));
      return { ...planRegistration(targets), warnings, refusal: isKnown ? undefined : refusal };
    };
    if (!(await approve(options, makePlan))) return;
    for (const file of [...newImports, main]) {
      const registered = await proposal.register(file);
      printWarnings(registered.warnings);
      if (file === main) printRows([versionRow(registered)], { json: options.json, columns: VERSION_COLUMNS });
      else printMessage(visibleLines(`registered ${file.path} as version ${registered.version} of ${file.subject}`));
    }
  });
}

export async function checkSchema(subject: string, path: string, options: CheckOptions): Promise<void> {
  const version = options.against === undefined ? undefined : parseVersion(options.against, '--against');
  const result = await withProposal(subject, path, options, async (proposal) => {
    const rejected: string[] = [];
    for (const file of proposal.newImports) {
      const { isCompatible, messages, warnings } = await proposal.check(file);
      printWarnings(warnings);
      if (!isCompatible) rejected.push(`${file.path} is not compatible with ${file.subject}`, ...messages);
    }
    const { isCompatible, isFirstVersion, messages, warnings } = await proposal.check(proposal.main, version);
    printWarnings(warnings);
    const compatible = isCompatible && rejected.length === 0;
    return { compatible, firstVersion: isFirstVersion, messages: [...messages, ...rejected] };
  });
  if (!result.compatible) process.exitCode = ExitCode.FAILED;
  if (options.json) return printJson({ subject, ...result });
  const verdict = result.firstVersion
    ? `${result.compatible ? 'would' : 'cannot'} be the first version of`
    : `is ${result.compatible ? '' : 'not '}compatible with`;
  printLine(visibleLines([`${path} ${verdict} ${subject}`, ...result.messages].join('\n  ')));
}

function printWarnings(warnings: readonly string[] = []): void {
  for (const line of warnings) printMessage(visibleLines(`warning: ${line}`));
}

/** Reads the file before connecting to the registry. */
async function withProposal<T>(
  subject: string,
  path: string,
  options: ProposalOptions,
  run: (proposal: Proposal, registry: RegistryClient) => Promise<T>,
): Promise<T> {
  const file = await readSchemaFile('file', path);
  const { type = schemaTypeOf(file), importPath: folders, normalize } = options;
  const wrong = folders.find((folder) => !disk.exists(folder));
  if (wrong !== undefined) throw invalidArgument('--import-path', wrong, 'there is no such directory');
  const given = options.reference.map(parseReference);
  return withRegistry(options, async (registry) => {
    const references: SchemaReference[] = [];
    for (const each of given) {
      const version = each.version || (await registry.version(inContextOf(subject, each).subject, 'latest')).version;
      references.push({ ...each, version });
    }
    return run(await Proposal.read(registry, file, { subject, type, references, folders, normalize }), registry);
  });
}

/** Version 0 means the latest version. */
function parseReference(text: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+?)(?::(\d+|latest))?$/s.exec(text) ?? [];
  if (name === undefined || subject === undefined)
    throw invalidArgument('--reference', text, 'use the format NAME=SUBJECT[:VERSION]');
  const number = parseVersion(version, '--reference');
  return { name, subject, version: number === 'latest' ? 0 : number };
}
