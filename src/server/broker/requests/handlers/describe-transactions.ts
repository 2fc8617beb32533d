/** DescribeTransactions (65), version 0. */

import {
  type DescribeTransactionsResponse,
  describeTransactions,
} from '../../../../common/protocol/apis/describe-transactions.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { limitRepeats } from '../repeat-limit.ts';
import { onTransactionalIds } from '../required-permissions.ts';

type Described = DescribeTransactionsResponse['transactionStates'][number];

export const handleDescribeTransactions = ({ transactions }: BrokerServices) =>
  handler(
    describeTransactions,
    [onTransactionalIds(Operation.describe, 'transactionalIds')],
    async ({ transactionalIds }, { access }): Promise<DescribeTransactionsResponse> => {
      const described = limitRepeats(transactionalIds).map(async (transactionalId): Promise<Described> => {
        if (transactionalId === '') return failed(transactionalId, ErrorCode.INVALID_REQUEST);
        const found = await transactions.describe(transactionalId);
        if (found === undefined) return failed(transactionalId, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND);
        if (typeof found === 'number') return failed(transactionalId, found);
        return {
          transactionalId,
          transactionState: found.status,
          transactionTimeoutMs: found.timeoutMs,
          transactionStartTimeMs: found.startMs,
          producerId: found.producerId,
          producerEpoch: found.producerEpoch,
          // Leave out topics that the client may not describe.
          topics: Array.from(found.partitions, ([topic, partitions]) => ({
            topic,
            partitions: [...partitions],
          })).filter(({ topic }) => access.has(Operation.describe, ResourceType.topic, topic)),
        };
      });
      return { transactionStates: await Promise.all(described) };
    },
  );

function failed(transactionalId: string, errorCode: Code): Described {
  return { errorCode, transactionalId, transactionState: '', topics: [] };
}
