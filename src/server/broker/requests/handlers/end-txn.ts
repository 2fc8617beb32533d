/** EndTxn (26), versions 0-5: commits or aborts a transaction. From version 5 on, the producer gets a new epoch. */

import { type EndTxnResponse, endTxn } from '../../../../common/protocol/apis/end-txn.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { EPOCH_BUMP_VERSION } from '../../../coordinator/transaction/transaction.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { errorForVersion } from '../producer-errors.ts';
import { onTransactionalId } from '../required-permissions.ts';

export const handleEndTxn = ({ transactions }: BrokerServices) =>
  handler(
    endTxn,
    [onTransactionalId(Operation.write)],
    async (request, { header: { apiVersion } }): Promise<EndTxnResponse> => {
      const { transactionalId, producerId, producerEpoch, committed } = request;
      if (transactionalId === '') return { errorCode: ErrorCode.INVALID_REQUEST };
      const clientVersion = apiVersion >= endTxn.since.epochBump ? EPOCH_BUMP_VERSION : 0;
      const producer = { producerId, producerEpoch };
      const result = await transactions.endTransaction(transactionalId, producer, { committed, clientVersion });
      return { ...result, errorCode: errorForVersion(result.errorCode, apiVersion, endTxn.since.producerFenced) };
    },
  );
