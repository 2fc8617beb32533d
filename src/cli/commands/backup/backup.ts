/** `sluice backup` */
import type { Command } from 'commander';
import { addClientOptions, type JsonOptions, jsonOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import type { PruneOptions, VerifyOptions } from './stored-backups.ts';
import type { CreateCommandOptions, RestoreCommandOptions } from './transfer.ts';

export function addBackupCommand(program: Command): void {
  const backup = program.command('backup').description('back up a running cluster, and restore it');
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .argument('<directory>', 'directory or s3://bucket/prefix with the backups of one cluster')
      .description(description);

  addClientOptions(command('create', 'save topics, records, group offsets, configs, users, ACLs and quotas'))
    .option('--topic <name>', 'only this topic and its group offsets (repeatable)', collect, [])
    .option('--full', 'copy all records, and not only the new ones', false)
    .option('--verify', 'read the files of the last backup, and copy damaged ones again', false)
    .action(async (directory: string, options: CreateCommandOptions) => {
      const { create } = await import('./transfer.ts');
      await create(directory, options);
    });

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
    .action(async (directory: string, options: RestoreCommandOptions) => {
      const { restore } = await import('./transfer.ts');
      await restore(directory, options);
    });

  command('list', 'list the backups in a directory')
    .addOption(jsonOption())
    .action(async (directory: string, options: JsonOptions) => {
      const { list } = await import('./stored-backups.ts');
      await list(directory, options);
    });

  command('verify', 'check that all files of the backups are there and have their checksums')
    .option('--backup <id>', 'only this backup')
    .addOption(jsonOption())
    .addHelpText('after', '\nThe exit code is 1 if a file is missing or damaged.')
    .action(async (directory: string, options: VerifyOptions) => {
      const { verify } = await import('./stored-backups.ts');
      await verify(directory, options);
    });

  command('prune', 'remove old backups, and the files that only they need')
    .requiredOption('--keep <count>', 'number of the newest backups to keep')
    .option('--dry-run', 'show what would be removed', false)
    .addOption(jsonOption())
    .action(async (directory: string, options: PruneOptions) => {
      const { prune } = await import('./stored-backups.ts');
      await prune(directory, options);
    });
}
