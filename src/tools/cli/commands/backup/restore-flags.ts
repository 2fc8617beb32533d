/** The flags that the commands for backups and restores share. */

import type { Command } from 'commander';
import { RESTORE_LOSSES } from '../../../../server/backup/loss-names.ts';
import { collect, invalidArgument } from '../../input/arguments.ts';
import { addChangeOptions } from '../safety-options.ts';

export function addRestoreFlags(command: Command): Command {
  addChangeOptions(command, 'check the source and the cluster without changing anything')
    .option('--backup <id>', 'the backup to use (default: the newest)')
    .option('--topic <name>', 'only the topic with this name or id (repeatable)', collect, [])
    .option('--exclude <name>', 'leave out this topic; * stands for any text (repeatable)', collect, [])
    .option('--as <name>', 'name of the topic in this cluster (default: as before)')
    .option('--skip-existing', 'leave topics that exist as they are, and take the rest', false)
    .option('--no-schemas', 'restore no schemas, and do not check what their ids mean in the cluster');
  return addAcceptFlags(command, RESTORE_LOSSES, 'accept every loss but expired-records');
}

/** The options get `commandLine`, and `flagValuesAt`, so that a refusal or warning can print the command with a change. */
export function addAcceptFlags(command: Command, losses: readonly string[], allowIncomplete: string): Command {
  const parse = (text: string, previous: readonly string[]): readonly string[] => {
    const names = text.split(',');
    const unknown = names.find((name) => !losses.includes(name));
    if (unknown !== undefined) throw invalidArgument('--accept', unknown, `Give some of ${losses.join(', ')}.`);
    return [...previous, ...names];
  };
  return command
    .option('--accept <losses>', 'go on despite these losses, by the names that a refusal prints: NAME,...', parse, [])
    .option('--allow-incomplete', allowIncomplete, false)
    .hook('preAction', () => {
      const program = command.parent!.parent as Command & { readonly rawArgs: readonly string[] };
      const withValue = [...program.options, ...command.options].filter(({ required }) => required);
      const flagValuesAt: number[] = [];
      for (let at = 0; at < program.rawArgs.length; at++) {
        const word = program.rawArgs[at];
        if (withValue.some(({ short, long }) => word === short || word === long)) flagValuesAt.push(++at);
      }
      command.setOptionValue('commandLine', program.rawArgs).setOptionValue('flagValuesAt', flagValuesAt);
    });
}

/** For the commands that copy records. */
export function addCopyFlags(command: Command): Command {
  return addRestoreFlags(command)
    .option('-r, --replication-factor <count>', 'number of replicas of all topics (default: as before)')
    .option('--config <key=value>', 'topic config to set for all topics (repeatable)', collect, [])
    .option('--reset <key>', 'topic config to leave out (repeatable)', collect, [])
    .option('--allow-expired', 'accept expired-records', false)
    .option(
      '--lost-records',
      'for a tiered partition that has begun again at offset 0, take the earlier records',
      false,
    )
    .option('--group <id>', 'only the offsets of this group or queue (repeatable)', collect, [])
    .option('--no-groups', 'restore no group offsets, and no progress of queues');
}
