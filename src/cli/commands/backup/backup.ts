/** `sluice backup` */
import type { Command } from 'commander';
import { addClientOptions, jsonOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

export function addBackupCommand(program: Command): void {
  const backup = program.command('backup').description('back up a running cluster, and restore it');
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .argument('<directory>', 'directory or s3://bucket/prefix with the backups of one cluster')
      .description(description);

  addClientOptions(command('create', 'save topics, records, group offsets, configs, users, ACLs and quotas'))
    .option('--topic <name>', 'only this topic and its group offsets (repeatable)', collect, [])
    .option('--exclude <name>', 'leave out this topic, or all with a prefix that ends with * (repeatable)', collect, [])
    .option('--allow-incomplete', 'save the rest if rights are missing or no consistent cut is found', false)
    .option('--full', 'copy all records, and not only the new ones', false)
    .option('--verify', 'read the files of the last backup, and copy damaged ones again', false)
    .action(lazy(async () => (await import('./transfer.ts')).create));

  addClientOptions(command('restore', 'restore a backup, with all records at their offsets'))
    .option('--backup <id>', 'the backup to restore (default: the newest)')
    .option('--topic <name>', 'only this topic and its group offsets (repeatable)', collect, [])
    .option('--replication-factor <count>', 'number of replicas of all topics (default: as in the backup)')
    .option('--config <key=value>', 'topic config to set for all topics (repeatable)', collect, [])
    .option('--reset <key>', 'topic config to leave out (repeatable)', collect, [])
    .option('--skip-existing', 'leave topics that exist as they are, and restore the rest', false)
    .option('--allow-expired', 'also if retention will delete restored records at once', false)
    .option('--no-groups', 'restore no group offsets')
    .option('--no-acls', 'restore no ACLs')
    .option('--settings', 'restore users, ACLs, quotas and configs also into a cluster that has other topics')
    .option('--no-settings', 'restore only topics and group offsets')
    .option('--dry-run', 'check the backup and the cluster without changing anything', false)
    .addHelpText(
      'after',
      '\nThe command overwrites no records. If it is interrupted, run it again. See docs/backup.md.',
    )
    .action(lazy(async () => (await import('./transfer.ts')).restore));

  command('list', 'list the backups in a directory')
    .addOption(jsonOption())
    .action(lazy(async () => (await import('./stored-backups.ts')).list));

  command('verify', 'check that all files of the backups are there and have their checksums')
    .option('--backup <id>', 'only this backup')
    .addOption(jsonOption())
    .addHelpText('after', '\nThe exit code is 1 if a file is missing or damaged.')
    .action(lazy(async () => (await import('./stored-backups.ts')).verify));

  command('prune', 'remove old backups, and the files that only they need')
    .requiredOption('--keep <count>', 'number of the newest backups to keep')
    .option('--dry-run', 'show what would be removed', false)
    .addOption(jsonOption())
    .action(lazy(async () => (await import('./stored-backups.ts')).prune));
}
