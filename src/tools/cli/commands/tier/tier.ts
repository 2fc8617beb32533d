/** `sluice tier` */
import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { lazy } from '../lazy-action.ts';
import { addBucketCommands } from './bucket-commands.ts';

export function addTierCommand(program: Command): void {
  const tier = program.command('tier').description('show, restore and attach the records in object storage');

  addClientOptions(
    tier
      .command('status [topics...]')
      .description('show local and remote sizes, and what waits for upload; for named topics, of each partition'),
  ).action(lazy(async () => (await import('./status.ts')).printTierStatus));
  addClientOptions(
    tier
      .command('verify [topics...]')
      .description('check that the store has every segment of the catalog; exits with 1 if not'),
  ).action(lazy(async () => (await import('./verify.ts')).verifyTier));
  addBucketCommands(tier);
}
