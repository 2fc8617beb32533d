/** `sluice profile`: names for clusters, as a replacement for --brokers and --command-config. */

import { type Command, Option } from 'commander';
import { SCRAM_MECHANISMS } from '../../../../common/security/sasl/scram-keys.ts';
import { jsonOption } from '../../connection/connection-options.ts';
import { profilesPath } from '../../connection/profiles.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

export function addProfileCommand(program: Command): void {
  const profile = program
    .command('profile')
    .description('save the addresses of clusters, and how to log in, under names')
    .addHelpText('after', () => `\nProfiles are stored in ${profilesPath()}.`);
  const command = (usage: string, description: string): Command =>
    profile.command(usage).description(description).addOption(jsonOption());

  addDestroyOptions(command('create <name>', 'create or replace a profile; the first one becomes the current profile'))
    .option('-b, --brokers <list>', 'addresses of one or more brokers: HOST:PORT,...')
    .option('--use', 'make it the current profile', false)
    .option(
      '--command-config <file>',
      'take TLS and SASL settings, and the brokers unless --brokers is given, from this properties file',
    )
    .option('--ca <file>', 'connect with TLS, and trust the certificates in this file')
    .option('--certificate <file>', 'connect with TLS, with the certificate and key in this file')
    .option('--user <name>', 'log in as this user')
    .option('--password-file <file>', 'file with the password of the user; - reads standard input')
    .addOption(
      new Option('--mechanism <mechanism>', 'how the user logs in')
        .choices(['PLAIN', ...SCRAM_MECHANISMS])
        .default('SCRAM-SHA-256'),
    )
    .option('--plaintext', 'log in without TLS', false)
    .action(lazy(async () => (await import('./create.ts')).createProfile));
  addChangeOptions(
    command(
      'use [profile]',
      'set the current profile, which commands use without --brokers or --profile; without a name, unset it',
    ),
  ).action(lazy(async () => (await import('./use.ts')).useProfile));
  command('list', 'list profiles').action(lazy(async () => (await import('./list.ts')).listProfiles));
  addDestroyOptions(command('delete <profiles...>', 'delete profiles')).action(
    lazy(async () => (await import('./delete.ts')).deleteProfiles),
  );
}
