/**
 * The deliberate differences between Sluice and Apache Kafka 4.4. The differential test fails if it finds another difference,
 * or if one of these no longer exists. docs/internals/responses.md is generated from the descriptions.
 */
import type { Difference } from './compare.ts';

export interface FoundDifference extends Difference {
  /** The description of the request, its API and version, for example 'unknown topic: Fetch v18'. */
  readonly request: string;
}

export type Area =
  | 'All APIs'
  | 'Topics'
  | 'Configs'
  | 'Produce'
  | 'Fetch and ListOffsets'
  | 'Share groups'
  | 'Streams groups'
  | 'Transactions';

export interface KnownDifference {
  /** The section of docs/internals/responses.md. */
  readonly area: Area;
  /** What both systems do and, unless it is obvious, why Sluice differs. */
  readonly description: string;
  /** These patterns select the differences. All given ones must match. */
  readonly request?: RegExp;
  readonly path?: RegExp;
  readonly kafka?: RegExp;
  readonly sluice?: RegExp;
  /** Only permissions.test.ts finds it, because the other comparisons have no authorizer. */
  readonly needsAcls?: true;
}

const KAFKA_FAILS =
  'Kafka returns UNKNOWN_SERVER_ERROR for some invalid requests. Sluice returns a specific error code instead.';
