/**
 * This broker's image may be old, and a deletion cannot be undone, so the controller confirms it first. The question is an
 * AlterPartition with a partition epoch that is always stale. It changes nothing, and the controllers of Sluice and of Kafka
 * check the topic, the leader epoch and the leader before that epoch.
 */
import type { BrokerId, LeaderEpoch } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { AlterPartition } from '../../replication/isr-proposals.ts';
import type { TopicIdPartition } from '../../storage/remote/remote-segment.ts';

/** All resolve with false if the controller does not confirm it, and reject if there is none. */
export interface ControllerChecks {
  isLeader(partition: TopicIdPartition, leaderEpoch: LeaderEpoch): Promise<boolean>;
  isDeleted(partition: TopicIdPartition): Promise<boolean>;
  /** Whether no other process has registered with this broker's id since. */
  isRegistered(): Promise<boolean>;
}

/** No topic gets a reserved id. */
const NO_PARTITION = { topic: '', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 0 };

export function controllerChecks(
  brokerId: BrokerId,
  { alterPartition, brokerEpoch }: { readonly alterPartition: AlterPartition; readonly brokerEpoch: () => number },
): ControllerChecks {
  const ask = async ({ topicId, partition }: TopicIdPartition, leaderEpoch: LeaderEpoch) => {
    const partitions = [
      {
        partitionIndex: partition,
        leaderEpoch,
        partitionEpoch: -1,
        newIsr: [],
        newIsrWithEpochs: [],
        leaderRecoveryState: 0,
      },
    ];
    const response = await alterPartition({ brokerId, brokerEpoch: brokerEpoch(), topics: [{ topicId, partitions }] });
    return response.topics[0]?.partitions[0]?.errorCode;
  };
  return {
    isLeader: async (partition, leaderEpoch) =>
      (await ask(partition, leaderEpoch)) === ErrorCode.INVALID_UPDATE_VERSION,
    isDeleted: async (partition) => (await ask(partition, -1)) === ErrorCode.UNKNOWN_TOPIC_ID,
    isRegistered: async () => (await ask(NO_PARTITION, -1)) === ErrorCode.UNKNOWN_TOPIC_ID,
  };
}
