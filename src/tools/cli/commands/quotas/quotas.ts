/** `sluice quotas` */

import { type Command, Option } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { once } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

const NAMES_HELP = `
Quotas of users and client ids: producer_byte_rate and consumer_byte_rate (bytes per second on each broker), request_percentage (of
the time of a CPU core) and controller_mutation_rate (partitions created or deleted per second). Quota of IP addresses:
connection_creation_rate (connections per second).

The most specific quota applies: first those of the user, then those of the default user, then those without a user. Within each, the
order is the client id, the default client id, no client id. After ten silent seconds, a client may use their quota in one burst
(quota.window.num).`;

export function addQuotasCommand(program: Command): void {
  const quotas = program.command('quotas').description('limit the throughput and request rates of clients');
  const command = (usage: string, description: string): Command =>
    addClientOptions(quotas.command(usage).description(description))
      .option('--user <user>', 'a user', once('--user'))
      .option('--client-id <id>', 'clients with this id; of one user, if given with --user', once('--client-id'))
      .option('--ip <address>', 'an IP address', once('--ip'))
      .addOption(new Option('--default-user', 'all users without a quota of their own').default(false))
      .addOption(new Option('--default-client-id', 'all client ids without a quota of their own').default(false))
      .addOption(new Option('--default-ip', 'all IP addresses without a quota of their own').default(false));

  command('list', 'list quotas').action(lazy(async () => (await import('./list.ts')).listQuotas));
  addChangeOptions(command('set <quota=value...>', 'set quotas, such as producer_byte_rate=10MiB'))
    .addHelpText('after', NAMES_HELP)
    .action(lazy(async () => (await import('./change.ts')).setQuotas));
  addDestroyOptions(
    command('remove [quota...]', 'remove quotas of a user, client id or IP address (default: all of its quotas)'),
  )
    .addHelpText('after', NAMES_HELP)
    .action(lazy(async () => (await import('./change.ts')).removeQuotas));
}
