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
  /** Only rights.test.ts finds it, because the other comparisons have no authorizer. */
  readonly needsAcls?: true;
}

const KAFKA_FAILS =
  'For some invalid requests Kafka fails with UNKNOWN_SERVER_ERROR. Sluice returns the error that names the fault.';
export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    area: 'All APIs',
    description:
      'ApiVersions lists only features that work, each with the levels that work; `metadata.version` has one level.',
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
      'Described groups have a tagged field with the time of their last rebalance and its reason. Other clients skip it.',
    path: /^groups\[\d+\]\.lastRebalance$/,
    kafka: /^null$/,
  },
  {
    area: 'Topics',
    description:
      'If a client asks for metadata of a topic whose name is invalid, and topics are created automatically, Kafka answers UNKNOWN_TOPIC_OR_PARTITION. Sluice answers INVALID_TOPIC_EXCEPTION, so that the client stops retrying.',
    request: /^invalid name, /,
    kafka: /^3$/,
    sluice: /^(17|42)$/,
  },
  {
    area: 'Topics',
    description:
      'Two topics whose names differ only in `.` and `_` share their metric names. Both systems refuse the second topic. Kafka misses the collision if one request creates both; Sluice does not.',
    request: /^collision within the request/,
  },
  {
    area: 'Configs',
    description:
      "The configs of a broker include Sluice's own options and some of older Kafka releases. They leave out options of features that Sluice does not have: Kerberos, Java plug-ins and the threads of tiered storage.",
    request: /^this broker/,
    path: /configs\[[^\]]+\]$/,
    kafka: /^absent$|"(group\.share|group\.streams\.topology|remote|share|sasl|errors|follower\.fetch|log\.dir)\./,
  },
  {
    area: 'Configs',
    description:
      "Topics have more configs: those that begin with `sluice.`, and Confluent's four for the validation of schemas.",
    path: /configs\[(sluice\.(record\.validation|delayed\.delivery)\.enable|sluice\.queue\.[a-z.]+|(sluice|confluent)\.(key|value)\.[a-z.]+)\]$/,
    kafka: /^absent$/,
  },
  {
    area: 'Configs',
    description: '`listeners` and `listener.security.protocol.map` are read-only: a change needs a restart.',
    request: /^this broker/,
    path: /configs\[(listener\.security\.protocol\.map|listeners)\]\.readOnly$/,
  },
  {
    area: 'Configs',
    description:
      'DescribeConfigs describes a resource once per request and refuses repetitions, so that a small request cannot cause a huge response.',
    request: /^the same topic twice: DescribeConfigs/,
    path: /^results\[1\]/,
  },
  {
    area: 'Configs',
    description: '`node.id` has a default (1).',
    path: /configs\[node\.id\]\.synonyms/,
    kafka: /^absent$/,
  },
  {
    area: 'Configs',
    description:
      'Kafka describes every `listener.name.*` value as read-only, even one that can be changed. Sluice does not.',
    path: /configs\[listener\.name\..*\]\.readOnly$/,
    kafka: /^true$/,
  },
  {
    area: 'Configs',
    description:
      'Kafka stores broker configs of any name, because a plug-in may read them. Sluice has no plug-ins and refuses unknown names, which are usually typing errors.',
    request: /^(unknown config|topic config) for/,
    path: /errorCode$/,
  },
  {
    area: 'Produce',
    description:
      'If extra bytes follow a batch, Kafka stores the batch and drops the extra bytes. Sluice refuses the request.',
    request: /^trailing (bytes|half batch)/,
  },
  {
    area: 'Produce',
    description:
      'Kafka stores undefined attribute bits of a batch; one of them turns the base timestamp into a delete horizon. Sluice refuses them.',
    request: /^attributes with (a delete horizon|an unused bit|all high bits)/,
  },
  {
    area: 'Produce',
    description:
      'Kafka accepts idempotent batches without a producer epoch or with a negative producer id, and then checks the next batch of that producer incorrectly. Sluice refuses them.',
    request: /^producer id (without an epoch|-2)/,
  },
  {
    area: 'Produce',
    description:
      'Only a broker may mark a batch as LogAppendTime. Kafka ignores the mark of a producer on topics with CreateTime and reports an error for each record on the others. Sluice refuses the batch with INVALID_TIMESTAMP.',
    request: /^marked as LogAppendTime[:,]/,
  },
  {
    area: 'Produce',
    description:
      'Sluice does not read the records of a batch whose checksum is right, unless the topic needs them or the maximum timestamp is in doubt. So it stores batches whose header contradicts their records; Kafka refuses them. With `sluice.record.validation.enable=true` Sluice refuses them too.',
    request: /^(\d of 3 records in the header|uncompressed but marked as)/,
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
    description: 'Kafka fails on an unknown isolation level. Sluice treats it as `read_uncommitted`.',
    request: /^unknown isolation level/,
  },
  {
    area: 'Fetch and ListOffsets',
    description: 'Kafka fails on a negative byte limit. Sluice treats it as 0.',
    request: /^at most -1/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'ListOffsets for the maximum timestamp of a partition whose records have no timestamps: Kafka returns the first record, Sluice returns none.',
    request: /^timestamp -3/,
    path: /partitions\[1\]\.(offset|leaderEpoch)$/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'ListOffsets for the maximum timestamp after DeleteRecords: Kafka may return a deleted record. Sluice returns only offsets that can be read.',
    request: /^after the deletion, timestamp -3/,
  },
  {
    area: 'Fetch and ListOffsets',
    description:
      'OffsetForLeaderEpoch for a negative epoch: Kafka returns an end offset, although no leader had that epoch. Sluice returns none.',
    request: /^epochs(-empty)?: epoch -3/,
  },
  {
    area: 'Share groups',
    description:
      'Groups have more configs, `sluice.share.*` and `sluice.queue.*`, for pauses, the order per key and job queues.',
    path: /configs\[sluice\.(share|queue)\.[a-z.]+\]$/,
    kafka: /^absent$/,
  },
  {
    area: 'Share groups',
    description:
      'AlterShareGroupOffsets raises the group epoch, so that a leader with the previous state cannot write over the new one. Kafka 4.4 keeps it.',
    request: /^a group that was created by altering/,
    path: /groupEpoch$/,
  },
  {
    area: 'Share groups',
    description: 'AlterShareGroupOffsets does not tell the id of a topic to a client that may not read it. Kafka does.',
    request: /: AlterShareGroupOffsets/,
    path: /^responses\.[ab]-topic\.topicId$/,
    sluice: /no id/,
    needsAcls: true,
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
