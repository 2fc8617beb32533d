/** `sluice transactions list` */

import * as transactions from '../../../../client/admin/transactions.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { choiceOf } from '../../input/arguments.ts';
import { reportMissing } from '../../output/outcomes.ts';
import { printRows } from '../../output/output.ts';

interface ListTransactionsOptions extends ClientOptions {
  readonly state: readonly string[];
}

const STATES = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'];

export async function listTransactions(options: ListTransactionsOptions): Promise<void> {
  const states = options.state.map((state) => choiceOf('--state', state, STATES));
  await using cluster = await openCluster(options, 'sluice-transactions');
  const rows = reportMissing(await transactions.listAvailableTransactions(cluster, { states })).map((transaction) => ({
    ...transaction,
  }));
  printRows(rows, { json: options.json, columns: ['transactionalId', 'coordinator', 'producerId', 'state'] });
}
