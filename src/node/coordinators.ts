/** The coordinators of a broker. Each keeps its state in an internal topic, and runs where a partition of that is led. */
import type { BrokerServices, CoordinatorEntry } from '../broker/services.ts';
import { MarkerWriter } from '../broker/transactions/marker-writer.ts';
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../controller/topic-names.ts';
import { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import { writeTxnMarkers } from '../protocol/apis/write-txn-markers.ts';
import type { Replicas } from '../replication/replicas.ts';
import { ResourceType } from '../security/acl-types.ts';
import { groupCoordinatorOptions } from './group-options.ts';
import type { NodeContext } from './node-context.ts';
import { transactionCoordinatorOptions } from './transaction-options.ts';

export function createCoordinators(
  { nodeId: brokerId, staticConfig, config, clock, random, logger, nodes }: NodeContext,
  { quorum, replicas, producerIds }: Pick<BrokerServices, 'quorum' | 'producerIds'> & { readonly replicas: Replicas },
): Pick<BrokerServices, 'coordinators' | 'groups' | 'transactions' | 'markerWriter'> {
  const dependenciesFor = (topic: string) => ({
    clock,
    random,
    logger,
    image: () => quorum.image(),
    findPartition: (partition: number) => replicas.find(topic, partition),
  });
  const groups = new GroupCoordinator({ brokerId, ...groupCoordinatorOptions(config) }, dependenciesFor(OFFSETS_TOPIC));
  const markerWriter = new MarkerWriter(
    { timeoutMs: staticConfig.get('request.timeout.ms') },
    { clock, replicas, groups },
  );
  const transactions = new TransactionCoordinator(
    { brokerId, ...transactionCoordinatorOptions(config) },
    {
      ...dependenciesFor(TRANSACTION_STATE_TOPIC),
      nextProducerId: () => producerIds.next(),
      writeMarkers: (leader, markers) =>
        leader === brokerId
          ? markerWriter.write(markers)
          : nodes.brokers.request(leader, writeTxnMarkers, { markers }, { lane: 'markers' }),
    },
  );
  const coordinators: CoordinatorEntry[] = [
    { keyType: 0, resourceType: ResourceType.group, topic: OFFSETS_TOPIC, coordinator: groups },
    {
      keyType: 1,
      resourceType: ResourceType.transactionalId,
      topic: TRANSACTION_STATE_TOPIC,
      coordinator: transactions,
    },
  ];
  return { coordinators, groups, transactions, markerWriter };
}
