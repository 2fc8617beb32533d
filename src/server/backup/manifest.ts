/**
 * A backup's manifest, which holds everything except the record batches. docs/guides/backup.md describes the format.
 */

import { createHash } from 'node:crypto';
import type { Acl } from '../../client/admin/acls.ts';
import type { ConfigResource } from '../../client/admin/configs.ts';
import type { EntityQuotas } from '../../client/admin/quotas.ts';
import {
  anObject,
  checked,
  either,
  fields,
  listOf,
  mapOf,
  must,
  oneOf,
  text,
  wholeNumber,
} from '../../client/base/arguments.ts';
import * as admin from '../../client/public/admin/admin-arguments.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { QUEUE_CONFIG } from '../../common/config-names/queues.ts';
import { objectName } from '../storage/remote-objects.ts';
import type { BackupStore } from './store.ts';

export type Configs = Readonly<Record<string, string>>;

export interface Manifest {
  readonly id: string;
  readonly clusterId: string | null;
  readonly topics: readonly SavedTopic[];
  readonly groups: readonly SavedGroup[];
  /** Cluster-wide broker configs, group configs and client metrics configs. */
  readonly configs: readonly SavedConfigs[];
  readonly quotas: readonly EntityQuotas[];
  readonly credentials: readonly SavedCredential[];
  readonly acls: readonly Acl[];
  /** Human-readable notes about what the backup omits. */
  readonly notes: readonly string[];
  /** When the log end offsets were read. Manifests from release a6113bd7 have none of the optional fields. */
  readonly cutAt?: Timestamp;
  /** The data saved by each `BackupPart`, keyed by its name. `parts/queues.ts` defines the fields of `queues`. */
  readonly parts?: Readonly<Record<string, unknown>>;
  /** The subset of notes that describe requested data that could not be backed up. */
  readonly missing?: readonly string[];
  /** Distinguishes the cluster from a new one with the same cluster ID. */
  readonly internalTopicIds?: readonly Uuid[];
  /**
   * The incarnation IDs of the broker that took an automatic backup, newest first. They distinguish the broker from a
   * clone.
   */
  readonly incarnationIds?: readonly string[] | undefined;
}

export interface SavedTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly replicationFactor: number;
  readonly configs: Configs;
  /** The values of `EFFECTIVE_CONFIGS`, even where they are broker defaults. */
  readonly effectiveConfigs: Configs;
  readonly partitions: readonly SavedPartition[];
}

export interface SavedPartition {
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  /** The partition had no committed records after `endOffset` at this time. */
  readonly completeAt: Timestamp;
  readonly files: readonly RecordFile[];
  /** The size of a compacted partition when it was last copied in full. */
  readonly wholeBytes?: number;
  /**
   * For job queues. A restore drops job state records from this offset onward, because what those jobs wrote may fall
   * after the consistency point.
   */
  readonly factsEndOffset?: Offset;
}

export interface RecordFile {
  readonly baseOffset: Offset;
  /** Exclusive. */
  readonly endOffset: Offset;
  /** The leader epoch of the last batch. */
  readonly leaderEpoch: LeaderEpoch;
  readonly maxTimestamp: Timestamp;
  readonly bytes: number;
  readonly sha256: string;
  /** The CRC of the whole file. A restore verifies this instead of `sha256`, which takes several times as long. */
  readonly crc32c?: number;
  /** True if records just before this file are lost. Only restores from tiered storage have such files. */
  readonly followsLoss?: boolean;
  /** The CRC of the last batch, used to check that the log still has the backed-up records. */
  readonly lastChecksum?: number;
  /** Skip the batches below this offset, which the previous file contains. */
  readonly skipTo?: Offset;
  /**
   * The offsets of commit markers that a restore converts to abort markers, because their transactions fall after the
   * consistency point.
   */
  readonly undoneCommits?: readonly Offset[];
  /**
   * The batches are in this remote segment, which may also contain others. `bytes` is the segment's size, and `sha256`
   * is empty.
   */
  readonly segment?: SegmentReference;
}

export interface SegmentReference {
  readonly segmentId: Uuid;
  readonly startOffset: Offset;
  /** Inclusive, as in the catalog. */
  readonly endOffset: Offset;
}

export interface SavedGroup {
  readonly id: string;
  readonly offsets: readonly SavedOffset[];
}

export interface SavedOffset extends TopicPartition {
  readonly offset: Offset;
  /** An offset beyond 2^53, as a decimal string. A restore commits this instead of `offset`. */
  readonly exactOffset?: string;
  readonly metadata: string;
}

export interface SavedConfigs extends ConfigResource {
  readonly set: Configs;
}

