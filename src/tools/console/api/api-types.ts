/**
 * Request and response types of the console API, grouped by route. The server and the frontend share this file, so it
 * contains only types and has no imports.
 *
 * Offsets are strings, because JSON numbers are only exact up to 2^53. Times are milliseconds since the epoch. Unknown
 * values are null. Names in paths are encoded with encodeURIComponent.
 *
 * Every request other than GET has the content type `application/json`, except for file imports. Mutations without a
 * result return `{}`.
 */

import type { UserPermissions } from '../../../common/security/user-permissions.ts';
import type { FilterFailures } from '../../inspect/search/filter-failures.ts';

/** The body of every response with a status of 400 or above. */
export interface ErrorResponse {
  readonly error: {
    /**
     * A stable identifier, such as `TOPIC_ALREADY_EXISTS`. `LOGIN_REQUIRED` (401) tells the frontend to show the login
     * page. `UNSUPPORTED_VERSION` and `SECURITY_DISABLED` (404) mean that the cluster lacks the feature, and the
     * message says why.
     */
    readonly code: string;
    readonly message: string;
    /** What the user can do about it. */
    readonly remedy: string | null;
  };
}

/** The response to a change that has no result. */
export type Done = Readonly<Record<string, never>>;

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

// GET /api/session

export interface Session {
  /** `none`: the cluster has no authentication, or the console was started with a user. */
  readonly login: 'none' | 'required' | 'done';
  /** Why the browser's previous session ended, if `login` is `required` and the user did not log out. */
  readonly ended?: 'idle' | 'age' | 'credentials' | 'unknown' | undefined;
  /** The name that the user logged in with. */
  readonly user: string | null;
  /**
   * The password-based SASL mechanisms that the cluster accepts, in order of preference. Empty if `login` is `none`.
   */
  readonly mechanisms: readonly string[];
  readonly cluster: {
    /** Null until the user has logged in. */
    readonly id: string | null;
    /** `host:port,...`, for the --brokers option of generated commands. */
    readonly bootstrap: string;
    /** Whether clients need TLS or authentication, in which case commands need a profile instead of --brokers. */
    readonly isSecured: boolean;
  };
  /** The URL of the external schema registry, if one is configured. Omitted until the user has logged in. */
  readonly registry?: string;
  /** Version of the console. */
  readonly version: string;
  /** Whether the console rejects all changes, with status 403 and the code `READ_ONLY`. */
  readonly isReadOnly: boolean;
  /** Whether users can log in with OpenID Connect. */
  readonly hasOidc: boolean;
  /** The identity provider's logout page. Only set in the response to `DELETE /api/session`. */
  readonly logoutUrl?: string;
  /** Optional features that the cluster supports. All are false until the user has logged in. */
  readonly features: {
    readonly transactions: boolean;
    readonly users: boolean;
    readonly acls: boolean;
    readonly quotas: boolean;
    /** Whether `GET /api/history` is available. */
    readonly history: boolean;
  };
}

/** `POST /api/session/oidc` starts a login. The optional `view` in its body is the path and query to return to. */
export interface OidcLoginResponse {
  /** The identity provider's login page. */
  readonly url: string;
}

/** `POST /api/session` responds with the new `Session`, or with 401 and the code `LOGIN_FAILED`. */
export interface LoginRequest {
  readonly user: string;
  readonly password: string;
  /** One of `Session.mechanisms`. Default: the first that accepts the user. */
  readonly mechanism?: string;
}

// DELETE /api/session logs the user out and returns the resulting `Session`.

/** `GET /api/visibility`. Brokers silently leave out what the user may not describe. */
export interface Visibility {
  /** The kinds of resources of which the user is known to see all. */
  readonly seesAll: readonly ResourceKind[];
  /** Sizes, disks and controllers require this permission. */
  readonly mayDescribeCluster: boolean;
}

export type ResourceKind = 'topics' | 'groups' | 'transactions';

// GET /api/overview

export interface Overview {
  readonly clusterId: string;
  readonly bootstrap: string;
  /** Null if there is no controller. */
  readonly controller: number | null;
  readonly brokers: readonly Broker[];
  readonly topics: number;
  readonly partitions: number;
  readonly groups: number | null;
  readonly recordsPerSecond: number | null;
  readonly bytesPerSecond: number | null;
  /** Total lag of all groups, in records. */
  readonly lag: number | null;
  /** Size of all replicas on disk. */
  readonly bytes: number | null;
  /** Partitions without a leader. */
  readonly offlinePartitions: number;
  /** Partitions that have no leader or whose leader is unresponsive. */
  readonly unavailablePartitions: number;
  /** The lists that may be incomplete, because a coordinator is unavailable. */
  readonly incomplete: readonly ('groups' | 'transactions')[];
  readonly underReplicatedPartitions: number;
  /**
   * Changes whenever a broker, partition or group fails or recovers, which means that `/api/problems` is out of date.
   */
  readonly healthKey: string;
}

// GET /api/quorum

export interface Quorum {
  /** Why the quorum cannot commit metadata changes, or null if it can. */
  readonly problem: string | null;
  /** Empty with ZooKeeper, and if the user may not describe the cluster. */
  readonly voters: readonly Voter[];
}

export interface Voter {
  readonly id: number;
  readonly host: string | null;
  readonly port: number | null;
  readonly state: 'leader' | 'follower' | 'behind' | 'silent' | 'waiting' | 'unknown';
  readonly logEndOffset: number | null;
  /** In records. */
  readonly lag: number | null;
  readonly lastFetchMs: number | null;
}

/** `GET /api/problems` returns a list, most severe first. */
export interface Problem {
  readonly severity: 'error' | 'warning' | 'note';
  /** The name of the `sluice doctor` check that reported the problem. */
  readonly check: string;
  readonly message: string;
  readonly remedy: string | null;
  readonly broker: number | null;
  /** The commands that the remedy refers to. */
  readonly commands?: readonly string[];
  /** The records that the finding names. */
  readonly records?: readonly (TopicPartition & { readonly offset: number })[];
  /** Findings with the same value belong to the same incident. */
  readonly incident?: string;
  /** Whether this finding is a consequence of the incident rather than one of its causes. */
  readonly isEffect?: boolean;
}

