/**
 * Computes a change to one partition. The leader, the in-sync replicas, the eligible leader replicas (KIP-966) and a
 * running reassignment depend on each other, so all changes go through this file, as through Kafka's
 * PartitionChangeBuilder.
 */

import type { BrokerId } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import type { PartitionChangeRecord } from '../../common/protocol/state/metadata-records.ts';
import { minIsrOf } from '../config/min-isr.ts';
import { LEADER_RECOVERY, NO_LEADER, type PartitionImage, type TopicImage } from '../metadata/image.ts';
import { mergePartition } from '../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { directoryOf } from './log-directories.ts';
import { ownReplicaCount, type PartitionRules } from './partition-rules.ts';

/**
 * Which replica an election chooses:
 * - `preferred`: the first replica if it is in sync, otherwise another one that has every acknowledged record.
 * - `online`: the current leader if it may lead, otherwise as above. If no such replica is left, the last known leader.
 * - `unclean`: as `online`; if that finds none, any active replica that still has its log directory.
 * - `forced`: as `unclean`; if that finds none and no broker of a replica is down, a replica that begins again with an
 *   empty log. Only an operator asks for it.
 */
export type Election = 'preferred' | 'online' | 'unclean' | 'forced';

/** The requested changes. Missing fields stay as they are. */
export interface PartitionTarget {
  readonly isr?: readonly BrokerId[];
  readonly replicas?: readonly BrokerId[];
  readonly removingReplicas?: readonly BrokerId[];
  readonly addingReplicas?: readonly BrokerId[];
  readonly leaderRecoveryState?: number;
  /** This replica may have lost the end of its log, so it is not eligible to lead. */
  readonly unclean?: BrokerId;
  /** New log directories of replicas. */
  readonly directories?: ReadonlyMap<BrokerId, Uuid>;
  readonly election?: Election;
}

type Fields = { -readonly [K in keyof PartitionChangeRecord]?: PartitionChangeRecord[K] };

interface Assignment {
  readonly isr: readonly BrokerId[];
  readonly replicas: readonly BrokerId[];
  readonly removingReplicas: readonly BrokerId[];
  readonly addingReplicas: readonly BrokerId[];
}

export interface PartitionChange {
  readonly record: MetadataRecord;
  /** The partition once the record has been applied. */
  readonly partition: PartitionImage;
}

/** The record that changes the partition to its target. Undefined if nothing changes. */
export function partitionChangeRecord(
  topic: TopicImage,
  partitionId: number,
  target: PartitionTarget,
  rules: PartitionRules,
): MetadataRecord | undefined {
  const fields = fieldsOf(topic.partitions[partitionId]!, target, rules);
  if (Object.keys(fields).length === 0) return undefined;
  return newRecord('partitionChange', Object.assign(fields, { topicId: topic.id, partitionId }));
}

/** Like `partitionChangeRecord`, but also returns the changed partition. */
export function changePartition(
  topic: TopicImage,
  partitionId: number,
  target: PartitionTarget,
  rules: PartitionRules,
): PartitionChange | undefined {
  const record = partitionChangeRecord(topic, partitionId, target, rules);
  if (record === undefined) return undefined;
  return { record, partition: mergePartition(topic.partitions[partitionId]!, record.value as PartitionChangeRecord) };
}