/** The salt and the keys are in base64. */
export interface SavedCredential {
  readonly name: string;
  /** 1 is SCRAM-SHA-256, and 2 is SCRAM-SHA-512. */
  readonly mechanism: number;
  readonly iterations: number;
  readonly salt: string;
  readonly storedKey: string;
  readonly serverKey: string;
}

/**
 * These configs determine which records a topic accepts and retains, so a new cluster's defaults must not override
 * them.
 */
export const EFFECTIVE_CONFIGS = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'min.insync.replicas',
  'unclean.leader.election.enable',
  'max.message.bytes',
  'message.timestamp.type',
];
export const RECORDS_FOLDER = 'records';
/** The progress of an interrupted backup, in manifest format. Only the next backup uses it. */
export const UNFINISHED_NAME = 'unfinished.jsonl';

const FORMAT = 'sluice-backup';
const VERSION = 1;
const MANIFESTS_FOLDER = 'backups';
const MANIFEST_NAME = /^backups\/(\d{8}T\d{6}\.\d{3}Z)\.jsonl$/;

export function backupId(timeMs: Timestamp): string {
  return new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
}

export function timeOfBackup(id: string): Timestamp {
  return Date.parse(id.replace(/^(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
}

/** The time of the state that the manifest describes. */
export function timeOfConsistencyPoint({ id, cutAt }: Manifest): Timestamp {
  return cutAt ?? timeOfBackup(id);
}

export function isJobQueue({ configs }: Pick<SavedTopic, 'configs'>): boolean {
  return configs[QUEUE_CONFIG]?.toLowerCase() === 'true';
}

export function manifestName(id: string): string {
  return `${MANIFESTS_FOLDER}/${id}.jsonl`;
}

/** The name includes the checksum, so a file is never overwritten with different content. */
export function recordFileName({ topic, partition }: TopicPartition, { baseOffset, sha256 }: RecordFile): string {
  return `${RECORDS_FOLDER}/${topic}/${partition}/${String(baseOffset).padStart(20, '0')}-${sha256.slice(0, 16)}.log`;
}

export function isRecordFileName(name: string): boolean {
  return /^records\/[^/]+\/\d+\/\d{20}-[0-9a-f]{16}\.log$/.test(name);
}

/** For a file with a `segment`, the name is the segment's object key in tiered storage. */
export function recordFilesOf(topics: readonly SavedTopic[]): [name: string, file: RecordFile][] {
  return topics.flatMap(({ name: topic, id: topicId, partitions }) =>
    partitions.flatMap(({ files }, partition) =>
      files.map((file): [string, RecordFile] => [
        file.segment === undefined
          ? recordFileName({ topic, partition }, file)
          : objectName({ ...file.segment, topic, topicId, partition }, 'log'),
        file,
      ]),
    ),
  );
}

/**
 * Caps group offsets at the backed-up log ends. A group can be ahead of a truncated log, and would then skip records
 * produced after a restore.
 */
export function withinSavedRecords(groups: readonly SavedGroup[], topics: readonly SavedTopic[]): SavedGroup[] {
  const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]));
  return groups
    .map(({ id, offsets }) => ({
      id,
      offsets: offsets.flatMap((each) => {
        const saved = partitionsOf.get(each.topic)?.[each.partition];
        return saved === undefined ? [] : [{ ...each, offset: Math.min(each.offset, saved.endOffset) }];
      }),
    }))
    .filter(({ offsets }) => offsets.length > 0);
}

