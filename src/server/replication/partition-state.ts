import type { BrokerId, LeaderEpoch } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { LEADER_RECOVERY, type PartitionImage } from '../metadata/image.ts';

/** The state of one partition, as decided by the controller. */
export interface PartitionState {
  /** -1 if the partition has no leader. */
  readonly leader: BrokerId;
  /** Increases with every election. */
  readonly leaderEpoch: LeaderEpoch;
  /** Increases with every change. */
  readonly partitionEpoch: number;
  readonly replicas: readonly BrokerId[];
  /** The replicas that a reassignment is adding. */
  readonly addingReplicas?: readonly BrokerId[];
  readonly inSyncReplicas: readonly BrokerId[];
  /** Replicas outside the ISR that can be elected (KIP-966). Only the metadata updates them. */
  readonly eligibleLeaderReplicas?: readonly BrokerId[];
  /** The log directory of each replica, if known. */
  readonly directories?: readonly Uuid[];
  /** The leader was elected although it may lack committed records (KIP-704). */
  readonly isRecovering?: boolean;
}

export function partitionStateOf(image: PartitionImage): PartitionState {
  const { leader, leaderEpoch, partitionEpoch, replicas, isr, eligibleLeaderReplicas, directories } = image;
  const isRecovering = image.leaderRecoveryState === LEADER_RECOVERY.RECOVERING;
  return {
    leader,
    leaderEpoch,
    partitionEpoch,
    replicas,
    addingReplicas: image.addingReplicas,
    inSyncReplicas: isr,
    eligibleLeaderReplicas,
    directories,
    isRecovering,
  };
}

/**
 * The replica count that determines the minimum ISR. A replica that is being added does not count while it first copies
 * the log, or writes would fail for that long. It must count whenever the controller may elect it: a controller of Kafka
 * or of an earlier release makes it an eligible leader replica when it leaves the ISR again.
 */
export function countedReplicas(state: PartitionState, wasInSync?: (brokerId: BrokerId) => boolean): number {
  const { replicas, addingReplicas = [], inSyncReplicas, eligibleLeaderReplicas } = state;
  let count = replicas.length;
  for (const id of addingReplicas)
    if (!inSyncReplicas.includes(id) && !eligibleLeaderReplicas?.includes(id) && !wasInSync?.(id)) count--;
  return count;
}