function fieldsOf(partition: PartitionImage, target: PartitionTarget, rules: PartitionRules): Fields {
  const fields: Fields = {};
  const assignment = completeReassignment(rules, {
    isr: target.isr ?? partition.isr,
    replicas: target.replicas ?? partition.replicas,
    removingReplicas: target.removingReplicas ?? partition.removingReplicas,
    addingReplicas: target.addingReplicas ?? partition.addingReplicas,
  });
  let { isr } = assignment;
  let eligible = eligibleReplicas(partition, assignment, target.unclean, rules);
  const keepsDirectories =
    assignment.replicas === partition.replicas && target.directories === undefined && partition.directories.length > 0;
  let directories = keepsDirectories
    ? partition.directories
    : assignment.replicas.map((id) => newDirectoryOf(partition, id, target, rules));
  const election = target.election ?? 'online';
  const { replicas } = assignment;
  // The fields are listed explicitly: with an object spread, V8 takes ten times longer for the whole change.
  const elected = elect(partition, { isr, replicas, eligible, election, directories }, rules);
  if (elected.leader !== partition.leader) {
    fields.leader = elected.leader;
    if (eligible.includes(elected.leader)) {
      isr = [elected.leader];
      eligible = minInSync(assignment, rules) > 1 ? eligible.filter((id) => id !== elected.leader) : [];
    }
    if (elected.unclean) {
      isr = [elected.leader];
      eligible = [];
      if (partition.leaderRecoveryState !== LEADER_RECOVERY.RECOVERING) {
        fields.leaderRecoveryState = LEADER_RECOVERY.RECOVERING;
      }
    }
  }
  // A removed replica must not continue in the same leader epoch.
  if (fields.leader === undefined && partition.replicas.some((id) => !assignment.replicas.includes(id))) {
    fields.leader = partition.leader;
  }
  if (!rules.eligibleLeaders) eligible = [];
  if (!same(eligible, partition.eligibleLeaderReplicas)) fields.eligibleLeaderReplicas = [...eligible];
  // Without eligible leader replicas, the last in-sync replica stays recorded, because only it is known to have every
  // record.
  if ((isr.length > 0 || rules.eligibleLeaders) && !same(isr, partition.isr)) fields.isr = [...isr];
  setLastKnownLeader(partition, fields, rules);
  if (rules.isrShrinkEndsEpoch && partition.isr.some((id) => fields.isr?.includes(id) === false)) {
    fields.leader ??= partition.leader;
  }
  // A leader that starts with an empty log is assigned one of its broker's current directories.
  if (elected.isEmpty)
    directories = directories.with(replicas.indexOf(elected.leader), rules.defaultDirectory(elected.leader));
  setAssignment(partition, assignment, directories, fields);
  const recovery = target.leaderRecoveryState ?? partition.leaderRecoveryState;
  if (recovery !== partition.leaderRecoveryState) fields.leaderRecoveryState = recovery;
  return fields;
}

/**
 * Completes a reassignment when all added replicas are in sync. If it reduces the number of replicas, all remaining
 * replicas must be in sync. Unlike in Kafka, it also waits if removing in-sync replicas would leave fewer than
 * `min.insync.replicas`, because that would block producers.
 */
function completeReassignment({ minIsr }: PartitionRules, assignment: Assignment): Assignment {
  const { addingReplicas: adding, removingReplicas: removing } = assignment;
  if (adding.length === 0 && removing.length === 0) return assignment;
  const isr = assignment.isr.filter((id) => !removing.includes(id));
  const replicas = assignment.replicas.filter((id) => !removing.includes(id));
  if (isr.length === 0 || replicas.length === 0) return assignment;
  const mustBeInSync = adding.length < removing.length ? replicas : adding;
  if (!mustBeInSync.every((id) => isr.includes(id))) return assignment;
  if (isr.length < Math.min(minIsrOf(minIsr, replicas.length), assignment.isr.length)) return assignment;
  return { isr, replicas, removingReplicas: [], addingReplicas: [] };
}

/**
 * Replicas that left the ISR while it was below `min.insync.replicas` have every acknowledged record, because nothing
 * has been acknowledged since. They are sorted by ID, as in Kafka.
 */
function eligibleReplicas(
  partition: PartitionImage,
  assignment: Assignment,
  unclean: BrokerId | undefined,
  rules: PartitionRules,
): readonly BrokerId[] {
  if (!rules.eligibleLeaders) return partition.eligibleLeaderReplicas;
  const { isr, replicas } = assignment;
  if (isr.length >= minInSync(assignment, rules)) return [];
  const candidates = new Set([...partition.eligibleLeaderReplicas, ...partition.isr]);
  return [...candidates]
    .filter((id) => !isr.includes(id) && id !== unclean && replicas.includes(id))
    .sort((left, right) => left - right);
}

function minInSync(assignment: Assignment, { minIsr }: PartitionRules): number {
  return minIsrOf(minIsr, ownReplicaCount(assignment));
}

interface Candidates extends Pick<Assignment, 'isr' | 'replicas'> {
  readonly eligible: readonly BrokerId[];
  readonly election: Election;
  /**
   * The log directory of each replica, in the order of `replicas`. A replica has its records only while its broker is
   * registered with this directory.
   */
  readonly directories: readonly Uuid[];
}

interface Elected {
  readonly leader: BrokerId;
  readonly unclean: boolean;
  /** The leader has lost its log directory and starts with an empty log. */
  readonly isEmpty?: boolean;
}

