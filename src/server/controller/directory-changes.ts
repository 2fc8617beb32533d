/** Handles failed and cordoned log directories, and replicas that have moved to another directory (KIP-858). */

import { pushAll } from '../../common/base/collections/push-all.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../common/protocol/apis/assign-replicas-to-dirs.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  isActiveBroker,
  LOST_DIRECTORY,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { supports } from '../metadata/metadata-version.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import type { ApiError } from './api-error.ts';
import { changePartitionsWhere, electionFor } from './elections.ts';
import { directoryOf, isOnlineDirectory } from './log-directories.ts';
import { changePartition, type PartitionTarget } from './partition-change.ts';
import { partitionRules } from './partition-rules.ts';
import type { Decision } from './pending-image.ts';
import { checkBrokerEpoch } from './registration.ts';

interface DirectoryReport {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: number;
  readonly offlineLogDirs: readonly Uuid[];
  /** null if the broker does not know yet. */
  readonly cordonedLogDirs: readonly Uuid[] | null;
}

/** The records for a heartbeat whose broker epoch is current. */
export function directoryRecords(
  image: MetadataImage,
  { brokerId, brokerEpoch, offlineLogDirs, cordonedLogDirs }: DirectoryReport,
  config: BrokerConfig,
): MetadataRecord[] {
  const broker = image.brokers.get(brokerId)!;
  const records: MetadataRecord[] = [];
  const offline = broker.logDirs.filter((directory) => offlineLogDirs.includes(directory));
  if (offline.length > 0) {
    pushAll(records, leaveDirectories(image, brokerId, new Set(offline), config));
    const logDirs = broker.logDirs.filter((directory) => !offline.includes(directory));
    // A broker with no log directories left shuts down and is then fenced.
    if (logDirs.length > 0) {
      records.push(newRecord('brokerRegistrationChange', { brokerId, brokerEpoch, logDirs }));
    }
  }
  const isCordoningKnown = cordonedLogDirs !== null && supports(image, 'cordonedDirectories');
  if (isCordoningKnown && !sameMembers(cordonedLogDirs, broker.cordonedLogDirs)) {
    records.push(
      newRecord('brokerRegistrationChange', { brokerId, brokerEpoch, cordonedLogDirs: [...cordonedLogDirs] }),
    );
  }
  return records;
}

/** Removes the broker's replicas in these directories from the in-sync replicas and leaderships. */
function leaveDirectories(
  image: MetadataImage,
  brokerId: BrokerId,
  directories: ReadonlySet<Uuid>,
  config: BrokerConfig,
): MetadataRecord[] {
  return changePartitionsWhere(
    image,
    config,
    ({ partition }) => partition.replicas.includes(brokerId) && directories.has(directoryOf(partition, brokerId)),
    ({ partition }, rules) => ({
      isr: partition.isr.filter((id) => id !== brokerId),
      election: electionFor(rules),
    }),
    (id) => id !== brokerId && isActiveBroker(image, id),
  );
}

function sameMembers(left: readonly Uuid[], right: readonly Uuid[]): boolean {
  return left.length === right.length && left.every((each) => right.includes(each));
}

type DirectoryResult = AssignReplicasToDirsResponse['directories'][number];
type TopicResult = DirectoryResult['topics'][number];

/** A topic with the request's changes so far applied, because a request may list a partition twice. */
interface TopicDraft extends TopicImage {
  readonly partitions: PartitionImage[];
}

