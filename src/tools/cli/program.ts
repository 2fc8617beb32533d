/** Declares all commands and their options. The code that runs a command is only loaded when it runs, which keeps --help fast. */

import { Command, Help } from 'commander';
import { hideUrlCredentials } from '../../common/base/text/url-credentials.ts';
import { addAclsCommand } from './commands/acls/acls.ts';
import { addBackupCommand } from './commands/backup/backup.ts';
import { addCertificatesCommand } from './commands/certificates/certificates.ts';
import { addClusterCommand } from './commands/cluster/cluster.ts';
import { addCompletionCommand } from './commands/completion/completion.ts';
import { addConfigCommand } from './commands/config/config.ts';
import { addConsoleCommand } from './commands/console/console.ts';
import { addConsumeCommand } from './commands/consume/consume.ts';
import { addDemoCommand } from './commands/demo/demo.ts';
import { addDoctorCommand } from './commands/doctor/doctor.ts';
import { addGroupsCommand } from './commands/groups/groups.ts';
import { addLogCommand } from './commands/log/log.ts';
import { addMirrorsCommand } from './commands/mirrors/mirrors.ts';
import { addPerfCommand } from './commands/perf/perf.ts';
import { addProduceCommand } from './commands/produce/produce.ts';
import { addProfileCommand } from './commands/profile/profile.ts';
import { addQueuesCommand } from './commands/queues/queues.ts';
import { addQuotasCommand } from './commands/quotas/quotas.ts';
import { addSchemasCommand } from './commands/schemas/schemas.ts';
import { addStartCommand } from './commands/start/start.ts';
import { addStopCommand } from './commands/stop/stop.ts';
import { addTestClusterCommand } from './commands/test-cluster/test-cluster.ts';
import { addTierCommand } from './commands/tier/tier.ts';
import { addTokensCommand } from './commands/tokens/tokens.ts';
import { addTopicsCommand } from './commands/topics/topics.ts';
import { addTransactionsCommand } from './commands/transactions/transactions.ts';
import { addUsersCommand } from './commands/users/users.ts';
import { addWaitCommand } from './commands/wait/wait.ts';

const GROUPS: readonly (readonly [string, readonly ((program: Command) => void)[]])[] = [
  ['Records:', [addProduceCommand, addConsumeCommand]],
  [
    'Cluster:',
    [
      addTopicsCommand,
      addGroupsCommand,
      addQueuesCommand,
      addSchemasCommand,
      addTransactionsCommand,
      addClusterCommand,
      addConfigCommand,
      addTierCommand,
      addBackupCommand,
      addMirrorsCommand,
    ],
  ],
  ['Security:', [addUsersCommand, addTokensCommand, addAclsCommand, addQuotasCommand, addCertificatesCommand]],
  ['Broker:', [addStartCommand, addWaitCommand, addStopCommand, addDemoCommand, addTestClusterCommand, addLogCommand]],
  ['Tools:', [addConsoleCommand, addDoctorCommand, addPerfCommand, addProfileCommand, addCompletionCommand]],
];

const FOOTER = `
Broker addresses come from the first of these that is set: --brokers, bootstrap.servers in --command-config, --profile,
SLUICE_BROKERS, SLUICE_PROFILE, the current profile. The default is localhost:9092.

Exit codes: 0 success, 1 failure, 2 invalid command line, 3 no broker responds.`;

/** The returned program throws CommanderError for an invalid command line, and also after --help and --version. */
export function createProgram(version: string): Command {
  const help = new Help();
  const program = new Command('sluice')
    .exitOverride()
    .configureHelp({
      // Commander would add "(default: false)" and "(default: [])" to most options.
      optionDescription: (option) =>
        option.defaultValue === false || isEmptyList(option.defaultValue)
          ? option.description
          : help.optionDescription(option),
    })
    .description('Kafka-compatible streaming platform: broker, clients and tools.')
    .version(version)
    .helpCommand('help [command]', 'show help for a command')
    .configureOutput({
      writeOut: (text) => process.stdout.write(text),
      writeErr: (text) => process.stderr.write(text),
      outputError: (text, write) => write(hideUrlCredentials(hideUnexpectedValues(text))),
    })
    .addHelpText('after', FOOTER);
  for (const [title, commands] of GROUPS) {
    program.commandsGroup(title);
    for (const add of commands) add(program);
  }
  program
    .command('version')
    .description('print the version')
    .action(() => void process.stdout.write(`${version}\n`));
  for (const command of commandsOf(program)) {
    const alias = aliasOf(command);
    if (alias !== undefined) command.alias(alias);
    const path = pathOf(command);
    command.showHelpAfterError(`try: ${path} --help`);
  }
  return program;
}

/** Commander quotes excess arguments and the value of an unknown option, which are often passwords. */
function hideUnexpectedValues(text: string): string {
  return text
    .replace(/^(error: too many arguments.*? but got \d+):.*$/s, '$1.\n')
    .replace(/^(error: unknown option '(?:--[^=]*(?==)|-[^-])).*'/s, "$1'");
}

const VERB_ALIASES: Readonly<Record<string, string>> = { list: 'ls', delete: 'rm' };

const COUNTABLE_NOUNS = ['backup', 'config', 'profile'];

/** Nouns are accepted in both singular and plural form. */
function aliasOf(command: Command): string | undefined {
  const name = command.name();
  if (command.commands.length === 0) return VERB_ALIASES[name];
  if (command.parent === null) return undefined;
  return name.endsWith('s') ? name.slice(0, -1) : COUNTABLE_NOUNS.includes(name) ? `${name}s` : undefined;
}

function isEmptyList(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0;
}

/** Returns a command and all of its subcommands. */
export function commandsOf(command: Command): Command[] {
  return [command, ...command.commands.flatMap(commandsOf)];
}

/** `sluice topics create` */
export function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
