/** AddOffsetsToTxn (25), versions 0-4: adds the partition with a group's offsets to a transaction. */

import { OFFSETS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { type AddOffsetsToTxnResponse, addOffsetsToTxn } from '../../../../common/protocol/apis/add-offsets-to-txn.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { errorForVersion } from '../producer-errors.ts';
import { onGroup, onTransactionalId } from '../required-permissions.ts';

/** Producers with a later version of the transaction protocol do not send this request. */
const CLIENT_VERSION = 0;

export const handleAddOffsetsToTxn = ({ transactions, groups, internalTopics }: BrokerServices) =>
  handler(
    addOffsetsToTxn,
    [onTransactionalId(Operation.write), onGroup(Operation.read)],
    async (request, { header }): Promise<AddOffsetsToTxnResponse> => {
      const { transactionalId, groupId, producerId, producerEpoch } = request;
      if (transactionalId === '') return { errorCode: ErrorCode.INVALID_REQUEST };
      await internalTopics.ensure(OFFSETS_TOPIC);
      const partitions = new Map([[OFFSETS_TOPIC, new Set([groups.partitionFor(groupId)])]]);
      const producer = { producerId, producerEpoch };
      const errorCode = await transactions.addPartitions(transactionalId, producer, partitions, CLIENT_VERSION);
      return { errorCode: errorForVersion(errorCode, header.apiVersion, addOffsetsToTxn.since.producerFenced) };
    },
  );
