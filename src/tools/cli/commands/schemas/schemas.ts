/** `sluice schemas` */

import { type Command, Option } from 'commander';
import { addClientOptions, registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';
import type { DiffOptions } from './diff.ts';

const HELP = `
The registry is that of --registry, or of SLUICE_REGISTRY, or else the cluster's own, at which you log in as at the brokers.
For a named one, put USER:PASSWORD@ into the URL, or set SLUICE_REGISTRY_USERNAME and _PASSWORD, or _TOKEN. The variables
SLUICE_REGISTRY_CA, _CERT and _KEY name PEM files. A subject in a context is written :.CONTEXT:SUBJECT.`;

const LEVELS = ['BACKWARD', 'FORWARD', 'FULL'].flatMap((level) => [level, `${level}_TRANSITIVE`]).concat('NONE');

export function addSchemasCommand(program: Command): void {
  const schemas = program.command('schemas').description('manage the schemas in a registry').addHelpText('after', HELP);
  const command = (usage: string, description: string): Command =>
    addClientOptions(schemas.command(usage).description(description)).addOption(registryOption());
  const withFile = (usage: string, description: string): Command =>
    command(usage, description)
      .addOption(choice('--type <type>', 'the format (default: by the file)', ['AVRO', 'PROTOBUF', 'JSON']))
      .option(
        '--reference <name=subject[:version]>',
        'a registered schema that this one refers to (repeatable)',
        collect,
        [],
      )
      .option('--import-path <folder>', 'look here too for the files that it refers to (repeatable)', collect, [])
      .option('--normalize', 'ignore differences in spelling, such as the order of properties', false);

  addRegexOption(command('list [subjects...]', 'list subjects with their latest version'))
    .option('--prefix <text>', 'only subjects that begin with this text')
    .option('--context <name>', 'only the subjects of this context; . is the default one')
    .option('--deleted', 'also subjects that are deleted softly', false)
    .action(lazy(async () => (await import('./list.ts')).listSubjects));

  command('versions <subject>', 'list the versions of a subject')
    .option('--deleted', 'also versions that are deleted softly', false)
    .action(lazy(async () => (await import('./list.ts')).listVersions));

  command('get [subject] [version]', 'print a schema, by default the latest version')
    .option('--id <id>', 'the schema with this id or GUID')
    .action(lazy(async () => (await import('./get.ts')).getSchema));

  addChangeOptions(
    withFile(
      'register <subject> <file>',
      'add a schema file and its imports as new versions, unless they are registered',
    ),
  ).action(lazy(async () => (await import('./register.ts')).registerSchema));

  withFile('check <subject> <file>', 'explain why a schema could not be registered, and then exit with 1')
    .option('--against <version>', 'compare with this version (default: as the compatibility level says)')
    .action(lazy(async () => (await import('./register.ts')).checkSchema));

  command('diff <subject> [from] [to]', 'show what has changed between two versions, by default the last two')
    .option('--schema-file <file>', 'compare a version, by default the latest, with this file')
    .action(async (subject: string, from: string | undefined, to: string | undefined, options: DiffOptions) =>
      (await import('./diff.ts')).diffVersions(subject, { from, to }, options),
    );

  command('types [subject] [version]', 'print the TypeScript types of a schema')
    .option('--name <name>', 'also export the top type by this name')
    .option(
      '--schema-file <file>',
      'a file instead of a subject; repeat it for files that the first refers to',
      collect,
      [],
    )
    .action(lazy(async () => (await import('./get.ts')).printTypes));

  addDestroyOptions(
    command('delete <subject> [version]', 'delete a subject or a version softly: its records stay readable'),
  )
    .option('--permanent', 'delete for good: records with this schema cannot be decoded any more', false)
    .action(lazy(async () => (await import('./delete.ts')).deleteSchemas));

  addChangeOptions(
    command('config [subject]', 'show or change the compatibility level of a subject, or the default one'),
  )
    .addOption(choice('--compatibility <level>', 'set the level', LEVELS))
    .addOption(new Option('--normalize <boolean>', 'set whether schemas are normalized').choices(['true', 'false']))
    .addOption(new Option('--reset', 'return to the default').default(false).conflicts(['compatibility', 'normalize']))
    .action(lazy(async () => (await import('./settings.ts')).configure));

  addChangeOptions(command('mode [subject]', 'show or change the mode of a subject, or of the registry'))
    .addOption(choice('--set <mode>', 'set the mode', ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT']))
    .option('--force', 'allow IMPORT although there are schemas', false)
    .addOption(new Option('--reset', 'return to the default').default(false).conflicts('set'))
    .action(lazy(async () => (await import('./settings.ts')).changeMode));

  addChangeOptions(
    command('import', 'copy all schemas of another registry with their ids and versions; can be repeated'),
    'only look for conflicts, and count what is missing',
  )
    .requiredOption('--from <url>', 'the registry to read; its variables begin with SLUICE_SOURCE_REGISTRY_')
    .action(lazy(async () => (await import('./import.ts')).importSchemas));
}

/** Accepts lower case too. */
function choice(flags: string, description: string, choices: readonly string[]): Option {
  const option = new Option(flags, description).choices(choices);
  const parse = option.parseArg!;
  return option.argParser((text, previous: string) => parse(text.toUpperCase(), previous));
}
