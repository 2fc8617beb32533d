/**
 * The APIs of the share coordinator, which only brokers use: InitializeShareGroupState (83), ReadShareGroupState (84),
 * WriteShareGroupState (85), DeleteShareGroupState (86) and ReadShareGroupStateSummary (87).
 */
import type { Uuid } from '../../../../common/base/uuid.ts';
import { deleteShareGroupState } from '../../../../common/protocol/apis/delete-share-group-state.ts';
import { initializeShareGroupState } from '../../../../common/protocol/apis/initialize-share-group-state.ts';
import { readShareGroupState } from '../../../../common/protocol/apis/read-share-group-state.ts';
import { readShareGroupStateSummary } from '../../../../common/protocol/apis/read-share-group-state-summary.ts';
import { writeShareGroupState } from '../../../../common/protocol/apis/write-share-group-state.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { ShareCall } from '../../../coordinator/share/share-calls.ts';
import { ShareCoordinator } from '../../../coordinator/share/share-coordinator.ts';
import type { SharePartitionKey } from '../../../coordinator/share/share-state-store.ts';
import { coordinatorOf } from '../../coordinators.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

const PERMISSIONS = [onCluster(Operation.clusterAction)];
/** The fields of a partition that a result may lack. */
const DEFAULTS = {
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  stateBatches: [],
} as const;

export const handleInitializeShareGroupState = (services: BrokerServices) =>
  handler(initializeShareGroupState, PERMISSIONS, (request) =>
    run(services, request, (key, fields) => ({ kind: 'initialize', key, fields })),
  );

export const handleReadShareGroupState = (services: BrokerServices) =>
  handler(readShareGroupState, PERMISSIONS, (request) =>
    run(services, request, (key, fields) => ({ kind: 'read', key, fields })),
  );

export const handleWriteShareGroupState = (services: BrokerServices) =>
  handler(writeShareGroupState, PERMISSIONS, (request) =>
    run(services, request, (key, fields) => ({ kind: 'write', key, fields })),
  );

export const handleDeleteShareGroupState = (services: BrokerServices) =>
  handler(deleteShareGroupState, PERMISSIONS, (request) =>
    run(services, request, (key, fields) => ({ kind: 'delete', key, fields })),
  );

export const handleReadShareGroupStateSummary = (services: BrokerServices) =>
  handler(readShareGroupStateSummary, PERMISSIONS, (request) =>
    run(services, request, (key, fields) => ({ kind: 'readSummary', key, fields })),
  );

interface StateRequest<Fields> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: Uuid; readonly partitions: readonly Fields[] }[];
}

async function run<Fields extends { readonly partition: number }>(
  { coordinators }: BrokerServices,
  { groupId, topics }: StateRequest<Fields>,
  callOf: (key: SharePartitionKey, fields: Fields) => ShareCall,
) {
  // As in Kafka, such a request gets an empty response.
  if (groupId === '' || topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
  const calls = topics.flatMap(({ topicId, partitions }) =>
    partitions.map((fields) => callOf({ groupId, topicId, partition: fields.partition }, fields)),
  );
  const results = await coordinatorOf(coordinators, ShareCoordinator).run(calls);
  let next = 0;
  return {
    results: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition }) => {
        const result = results[next++]!;
        const fields = result.ok ? result : { errorCode: result.errorCode, errorMessage: result.message };
        return { ...DEFAULTS, partition, ...fields };
      }),
    })),
  };
}
