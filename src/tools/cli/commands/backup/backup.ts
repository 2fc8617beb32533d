/** `sluice backup` */

import { type Command, Option } from 'commander';
import { BACKUP_LOSSES } from '../../../../server/backup/loss-names.ts';
import { addClientOptions, jsonOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions, yesOption } from '../safety-options.ts';
import { addAcceptFlags, addCopyFlags } from './restore-flags.ts';

export function addBackupCommand(program: Command): void {
  const backup = program.command('backup').description('back up a running cluster, and restore it');
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .argument('<directory>', 'directory or s3://bucket/prefix with the backups of one cluster')
      .description(description);

  const create = command('create', 'save topics, records, group offsets, configs, users, ACLs and quotas');
  addAcceptFlags(addClientOptions(create), BACKUP_LOSSES, 'accept every loss')
    .option('--topic <name>', 'only this topic and its group offsets (repeatable)', collect, [])
    .option('--exclude <name>', 'leave out this topic, or all with a prefix that ends with * (repeatable)', collect, [])
    .option('--full', 'copy all records, and not only the new ones', false)
    .option('--verify', 'read the files of the last backup, and copy damaged ones again', false)
    .action(lazy(async () => (await import('./transfer.ts')).create));

  addCopyFlags(
    addClientOptions(
      command('restore', 'restore a backup or the tiered topics of a bucket, with all records at their offsets'),
    ),
  )
    .addOption(yesOption())
    .addOption(
      new Option('--until <time>', 'only the records up to this time (ISO 8601 or epoch milliseconds)').conflicts(
        'lostRecords',
      ),
    )
    .addOption(
      new Option('--tier <url>', 'add the newer records that this store of tiered topics has').conflicts('until'),
    )
    .addOption(
      new Option('--offsets-only', 'only set groups and queues back, in topics that exist').conflicts([
        'tier',
        'skipExisting',
        'lostRecords',
      ]),
    )
    .option('--no-acls', 'restore no ACLs')
    .option('--settings', 'restore users, ACLs, quotas and configs also into a cluster that has other topics')
    .option('--no-settings', 'restore only topics and group offsets')
    .addHelpText(
      'after',
      '\nWith --dry-run, it says what the place has and what it would take. It overwrites no records.\nIf it is interrupted, run it again. See docs/backup.md.',
    )
    .action(lazy(async () => (await import('./restore.ts')).restore));

  command('list', 'list the backups in a directory')
    .addOption(jsonOption())
    .action(lazy(async () => (await import('./stored-backups.ts')).list));

  command('verify', 'check that all files of the backups are there and have their checksums')
    .option('--backup <id>', 'only this backup')
    .addOption(jsonOption())
    .addHelpText('after', '\nThe exit code is 1 if a file is missing or damaged.')
    .action(lazy(async () => (await import('./stored-backups.ts')).verify));

  addDestroyOptions(command('prune', 'remove old backups, and the files that only they need'))
    .requiredOption('--keep <count>', 'number of the newest backups to keep')
    .addOption(jsonOption())
    .action(lazy(async () => (await import('./stored-backups.ts')).prune));
}
