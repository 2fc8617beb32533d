/** `sluice users` */
import type { Command } from 'commander';
import { addClientOptions, type ClientOptions } from '../../connection/connection-options.ts';
import type { CreateUserOptions } from './create.ts';
import type { DeleteUserOptions } from './delete.ts';

export function addUsersCommand(program: Command): void {
  const users = program.command('users').description('manage users that log in with a password (SCRAM)');
  const command = (usage: string, description: string): Command =>
    addClientOptions(users.command(usage).description(description));

  command('list', 'list users').action(async (options: ClientOptions) => {
    const { listUsers } = await import('./list.ts');
    await listUsers(options);
  });

  command('create <name>', 'create a user with a new random password, or change its password')
    .option('--password-file <file>', 'use the password in this file; - reads standard input')
    .option('--mechanism <mechanism>', 'SCRAM-SHA-256 or SCRAM-SHA-512', 'SCRAM-SHA-256')
    .action(async (name: string, options: CreateUserOptions) => {
      const { createUser } = await import('./create.ts');
      await createUser(name, options);
    });

  command('delete <name>', 'delete a user with all its passwords')
    .option('--mechanism <mechanism>', 'delete only the password for SCRAM-SHA-256 or SCRAM-SHA-512')
    .action(async (name: string, options: DeleteUserOptions) => {
      const { deleteUser } = await import('./delete.ts');
      await deleteUser(name, options);
    });
}
