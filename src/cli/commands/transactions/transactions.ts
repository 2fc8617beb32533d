/** `sluice transactions` */
import type { Command } from 'commander';
import { addClientOptions, type ClientOptions } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { addTopicSelectionOption } from '../../input/topic-selection.ts';
import type { AbortTransactionOptions } from './abort.ts';
import type { FindHangingOptions } from './find-hanging.ts';
import type { ListTransactionsOptions } from './list.ts';

export function addTransactionsCommand(program: Command): void {
  const transactions = program
    .command('transactions')
    .description('list and describe transactions, and abort hanging ones');
  const command = (usage: string, description: string): Command =>
    addClientOptions(transactions.command(usage).description(description));

  command('list', 'list transactional ids')
    .option('--state <state>', 'only ids in this state: Empty, Ongoing, CompleteCommit, ... (repeatable)', collect, [])
    .action(async (options: ListTransactionsOptions) => {
      const { listTransactions } = await import('./list.ts');
      await listTransactions(options);
    });

  command('describe <ids...>', 'show the producer, state and partitions of transactional ids').action(
    async (ids: readonly string[], options: ClientOptions) => {
      const { describeTransactions } = await import('./describe.ts');
      await describeTransactions(ids, options);
    },
  );

  command('terminate <id>', 'abort the open transaction of a transactional id and fence its producer').action(
    async (id: string, options: ClientOptions) => {
      const { terminateTransaction } = await import('./terminate.ts');
      await terminateTransaction(id, options);
    },
  );

  addTopicSelectionOption(
    command(
      'find-hanging',
      'find open transactions that no coordinator will end, and that block read_committed consumers',
    ),
  )
    .option('--min-age <duration>', 'ignore transactions whose last record is younger than this', '15m')
    .action(async (options: FindHangingOptions) => {
      const { findHangingTransactions } = await import('./find-hanging.ts');
      await findHangingTransactions(options);
    });

  command('abort <topic> <partition>', 'abort a hanging transaction in a partition')
    .requiredOption('--start-offset <offset>', 'the first offset of the transaction, as find-hanging shows it')
    .action(async (topic: string, partition: string, options: AbortTransactionOptions) => {
      const { abortTransaction } = await import('./abort.ts');
      await abortTransaction(topic, partition, options);
    });
}
