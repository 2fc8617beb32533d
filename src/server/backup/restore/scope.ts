/** What the steps of a restore and the parts of features share. */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { OffsetRange } from '../../storage/remote/resolve-segments.ts';
import { type ClusterJob, matchesAny } from '../job.ts';
import type { RestoreLoss } from '../loss-names.ts';
import type { Loss } from '../loss-report.ts';
import type { Configs, Manifest, RecordFile, SavedPartition, SavedTopic } from '../manifest.ts';

export interface RestoreOptions {
  /** Names or ids. Empty for all topics. */
  readonly topics: readonly string[];
  /** Names, which may have `*`. */
  readonly exclude?: readonly string[];
  /** The new name of the only topic. */
  readonly name?: string | undefined;
  readonly replicationFactor: number | undefined;
  /** For all restored topics. */
  readonly configs: Configs;
  readonly resetConfigs: readonly string[];
  readonly skipExisting: boolean;
  /** The names of the losses that the user accepts. */
  readonly accept?: readonly string[];
  /** Accepts `expired-records`. */
  readonly allowExpired: boolean;
  /** Accepts every other loss. */
  readonly allowIncomplete?: boolean;
  /** Accepts `missing-segments`, and does not look for `torn-transactions`. */
  readonly allowGaps?: boolean;
  readonly groups?: boolean;
  /** Empty for all groups. */
  readonly onlyGroups?: readonly string[];
  /** Restores the positions of groups in topics that exist, and nothing else. */
  readonly offsetsOnly?: boolean;
  readonly acls?: boolean;
  /** Whether to restore users, ACLs, quotas and the configs that belong to no topic. Undefined if the user has not decided. */
  readonly settings?: boolean | undefined;
  /** Those of modules above this one, which run after its own. */
  readonly parts?: readonly RestorePart[];
  /** A restore from tiered storage waits while a broker has more than this to upload. */
  readonly maxWaitingBytes?: number;
  readonly dryRun: boolean;
}

/** A backup, the segments in a bucket, or both together. */
export interface Source {
  readonly manifest: Omit<Manifest, 'topics'> & {
    readonly topics: readonly SourceTopic[];
    /** Of a point in time. */
    readonly losses?: readonly Loss<RestoreLoss>[];
  };
  /** The flags with which the command continues after a failure. */
  readonly flagsToContinue: string;
  /** Rejects if it finds damage in the files. */
  verify(topics: readonly RestoredTopic[]): Promise<void>;
  /** Each buffer ends with a whole batch. */
  read(topic: RestoredTopic, partition: number, file: RecordFile, signal: AbortSignal): AsyncIterable<Buffer>;
}

export interface SourcePartition extends SavedPartition {
  readonly gaps?: readonly OffsetRange[];
  /** The last snapshot of jobs before `factsEndOffset`, or -1. If it is known, later cancellations and schedules stay. */
  readonly jobSnapshotOffset?: Offset;
}

export interface SourceTopic extends SavedTopic {
  readonly partitions: readonly SourcePartition[];
  /** A second run continues only a topic that has this id. Default: the id of the manifest. */
  readonly restoreId?: string;
  /** Records that the source lacks. */
  readonly gaps?: readonly string[];
  /** The bucket has other records at the offsets of the backup, so its newer ones are left out. */
  readonly hasDivergedTier?: boolean;
  readonly notes?: readonly string[];
  /** By partition. The records from there on come from the bucket, and the schemas and the cut of the backup do not cover them. */
  readonly backupEnds?: readonly Offset[] | undefined;
  /** By partition. The job progress of the backup ends there. Undefined if retention may have removed its beginning. */
  readonly backupFactsEnds?: readonly Offset[] | undefined;
  /** Its configs tell the brokers where the records are, and none is copied. */
  readonly isAttached?: boolean;
  /** The backup lacks the topic, or has other records under its name. */
  readonly isOutsideBackup?: boolean;
}

export interface RestoredTopic extends SourceTopic {
  readonly savedName: string;
  readonly restoreId: string;
}

export interface PlanningJob extends ClusterJob {
  /** Reports something that cannot be restored. The restore then changes nothing, unless the user accepts that. */
  missing(name: RestoreLoss, reason: string, remedy: string): void;
}

export interface RestoreScope {
  readonly source: Source;
  readonly options: RestoreOptions;
  /** With `offsetsOnly`, their partitions have the ends that the target has. */
  readonly topics: readonly RestoredTopic[];
  /** Were selected, exist, and stay as they are. */
  readonly skipped: readonly RestoredTopic[];
  /** The topics of the target, without those of an interrupted run of this restore. */
  readonly existing: ReadonlySet<string>;
  /** Of all topics of the target. */
  readonly existingIds: ReadonlySet<string>;
}

export interface RestorePart {
  /** The topic with the state of the part. If the target has it too, the part merges the two. */
  readonly topic?: string;
  /** Changes nothing. */
  plan(job: PlanningJob, scope: RestoreScope): Promise<PartPlan>;
}

/** The steps can be repeated. The topics take no other records until all are done. */
export interface PartPlan {
  /** Topics to restore although they were not selected. */
  readonly topics?: readonly RestoredTopic[];
  readonly groups?: readonly string[];
  beforeRecords?(): Promise<unknown>;
  afterRecords?(): Promise<unknown>;
}

export function isWanted({ topics, exclude = [] }: RestoreOptions, name: string, id: string): boolean {
  return (topics.length === 0 || topics.includes(name) || topics.includes(id)) && !matchesAny(exclude, name);
}

export function toRestore({ manifest }: Source, topic: SourceTopic, name = topic.name): RestoredTopic {
  // Two topics of one backup can get the same new name, and one must not continue the other.
  const restoreId = topic.restoreId ?? (name === topic.name ? manifest.id : `${manifest.id}/${topic.name}`);
  return { ...topic, name, savedName: topic.name, restoreId };
}

/** A new cluster with the old configuration files can have the old cluster id, but it has none of the old topic ids. */
export function isOriginalCluster({ cluster }: ClusterJob, { source, existingIds }: RestoreScope): boolean {
  const { clusterId, topics, internalTopicIds } = source.manifest;
  if (clusterId !== cluster.clusterId) return false;
  return (
    internalTopicIds === undefined ||
    [...internalTopicIds, ...topics.map(({ id }) => id)].some((id) => existingIds.has(id))
  );
}

/** For what a restore finds before it changes the cluster. */
export function cannotRestore(reason: string, remedy: string): SluiceError {
  return new SluiceError('CANNOT_RESTORE', `${reason.replace(/\.$/, '')}; nothing was changed`, { remedy });
}
