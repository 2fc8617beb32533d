/** `sluice topics` */

import { type Command, Option } from 'commander';
import { type AddCommand, clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

const REGEX_RULES = '; topics that start with _ are never matched, and a script needs --yes';

export function addTopicsCommand(program: Command): void {
  const topics = program.command('topics').description('create, list, describe, alter and delete topics');
  const command = clientCommands(topics);
  addWritingCommands(command);
  addReadingCommands(command);
}

function addWritingCommands(command: AddCommand): void {
  addChangeOptions(command('create <names...>', 'create topics'))
    .option('-p, --partitions <count>', "number of partitions (default: the broker's num.partitions)")
    .option(
      '-r, --replication-factor <count>',
      'replicas per partition (default: default.replication.factor if it is set, otherwise one per broker, up to three)',
    )
    .option(
      '--replica-assignment <list>',
      'broker IDs for each partition, preferred leader first, such as 1:2,2:3 for two partitions',
    )
    .option('--config <key=value>', 'topic config, such as retention.ms=7d (repeatable)', collect, [])
    .option('--if-not-exists', 'skip topics that already exist', false)
    .action(lazy(async () => (await import('./create.ts')).createTopics));

  addDestroyOptions(command('alter <topic>', "change a topic's configs or replication factor, or add partitions"))
    .option('-p, --partitions <count>', 'new partition count, which must be greater than the current count')
    .option('--config <key=value>', 'topic config to set (repeatable)', collect, [])
    .option('--reset <key>', 'topic config to reset to its default (repeatable)', collect, [])
    .addOption(
      new Option(
        '-r, --replication-factor <count>',
        'new number of replicas per partition; only previews the reassignment unless --execute is specified',
      ).conflicts(['partitions', 'config', 'reset']),
    )
    .option('--execute', 'with --replication-factor, start the reassignment')
    .action(lazy(async () => (await import('./alter.ts')).alterTopic));

  addRegexOption(addDestroyOptions(command('delete <topics...>', 'delete topics and all their records')), REGEX_RULES)
    .option('--if-exists', 'skip topics that do not exist', false)
    .action(lazy(async () => (await import('./delete.ts')).deleteTopics));

  addRegexOption(
    addDestroyOptions(
      command(
        'delete-records [topics...]',
        'delete all records before an offset; use `--before end` to purge a topic without deleting it',
      ),
    ),
    REGEX_RULES,
  )
    .option('--before <offset>', 'first offset to keep: 42, end, -1000, @-7d, ... (see consume --help)')
    .option('-p, --partition <list>', 'partition numbers, such as 0,2 or 0-3 (repeatable; default: all)', collect, [])
    .addOption(
      new Option(
        '--from-file <file>',
        'JSON file in kafka-delete-records format: {"partitions": [{"topic", "partition", "offset"}]}',
      ).conflicts('regex'),
    )
    .action(lazy(async () => (await import('./delete-records.ts')).deleteRecords));
}

function addReadingCommands(command: AddCommand): void {
  addRegexOption(command('list [topics...]', 'list topics'))
    .option('--internal', 'include internal topics such as __consumer_offsets', false)
    .option('--match <regex>', 'list only topics whose name matches this regular expression')
    .action(lazy(async () => (await import('./list.ts')).listTopics));

  command('describe [topics...]', 'show the partitions, leaders, replicas, offsets and configs of topics')
    .option('--all-configs', 'include configs that have their default value', false)
    .option('--under-replicated', 'list only under-replicated partitions', false)
    .option('--unavailable', 'list only partitions without a leader', false)
    .option('--under-min-isr', 'list only partitions with fewer in-sync replicas than min.insync.replicas', false)
    .option('--at-min-isr', 'list only partitions with exactly min.insync.replicas in-sync replicas', false)
    .addHelpText('after', '\nIf you use a partition filter without naming any topics, all topics are checked.')
    .action(lazy(async () => (await import('./describe.ts')).describeTopics));

  command('offsets [topics...]', 'show partition offsets for the specified topics, or for all topics by default')
    .option(
      '--at <offset>',
      'offset to look up: start, end, max-timestamp, @TIME, -10, ... (see consume --help)',
      'end',
    )
    .option('-p, --partition <list>', 'partition numbers, such as 0,2 or 0-3 (repeatable; default: all)', collect, [])
    .option('--internal', 'include internal topics such as __consumer_offsets', false)
    .action(lazy(async () => (await import('./offsets.ts')).listOffsets));

  command('producers <topics...>', "show each partition's idempotent producers and their open transactions").action(
    lazy(async () => (await import('./producers.ts')).describeProducers),
  );
}