export function sha256Of(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Sorted oldest first. */
export async function listBackupIds(store: BackupStore): Promise<string[]> {
  const names = [...(await store.list(MANIFESTS_FOLDER)).keys()];
  return names.flatMap((name) => MANIFEST_NAME.exec(name)?.[1] ?? []).sort();
}

/** Like `listBackupIds`, but rejects with BACKUP_NOT_FOUND if there are no backups, or none has the ID `wanted`. */
export async function requireBackupIds(store: BackupStore, wanted?: string): Promise<string[]> {
  const ids = await listBackupIds(store);
  if (ids.length === 0) {
    throw new SluiceError('BACKUP_NOT_FOUND', `${store.location} contains no complete backup`, {
      remedy: 'Specify the directory that sluice backup create wrote to.',
    });
  }
  if (wanted === undefined) return ids;
  if (ids.includes(wanted)) return [wanted];
  throw new SluiceError('BACKUP_NOT_FOUND', `${store.location} contains no backup with ID ${wanted}`, {
    remedy: `Specify an ID from sluice backup list. The newest is ${ids.at(-1)}.`,
  });
}

export function writeManifest(store: BackupStore, name: string, manifest: Manifest): Promise<void> {
  const body = Buffer.from(`${JSON.stringify(manifest)}\n`);
  const header = JSON.stringify({ format: FORMAT, version: VERSION, sha256: sha256Of(body) });
  return store.put(name, Buffer.concat([Buffer.from(`${header}\n`), body]));
}

/** Rejects with BACKUP_DAMAGED, or with UNSUPPORTED_VERSION if a later release wrote the manifest. */
export async function readManifest(store: BackupStore, name: string): Promise<Manifest> {
  const content = await store.get(name);
  try {
    if (content === undefined) throw new Error('the file is missing');
    const bodyAt = content.indexOf('\n') + 1;
    const { format, version, sha256 } = parse(content.subarray(0, bodyAt));
    if (format !== FORMAT || typeof version !== 'number') throw new Error('it is not a backup manifest');
    if (version !== VERSION) {
      const message = `${name} has format version ${version}, but this release supports only version ${VERSION}`;
      throw new SluiceError('UNSUPPORTED_VERSION', message, { remedy: 'Use the release that created the backup.' });
    }
    const body = content.subarray(bodyAt);
    if (sha256Of(body) !== sha256) throw new Error('checksum mismatch');
    return checked('manifest', parse(body), MANIFEST) as unknown as Manifest;
  } catch (error) {
    if (error instanceof SluiceError && error.code === 'UNSUPPORTED_VERSION') throw error;
    throw new SluiceError('BACKUP_DAMAGED', `${name} is corrupt: ${messageOf(error)}`, {
      remedy: 'Select a different backup with --backup, or replace the file with an intact copy.',
      cause: error,
    });
  }
}

export function isDamage(error: unknown): error is SluiceError {
  return error instanceof SluiceError && error.code === 'BACKUP_DAMAGED';
}

function parse(line: Buffer): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(line.toString()) ?? {};
  } catch {
    // Drop the parser's message, which would quote content that includes secrets.
    throw new Error('it is not valid JSON');
  }
}

const matching = (expected: string, pattern: RegExp) =>
  must(expected, (value) => typeof value === 'string' && pattern.test(value));
const count = wholeNumber(0);
const number = must('a number', (value) => typeof value === 'number');
const uuid = matching('an ID', /^[\w-]{22}$/);
const configs = mapOf(text);

const PARTITION = fields<SavedPartition>(
  {
    startOffset: count,
    endOffset: count,
    completeAt: number,
    files: listOf(
      fields<Omit<RecordFile, 'followsLoss'>>(
        {
          baseOffset: count,
          endOffset: count,
          leaderEpoch: wholeNumber(),
          maxTimestamp: number,
          bytes: count,
          sha256: matching('a checksum', /^([0-9a-f]{64})?$/),
        },
        {
          crc32c: count,
          lastChecksum: count,
          skipTo: count,
          undoneCommits: listOf(count),
          segment: fields<SegmentReference>({ segmentId: uuid, startOffset: count, endOffset: count }, {}),
        },
      ),
    ),
  },
  { wholeBytes: count, factsEndOffset: count },
);

const TOPIC = fields<SavedTopic>(
  {
    // Validated strictly, because the name becomes part of a path.
    name: matching('a topic name', /^(?!\.\.?$)[\w.-]+$/),
    id: text,
    replicationFactor: wholeNumber(1),
    configs,
    effectiveConfigs: configs,
    partitions: listOf(PARTITION),
  },
  {},
);

const OFFSET = fields<SavedOffset>(
  { topic: text, partition: count, offset: count, metadata: text },
  { exactOffset: matching('an offset', /^\d{16,19}$/) },
);

const MANIFEST = fields<Manifest>(
  {
    id: text,
    clusterId: either('a string or null', text, oneOf(null)),
    topics: listOf(TOPIC),
    groups: listOf(fields<SavedGroup>({ id: text, offsets: listOf(OFFSET) }, {})),
    configs: listOf(
      fields<SavedConfigs>({ type: oneOf('broker', 'group', 'client-metrics'), name: text, set: configs }, {}),
    ),
    quotas: listOf(fields<EntityQuotas>({ entity: admin.quotaEntity, quotas: mapOf(number) }, {})),
    credentials: listOf(
      fields<SavedCredential>(
        { name: text, mechanism: count, iterations: count, salt: text, storedKey: text, serverKey: text },
        {},
      ),
    ),
    acls: admin.acls,
    notes: listOf(text),
  },
  {
    cutAt: number,
    parts: anObject,
    missing: listOf(text),
    internalTopicIds: listOf(text),
    incarnationIds: listOf(text),
  },
);
