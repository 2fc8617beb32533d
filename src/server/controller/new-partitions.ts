/** Replica assignments and records for new partitions, of a new topic or an existing one. */
import type { Random } from '../../common/base/random.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { isActiveBroker, LEADER_RECOVERY, type MetadataImage } from '../metadata/image.ts';
import { partitionRecord } from '../metadata/image-records.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { type ApiError, apiError } from './api-error.ts';
import { defaultDirectory, isCordoned } from './log-directories.ts';
import { countHosts, placeReplicas, type UsableBroker } from './placement.ts';
import { sharedHostIn, withHost } from './replica-hosts.ts';

/** Replicas of each new partition, in order. */
export type Assignments = readonly (readonly BrokerId[])[];

/** Spreads replicas over the racks. INVALID_REPLICATION_FACTOR if there are too few brokers. */
export function placePartitions(
  image: MetadataImage,
  request: { readonly partitions: number; readonly replicationFactor: number },
  config: BrokerConfig,
  random: Random,
): Assignments | ApiError {
  const placed = placeReplicas(usableBrokers(image, config), request, random);
  if (typeof placed !== 'string') return placed;
  const why = `Unable to replicate the partition ${request.replicationFactor} time(s): ${placed}`;
  return apiError(ErrorCode.INVALID_REPLICATION_FACTOR, why);
}

/**
 * The brokers that may receive new replicas. Includes brokers that are down or shutting down, because they are expected
 * to return.
 */
export function usableBrokers(image: MetadataImage, config: BrokerConfig): UsableBroker[] {
  return [...image.brokers.values()].flatMap((broker) =>
    isCordoned(image, broker.id) ? [] : withHost(broker, config),
  );
}

/** One replica for each usable broker (or host, see replica-hosts.ts), up to `wanted`. */
export function possibleReplicas(image: MetadataImage, config: BrokerConfig, wanted: number): number {
  return Math.max(1, Math.min(countHosts(usableBrokers(image, config)), wanted));
}

/**
 * Checks a manual assignment: all brokers are registered and not cordoned, replicas share a host only if that is allowed, and all
 * partitions have the same number of replicas.
 */
export function checkAssignments(
  image: MetadataImage,
  assignments: Assignments,
  config: BrokerConfig,
  options: { readonly firstPartition: number; readonly replicationFactor?: number },
): ApiError | undefined {
  const invalid = (message: string): ApiError => apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
  const factor = options.replicationFactor ?? assignments[0]?.length ?? 0;
  for (const [index, replicas] of assignments.entries()) {
    const partition = options.firstPartition + index;
    if (replicas.length === 0) return invalid(`The assignment of partition ${partition} has no replicas.`);
    const unknown = replicas.find((id) => !image.brokers.has(id));
    if (unknown !== undefined)
      return invalid(`The assignment of partition ${partition} includes broker ${unknown}, which is not registered.`);
    const cordoned = replicas.find((id) => isCordoned(image, id));
    if (cordoned !== undefined)
      return invalid(
        `The assignment of partition ${partition} includes broker ${cordoned}, whose log directories are all cordoned.`,
      );
    const duplicate = replicas.find((id, at) => replicas.indexOf(id) !== at);
    if (duplicate !== undefined)
      return invalid(`The assignment of partition ${partition} includes broker ${duplicate} twice.`);
    const shared = sharedHostIn(image, replicas, config);
    if (shared !== undefined) return invalid(`The assignment of partition ${partition} includes ${shared}.`);
    if (replicas.length !== factor) {
      return invalid(
        `The assignment of partition ${partition} has ${replicas.length} replica(s), but the other partitions have ${factor}.`,
      );
    }
    if (!replicas.some((id) => isActiveBroker(image, id))) {
      return invalid(`All brokers in the assignment of partition ${partition} are fenced or shutting down.`);
    }
  }
  return undefined;
}

/** Checks the maximum number of replicas per broker. `added` counts the replicas that the request has already added. */
export function checkReplicaLimit(
  image: MetadataImage,
  assignments: Assignments,
  added: Map<BrokerId, number>,
  maxPerBroker: number,
): ApiError | undefined {
  const counts = new Map(added);
  for (const replicas of assignments) {
    for (const id of replicas) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  for (const [id, count] of counts) {
    const total = (image.replicaCounts.get(id) ?? 0) + count;
    if (total <= maxPerBroker) continue;
    const why = `Broker ${id} would hold ${total} replicas, more than sluice.partitions.per.broker.max, which is ${maxPerBroker}.`;
    return apiError(ErrorCode.POLICY_VIOLATION, why);
  }
  for (const [id, count] of counts) added.set(id, count);
  return undefined;
}

/** The records of new partitions. All replicas on active brokers are in sync, and the first of them leads. */
export function partitionRecords(
  image: MetadataImage,
  topicId: Uuid,
  firstPartition: number,
  assignments: Assignments,
): MetadataRecord[] {
  return assignments.map((replicas, index) => {
    const isr = replicas.filter((id) => isActiveBroker(image, id));
    return partitionRecord(topicId, firstPartition + index, {
      replicas,
      isr,
      removingReplicas: [],
      addingReplicas: [],
      leader: isr[0]!,
      leaderRecoveryState: LEADER_RECOVERY.RECOVERED,
      leaderEpoch: 0,
      partitionEpoch: 0,
      directories: replicas.map((id) => defaultDirectory(image, id)),
      eligibleLeaderReplicas: [],
      lastKnownElr: [],
    });
  });
}
