/** `sluice transactions list` */

import * as transactions from '../../../../client/admin/transactions.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { choiceOf } from '../../input/arguments.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { reportMissing } from '../../output/outcomes.ts';
import { printRows } from '../../output/output.ts';

interface ListTransactionsOptions extends ClientOptions, SelectionOptions {
  readonly state: readonly string[];
}

const STATES = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'];

export async function listTransactions(names: readonly string[], options: ListTransactionsOptions): Promise<void> {
  const selection = new NameSelection('transactional id', names, options);
  const states = options.state.map((state) => choiceOf('--state', state, STATES));
  await using cluster = await openCluster(options, 'sluice-transactions');
  const listed = reportMissing(await transactions.listAvailableTransactions(cluster, { states }));
  const rows = selection
    .filter(listed, ({ transactionalId }) => transactionalId)
    .map((transaction) => ({
      ...transaction,
    }));
  printRows(rows, { json: options.json, columns: ['transactionalId', 'coordinator', 'producerId', 'state'] });
}
