/** InitProducerId (22), versions 0-5: assigns ids and epochs to idempotent and transactional producers. */

import { SluiceError } from '../../../../common/base/errors.ts';
import { type InitProducerIdResponse, initProducerId } from '../../../../common/protocol/apis/init-producer-id.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { admitsInit } from '../../admission/producer-memory.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { errorForVersion } from '../producer-errors.ts';

export const handleInitProducerId = (services: BrokerServices) =>
  handler(
    initProducerId,
    'checked by the handler',
    async (request, { header: { apiVersion }, access }): Promise<InitProducerIdResponse> => {
      const { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request;
      if ((producerId === -1) !== (producerEpoch === -1) || transactionalId === '') {
        return { errorCode: ErrorCode.INVALID_REQUEST, producerEpoch: -1 };
      }
      const denied = deniedErrorOf(transactionalId, access);
      if (denied !== undefined) return { errorCode: denied, producerEpoch: -1 };
      if (!admitsInit(services, request))
        return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, producerEpoch: -1 };
      if (transactionalId !== null) {
        const expected = producerId === -1 ? undefined : { producerId, producerEpoch };
        const result = await services.transactions.initProducer(transactionalId, { timeoutMs, expected });
        return {
          ...result,
          errorCode: errorForVersion(result.errorCode, apiVersion, initProducerId.since.producerFenced),
        };
      }
      // An idempotent producer always gets a new id. Only transactional producers keep their id with a new epoch.
      const next = await services.producerIds.next().catch((error: unknown) => {
        // No ids can be allocated now. Like in Kafka, the client retries after the error below.
        if (error instanceof SluiceError) return undefined;
        throw error;
      });
      if (next === undefined) return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, producerEpoch: -1 };
      return { producerId: next, producerEpoch: 0 };
    },
  );

/** An idempotent producer needs Write on at least one topic, or IdempotentWrite on the cluster. */
function deniedErrorOf(transactionalId: string | null, access: Access): ErrorCode | undefined {
  if (transactionalId !== null) {
    return access.allows(Operation.write, ResourceType.transactionalId, transactionalId)
      ? undefined
      : ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  }
  const isAllowed =
    access.allowsSome(Operation.write, ResourceType.topic) ||
    access.allows(Operation.idempotentWrite, ResourceType.cluster, CLUSTER_NAME);
  return isAllowed ? undefined : ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
}