/** `GET /api/manual/NAME` responds with a page of the manual, such as `operations`. */
export interface ManualPage {
  /** Relative to the manual's directory. */
  readonly path: string;
  readonly markdown: string;
}

// Topics

/** `GET /api/topics` responds with a list, sorted by name. */
export interface TopicSummary {
  readonly name: string;
  /** Also true for the schema registry's topic, which Kafka does not mark as internal. */
  readonly isInternal: boolean;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** Partitions with a replica that is not in sync. */
  readonly underReplicated: number;
  /** Partitions without a responsive leader; omitted if there are none. They make `records` and `bytes` unknown. */
  readonly unavailable?: number;
  /** The number of offsets in the log. With compaction or transactions, the actual record count is lower. */
  readonly records: number | null;
  /** Size of the leaders' logs on disk. */
  readonly bytes: number | null;
  readonly recordsPerSecond: number | null;
  readonly bytesPerSecond: number | null;
  /** Timestamp of the newest record. */
  readonly lastRecordAt: number | null;
  /** Number of groups with a committed offset or a member for the topic. */
  readonly groups: number | null;
}

/** `GET /api/topics/NAME` */
export interface TopicDetails extends TopicSummary {
  /** Retention problems that `sluice doctor` reports for this topic, if any. */
  readonly problems?: readonly Problem[];
  readonly id: string;
  readonly partitionList: readonly PartitionDetails[];
  readonly consumers: readonly TopicConsumer[];
  /** Set if the user may not describe the configs of the topic. */
  readonly areConfigsHidden?: true;
  /** Null if the configs of the topic cannot be read. */
  readonly retention: Retention | null;
  /** Absent if the topic is not tiered, or the user may not describe the cluster. */
  readonly tier?: TopicTier;
  /** Only set if the topic is a queue. Like `mirror`, it requires the DescribeConfigs permission. */
  readonly queue?: { readonly groups: readonly string[] };
  /** The mirror that copies the topic into this cluster, if one does. */
  readonly mirror?: string;
}

/** Sums over the partitions whose leader responds. */
export interface TopicTier {
  /** Null if any leader does not know its value yet. */
  readonly remoteBytes: number | null;
  readonly remoteSegments: number | null;
  readonly waitingBytes: number;
  readonly waitingSegments: number;
  readonly uploadError: string | null;
}

/** Which records a topic keeps. */
export interface Retention {
  /** Whether `cleanup.policy` has `compact`. */
  readonly compacts: boolean;
  /** Whether `cleanup.policy` includes `delete`. The limits below only apply if it does. */
  readonly deletes: boolean;
  /** `retention.ms`; negative for no limit. */
  readonly ms: number;
  /** `retention.bytes`, for each partition; negative for no limit. */
  readonly bytes: number;
}

export interface PartitionDetails {
  readonly partition: number;
  /** Null if there is no leader. */
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly inSyncReplicas: readonly number[];
  readonly startOffset: string | null;
  readonly endOffset: string | null;
  readonly bytes: number | null;
}

export interface TopicConsumer {
  /** See `GroupSummary`. */
  readonly isStuck?: true;
  readonly group: string;
  readonly state: string;
  /** The group's lag on this topic only. */
  readonly lag: number | null;
  readonly lagSeconds: number | null;
}

