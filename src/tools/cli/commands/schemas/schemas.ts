/** `sluice schemas` */

import { type Command, Option } from 'commander';
import { addClientOptions, registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';
import type { DiffOptions } from './diff.ts';

const HELP = `
Commands use the registry from --registry, then SLUICE_REGISTRY, then schema.registry.url in the client properties file,
and otherwise the cluster's built-in registry, which accepts your broker credentials. If you specify a registry URL, include
USER:PASSWORD@ in it, or set SLUICE_REGISTRY_USERNAME and _PASSWORD, or _TOKEN. For TLS, set SLUICE_REGISTRY_CA, _CERT and
_KEY to PEM file paths. The file's registry also uses the file's basic.auth.user.info,
basic.auth.credentials.source=SASL_INHERIT or bearer.auth.token, and its schema.registry.ssl.* settings.
To refer to a subject in a context, use :.CONTEXT:SUBJECT.`;

const LEVELS = ['BACKWARD', 'FORWARD', 'FULL'].flatMap((level) => [level, `${level}_TRANSITIVE`]).concat('NONE');

export function addSchemasCommand(program: Command): void {
  const schemas = program.command('schemas').description('manage the schemas in a registry').addHelpText('after', HELP);
  const command = (usage: string, description: string): Command =>
    addClientOptions(schemas.command(usage).description(description)).addOption(registryOption());
  const withFile = (usage: string, description: string): Command =>
    command(usage, description)
      .addOption(
        choice('--type <type>', 'schema format (default: detected from the file)', ['AVRO', 'PROTOBUF', 'JSON']),
      )
      .option(
        '--reference <name=subject[:version]>',
        'add a reference to a registered schema (repeatable)',
        collect,
        [],
      )
      .option(
        '--import-path <folder>',
        'additional directory to search for imported schema files (repeatable)',
        collect,
        [],
      )
      .option('--normalize', 'normalize the schema to ignore syntactic differences, such as property order', false);

  addRegexOption(command('list [subjects...]', 'list subjects with their latest version'))
    .option('--prefix <text>', 'list only subjects with this prefix')
    .option('--context <name>', 'list only subjects in this context; use . for the default context')
    .option('--deleted', 'include soft-deleted subjects', false)
    .action(lazy(async () => (await import('./list.ts')).listSubjects));

  command('versions <subject>', 'list the versions of a subject')
    .option('--deleted', 'include soft-deleted versions', false)
    .action(lazy(async () => (await import('./list.ts')).listVersions));

  command('get [subject] [version]', 'print a schema, by default the latest version')
    .option('--id <id>', 'look up the schema by ID or GUID')
    .action(lazy(async () => (await import('./get.ts')).getSchema));

  addChangeOptions(
    withFile(
      'register <subject> <file>',
      'register a schema file and its imports, skipping any that are already registered',
    ),
  ).action(lazy(async () => (await import('./register.ts')).registerSchema));

  withFile(
    'check <subject> <file>',
    'check whether a schema can be registered; if not, print the reason and exit with code 1',
  )
    .option(
      '--against <version>',
      'check compatibility against this version (default: determined by the compatibility level)',
    )
    .action(lazy(async () => (await import('./register.ts')).checkSchema));

  command('diff <subject> [from] [to]', 'show what has changed between two versions, by default the last two')
    .option('--schema-file <file>', 'compare a version, by default the latest, with this file')
    .action(async (subject: string, from: string | undefined, to: string | undefined, options: DiffOptions) =>
      (await import('./diff.ts')).diffVersions(subject, { from, to }, options),
    );

  command('types [subject] [version]', 'generate TypeScript types from a schema')
    .option('--name <name>', 'also export the top-level type under this name')
    .option(
      '--schema-file <file>',
      'read the schema from a file instead of a subject; repeat the option to add referenced files',
      collect,
      [],
    )
    .action(lazy(async () => (await import('./get.ts')).printTypes));

  addDestroyOptions(
    command('delete <subject> [version]', 'soft-delete a subject or version; existing records can still be decoded'),
  )
    .option('--permanent', 'delete permanently; records that use the schema can no longer be decoded', false)
    .action(lazy(async () => (await import('./delete.ts')).deleteSchemas));

  addChangeOptions(
    command('config [subject]', "show or change a subject's compatibility level or the registry default"),
  )
    .addOption(choice('--compatibility <level>', 'set the compatibility level', LEVELS))
    .addOption(new Option('--normalize <boolean>', 'set whether schemas are normalized').choices(['true', 'false']))
    .addOption(
      new Option('--reset', 'revert to the default setting').default(false).conflicts(['compatibility', 'normalize']),
    )
    .action(lazy(async () => (await import('./settings.ts')).configure));

  addChangeOptions(command('mode [subject]', 'show or change the mode of a subject, or of the registry'))
    .addOption(
      choice('--set <mode>', 'set the subject or registry mode', [
        'READWRITE',
        'READONLY',
        'READONLY_OVERRIDE',
        'IMPORT',
      ]),
    )
    .option('--force', 'allow IMPORT mode even if schemas already exist', false)
    .addOption(new Option('--reset', 'revert to the default setting').default(false).conflicts('set'))
    .action(lazy(async () => (await import('./settings.ts')).changeMode));

  addChangeOptions(
    command('import', 'import all schemas from another registry, preserving IDs and versions; safe to rerun'),
    'check for conflicts and count the missing schemas without importing them',
  )
    .requiredOption(
      '--from <url>',
      'source registry URL; its credentials can be set in SLUICE_SOURCE_REGISTRY_* environment variables',
    )
    .action(lazy(async () => (await import('./import.ts')).importSchemas));
}

/** Creates an option whose choices are case-insensitive. */
function choice(flags: string, description: string, choices: readonly string[]): Option {
  const option = new Option(flags, description).choices(choices);
  const parse = option.parseArg!;
  return option.argParser((text, previous: string) => parse(text.toUpperCase(), previous));
}