export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    area: 'All APIs',
    description:
      'ApiVersions lists only the features and feature levels that Sluice supports. It lists a single level for `metadata.version`.',
    path: /^(supported|finalized)Features\[/,
  },
  {
    area: 'All APIs',
    description: 'Sluice adds an error message where Kafka sends only the error code.',
    path: /errorMessage$/,
    kafka: /^(null|"")$/,
    sluice: /^"<text>"$/,
  },
  { area: 'All APIs', description: KAFKA_FAILS, path: /errorCode$/, kafka: /^-1$/, sluice: /^(17|42|76|87)$/ },
  // In Kafka's response to such a request, the other fields have their defaults.
  {
    area: 'All APIs',
    description: KAFKA_FAILS,
    request: /^an empty name: DescribeTopicPartitions/,
    path: /topicAuthorizedOperations$/,
  },
  {
    area: 'All APIs',
    description:
      'Kafka does not respond to some invalid requests, and the client waits until it times out. Sluice returns an error.',
    request: /^(same resource twice|unknown operation|null records|acks 0, null records)/,
    kafka: /^"timeout"$/,
  },
  {
    area: 'All APIs',
    description:
      'Group descriptions include a tagged field with the time and cause of the last rebalance. Non-Sluice clients ignore this field.',
    path: /^groups\[\d+\]\.lastRebalance$/,
    kafka: /^null$/,
  },
  {
    area: 'Topics',
    description:
      'If automatic topic creation is enabled and a client requests metadata for an invalid topic name, Kafka returns UNKNOWN_TOPIC_OR_PARTITION. Sluice returns INVALID_TOPIC_EXCEPTION so that the client stops retrying.',
    request: /^invalid name, /,
    kafka: /^3$/,
    sluice: /^(17|42)$/,
  },
  {
    area: 'Topics',
    description:
      'Topic names that differ only in `.` and `_` collide in metric names, so both Kafka and Sluice reject the second topic. Only Sluice detects the collision when a single request creates both topics.',
    request: /^collision within the request/,
  },
  {
    area: 'Configs',
    description:
      'Broker configs include Sluice-specific options and some options from older Kafka releases. Options for Kerberos, Java plugins and tiered storage thread pools are omitted, because Sluice does not have those features.',
    request: /^this broker/,
    path: /configs\[[^\]]+\]$/,
    kafka: /^absent$|"(group\.share|group\.streams\.topology|remote|share|sasl|errors|follower\.fetch|log\.dir)\./,
  },
  {
    area: 'Configs',
    description:
      "Topics have additional configs: those that begin with `sluice.`, and Confluent's four schema validation configs.",
    path: /configs\[(sluice\.(record\.validation|delayed\.delivery)\.enable|sluice\.queue\.[a-z.]+|(sluice|confluent)\.(key|value)\.[a-z.]+)\]$/,
    kafka: /^absent$/,
  },
  {
    area: 'Configs',
    description: '`flush.messages` defaults to 1, so each write is fsynced before it is acknowledged.',
    path: /configs\[flush\.messages\]\.(value|synonyms\[log\.flush\.interval\.messages\]\.value)$/,
    kafka: /^"9223372036854775807"$/,
    sluice: /^"1"$/,
  },
  {
    area: 'Configs',
    description: '`share.isolation.level` defaults to `read_committed`, so share groups skip aborted records.',
    path: /configs\[share\.isolation\.level\]\.(value|synonyms\[.*\]\.value)$/,
    kafka: /^"read_uncommitted"$/,
    sluice: /^"read_committed"$/,
  },
  {
    area: 'Configs',
    description:
      "A group's unset `errors.deadletterqueue.topic.name` and `errors.deadletterqueue.copy.record.enable` are null, because writing Kafka's defaults back would turn off the default dead-letter topic or its copies.",
    path: /configs\[errors\.deadletterqueue\.(topic\.name|copy\.record\.enable)\]\.(value|synonyms\[.*\]\.value)$/,
    kafka: /^"(false)?"$/,
    sluice: /^null$/,
  },
  {
    area: 'Configs',
    description: '`listeners` and `listener.security.protocol.map` are read-only, so changing them requires a restart.',
    request: /^this broker/,
    path: /configs\[(listener\.security\.protocol\.map|listeners)\]\.readOnly$/,
  },
  {
    area: 'Configs',
    description:
      'DescribeConfigs describes each resource once per request and rejects duplicates, so that a small request cannot produce a huge response.',
    request: /^the same topic twice: DescribeConfigs/,
    path: /^results\[1\]/,
  },
  {
    area: 'Configs',
    description: '`node.id` defaults to 1, whereas Kafka has no default.',
    path: /configs\[node\.id\]\.synonyms/,
    kafka: /^absent$/,
  },
  {
    area: 'Configs',
    description:
      'Kafka reports every `listener.name.*` config as read-only, even if it can be changed dynamically. Sluice reports the dynamic configs as writable.',
    path: /configs\[listener\.name\..*\]\.readOnly$/,
    kafka: /^true$/,
  },
  {
    area: 'Configs',
    description:
      'Kafka accepts broker configs with any name, because a plugin might read them. Sluice has no plugins and rejects unknown names, which are usually typos.',
    request: /^(unknown config|topic config) for/,
    path: /errorCode$/,
  },
  {
    area: 'Produce',
    description:
      'If a batch is followed by trailing bytes, Kafka stores the batch and discards the extra bytes, whereas Sluice rejects the request.',
    request: /^trailing (bytes|half batch)/,
  },
  {
    area: 'Produce',
    description:
      'Kafka stores batches that have undefined attribute bits set, including a bit that turns the base timestamp into a delete horizon. Sluice rejects such batches.',
    request: /^attributes with (a delete horizon|an unused bit|all high bits)/,
  },
  {
    area: 'Produce',
    description:
      "Kafka accepts idempotent batches with no producer epoch or a negative producer ID, and then validates the producer's next batch incorrectly. Sluice rejects such batches.",
    request: /^producer id (without an epoch|-2)/,
  },
  {
    area: 'Produce',
    description:
      "Only a broker may set a batch's timestamp type to LogAppendTime. If a producer sets this type, Kafka ignores it on CreateTime topics and reports an error for each record on other topics. Sluice rejects the batch with INVALID_TIMESTAMP.",
    request: /^marked as LogAppendTime[:,]/,
  },
  {
    area: 'Produce',
    description: 'The response for a batch with an unknown codec does not include the log start offset.',
    request: /^unknown codec/,
    path: /logStartOffset$/,
  },
  {
    area: 'Produce',
    description:
      'If one request has several batches for the same partition, Kafka stores only the last one. Sluice stores all of them in order.',
    request: /^the same (partition|topic) twice: Produce/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'Kafka fails a request with an unknown isolation level, whereas Sluice treats the level as `read_uncommitted`.',
    request: /^unknown isolation level/,
  },
  {
    area: 'Fetch and ListOffsets',
    description: 'Kafka fails a request with a negative byte limit, whereas Sluice treats the limit as 0.',
    request: /^at most -1/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      "When ListOffsets requests the maximum timestamp and the partition's records have no timestamps, Kafka returns the first record's offset and Sluice returns no offset.",
    request: /^timestamp -3/,
    path: /partitions\[1\]\.(offset|leaderEpoch)$/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'When ListOffsets requests the maximum timestamp after DeleteRecords, Kafka may return the offset of a deleted record. Sluice returns only readable offsets.',
    request: /^after the deletion, timestamp -3/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'When OffsetForLeaderEpoch specifies a negative epoch, Kafka returns an end offset even though no leader had that epoch. Sluice returns no offset.',
    request: /^epochs(-empty)?: epoch -3/,
  },
  {
    area: 'Share groups',
    description:
      'Groups have additional `sluice.share.*` and `sluice.queue.*` configs for retry backoff, per-key ordering and job queues.',
    path: /configs\[sluice\.(share|queue)\.[a-z.]+\]$/,
    kafka: /^absent$/,
  },
  {
    area: 'Share groups',
    description:
      'AlterShareGroupOffsets bumps the group epoch so that a partition leader with stale state cannot overwrite the new state. Kafka 4.4 leaves the epoch unchanged.',
    request: /^a group that was created by altering/,
    path: /groupEpoch$/,
  },
  {
    area: 'Share groups',
    description:
      'Unlike Kafka, Sluice omits the topic ID from an AlterShareGroupOffsets response if the client lacks permission to read the topic.',
    request: /: AlterShareGroupOffsets/,
    path: /^responses\.[ab]-topic\.topicId$/,
    sluice: /no id/,
    needsAcls: true,
  },
  {
    area: 'Streams groups',
    description:
      'A heartbeat that reports tasks is answered with the assignment, because an earlier response may have been lost. Kafka does the same from 4.4.1.',
    request: /^(the previous epoch|revoked): StreamsGroupHeartbeat/,
    path: /^(active|standby|warmup)Tasks$/,
    kafka: /^null$/,
  },
];

export function findKnownDifference(found: FoundDifference): KnownDifference | undefined {
  return KNOWN_DIFFERENCES.find(
    ({ request, path, kafka, sluice }) =>
      (request?.test(found.request) ?? true) &&
      (path?.test(found.path) ?? true) &&
      (kafka?.test(found.kafka) ?? true) &&
      (sluice?.test(found.sluice) ?? true),
  );
}
