/** `sluice users` */

import type { Command } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions } from '../safety-options.ts';

export function addUsersCommand(program: Command): void {
  const users = program.command('users').description('manage SCRAM users and passwords');
  const command = clientCommands(users);

  addRegexOption(command('list [users...]', 'list users')).action(
    lazy(async () => (await import('./list.ts')).listUsers),
  );

  addDestroyOptions(
    command('create <user>', "create a user with a random password, or reset an existing user's password"),
  )
    .option('--password-file <file>', 'use the password in this file; - reads standard input')
    .option('--mechanism <mechanism>', 'SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512', 'SCRAM-SHA-256')
    .action(lazy(async () => (await import('./create.ts')).createUser));

  addDestroyOptions(
    command('delete <user>', 'delete a user and all of their SCRAM credentials, and close their connections'),
  )
    .option('--mechanism <mechanism>', 'delete only the credentials for this mechanism: SCRAM-SHA-256 or SCRAM-SHA-512')
    .option('--delete-acls', "also delete the user's ACLs, unless the user keeps other credentials", false)
    .action(lazy(async () => (await import('./delete.ts')).deleteUser));
}
