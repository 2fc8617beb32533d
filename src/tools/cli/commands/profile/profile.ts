/** `sluice profile`: named connection settings that replace --brokers and --command-config. */

import { type Command, Option } from 'commander';
import { SCRAM_MECHANISMS } from '../../../../common/security/sasl/scram-keys.ts';
import { bootstrapServerOption, jsonOption } from '../../connection/connection-options.ts';
import { profilesPath } from '../../connection/profiles.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

export function addProfileCommand(program: Command): void {
  const profile = program
    .command('profile')
    .description('manage named connection profiles (broker addresses and credentials)')
    .addHelpText('after', () => `\nProfiles are stored in ${profilesPath()}.`);
  const command = (usage: string, description: string): Command =>
    profile.command(usage).description(description).addOption(jsonOption());

  addDestroyOptions(
    command(
      'create <name>',
      'create or replace a profile; it becomes the current profile if there is none, or with --use',
    ),
  )
    .option('-b, --brokers <list>', 'bootstrap broker addresses, as HOST:PORT,...')
    .addOption(bootstrapServerOption())
    .option('--use', 'make this the current profile', false)
    .option(
      '--command-config <file>',
      'read TLS, SASL and broker settings from this client properties file; --brokers overrides its broker list',
    )
    .option('--ca <file>', 'connect over TLS and trust the CA certificates in this file')
    .option('--certificate <file>', 'use the client certificate and private key in this file for mutual TLS (mTLS)')
    .option('--user <name>', 'authenticate as this user')
    .option('--password-file <file>', "file containing the user's password; - reads standard input")
    .addOption(
      new Option('--mechanism <mechanism>', 'SASL mechanism for authentication')
        .choices(['PLAIN', ...SCRAM_MECHANISMS])
        .default('SCRAM-SHA-256'),
    )
    .option('--plaintext', 'authenticate without TLS encryption', false)
    .action(lazy(async () => (await import('./create.ts')).createProfile));
  addChangeOptions(
    command(
      'use [profile]',
      'set the profile to use when neither --brokers nor --profile is specified; omit the name to clear it',
    ),
  ).action(lazy(async () => (await import('./use.ts')).useProfile));
  command('list', 'list profiles').action(lazy(async () => (await import('./list.ts')).listProfiles));
  addDestroyOptions(command('delete <profiles...>', 'delete profiles')).action(
    lazy(async () => (await import('./delete.ts')).deleteProfiles),
  );
}