function elect(partition: PartitionImage, candidates: Candidates, rules: PartitionRules): Elected {
  const { isr, replicas, eligible, election, directories } = candidates;
  const isUp = (id: BrokerId): boolean => rules.mayLead(id, directories[replicas.indexOf(id)] ?? ZERO_UUID);
  const mayLead = (id: BrokerId): boolean =>
    (isr.includes(id) || (isr.length === 0 && eligible.includes(id))) && isUp(id);
  const isLeaderKept = election !== 'preferred' || !mayLead(replicas[0]!);
  const clean = isLeaderKept && mayLead(partition.leader) ? partition.leader : replicas.find(mayLead);
  if (clean !== undefined) return { leader: clean, unclean: false };
  const unclean = uncleanLeader(partition, candidates, rules, isUp);
  if (unclean !== undefined) return { leader: unclean, unclean: true };
  const best = [...partition.lastKnownElr, ...isr, ...eligible, ...replicas].filter((id) => replicas.includes(id));
  const empty = election === 'forced' ? emptyLeader(best, rules) : undefined;
  return empty === undefined ? { leader: NO_LEADER, unclean: false } : { leader: empty, unclean: true, isEmpty: true };
}

/**
 * Chooses a replica to lead with an empty log. Undefined if the broker of any replica is registered but down, because
 * it may still have records.
 */
function emptyLeader(replicas: readonly BrokerId[], rules: PartitionRules): BrokerId | undefined {
  const isUp = (id: BrokerId): boolean => rules.mayLead(id, ZERO_UUID);
  return replicas.some((id) => rules.isRegistered(id) && !isUp(id)) ? undefined : replicas.find(isUp);
}

/** The replica that is likely to have lost the fewest records, if the election type allows data loss. */
function uncleanLeader(
  { lastKnownElr }: PartitionImage,
  { isr, eligible, replicas, election }: Candidates,
  rules: PartitionRules,
  isUp: (id: BrokerId) => boolean,
): BrokerId | undefined {
  if (election === 'preferred') return undefined;
  // If no replica is known to have every record, the last leader has the most (KIP-966, balanced recovery).
  const isLastLeaderKnown = rules.eligibleLeaders && lastKnownElr.length === 1;
  const lastLeader = isLastLeaderKnown && replicas.includes(lastKnownElr[0]!) ? lastKnownElr[0] : undefined;
  const isAllowed = election !== 'online' || (isr.length === 0 && eligible.length === 0);
  if (lastLeader !== undefined && isAllowed && isUp(lastLeader)) return lastLeader;
  return election === 'online' ? undefined : replicas.find(isUp);
}

function setLastKnownLeader(partition: PartitionImage, fields: Fields, rules: PartitionRules): void {
  if (!rules.eligibleLeaders || fields.leader === undefined) return;
  if (fields.leader === NO_LEADER) {
    // The last known leader can be recorded only by the change that removes it.
    if (partition.lastKnownElr.length === 0 && partition.leader !== NO_LEADER) fields.lastKnownElr = [partition.leader];
  } else if (partition.lastKnownElr.length > 0) fields.lastKnownElr = [];
}

/** The log directory of a replica after the change. */
function newDirectoryOf(partition: PartitionImage, id: BrokerId, target: PartitionTarget, rules: PartitionRules): Uuid {
  const moved = target.directories?.get(id);
  if (moved !== undefined) return moved;
  return partition.replicas.includes(id) ? directoryOf(partition, id) : rules.defaultDirectory(id);
}

function setAssignment(
  partition: PartitionImage,
  { replicas, removingReplicas, addingReplicas }: Assignment,
  directories: readonly Uuid[],
  fields: Fields,
): void {
  // If no directory was ever recorded, the field stays empty.
  const known = partition.directories.length > 0 || directories.some((each) => each !== ZERO_UUID);
  if (known && !same(directories, partition.directories)) fields.directories = [...directories];
  if (!same(replicas, partition.replicas)) fields.replicas = [...replicas];
  if (!same(removingReplicas, partition.removingReplicas)) fields.removingReplicas = [...removingReplicas];
  if (!same(addingReplicas, partition.addingReplicas)) fields.addingReplicas = [...addingReplicas];
}

function same<T>(left: readonly T[], right: readonly T[]): boolean {
  if (left === right) return true;
  return left.length === right.length && left.every((item, at) => item === right[at]);
}
