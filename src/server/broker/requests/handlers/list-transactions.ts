/** ListTransactions (66), versions 0-2: the transactional ids that this broker coordinates. */

import type { Clock } from '../../../../common/base/clock.ts';
import {
  type ListTransactionsRequest,
  type ListTransactionsResponse,
  listTransactions,
} from '../../../../common/protocol/apis/list-transactions.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { Pattern, PatternSyntaxError } from '../../../coordinator/pattern.ts';
import { TRANSACTION_STATUSES, type Transaction } from '../../../coordinator/transaction/transaction.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

const STATUSES: ReadonlySet<string> = new Set(TRANSACTION_STATUSES);

export const handleListTransactions = ({ transactions, clock }: BrokerServices) =>
  handler(
    listTransactions,
    'checked by the handler',
    async (request, { access }): Promise<ListTransactionsResponse> => {
      const unknownStateFilters = [...new Set(request.stateFilters)].filter((status) => !STATUSES.has(status));
      const { transactionalIdPattern: pattern } = request;
      let idPattern: Pattern | undefined;
      try {
        if (pattern !== null && pattern !== '') idPattern = new Pattern(pattern);
      } catch (error) {
        if (!(error instanceof PatternSyntaxError)) throw error;
        return { errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION, unknownStateFilters: [], transactionStates: [] };
      }
      const found = await transactions.list(filterOf(request, clock.wallMs()));
      if (typeof found === 'number') return { errorCode: found, unknownStateFilters: [], transactionStates: [] };
      const visible = found.filter(({ transactionalId }) =>
        access.has(Operation.describe, ResourceType.transactionalId, transactionalId),
      );
      const matching = idPattern === undefined ? visible : await matchInSlices(visible, idPattern, clock);
      const transactionStates = matching.map(({ transactionalId, producerId, status }) => {
        return { transactionalId, producerId, transactionState: status };
      });
      return { errorCode: ErrorCode.NONE, unknownStateFilters, transactionStates };
    },
  );

async function matchInSlices(all: readonly Transaction[], pattern: Pattern, clock: Clock): Promise<Transaction[]> {
  const matches = await TurnBudget.of(clock).map('ListTransactions', all, ({ transactionalId }) =>
    pattern.matches(transactionalId),
  );
  return all.filter((_, index) => matches[index]);
}

function filterOf(
  { stateFilters, producerIdFilters, durationFilter }: ListTransactionsRequest,
  nowMs: number,
): (transaction: Transaction) => boolean {
  return ({ producerId, status, startMs }) =>
    (stateFilters.length === 0 || stateFilters.includes(status)) &&
    (producerIdFilters.length === 0 || producerIdFilters.includes(producerId)) &&
    (durationFilter < 0 || nowMs - startMs > durationFilter);
}
