/** Plans for the abort of transactions. */
import { describeTransaction, producerOfTransaction } from '../../../client/admin/transactions.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { allowedClusterOperations } from '../cluster/allowed-operations.ts';
import { missingAlterPermission } from './cluster-access.ts';
import type { Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';

const HIDDEN_RECORDS =
  'Consumers that read only committed records never see the records of the transaction, and continue after them.';
const FENCED = 'If the producer still runs, it gets an error and has to start again.';

export interface TerminationPlan extends Plan {
  /** Undefined if a transaction is open. */
  readonly whyNoAbort?: string;
}

export async function planTermination(cluster: Cluster, transactionalId: string): Promise<TerminationPlan> {
  const { producerId, producerEpoch, startedAt, state, partitions } = await describeTransaction(
    cluster,
    transactionalId,
  );
  const name = `the transaction of ${transactionalId}`;
  const targets = [{ transactionalId, producerId, state, partitions: partitions.length }];
  if (state === 'Ongoing') {
    return {
      action: `abort the open transaction of ${transactionalId}, and fence its producer`,
      targets,
      consequences: [HIDDEN_RECORDS, FENCED],
      identity: { [name]: [producerId, producerEpoch, startedAt] },
    };
  }
  const outcome = state.endsWith('Commit') ? 'committed' : 'aborted';
  const whyNoAbort = state === 'Empty' ? `${transactionalId} has no open transaction` : `${name} is already ${outcome}`;
  return {
    action: `fence the producer of ${transactionalId}`,
    targets,
    consequences: [`Nothing is aborted, because ${whyNoAbort}.`, FENCED],
    identity: { [name]: null },
    whyNoAbort,
  };
}

export async function planHangingAbort(
  cluster: Cluster,
  { topic, partition, startOffset }: TopicPartition & { readonly startOffset: number },
): Promise<Plan> {
  const { producerId } = await producerOfTransaction(cluster, { topic, partition }, startOffset);
  const allowed = await allowedClusterOperations(cluster).catch(recoverWith(undefined));
  return {
    action: 'abort this transaction, without telling its coordinator',
    targets: [{ topic, partition, startOffset, producerId }],
    consequences: [HIDDEN_RECORDS],
    refusal: allowed?.includes('clusterAction') ? undefined : await missingAlterPermission(cluster),
    identity: { ...(await topicIdentity(cluster, [topic])), 'the producer of the transaction': producerId },
  };
}
