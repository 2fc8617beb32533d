/** The coordinators of a broker. Each keeps its state in an internal topic, and runs where a partition of that is led. */

import { type CoordinatorEntry, coordinatorOf, type RunningCoordinator } from '../broker/coordinators.ts';
import type { BrokerServices } from '../broker/services.ts';
import { MarkerWriter } from '../broker/transactions/marker-writer.ts';
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../controller/topic-names.ts';
import { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import { type TransactionContext, TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import { writeTxnMarkers } from '../protocol/apis/write-txn-markers.ts';
import type { Replicas } from '../replication/replicas.ts';
import { ResourceType } from '../security/acl-types.ts';
import { Operation } from '../security/operations.ts';
import type { NodeContext } from './node-context.ts';

interface CoordinatorType extends Omit<CoordinatorEntry, 'coordinator'> {
  /** Gets the context of every coordinator, with the additional services that any of them needs. */
  readonly type: new (
    context: TransactionContext,
  ) => RunningCoordinator;
}

/**
 * The table of coordinators. The broker creates their topics, finds them for clients, starts them, tells them about
 * changes of leadership, and closes them.
 */
export const COORDINATORS: CoordinatorType[] = [
  {
    type: GroupCoordinator,
    topic: OFFSETS_TOPIC,
    lookup: { keyType: 0, operation: Operation.describe, resourceType: ResourceType.group },
  },
  {
    type: TransactionCoordinator,
    topic: TRANSACTION_STATE_TOPIC,
    lookup: { keyType: 1, operation: Operation.describe, resourceType: ResourceType.transactionalId },
  },
];

export function createCoordinators(
  { nodeId: brokerId, staticConfig, config, clock, random, logger, nodes }: NodeContext,
  { quorum, replicas, producerIds }: Pick<BrokerServices, 'quorum' | 'producerIds'> & { readonly replicas: Replicas },
): Pick<BrokerServices, 'coordinators' | 'groups' | 'transactions' | 'markerWriter'> {
  const coordinators = COORDINATORS.map(({ type, topic, lookup }): CoordinatorEntry => {
    const coordinator = new type({
      brokerId,
      topic,
      config,
      clock,
      random,
      logger,
      image: () => quorum.image(),
      findPartition: (partition) => replicas.find(topic, partition),
      nextProducerId: () => producerIds.next(),
      writeMarkers: (leader, markers) =>
        leader === brokerId
          ? markerWriter.write(markers)
          : nodes.brokers.request(leader, writeTxnMarkers, { markers }, { lane: 'markers' }),
    });
    return { topic, lookup, coordinator };
  });
  const groups = coordinatorOf(coordinators, GroupCoordinator);
  const markerWriter = new MarkerWriter(
    { timeoutMs: staticConfig.get('request.timeout.ms') },
    { clock, replicas, groups },
  );
  return { coordinators, groups, transactions: coordinatorOf(coordinators, TransactionCoordinator), markerWriter };
}
