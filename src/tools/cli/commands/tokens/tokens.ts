/** `sluice tokens` */

import type { Command } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

export function addTokensCommand(program: Command): void {
  const tokens = program
    .command('tokens')
    .description('manage delegation tokens, with which programs log in for a user');
  const command = clientCommands(tokens);

  command('list', 'list tokens that you own, can renew or may describe')
    .option('--owner <name>', 'only tokens of this user (repeatable)', collect, [])
    .action(lazy(async () => (await import('./list.ts')).listTokens));

  addChangeOptions(command('create', 'create a token, and print its id and HMAC: the name and the password for SCRAM'))
    .option('--owner <name>', 'the user that the token stands for (default: you)')
    .option('--renewer <name>', 'a user who can renew the token, too (repeatable)', collect, [])
    .option('--lifetime <duration>', 'how long the token can be renewed, such as 7d (default: as the brokers allow)')
    .action(lazy(async () => (await import('./create.ts')).createToken));

  addChangeOptions(command('renew <id>', 'extend the expiry time of a token'))
    .option('--for <duration>', 'how long from now, such as 12h (default: as the brokers allow)')
    .action(lazy(async () => (await import('./expiry.ts')).renewToken));

  addDestroyOptions(command('expire <id>', 'delete a token, or let it expire earlier'))
    .option('--in <duration>', 'how long from now, such as 10m (default: at once)')
    .action(lazy(async () => (await import('./expiry.ts')).expireToken));
}
