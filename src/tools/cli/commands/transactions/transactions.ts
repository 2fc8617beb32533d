/** `sluice transactions` */

import type { Command } from 'commander';
import { clientCommands } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addRegexOption } from '../../input/name-selection.ts';
import { addTopicSelectionOption } from '../../input/topic-selection.ts';
import { lazy } from '../lazy-action.ts';
import { addDestroyOptions } from '../safety-options.ts';

export function addTransactionsCommand(program: Command): void {
  const transactions = program
    .command('transactions')
    .description('list and describe transactions, and abort hanging ones');
  const command = clientCommands(transactions);

  addRegexOption(command('list [ids...]', 'list transactional IDs'))
    .option(
      '--state <state>',
      'list only transactional IDs in this state: Empty, Ongoing, CompleteCommit, ... (repeatable)',
      collect,
      [],
    )
    .action(lazy(async () => (await import('./list.ts')).listTransactions));

  command('describe <ids...>', 'show the producer, state and partitions of transactional IDs').action(
    lazy(async () => (await import('./describe.ts')).describeTransactions),
  );

  addDestroyOptions(
    command('terminate <id>', 'abort the open transaction of a transactional ID and fence its producer'),
  ).action(lazy(async () => (await import('./terminate.ts')).terminateTransaction));

  addTopicSelectionOption(
    command(
      'find-hanging',
      'find hanging transactions, which no coordinator will complete and which block read_committed consumers',
    ),
  )
    .option('--min-age <duration>', 'ignore transactions whose last record is more recent than this duration')
    .action(lazy(async () => (await import('./find-hanging.ts')).findHangingTransactions));

  addDestroyOptions(command('abort <topic> <partition>', 'abort a hanging transaction in a partition'))
    .requiredOption('--start-offset <offset>', 'the first offset of the transaction, as reported by find-hanging')
    .action(lazy(async () => (await import('./abort.ts')).abortTransaction));
}
