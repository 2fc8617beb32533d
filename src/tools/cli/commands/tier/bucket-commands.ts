/** The subcommands of `sluice tier` that read the store itself. */

import type { Command } from 'commander';
import { addClientOptions, jsonOption } from '../../connection/connection-options.ts';
import { addCopyFlags, addRestoreFlags } from '../backup/restore-flags.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions } from '../safety-options.ts';

export function addBucketCommands(tier: Command): void {
  const command = (name: string, description: string): Command =>
    tier
      .command(name)
      .argument('<url>', 'the value of sluice.remote.storage.url, such as s3://bucket/prefix')
      .description(description)
      .option('--endpoint <url>', "address of a store other than AWS's (default: as for AWS's tools)")
      .option('--region <name>', "region of the bucket (default: as for AWS's tools)");

  command('list', 'list the topics in a bucket, without a cluster')
    .addOption(jsonOption())
    .action(lazy(async () => (await import('./bucket.ts')).list));

  addCopyFlags(
    addClientOptions(command('restore', 'like backup restore, but only the tiered topics, up to their last uploads')),
  )
    .option('--no-backup', 'use only the segments, and no automatic backup')
    .option('--allow-gaps', 'accept missing-segments and torn-transactions', false)
    .addHelpText(
      'after',
      '\nThe command only reads the bucket. If it is interrupted, run it again. See docs/backup.md.',
    )
    .action(lazy(async () => (await import('./bucket.ts')).restore));

  addRestoreFlags(
    addClientOptions(command('attach', 'serve topics of a bucket read-only, at their offsets, without a copy')),
  )
    .option('-r, --replication-factor <count>', 'number of brokers that can serve a partition (default: up to 3)')
    .option('--no-backup', 'use only the segments, and no automatic backup')
    .option('--allow-gaps', 'if segments are missing, attach the records after the last gap', false)
    .addHelpText('after', '\nNo segment is changed. To detach a topic, delete it. See docs/tiered-storage.md.')
    .action(lazy(async () => (await import('./bucket.ts')).attach));

  addDestroyOptions(addClientOptions(command('purge', 'have the brokers remove the objects of a deleted topic now')))
    .requiredOption('--topic <name>', 'the name or id of the deleted topic')
    .option('--force', 'also if an automatic backup or an attached topic needs them', false)
    .action(lazy(async () => (await import('./removal.ts')).purge));

  addDestroyOptions(
    command(
      'take-ownership',
      'let the one cluster that still uses a bucket remove objects again, after a clone or a move',
    ),
  )
    .addOption(jsonOption())
    .addHelpText('after', '\nStop the other cluster first, and keep this one running. See docs/tiered-storage.md.')
    .action(lazy(async () => (await import('./removal.ts')).takeOwnership));
}
