/**
 * Admission control: rejects requests that would add more durable state than the heap can hold. Loading and replication
 * bypass it, so they are never rejected.
 */
import { alterShareGroupOffsets } from '../../../common/protocol/apis/alter-share-group-offsets.ts';
import { consumerGroupHeartbeat } from '../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { joinGroup } from '../../../common/protocol/apis/join-group.ts';
import { offsetCommit } from '../../../common/protocol/apis/offset-commit.ts';
import { shareGroupHeartbeat } from '../../../common/protocol/apis/share-group-heartbeat.ts';
import { sluiceImportProgress } from '../../../common/protocol/apis/sluice-import-progress.ts';
import { streamsGroupHeartbeat } from '../../../common/protocol/apis/streams-group-heartbeat.ts';
import { txnOffsetCommit } from '../../../common/protocol/apis/txn-offset-commit.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { errorResponse } from '../requests/error-response.ts';
import type { Handler } from '../requests/handler.ts';
import type { BrokerServices } from '../services.ts';
import { admitsMember, admitsOffsets, admitsToGroup, groupSizes, pendingOffsetBytes } from './group-memory.ts';
import { producerSizes, transactionSizes } from './producer-memory.ts';

export { OffsetEviction } from './offset-eviction.ts';

type Check = (services: BrokerServices, request: never, clientId: string | null) => boolean;

const CHECKS = new Map<number, Check>([
  [joinGroup.key, admitsMember],
  [consumerGroupHeartbeat.key, admitsMember],
  [shareGroupHeartbeat.key, admitsMember],
  [streamsGroupHeartbeat.key, admitsMember],
  [offsetCommit.key, admitsOffsets],
  [txnOffsetCommit.key, admitsOffsets],
  [alterShareGroupOffsets.key, (services, { groupId }: { groupId: string }) => admitsToGroup(services, groupId, 0)],
  [sluiceImportProgress.key, (services, { groupId }: { groupId: string }) => admitsToGroup(services, groupId, 0)],
]);

const NO_CAPACITY = { message: 'The coordinator has no memory for more groups, members or offsets.' };

/** The error is retriable, so clients resume once memory is available again. */
export function withAdmission(services: BrokerServices, handler: Handler): Handler {
  const admits = CHECKS.get(handler.api.key);
  if (admits === undefined) return handler;
  return {
    ...handler,
    handle: (request, context) =>
      admits(services, request as never, context.header.clientId)
        ? handler.handle(request, context)
        : errorResponse(
            handler.api,
            context.header.apiVersion,
            request,
            ErrorCode.COORDINATOR_NOT_AVAILABLE,
            NO_CAPACITY,
          ),
  };
}

export function countDurableState(services: BrokerServices): void {
  const { groups, transactionalIds, producers, transactionalOffsets, metadata } = services.stateLimits;
  services.controller.limitMetadata(metadata);
  metadata.countWith(() => services.quorum.image().heapBytes);
  transactionalOffsets.countWith(() => pendingOffsetBytes(services));
  groups.recountWith(() => groupSizes(services));
  transactionalIds.recountWith(() => transactionSizes(services));
  producers.recountWith(() => producerSizes(services));
}
