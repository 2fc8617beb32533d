/** What individual configs contribute to their topic's policy. The rows in sluice-state.ts refer to these functions. */
import { ErrorCode } from '../../common/base/error-codes.ts';
import { READ_ONLY_REASON } from '../config/attachment.ts';
import { type MirroredTopic, parseStored } from '../config/mirrors.ts';

export const RESTORE_ID_CONFIG = 'sluice.restore.id';

export interface TopicPolicy {
  /** Only its coordinator writes to it. */
  readonly isInternal?: boolean;
  /** The topic describes this cluster and would be wrong in any other, so it is neither backed up nor restored. */
  readonly isOfOneCluster?: boolean;
  /**
   * The error for every writer, even inside the broker. Unless it is temporary, no transaction can include the topic.
   */
  readonly writeRejection?: { readonly errorCode: ErrorCode; readonly message: string; readonly isTemporary: boolean };
  /** Markers for open transactions are accepted despite `writeRejection`. */
  readonly takesMarkers?: boolean;
  /** A request that presents this ID may append batches at their original offsets. */
  readonly restoreId?: string;
  /** The same privilege for the mirror with this ID, which runs inside the broker. No request can present it. */
  readonly mirrorId?: string;
  /** DeleteRecords is rejected. The broker component that owns the topic may still trim it. */
  readonly rejectsTrimming?: boolean;
  /** What removes records in place of retention, regardless of the configs. */
  readonly cleanup?: 'compaction' | 'owner';
  /** Appends are accepted even on a full disk, because no tiered segment can be deleted locally without them. */
  readonly usesDiskReserve?: boolean;
  /** With a single replica, records are fsynced before they are acknowledged, even if `flush.messages` opts out. */
  readonly flushesSoleReplica?: boolean;
  /** Why no partitions can be added. */
  readonly fixedPartitions?: string;
  /** Retention deletes only below the offsets that all of these holders have passed to `LogMaintenance.retainFrom`. */
  readonly retentionHolds?: readonly string[];
  /** A hold whose config was explicitly set to false, and so must not be reported as lost. */
  readonly endedHold?: string;
  /** A tiered log keeps its local and its remote segments. */
  readonly keepsSegments?: boolean;
  /** Per partition. Records up to this leader epoch are truncated deliberately, so truncation does not save a copy. */
  readonly savedEpochs?: readonly number[] | undefined;
}

export function holdPolicy(hold: string): (value: string) => TopicPolicy {
  return (value) => (is(value, 'true') ? { retentionHolds: [hold] } : {});
}

/** A queue may turn delayed delivery off. */
export function delaysPolicy(value: string): TopicPolicy {
  return is(value, 'true') ? { retentionHolds: ['delays'] } : { endedHold: 'delays' };
}

/** A power failure must not leave a job marked dead without its dead-letter record. */
export function deadLetterPolicy(value: string): TopicPolicy {
  return { flushesSoleReplica: is(value, 'true') };
}

export function restorePolicy(restoreId: string): TopicPolicy {
  // All producers and coordinators retry after this error.
  const errorCode = ErrorCode.NOT_ENOUGH_REPLICAS;
  const writeRejection = { errorCode, message: 'the topic is being restored from a backup', isTemporary: true };
  return { writeRejection, restoreId, rejectsTrimming: true, retentionHolds: ['restore'] };
}

export function attachedPolicy(): TopicPolicy {
  const writeRejection = { errorCode: ErrorCode.POLICY_VIOLATION, message: READ_ONLY_REASON, isTemporary: false };
  return { writeRejection, rejectsTrimming: true, fixedPartitions: READ_ONLY_REASON };
}

export function mirroredPolicy(value: string, topic: string): TopicPolicy {
  const { mirror = 'NAME', mirrorId, phase, cutAt, savedEpochs } = parseStored<Partial<MirroredTopic>>(value) ?? {};
  const isTemporary = phase === 'sealing';
  const errorCode = isTemporary ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.POLICY_VIOLATION;
  const message = isTemporary
    ? `the topic is being detached from the mirror ${mirror} and will accept writes shortly`
    : `only the mirror ${mirror} writes to the topic. Write to the source cluster instead. To check whether you can cut over to this cluster, run: sluice mirrors promote ${mirror} --topic ${topic} --dry-run`;
  const hasUnsavedRecords = phase === 'saving' || phase === 'cutting';
  return {
    writeRejection: { errorCode, message, isTemporary },
    ...(mirrorId === undefined ? {} : { mirrorId }),
    takesMarkers: phase === 'saving' && cutAt === undefined,
    retentionHolds: hasUnsavedRecords ? ['mirror'] : [],
    keepsSegments: hasUnsavedRecords,
    savedEpochs,
  };
}

export function is(value: string | undefined, expected: string): boolean {
  return value?.trim().toLowerCase() === expected;
}
