/** `sluice groups` */

import type { Command } from 'commander';
import { type AddCommand, clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { addTopicSelectionOption } from '../../input/topic-selection.ts';
import { lazy } from '../lazy-action.ts';
import { asRedriveCommand, withListOptions } from '../queues/dead-letter-commands.ts';
import { addDestroyOptions, addExecuteOption } from '../safety-options.ts';

const LAG_HELP = `
As in Kafka, lag includes offsets already deleted by retention; "deleted" shows how many. Lag in seconds is based on the
timestamp of the first unread record still in the log. It is 0 if only transaction markers remain.`;

const SKIP_HELP = `
Brokers do not know a group's isolation level. If the next records were aborted, only those records are skipped, because
a read_uncommitted consumer would receive them. To also skip the record that follows them, specify its --offset.`;

export function addGroupsCommand(program: Command): void {
  const groups = program
    .command('groups')
    .description('list and describe consumer groups, reset their offsets, and redrive their dead letters');
  const command = clientCommands(groups);

  addRegexOption(command('list [groups...]', 'list groups'))
    .option('--state <state>', 'list only groups in this state: empty, stable, ... (repeatable)', collect, [])
    .option('--type <type>', 'list only groups of this type: classic, consumer, ... (repeatable)', collect, [])
    .action(lazy(async () => (await import('./list.ts')).listGroups));

  command('describe [groups...]', 'show the committed offsets, lag, members and pending dead letters of groups')
    .addHelpText('after', LAG_HELP)
    .option('--all', 'describe all groups', false)
    .option('--members', 'show members and their assigned partitions instead of offsets', false)
    .option('--state', 'show state, coordinator and number of members instead of offsets', false)
    .option('--seconds', 'also show lag in seconds; requires Read permission on the topics', false)
    .option('--watch [seconds]', 'refresh at this interval, such as 5 (seconds) or 1m (default: 2)')
    .option('--stuck-after <duration>', 'report a consumer as stuck if its offset has not advanced for this long', '5m')
    .action(lazy(async () => (await import('./describe.ts')).describeGroups));

  addRegexOption(
    addDestroyOptions(
      command('delete <groups...>', 'delete empty groups and their committed offsets; --regex omits redrive groups'),
    ),
  ).action(lazy(async () => (await import('./delete.ts')).deleteGroups));

  addOffsetCommands(command);

  withListOptions(command('dead-letters <group>', 'list the failed records of any kind of group, newest first')).action(
    lazy(async () => (await import('../queues/dead-letters.ts')).printDeadLetters),
  );

  asRedriveCommand(
    command(
      'redrive <group>',
      'resend dead letters to their original partitions; every group that consumes the topic receives them',
    ),
  );
}

function addOffsetCommands(command: AddCommand): void {
  addExecuteOption(
    addDestroyOptions(
      command('skip <group>', "show and skip a group's next record in a partition, such as a poison message"),
    ),
    'skip the record',
  )
    .requiredOption('--topic <name:partition>', 'topic and partition, such as orders:2')
    .option('--offset <offset>', 'skip the record only if it has this offset')
    .option('--wait <duration>', "how long to wait for the group's consumers to stop", '5m')
    .addHelpText('after', SKIP_HELP)
    .action(lazy(async () => (await import('./skip.ts')).skipRecord));

  addTopicSelectionOption(
    addExecuteOption(
      addDestroyOptions(
        command(
          'reset-offsets <group>',
          'reset the offsets of a consumer group or share group that has no active members',
        ),
      ),
      'commit the new offsets for all partitions or none, waiting for any unavailable leaders',
    ),
  )
    .option('--all-topics', 'reset all topics for which the group has committed offsets', false)
    .option('--to-earliest', 'reset to the start of each partition', false)
    .option('--to-latest', 'reset to the end of each partition', false)
    .option('--to-current', 'keep the committed offset, or use the nearest valid offset if it is out of range', false)
    .option('--to-offset <offset>', 'reset to this offset')
    .option('--to-datetime <time>', 'reset to the first record at or after this time (ISO 8601 or epoch milliseconds)')
    .option(
      '--by-duration <duration>',
      'reset to the first record no older than this duration, such as 90m, 2d or PT1H30M',
    )
    .option('--shift-by <count>', 'move the committed offset by this many records; negative numbers move it back')
    .option(
      '--from-file <file>',
      'read offsets from a CSV file with [GROUP,]TOPIC,PARTITION,OFFSET rows, or with a header row that names the columns; - reads standard input. With --topic, every row must belong to a selected topic',
    )
    .option(
      '--export',
      'print the new offsets as CSV for --from-file without applying them; fails if a partition has no leader',
      false,
    )
    .action(lazy(async () => (await import('./reset-offsets.ts')).resetOffsets));

  addTopicSelectionOption(
    addExecuteOption(
      addDestroyOptions(
        command('delete-offsets <group>', "delete a group's committed offsets for topics it no longer consumes"),
      ),
      'delete the offsets',
    ),
  ).action(lazy(async () => (await import('./delete-offsets.ts')).deleteOffsets));
}
