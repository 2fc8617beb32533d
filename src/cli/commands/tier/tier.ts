/** `sluice tier` */
import type { Command } from 'commander';
import { addClientOptions, type ClientOptions } from '../../connection/connection-options.ts';
import { addBucketCommands } from './bucket-commands.ts';

export function addTierCommand(program: Command): void {
  const tier = program.command('tier').description('show, restore and attach the records in object storage');

  addClientOptions(
    tier
      .command('status [topics...]')
      .description('show local and remote sizes, and what waits for upload; for named topics, of each partition'),
  ).action(async (topics: string[], options: ClientOptions) => {
    const { printTierStatus } = await import('./status.ts');
    await printTierStatus(topics, options);
  });
  addBucketCommands(tier);
}
