/** The flags that `backup restore`, `tier restore` and `tier attach` share. */

import type { Command } from 'commander';
import { collect } from '../../input/arguments.ts';
import { addChangeOptions } from '../safety-options.ts';

export function addRestoreFlags(command: Command): Command {
  return addChangeOptions(command, 'check the source and the cluster without changing anything')
    .option('--backup <id>', 'the backup to use (default: the newest)')
    .option('--topic <name>', 'only the topic with this name or id (repeatable)', collect, [])
    .option('--exclude <name>', 'leave out this topic; * stands for any text (repeatable)', collect, [])
    .option('--as <name>', 'name of the topic in this cluster (default: as before)')
    .option('--skip-existing', 'leave topics that exist as they are, and take the rest', false)
    .option('--no-schemas', 'restore no schemas, and do not check what their ids mean in the cluster')
    .option('--allow-incomplete', 'also if records, offsets, schemas or configs would be missing', false);
}

/** For the commands that copy records. */
export function addCopyFlags(command: Command): Command {
  return addRestoreFlags(command)
    .option('-r, --replication-factor <count>', 'number of replicas of all topics (default: as before)')
    .option('--config <key=value>', 'topic config to set for all topics (repeatable)', collect, [])
    .option('--reset <key>', 'topic config to leave out (repeatable)', collect, [])
    .option('--allow-expired', 'also if retention will delete restored records at once', false)
    .option('--group <id>', 'only the offsets of this group or queue (repeatable)', collect, [])
    .option('--no-groups', 'restore no group offsets, and no progress of queues');
}
