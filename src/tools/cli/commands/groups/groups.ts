/** `sluice groups` */

import type { Command } from 'commander';
import { type AddCommand, clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { addTopicSelectionOption } from '../../input/topic-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions, addExecuteOption } from '../safety-options.ts';

const LAG_HELP = `
As in Kafka, the lag includes offsets that retention has deleted; "deleted" counts them. The lag in seconds is the age of the first
unread record that still exists, by its timestamp. It is 0 if only transaction markers follow.`;

const SKIP_HELP = `
Brokers do not know the isolation level of a group. If aborted records come first, only those are skipped, because a consumer with
read_uncommitted gets them. To skip the record after them too, name it with --offset.`;

export function addGroupsCommand(program: Command): void {
  const groups = program.command('groups').description('list and describe consumer groups, reset their offsets');
  const command = clientCommands(groups);

  addRegexOption(command('list [groups...]', 'list groups'))
    .option('--state <state>', 'only groups in this state: empty, stable, ... (repeatable)', collect, [])
    .option('--type <type>', 'only groups of this type: classic, consumer, ... (repeatable)', collect, [])
    .action(lazy(async () => (await import('./list.ts')).listGroups));

  command('describe [groups...]', 'show the committed offsets, lag and members of groups')
    .addHelpText('after', LAG_HELP)
    .option('--all', 'describe all groups', false)
    .option('--members', 'show members and their assigned partitions instead of offsets', false)
    .option('--state', 'show state, coordinator and number of members instead of offsets', false)
    .option('--seconds', 'also show the lag in seconds, which needs the right to read the topics', false)
    .option('--watch [seconds]', 'repeat at this interval, such as 5 or 1m (default: 2)')
    .option('--stuck-after <duration>', 'report a group whose member has not moved its offset for so long', '5m')
    .action(lazy(async () => (await import('./describe.ts')).describeGroups));

  addRegexOption(
    addDestroyOptions(command('delete <groups...>', 'delete groups without members, and their committed offsets')),
  ).action(lazy(async () => (await import('./delete.ts')).deleteGroups));

  addOffsetCommands(command);
}

function addOffsetCommands(command: AddCommand): void {
  addExecuteOption(
    addDestroyOptions(command('skip <group>', 'show the record that a group reads next in a partition, and skip it')),
    'skip the record',
  )
    .requiredOption('--topic <name:partition>', 'the partition, such as orders:2')
    .option('--offset <offset>', 'skip the record only if it has this offset')
    .option('--wait <duration>', 'how long to wait until the consumers of the group have stopped', '5m')
    .addHelpText('after', SKIP_HELP)
    .action(lazy(async () => (await import('./skip.ts')).skipRecord));

  addTopicSelectionOption(
    addExecuteOption(
      addDestroyOptions(
        command('reset-offsets <group>', 'change the offsets of a consumer group or share group without members'),
      ),
      'commit the new offsets, for all partitions or none; waits for missing leaders',
    ),
  )
    .option('--all-topics', 'all topics for which the group has committed offsets', false)
    .option('--to-earliest', 'reset to the start of each partition', false)
    .option('--to-latest', 'reset to the end of each partition', false)
    .option('--to-current', 'keep the committed offset, or move it into the log if it is out of range', false)
    .option('--to-offset <offset>', 'reset to this offset')
    .option('--to-datetime <time>', 'reset to the first record at or after this time (ISO 8601 or epoch milliseconds)')
    .option('--by-duration <duration>', 'reset to the first record that is at most this old: 90m, 2d, PT1H30M, ...')
    .option('--shift-by <count>', 'move the committed offset by this many records; negative numbers move it back')
    .option(
      '--from-file <file>',
      'to the offsets in a CSV file: lines of [GROUP,]TOPIC,PARTITION,OFFSET, or any columns that its first row names; - is standard input. With --topic, every row must be of those topics',
    )
    .option(
      '--export',
      'print the new offsets in the format of --from-file, and change nothing; fails if a leader is missing',
      false,
    )
    .action(lazy(async () => (await import('./reset-offsets.ts')).resetOffsets));

  addTopicSelectionOption(
    addExecuteOption(
      addDestroyOptions(
        command('delete-offsets <group>', 'delete committed offsets of topics that a group no longer reads'),
      ),
      'delete the offsets',
    ),
  ).action(lazy(async () => (await import('./delete-offsets.ts')).deleteOffsets));
}