export function assignReplicasToDirectories(
  image: MetadataImage,
  request: AssignReplicasToDirsRequest,
  config: BrokerConfig,
): Decision<AssignReplicasToDirsResponse> {
  const { brokerId } = request;
  if (!supports(image, 'directoryIds')) {
    return { records: [], result: { errorCode: ErrorCode.UNSUPPORTED_VERSION, directories: [] } };
  }
  if (checkBrokerEpoch(image, brokerId, request.brokerEpoch) !== undefined) {
    return { records: [], result: { errorCode: ErrorCode.STALE_BROKER_EPOCH, directories: [] } };
  }
  const records: MetadataRecord[] = [];
  const drafts = new Map<TopicImage, TopicDraft>();
  const directories = request.directories.map(({ id, topics }): DirectoryResult => {
    const results = topics.map(({ topicId, partitions }): TopicResult => {
      const known = image.topics.byId.get(topicId);
      const topic = known && drafts.getOrInsertComputed(known, () => ({ ...known, partitions: [...known.partitions] }));
      const indices = partitions.map(({ partitionIndex }) => partitionIndex);
      return {
        topicId,
        partitions: indices.map((partitionIndex) => {
          const replica = { topic, partitionIndex, directory: id };
          return { partitionIndex, errorCode: assign(image, brokerId, replica, config, records) };
        }),
      };
    });
    return { id, topics: results };
  });
  return {
    records: [...records, ...offlineReplicaRecords(image, brokerId, records, config)],
    result: { errorCode: ErrorCode.NONE, directories },
  };
}

export function assignReplicasErrorResponse({ errorCode }: ApiError): AssignReplicasToDirsResponse {
  return { errorCode, directories: [] };
}

function assign(
  image: MetadataImage,
  brokerId: BrokerId,
  {
    topic,
    partitionIndex,
    directory,
  }: { readonly topic: TopicDraft | undefined; readonly partitionIndex: number; readonly directory: Uuid },
  config: BrokerConfig,
  records: MetadataRecord[],
): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
  const partition = topic.partitions[partitionIndex];
  if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (!partition.replicas.includes(brokerId)) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const target = newDirectoryTarget(image, partition, { brokerId, directory });
  if (target === undefined) return ErrorCode.NONE;
  const rules = partitionRules(image, topic, config);
  const change = changePartition(topic, partitionIndex, { ...target, election: electionFor(rules) }, rules);
  if (change === undefined) return ErrorCode.NONE;
  records.push(change.record);
  topic.partitions[partitionIndex] = change.partition;
  return ErrorCode.NONE;
}

/**
 * Decides whether a replica in a new directory still has its records. It does if its broker is still registered with
 * the recorded directory, which means that the replica was moved. It also does if it is the only replica, because a
 * broker never recreates a sole replica empty. Otherwise the replica was recreated without its records.
 *
 * While the partition has no leader, the recorded directory may be the only one with every acknowledged record. It then
 * stays recorded until it comes back online or another replica is elected.
 */
function newDirectoryTarget(
  image: MetadataImage,
  partition: PartitionImage,
  { brokerId, directory }: { readonly brokerId: BrokerId; readonly directory: Uuid },
): PartitionTarget | undefined {
  const directories = new Map([[brokerId, directory]]);
  const { leader, isr, eligibleLeaderReplicas, lastKnownElr } = partition;
  const withoutRecords = { directories, isr: isr.filter((id) => id !== brokerId), unclean: brokerId };
  if (directory === LOST_DIRECTORY) return withoutRecords;
  const recorded = directoryOf(partition, brokerId);
  // A broker that has reported a lost log reports a directory only when the log exists again.
  const isMoved =
    partition.replicas.length === 1 || recorded === LOST_DIRECTORY || isOnlineDirectory(image, brokerId, recorded);
  if (isMoved) return { directories };
  const mayBeNeeded = [isr, eligibleLeaderReplicas, lastKnownElr].some((ids) => ids.includes(brokerId));
  if (leader === NO_LEADER && mayBeNeeded) return undefined;
  return withoutRecords;
}

/** Removes replicas from the in-sync replicas if they were assigned to an offline directory. */
function offlineReplicaRecords(
  image: MetadataImage,
  brokerId: BrokerId,
  assigned: readonly MetadataRecord[],
  config: BrokerConfig,
): MetadataRecord[] {
  if (assigned.length === 0) return [];
  const { image: next } = applyRecords(image, assigned, image.offset + assigned.length, image.epoch);
  return changePartitionsWhere(
    next,
    config,
    ({ partition }) =>
      (partition.isr.includes(brokerId) || partition.leader === brokerId) &&
      !isOnlineDirectory(next, brokerId, directoryOf(partition, brokerId)),
    ({ partition }, rules) => ({ isr: partition.isr.filter((id) => id !== brokerId), election: electionFor(rules) }),
    (id) => id !== brokerId && isActiveBroker(next, id),
  );
}