/** `POST /api/topics` */
export interface CreateTopicRequest {
  readonly name: string;
  /** Default: set by the broker. */
  readonly partitions?: number;
  /** Default: set by the broker. */
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

/** The response to `POST /api/topics`. */
export interface CreatedTopic {
  readonly name: string;
}

// DELETE /api/topics/NAME

/** `POST /api/topics/NAME/partitions` */
export interface AddPartitionsRequest {
  /** The new total number of partitions. */
  readonly count: number;
}

// POST /api/topics/NAME/empty deletes all records. The body is `{}`.

// GET /api/configs/(topic|broker|group)/NAME

export type ConfigResourceType = 'topic' | 'broker' | 'group';

/** `GET /api/configs/TYPE/NAME` responds with a list, sorted by name. */
export interface ConfigEntry {
  readonly name: string;
  /** Null if it is sensitive or not set. */
  readonly value: string | null;
  /** Where the value is set: `topic`, `group`, `broker`, `all brokers`, `file` or `default`. */
  readonly source: string;
  readonly isDefault: boolean;
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  /** `boolean`, `string`, `int`, `short`, `long`, `double`, `list`, `class`, `password` or `unknown`. */
  readonly type: string;
  readonly documentation: string | null;
  /**
   * Why the config has no effect, phrased to follow "because". Null if it has an effect or the broker is not Sluice.
   */
  readonly withoutEffect: string | null;
  /** All settings that could determine the value, in order of precedence. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: string }[];
}

/** `PATCH /api/configs/TYPE/NAME`. Other configs stay as they are. */
export interface ChangeConfigsRequest {
  readonly set?: Readonly<Record<string, string>>;
  /** Names of the configs to reset to their defaults. */
  readonly reset?: readonly string[];
}

// Records

/**
 * Parameters of `GET /api/topics/NAME/records`. The response streams one `RecordsEvent` per line. Aborting the request
 * stops the search.
 */
export interface RecordsQuery {
  /** Default: all partitions. Several numbers are separated by commas. */
  readonly partition?: string;
  /** `oldest`, `newest`, `offset:N`, `time:MS`, or `next` of an `end` event. Default `newest`. */
  readonly from?: string;
  /** The topic that `from` belongs to. If the topic has another ID, the request fails with `UNKNOWN_TOPIC_ID`. */
  readonly topicId?: string;
  /** Number of matching records after which the search ends. */
  readonly limit?: string;
  /** Text anywhere in the key, the value or the headers. */
  readonly text?: string;
  /** Text in the key, the value, or a header (`name`, `name=text`). */
  readonly key?: string;
  readonly value?: string;
  readonly header?: string;
  /** An expression on fields, such as `value.orderId == 4711`. */
  readonly filter?: string;
  /** `contains` (default), or `exact`: the key equals the text. */
  readonly keyMatch?: string;
  /** `match` (default), or `ignore` to make all text searches case-insensitive. */
  readonly case?: string;
  /** `show` (default), or `hide`: leaves out the records of aborted transactions. */
  readonly aborted?: string;
  /** `1` keeps streaming new records until the request is aborted. */
  readonly live?: string;
  /** `auto` (default), or a `ChosenDecoder`, which is used instead of any schema. */
  readonly keyDecoder?: string;
  readonly valueDecoder?: string;
}

export type ChosenDecoder = 'long' | 'uuid' | 'raw_protobuf';

export type RecordsEvent =
  | { readonly type: 'record'; readonly record: BrowsedRecord }
  | {
      readonly type: 'progress';
      readonly scannedRecords: number;
      readonly scannedBytes: number;
      /** The maximum number of offsets that the search will scan; null for a live view. */
      readonly totalRecords: number | null;
      readonly filterFailures?: FilterFailures | undefined;
      readonly checkpoint?: SearchCheckpoint | undefined;
    }
  /** A live view skips records of this partition, and continues with newer ones. */
  | { readonly type: 'gap'; readonly partition: number }
  | {
      readonly type: 'end';
      /** `from` of the next page; null if there are no more records. */
      readonly next: string | null;
    }
  | { readonly type: 'error'; readonly error: ErrorResponse['error'] };

/** Where another request continues after the records so far. */
export interface SearchCheckpoint {
  readonly from: string;
  readonly topicId: string;
  /** The offsets that this request has searched before `from`. It may have read further. */
  readonly scannedRecords: number;
}

export interface BrowsedRecord {
  readonly partition: number;
  readonly offset: string;
  /** -1 if the record has none. */
  readonly timestamp: number;
  /** Only set for timestamps above 2^53, where `timestamp` loses precision. */
  readonly exactTimestamp?: string;
  readonly key: RecordData | null;
  readonly value: RecordData | null;
  readonly headers: readonly { readonly key: string; readonly value: RecordData | null }[];
  /** Size of the key, value and headers. */
  readonly bytes: number;
  /** Null if the record was not written in a transaction. */
  readonly transaction: TransactionOutcome | null;
}

/** `pending`: at or after the last stable offset, because this transaction or an earlier one in the partition is open. */
export type TransactionOutcome = 'committed' | 'aborted' | 'pending';

// GET /api/topics/NAME/record?partition=P&offset=N&part=record|key|value responds with a file: the record as a JSON line, or the bytes
// of its key or value. With `decode=1`, a key or value that has a schema is JSON.

/** A key or value. */
export interface RecordData {
  readonly kind: 'text' | 'json' | 'binary';
  /** Base64 if `kind` is `binary`. */
  readonly text: string;
  /** Size of the whole value. */
  readonly bytes: number;
  /** Whether `text` is truncated. */
  readonly isTruncated: boolean;
  /**
   * Only set if the data has a schema or an explicit decoder, or comes from an internal topic. The other fields still
   * describe the raw bytes.
   */
  readonly decoded?: DecodedData;
}

export interface DecodedData {
  /** JSON as text, because parsing would round its numbers. Null if the bytes cannot be decoded. */
  readonly json: string | null;
  /** Whether `json` is truncated. */
  readonly isTruncated: boolean;
  /** Why the bytes cannot be decoded. */
  readonly reason: string | null;
  /** `INTERNAL` for records of Kafka's internal topics. Null if the bytes cannot be decoded. */
  readonly type: SchemaType | 'INTERNAL' | Uppercase<ChosenDecoder> | null;
  readonly id: number | null;
  readonly subject: string | null;
  readonly version: number | null;
  /** The Protobuf message type. */
  readonly message: string | null;
}

/** Text, or bytes as base64. */
export type DataInput = string | { readonly base64: string } | null;

/** The schema used to encode JSON input. Without a subject, the console's schema file is used. */
export interface SchemaChoice {
  readonly subject?: string;
  /** Default: the latest. */
  readonly version?: number;
  /** The Protobuf message type. Defaults to the first one. */
  readonly message?: string;
}

export interface NewRecord {
  /** Default: chosen by the key. */
  readonly partition?: number;
  readonly key: DataInput;
  /** Null deletes the key from a compacted topic. */
  readonly value: DataInput;
  readonly keySchema?: SchemaChoice;
  readonly valueSchema?: SchemaChoice;
  readonly headers?: readonly { readonly key: string; readonly value: DataInput }[];
}

/** `POST /api/topics/NAME/records` responds with a `ProducedRecord` for each record. */
export interface ProduceRequest {
  readonly records: readonly NewRecord[];
}

export interface ProducedRecord {
  readonly partition: number;
  readonly offset: string;
}

/**
 * The response to `POST /api/topics/NAME/import?format=lines|jsonl|csv`, whose body is the file. With the same `id`
 * parameter, GET returns the progress of the import, and DELETE stops it.
 */
export interface ImportResult {
  readonly records: number;
  readonly bytes: number;
  /** The names in the header, if the rows of a CSV file became objects. */
  readonly columns?: readonly string[];
  /** Set once the import has failed, if it is certain that no record was written. */
  readonly wroteNothing?: true;
}

/**
 * The response to `POST /api/topics/NAME/import/preview`, which takes the parameters of an import and writes nothing. With
 * `partial=1`, the body is only the beginning of the file.
 */
export interface ImportPreview extends Pick<ImportResult, 'columns'> {
  /** The first few. */
  readonly records: readonly PreviewedRecord[];
  /** Why the import would stop within the body. */
  readonly error?: ErrorResponse['error'];
}

export interface PreviewedRecord extends Pick<BrowsedRecord, 'key' | 'value' | 'headers'> {
  readonly line: number;
  /** Undefined if the partitioner chooses it. */
  readonly partition?: number | undefined;
  /** Milliseconds since the epoch. Undefined if it will be the time of the import. */
  readonly timestamp?: string | undefined;
}

// GET /api/topics/NAME/export?format=jsonl|csv has the other parameters of RecordsQuery and responds with a file. With
// `decode=1`, keys and values that have a schema are JSON. It reads only committed records, unless `aborted=show` is given.

// Schemas

/** `GET /api/subjects?filter=TEXT&page=N&deleted=1`: one page of the subjects, sorted by name. The first page is 0. */
export interface SubjectList {
  /** False if no registry is available. The other subject routes then return 404 with the code `NO_REGISTRY`. */
  readonly hasRegistry: boolean;
  readonly subjects: readonly SubjectSummary[];
  /** The number of subjects that match the filter, across all pages. */
  readonly matching: number;
  readonly pageSize: number;
}

export interface SubjectSummary {
  readonly name: string;
  readonly isDeleted: boolean;
  /** Null if the subject is deleted, or if the user may not read it. */
  readonly latest: { readonly version: number; readonly id: number; readonly type: SchemaType } | null;
}

// GET /api/subject-names?filter=TEXT responds with the first names that contain the text.

export type SchemaType = 'AVRO' | 'PROTOBUF' | 'JSON';

/** `GET /api/subjects/NAME` */
export interface SubjectDetails {
  readonly name: string;
  /** In ascending order. */
  readonly versions: readonly number[];
  /** Soft-deleted versions, whose records can still be read. */
  readonly deletedVersions: readonly number[];
  /** Null if the registry does not return the setting to this user. */
  readonly compatibility: SubjectSetting | null;
  readonly mode: SubjectSetting | null;
}

export interface SubjectSetting {
  readonly value: string;
  /** Whether the value is inherited from the registry's global default. */
  readonly isInherited: boolean;
}

/** `PATCH /api/subjects/NAME`. `DEFAULT` removes the subject's own setting. */
export interface ChangeSubjectRequest {
  readonly compatibility?: string;
  readonly mode?: string;
}

/** The body of `DELETE /api/subjects/NAME` and `DELETE /api/subjects/NAME/versions/VERSION`. */
export interface DeleteSchemaRequest {
  /** Requires a prior soft delete. */
  readonly permanent?: boolean;
}

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

export interface SchemaReference extends SubjectVersion {
  /** The type's name in Avro, the import in Protobuf, the `$ref` in JSON Schema. */
  readonly name: string;
}

/** `POST /api/subjects/NAME/check` responds with a `SchemaCheck`, and `POST /api/subjects/NAME/versions` with a `RegisteredVersion`. */
export interface NewSchema {
  readonly type: SchemaType;
  readonly schema: string;
  readonly references?: readonly SchemaReference[];
}

export interface SchemaCheck {
  readonly isCompatible: boolean;
  readonly reasons: readonly string[];
  readonly warnings?: readonly string[];
}

export interface RegisteredVersion {
  readonly id: number;
  readonly version: number;
  /** Set if the subject already had this schema. */
  readonly isUnchanged?: true;
  readonly warnings?: readonly string[];
}

/** `GET /api/subjects/NAME/versions/VERSION`; the version can be `latest`. */
export interface SchemaVersion extends SubjectVersion, Required<NewSchema> {
  readonly id: number;
  /** The schema versions that reference this one. The list may be truncated. */
  readonly referencedBy: readonly SubjectVersion[];
}

/** `GET /api/subjects/NAME/differences?from=VERSION&to=VERSION` responds with a list. */
export interface ChangedLine {
  readonly change: 'same' | 'added' | 'removed';
  readonly text: string;
}

/** `GET /api/topics/NAME/example?part=key|value` with the fields of a `SchemaChoice` as further parameters. */
export interface SchemaExample {
  /** Null for a schema file. */
  readonly version: number | null;
  /** The Protobuf message types in the schema. */
  readonly messages: readonly string[];
  /** An example value for the user to edit. */
  readonly json: string;
}

/** `GET /api/topics/NAME/schemas` */
export interface TopicSchemas {
  readonly hasRegistry: boolean;
  readonly key: PartSchemas;
  readonly value: PartSchemas;
}

export interface PartSchemas {
  /** The subjects that are named after the topic. */
  readonly subjects: readonly SubjectSummary[];
  /** The name of the schema file that the console was started with. */
  readonly file: string | null;
  /** The broker-side schema validation level. Null if the user may not describe the topic's configs. */
  readonly validation: 'none' | 'id' | 'payload' | null;
}

// Groups

/** `GET /api/groups` responds with a list, sorted by id. */
export interface GroupSummary {
  readonly id: string;
  /** `classic`, `consumer`, `share` or `streams`. */
  readonly type: string;
  /** For example `Stable` or `Empty`. */
  readonly state: string;
  readonly members: number | null;
  /** Names of the topics with committed offsets or members. */
  readonly topics: readonly string[];
  readonly lag: number | null;
  /** The age of the oldest record that the group has not consumed. */
  readonly lagSeconds: number | null;
  /** Broker id. */
  readonly coordinator: number | null;
  /** A member has not advanced its committed offset for minutes, even though records are available. */
  readonly isStuck?: true;
  /**
   * Set if this group only tracks which dead-letter records of the named group were redriven. It has no consumers and
   * no lag.
   */
  readonly redriveOf?: string;
}

/** `GET /api/groups/ID` */
export interface GroupDetails extends GroupSummary {
  /** The topics in which a consumer group has pending dead letters. `pending` is null if unknown, and an upper bound unless `isExact`. */
  readonly deadLetters?: readonly {
    readonly topic: string;
    readonly pending: number | null;
    readonly isExact: boolean;
  }[];
  /** Retention problems that `sluice doctor` reports for this group, if any. */
  readonly problems?: readonly Problem[];
  /** The offsets topic is missing a leader or replicas, so commits may fail and lag does not imply slow consumers. */
  readonly mayCommitsFail?: true;
  /** Partitions whose next record belongs to an open transaction. */
  readonly blockedList?: readonly BlockedPartition[];
  /** Only with `isStuck`. */
  readonly stuckList?: readonly StuckGroupPartition[];
  /** Partitions at which consumers keep stopping cleanly, because they only peek or because they crash. */
  readonly stoppedList?: readonly Omit<StuckGroupPartition, 'message'>[];
  /**
   * Partitions without a commit for minutes, although their member keeps committing on other partitions. In an empty
   * group, those whose consumers keep restarting or were evicted, until they count as stuck.
   */
  readonly waitingList?: readonly (TopicPartition & { readonly seconds: number; readonly offset: string })[];
  /** The protocol type, such as `connect`; null for consumer groups. */
  readonly otherProtocol: string | null;
  readonly assignor: string | null;
  readonly memberList: readonly GroupMember[];
  readonly partitionList: readonly GroupPartition[];
  /**
   * Null if the coordinator is not a Sluice broker, or if the group has not rebalanced since the coordinator took over.
   */
  readonly lastRebalance: { readonly at: number; readonly reason: string } | null;
}

export interface GroupMember {
  readonly id: string;
  /** Null if the member is not static. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly partitions: readonly TopicPartition[];
}

export interface BlockedPartition extends TopicPartition {
  /** Null if the user may not describe the transaction, and after the first few partitions. */
  readonly transactionalId: string | null;
}

export interface GroupPartition extends TopicPartition {
  readonly committed: string | null;
  readonly endOffset: string | null;
  readonly lag: number | null;
  readonly lagSeconds: number | null;
  /** Id of the member that reads the partition. */
  readonly member: string | null;
  /** Why the end offset and the lag are unknown. */
  readonly unavailable?: string;
  /** The part of the lag that is below the log start offset, and so has already been deleted. */
  readonly deleted?: number;
}

export interface StuckGroupPartition extends TopicPartition {
  readonly offset: string;
  readonly seconds: number;
  /** What is at the offset. `unreadable`: the user may not read the topic. */
  readonly cause: 'record' | 'damage' | 'transaction' | 'unreadable';
  /** Empty if the partition has no member at the moment, because of the `failure`. */
  readonly member: string;
  readonly failure?: 'crash-loop' | 'evicted';
  /** False if the member has stalled in several partitions. */
  readonly isOnlySuspect: boolean;
  /** The member keeps up with its other partitions. */
  readonly keepsUpElsewhere?: true;
  /** The key and the start of the value. */
  readonly record?: string;
  readonly transactionalId: string | null;
  /** The first offset of any aborted records that read_uncommitted consumers receive before `offset`. */
  readonly abortedOffset?: string;
  /** Includes the key and the start of the value. */
  readonly message: string;
}

/**
 * `POST /api/groups/ID/skip` skips the record at this offset, provided that it is the group's next record and the group
 * is empty.
 */
export interface SkipRecordRequest extends TopicPartition {
  readonly offset: string;
}

/** `POST /api/groups/ID/offsets` responds with a list of `OffsetReset`. */
export interface ResetOffsetsRequest {
  /** `earliest`, `latest`, `time:MS`, `offset:N` or `shift:N`; N of `shift` can be negative. */
  readonly to: string;
  /** Without `partitions`: all partitions of the topic. */
  readonly topics: readonly { readonly topic: string; readonly partitions?: readonly number[] }[];
  /** Only returns what would change. */
  readonly dryRun: boolean;
}

export interface OffsetReset extends TopicPartition {
  readonly from: string | null;
  readonly to: string;
}

// DELETE /api/groups/ID

// Brokers

/** `GET /api/brokers` responds with a list, sorted by id. */
export interface Broker {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
  readonly isController: boolean;
  /** Registered, but not serving clients. */
  readonly isFenced: boolean;
  /** Set if the broker is down or unresponsive but has not been fenced. */
  readonly isSilent?: true;
  /** Set if the broker takes no new replicas, because all its log directories are cordoned. */
  readonly isCordoned?: true;
  /** Partitions that the broker leads. */
  readonly leaders: number;
  readonly replicas: number;
  /** Size of its replicas. */
  readonly bytes: number | null;
  readonly disks: readonly BrokerDisk[];
}

export interface BrokerDisk {
  /** The log directory. */
  readonly path: string;
  readonly totalBytes: number | null;
  readonly usableBytes: number | null;
  readonly error: string | null;
}

/** `GET /api/brokers/ID` */
export interface BrokerDetails extends Broker {
  /** Sorted by topic and partition. */
  readonly partitionList: readonly BrokerReplica[];
}

export interface BrokerReplica extends TopicPartition {
  readonly isLeader: boolean;
  /** False while the broker is down, even if no controller has recorded that. */
  readonly isInSync: boolean;
  readonly bytes: number | null;
}

/** `GET /api/brokers/ID/drain` */
export interface DrainCheck {
  /** How many replicas a drain would move, and how many of those are moving already. */
  readonly movable: number;
  readonly moving: number;
  /** Why too few other brokers can take the replicas, and the remedy. Null if enough can. */
  readonly obstacle: string | null;
  /** Name the replicas that a drain leaves behind: those without a leader, and those that the user may not describe. */
  readonly warnings: readonly string[];
  readonly isRunning: boolean;
  /** Whether the broker is not cordoned yet, and the user can cordon it. */
  readonly canCordon: boolean;
  /** For an empty broker that is or may be a voter of the controller quorum. */
  readonly voterWarning: string | null;
}

/** `POST /api/brokers/ID/drain`, which starts moving all replicas off the broker. */
export interface DrainRequest {
  readonly cordon?: boolean;
}

export interface StartedDrain {
  readonly partitions: number;
  /** How many replicas stay, because their partition has no leader. */
  readonly leftBehind: number;
}

// Reassignments

/**
 * `GET /api/balancer`; null if the cluster has no balancer. A disabled balancer only reports brokers and moves with
 * `?preview=true`.
 */
export interface Balancer {
  readonly enabled: boolean;
  /** The broker that computed the plan. */
  readonly broker: number;
  readonly throttleBytesPerSecond: number;
  /** The time over which the rates were measured. */
  readonly measuredMs: number;
  readonly notes: readonly string[];
  readonly brokers: readonly BalancedBroker[];
  readonly moves: readonly BalancerMove[];
}

export interface BalancedBroker {
  readonly broker: number;
  /** `up`, `away`, `excluded` or `unknown` */
  readonly state: string;
  readonly now: BrokerLoad;
  readonly planned: BrokerLoad;
}

export interface BrokerLoad {
  readonly storedBytes: number;
  readonly bytesPerSecond: number;
  readonly requestsPerSecond: number;
}

export interface BalancerMove extends TopicPartition {
  /** `leader` or `copy` */
  readonly kind: string;
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly running: boolean;
  readonly reason: string;
}

/** `GET /api/reassignments` responds with a list. */
export interface Reassignment extends TopicPartition {
  readonly replicas: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
  /** Current size of the replicas being added. `totalBytes` is their size once they have caught up. */
  readonly copiedBytes: number | null;
  readonly remainingBytes: number | null;
  readonly totalBytes: number | null;
}

/**
 * `GET /api/topics/:name/replica-plan?brokers=1,2,3&replicas=2&partitions=0-3,7` returns the reassignments needed to
 * give each partition that many replicas, spread across those brokers. `partitions` defaults to all. Fenced and cordoned
 * brokers are excluded.
 */
export interface PlannedReassignment {
  readonly partition: number;
  readonly replicas: readonly number[];
  /** The target replicas, starting with the preferred leader. */
  readonly target: readonly number[];
  /** Null if the size of the partition is unknown. */
  readonly bytesToCopy: number | null;
  /** The topic's `min.insync.replicas`, if `target` has fewer replicas than that. */
  readonly unmetMinInSync?: number;
}

/** `POST /api/reassignments`. A request that cancels the last reassignment also removes the throttle. */
export interface ReassignRequest {
  readonly moves: readonly (TopicPartition & {
    /** Broker ids, starting with the preferred leader. Null cancels an ongoing reassignment. */
    readonly replicas: readonly number[] | null;
  })[];
}

// Mirrors

export interface MirrorProgress {
  readonly state: string;
  readonly lagRecords: number | null;
  readonly lagSeconds: number | null;
}

/** `GET /api/mirrors` responds with a list. */
export interface MirrorSummary extends MirrorProgress {
  readonly name: string;
  readonly from: string;
  readonly topicCount: number;
}

export interface MirrorPartition extends TopicPartition, MirrorProgress {
  readonly reason: string | null;
}

/** `GET /api/mirrors/NAME` */
export interface MirrorDetails extends MirrorSummary {
  readonly maxBytesPerSecond: number | null;
  readonly followedAt: number | null;
  readonly partitions: readonly MirrorPartition[];
  readonly gaps: readonly (TopicPartition & { readonly first: string; readonly last: string })[];
  readonly savedTails: readonly { readonly topic: string; readonly savedIn: string }[];
  readonly problems: readonly { readonly subject: string; readonly message: string; readonly remedy: string | null }[];
  readonly notes?: MirrorDetails['problems'];
  readonly leftBehind?: MirrorDetails['problems'];
  readonly lastSwitch: { readonly kind: string; readonly step: string; readonly refusal: string | null } | null;
}

// Transactions

/** `GET /api/transactions` responds with a list, sorted by id. */
export interface TransactionSummary {
  readonly transactionalId: string;
  /** Broker id. */
  readonly coordinator: number;
  readonly producerId: number;
  /** For example `Ongoing` or `CompleteCommit`. */
  readonly state: string;
  /** Null and empty unless a transaction is open. */
  readonly startedAt: number | null;
  readonly topics: readonly string[];
}

/** `GET /api/transactions/ID` */
export interface TransactionDetails extends Omit<TransactionSummary, 'topics'> {
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** Null if no transaction has begun yet. */
  readonly startedAt: number | null;
  readonly partitions: readonly TopicPartition[];
}

// POST /api/transactions/ID/abort aborts the open transaction and fences its producer. The body is `{}`.

/**
 * `GET /api/hanging-transactions` lists open transactions that their coordinator does not know about and will therefore
 * never complete. A transaction of a mirror or a restore is listed only if it has written no record for 15 minutes.
 */
export interface HangingTransaction extends TopicPartition {
  readonly startOffset: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Timestamp of its newest record. */
  readonly lastRecordAt: number;
}

/** `POST /api/hanging-transactions/abort` */
export interface AbortHangingRequest extends TopicPartition {
  readonly startOffset: string;
}

// Users, ACLs and quotas

/** `GET /api/users` responds with a list. A user with passwords for both mechanisms occurs twice. */
export interface User {
  readonly name: string;
  /** `SCRAM-SHA-256` or `SCRAM-SHA-512` */
  readonly mechanism: string;
  readonly iterations: number;
  /** Super users bypass ACLs. Null if the brokers do not report their super users. */
  readonly isSuperUser: boolean | null;
}

/** `POST /api/users` creates a user or changes the password. */
export interface SaveUserRequest {
  readonly name: string;
  /** Default `SCRAM-SHA-256`. */
  readonly mechanism?: string;
  readonly password: string;
  /** If true, the request fails with 409 and the code `USER_EXISTS` if the user has a password for any mechanism. */
  readonly isNew?: boolean;
}

/** `POST /api/users/rights` creates the ACLs of `grant`, and then deletes those of `revoke`. Other ACLs stay. */
export interface ChangePermissionsRequest {
  readonly name: string;
  readonly grant: UserPermissions;
  readonly revoke: UserPermissions;
}

/** The body of `DELETE /api/users`. */
export interface DeleteUserRequest {
  readonly name: string;
  /** Default `SCRAM-SHA-256`. */
  readonly mechanism?: string;
  /** Also deletes the user's ACLs, unless the user keeps another credential. */
  readonly deleteAcls?: boolean;
}

/**
 * `GET /api/acls` responds with a list, `POST /api/acls` creates one, and `DELETE /api/acls` deletes the one in its body. The values
 * are those of `sluice acls list --json`.
 */
export interface Acl {
  /** For example `User:alice`, or `User:*` for all users. */
  readonly principal: string;
  readonly permission: 'allow' | 'deny';
  /** For example `read` or `describeConfigs`. */
  readonly operation: string;
  /** `topic`, `group`, `cluster`, `transactionalId`, `delegationToken` or `user` */
  readonly resourceType: string;
  readonly patternType: 'literal' | 'prefixed';
  /** `*` for all, and `kafka-cluster` for the cluster. */
  readonly resourceName: string;
  /** An address, a subnet such as `10.0.0.0/8`, or `*`. */
  readonly host: string;
}

/** The body of `POST /api/acls`. */
export interface CreateAclRequest extends Acl {
  /** An ACL to delete afterwards. */
  readonly replaces?: Acl;
}

/**
 * The entity that a quota applies to: a user, a client id, a (user, client id) pair, or an IP address. `<default>`
 * matches every entity without a quota of its own, and null means that the component is not part of the entity.
 */
export interface QuotaEntity {
  readonly user: string | null;
  readonly clientId: string | null;
  readonly ip: string | null;
}

/** `GET /api/quotas` responds with a list, and `POST /api/quotas` sets one. */
export interface Quota extends QuotaEntity {
  /** `producer_byte_rate`, `consumer_byte_rate`, `request_percentage`, `controller_mutation_rate` or `connection_creation_rate` */
  readonly quota: string;
  readonly value: number;
}

/** The body of `DELETE /api/quotas`. */
export interface DeleteQuotaRequest extends QuotaEntity {
  readonly quota: string;
}

// Clients

/** `GET /api/clients` */
export interface ClientList {
  /** The clients that push metrics to the brokers (KIP-714). Null if the brokers do not expose client metrics. */
  readonly clients: readonly ClientSummary[] | null;
  /** Whether the list has only the clients that send their metrics to this console's broker. */
  readonly isOfOneBroker: boolean;
}

export interface ClientSummary {
  readonly clientId: string;
  /** Unique for each producer or consumer. */
  readonly instanceId: string;
  readonly address: string;
  /** For example `apache-kafka-java`. */
  readonly software: string | null;
  readonly version: string | null;
  /** When its last metrics arrived. */
  readonly measuredAt: number | null;
  /** Metrics for diagnosing a slow producer. All are null for a consumer. */
  readonly producer: {
    readonly recordsPerSecond: number | null;
    /** How long brokers take to respond. */
    readonly requestLatencyMs: number | null;
    /** How long records wait in the producer before they are sent. */
    readonly queueTimeMs: number | null;
    /** How long quotas delay the responses. */
    readonly throttleTimeMs: number | null;
    readonly batchBytes: number | null;
    readonly bufferAvailableBytes: number | null;
    readonly retriesPerSecond: number | null;
    readonly errorsPerSecond: number | null;
  };
  /** Metrics for diagnosing a slow consumer. All are null for a producer. */
  readonly consumer: {
    readonly recordsPerSecond: number | null;
    /** Fetch latency, including the time that the broker waits for new records. */
    readonly fetchLatencyMs: number | null;
    readonly throttleTimeMs: number | null;
    readonly fetchBytes: number | null;
    /** The fraction of time that the consumer spends waiting for records, from 0 to 1. */
    readonly idleRatio: number | null;
    readonly commitLatencyMs: number | null;
    /** The highest lag of any partition. */
    readonly maxLag: number | null;
  };
}

// History

/** Parameters of `GET /api/history`. Without a topic or group, the series covers the whole cluster. */
export interface HistoryQuery {
  readonly series: 'records' | 'bytes' | 'bytesRead' | 'lag' | 'lagSeconds';
  readonly topic?: string;
  readonly group?: string;
  /** Default: 24 hours ago. */
  readonly from?: string;
  /** Default: now. */
  readonly to?: string;
}

/** At most 500 points. `records` and `bytes` are rates per second. */
export interface History {
  readonly times: readonly number[];
  readonly values: readonly (number | null)[];
  /** Set for a new series, which gains a point every few seconds as long as it is being polled. */
  readonly isLive?: boolean;
}

/** src/client/queue/admin/queues.ts explains each field. */
export interface JobCounts {
  readonly unfinished: number | null;
  readonly waiting: number | null;
  readonly blocked: number | null;
  readonly inProgress: number | null;
  readonly retrying: number | null;
  readonly delayed: number | null;
  readonly unwritten: number | null;
  readonly failedAttempts: number | null;
  readonly givenUp: number | null;
  readonly oldestTimestamp: number | null;
  readonly nextDueTimestamp: number | null;
}

export interface QueueSummary extends JobCounts {
  readonly id: string;
  readonly workers: number;
  readonly isPaused: boolean | null;
  readonly rateLimit: RateLimit | null;
  readonly deadLetterTopic: string | null;
  readonly dead: number | null;
  readonly unavailablePartitions: number;
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

/** GET /api/queues */
export interface QueueList {
  readonly queues: readonly QueueSummary[];
  /** Reasons why the list may be incomplete. */
  readonly missing: readonly string[];
}

/** GET /api/queues/:id */
export interface QueueDetails extends QueueSummary {
  /** The group's topics that are queues. Empty for a plain share group. */
  readonly queueTopics: readonly string[];
  readonly partitionList: readonly (JobCounts & {
    readonly topic: string;
    readonly partition: number;
    readonly startOffset: string | null;
    readonly unavailable: string | null;
  })[];
  readonly workerList: readonly {
    readonly id: string;
    readonly clientId: string;
    readonly host: string;
    readonly partitions: number;
  }[];
  readonly failures: readonly {
    readonly jobId: string;
    readonly topic: string;
    readonly partition: number;
    readonly offset: string;
    readonly attempt: number;
    readonly timestamp: number;
    /** Null if the user may not read the topic. */
    readonly reason: string | null;
  }[];
}

/**
 * GET /api/queues/:id/dead-letters: the newest 100, or those after `cursor`. `all=1` includes those that were already redriven or
 * skipped. With `topic`, which names the dead-letter topic, `:id` may be a consumer group.
 */
export interface DeadLetters {
  readonly topic: string;
  readonly letters: readonly {
    readonly jobId: string;
    /** The topic of the job. */
    readonly jobTopic: string;
    /** The partition and offset at which the job failed, such as `0-17`. Distinguishes jobs that share an id. */
    readonly deadAt: string;
    readonly partition: number;
    readonly offset: string;
    readonly timestamp: number;
    readonly deliveryCount: number | null;
    readonly reason: string | null;
    readonly content: string | null;
    readonly key: string | null;
    readonly value: string | null;
    readonly valueBytes: number;
    readonly decodedKey?: DecodedData;
    readonly decodedValue?: DecodedData;
    readonly isHandled: boolean;
  }[];
  readonly hasMore: boolean;
  /** With `hasMore`, where the next page begins. */
  readonly cursor?: string;
  /** Dead letters can outlive their group. */
  readonly isGroupMissing: boolean;
  readonly unavailablePartitions: number;
}

/** The `:id` and the parameter `topic` of the routes for jobs. */
export interface QueueTarget {
  readonly group: string;
  readonly topic: string;
}

/** POST /api/queues */
export interface CreateQueueRequest {
  readonly name: string;
  readonly partitions?: number;
  readonly attempts?: number;
}

export interface RateLimit {
  readonly max: number;
  readonly perMs: number;
}

/** POST /api/queues/:id/limit. An empty object removes the limit. */
export interface LimitQueueRequest {
  readonly rateLimit?: RateLimit;
}

/** `progress` and `result` are serialized JSON. Long strings are truncated. */
export interface ListedJob {
  readonly id: string;
  readonly partition: number;
  readonly offset: string;
  readonly state: string;
  readonly priority: number;
  readonly attempts: number;
  readonly addedAt: number | null;
  readonly dueAt: number | null;
  readonly finishedAt: number | null;
  readonly uid: string | null;
  readonly name: string | null;
  readonly key: string | null;
  readonly value: string | null;
  readonly decodedValue?: DecodedData;
  readonly reason: string | null;
  readonly progress: string | null;
  readonly result: string | null;
}

/** GET /api/queues/:id/jobs: the jobs in `state`, starting at `cursor`, or the single job whose id is `job`. */
export interface JobList {
  readonly jobs: readonly ListedJob[];
  readonly cursor: string | null;
}

/** GET /api/queues/:id/counts: the number of jobs in each state, as tracked by the partition leaders. */
export type JobStateCounts = Readonly<Record<string, number>>;

/** GET /api/queues/:id/job: the job named by the `id` parameter. The optional `at` is its position, such as `0-17`. */
export interface JobDetails extends ListedJob {
  /** The first bytes of a binary value, as base64. */
  readonly binaryValue: string | null;
  readonly valueBytes: number | null;
  /** The last 10, oldest first. */
  readonly failures: readonly { readonly attempt: number; readonly reason: string; readonly stack?: string }[];
  /** Only set if the leader no longer tracks the job, in which case the details come from its dead-letter record. */
  readonly letter: {
    readonly partition: number;
    readonly offset: string;
    readonly isHandled: boolean;
    readonly hasCopy: boolean;
  } | null;
}

/** POST /api/queues/:id/retry and /api/queues/:id/cancel, for up to 100 jobs. Both fail if no job is changed. */
export interface ChangeJobsRequest {
  readonly ids: readonly string[];
  /** The position of each job, such as `0-17`, because several jobs can have the same ID. */
  readonly positions?: readonly string[];
}

export interface ChangeJobsResponse {
  readonly changed: readonly string[];
  /** Whether any of the changed jobs was dead, and was appended to the queue again. */
  readonly hasRestarted: boolean;
  /** Why the remaining jobs were not changed, plus any warnings. */
  readonly problems: readonly string[];
}

/** POST /api/queues/:id/jobs. Without `raw`, the value must be JSON. */
export interface AddJobRequest {
  readonly value: string;
  readonly raw?: boolean;
  readonly id?: string;
  readonly name?: string;
  readonly priority?: number;
  readonly delayMs?: number;
}

export interface AddJobResponse {
  readonly id: string;
  readonly isDuplicate: boolean;
}

/** GET /api/queues/:id/schedules returns a list of these. */
export interface QueueSchedule {
  readonly name: string;
  readonly cron: string | null;
  readonly timeZone: string | null;
  readonly everyMs: number | null;
  readonly nextAt: number;
  /** Why scheduled runs are being skipped. */
  readonly problem: string | null;
}

/** POST /api/queues/:id/schedules. DELETE takes only the name, which browsers would normalize in a path if it is `..`. */
export interface ScheduleRequest {
  readonly name: string;
  readonly value: string;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly everyMs?: number;
}

/** POST /api/queues/:id/redrive */
export interface RedriveRequest {
  /** The dead-letter topic of a consumer group. */
  readonly topic?: string;
  /** Defaults to all records that have not been redriven yet. */
  readonly records?: readonly { readonly partition: number; readonly offset: string }[];
  /** Sends `records` even if they were already redriven or skipped. Otherwise that is an error. */
  readonly resend?: boolean;
}

export interface RedriveResponse {
  readonly sent: number;
  readonly skippedCount: number;
  readonly skipped: readonly { readonly partition: number; readonly offset: string; readonly reason: string }[];
}
