/** `sluice schemas` */
import { type Command, Option } from 'commander';
import { addClientOptions, registryOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import type { DeleteOptions } from './delete.ts';
import type { DiffOptions } from './diff.ts';
import type { GetOptions, TypesOptions } from './get.ts';
import type { ImportOptions } from './import.ts';
import type { ListOptions, VersionsOptions } from './list.ts';
import type { CheckOptions, ProposalOptions } from './register.ts';
import type { ConfigOptions, ModeOptions } from './settings.ts';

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
      .option('--normalize', 'ignore differences in spelling, such as the order of properties', false);

  command('list', 'list subjects with their latest version')
    .option('--prefix <text>', 'only subjects that begin with this text')
    .option('--context <name>', 'only the subjects of this context; . is the default one')
    .option('--deleted', 'also subjects that are deleted softly', false)
    .action(async (options: ListOptions) => (await import('./list.ts')).listSubjects(options));

  command('versions <subject>', 'list the versions of a subject')
    .option('--deleted', 'also versions that are deleted softly', false)
    .action(async (subject: string, options: VersionsOptions) =>
      (await import('./list.ts')).listVersions(subject, options),
    );

  command('get [subject] [version]', 'print a schema, by default the latest version')
    .option('--id <id>', 'the schema with this id or GUID')
    .action(async (subject: string | undefined, version: string | undefined, options: GetOptions) =>
      (await import('./get.ts')).getSchema(subject, version, options),
    );

  withFile('register <subject> <file>', 'add the schema in a file as a new version, unless the subject has it').action(
    async (subject: string, file: string, options: ProposalOptions) =>
      (await import('./register.ts')).registerSchema(subject, file, options),
  );

  withFile('check <subject> <file>', 'explain why a schema could not be registered, and then exit with 1')
    .option('--against <version>', 'compare with this version (default: as the compatibility level says)')
    .action(async (subject: string, file: string, options: CheckOptions) =>
      (await import('./register.ts')).checkSchema(subject, file, options),
    );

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
    .action(async (subject: string | undefined, version: string | undefined, options: TypesOptions) =>
      (await import('./get.ts')).printTypes(subject, version, options),
    );

  command('delete <subject> [version]', 'delete a subject or a version softly: its records stay readable')
    .option('--permanent', 'delete for good: records with this schema cannot be decoded any more', false)
    .option('-y, --yes', 'do not ask for confirmation', false)
    .action(async (subject: string, version: string | undefined, options: DeleteOptions) =>
      (await import('./delete.ts')).deleteSchemas(subject, version, options),
    );

  command('config [subject]', 'show or change the compatibility level of a subject, or the default one')
    .addOption(choice('--compatibility <level>', 'set the level', LEVELS))
    .addOption(new Option('--normalize <boolean>', 'set whether schemas are normalized').choices(['true', 'false']))
    .addOption(new Option('--reset', 'return to the default').default(false).conflicts(['compatibility', 'normalize']))
    .action(async (subject: string | undefined, options: ConfigOptions) =>
      (await import('./settings.ts')).configure(subject, options),
    );

  command('mode [subject]', 'show or change the mode of a subject, or of the registry')
    .addOption(choice('--set <mode>', 'set the mode', ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT']))
    .option('--force', 'allow IMPORT although there are schemas', false)
    .addOption(new Option('--reset', 'return to the default').default(false).conflicts('set'))
    .action(async (subject: string | undefined, options: ModeOptions) =>
      (await import('./settings.ts')).changeMode(subject, options),
    );

  command('import', 'copy all schemas of another registry with their ids and versions; can be repeated')
    .requiredOption('--from <url>', 'the registry to read; its variables begin with SLUICE_SOURCE_REGISTRY_')
    .option('--dry-run', 'only look for conflicts, and count what is missing', false)
    .action(async (options: ImportOptions) => (await import('./import.ts')).importSchemas(options));
}

/** Accepts lower case too. */
function choice(flags: string, description: string, choices: readonly string[]): Option {
  const option = new Option(flags, description).choices(choices);
  const parse = option.parseArg!;
  return option.argParser((text, previous: string) => parse(text.toUpperCase(), previous));
}
