/** `sluice topics` */

import type { Command } from 'commander';
import { type AddCommand, clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

export function addTopicsCommand(program: Command): void {
  const topics = program.command('topics').description('create, list, describe, alter and delete topics');
  const command = clientCommands(topics);
  addWritingCommands(command);
  addReadingCommands(command);
}

function addWritingCommands(command: AddCommand): void {
  addChangeOptions(command('create <names...>', 'create topics'))
    .option('-p, --partitions <count>', 'number of partitions (default: num.partitions of the broker)')
    .option(
      '-r, --replication-factor <count>',
      'replicas per partition (default: default.replication.factor of the broker)',
    )
    .option(
      '--replica-assignment <list>',
      'brokers of each partition, preferred leader first, such as 1:2,2:3 for two partitions',
    )
    .option('--config <key=value>', 'topic config, such as retention.ms=7d (repeatable)', collect, [])
    .option('--if-not-exists', 'skip topics that exist', false)
    .action(lazy(async () => (await import('./create.ts')).createTopics));

  addDestroyOptions(command('alter <topic>', 'change the configs of a topic or add partitions'))
    .option('-p, --partitions <count>', 'new number of partitions, higher than the current one')
    .option('--config <key=value>', 'topic config to set (repeatable)', collect, [])
    .option('--reset <key>', 'topic config to reset to its default (repeatable)', collect, [])
    .action(lazy(async () => (await import('./alter.ts')).alterTopic));

  addRegexOption(
    addDestroyOptions(command('delete <topics...>', 'delete topics and all their records')),
    ', except those that begin with _',
  )
    .option('--if-exists', 'skip topics that do not exist', false)
    .action(lazy(async () => (await import('./delete.ts')).deleteTopics));

  addDestroyOptions(command('delete-records [topics...]', 'delete all records before an offset'))
    .option('--before <offset>', 'first offset to keep: 42, end, -1000, @-7d, ... (see consume --help)')
    .option('-p, --partition <list>', 'partitions, such as 0,2 or 0-3 (repeatable; default: all)', collect, [])
    .option(
      '--from-file <file>',
      'JSON in the format of kafka-delete-records: {"partitions": [{"topic", "partition", "offset"}]}',
    )
    .action(lazy(async () => (await import('./delete-records.ts')).deleteRecords));
}

function addReadingCommands(command: AddCommand): void {
  addRegexOption(command('list [topics...]', 'list topics'))
    .option('--internal', 'include internal topics such as __consumer_offsets', false)
    .option('--match <regex>', 'only topics whose name matches')
    .action(lazy(async () => (await import('./list.ts')).listTopics));

  command('describe [topics...]', 'show the partitions, leaders, replicas, offsets and configs of topics')
    .option('--all-configs', 'include configs that have their default value', false)
    .option('--under-replicated', 'list only partitions with replicas that are not in sync', false)
    .option('--unavailable', 'list only partitions without a leader', false)
    .option('--under-min-isr', 'list only partitions with fewer in-sync replicas than min.insync.replicas', false)
    .option('--at-min-isr', 'list only partitions with exactly min.insync.replicas in-sync replicas', false)
    .addHelpText('after', '\nWith an option that lists only some partitions, the default is all topics.')
    .action(lazy(async () => (await import('./describe.ts')).describeTopics));

  command('offsets [topics...]', 'show the offsets of partitions, of all topics unless you name some')
    .option('--at <offset>', 'start, end, max-timestamp, @TIME, -10, ... (see consume --help)', 'end')
    .option('-p, --partition <list>', 'partitions, such as 0,2 or 0-3 (repeatable; default: all)', collect, [])
    .option('--internal', 'include internal topics such as __consumer_offsets', false)
    .action(lazy(async () => (await import('./offsets.ts')).listOffsets));

  command('producers <topics...>', 'show the idempotent producers of partitions and their open transactions').action(
    lazy(async () => (await import('./producers.ts')).describeProducers),
  );
}
