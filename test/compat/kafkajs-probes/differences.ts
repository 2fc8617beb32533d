/** The known differences. Each is a row of the table in docs/guides/kafkajs.md. */
export interface Observation {
  readonly title: string;
  readonly kafkajs: unknown;
  readonly sluice: unknown;
}

/** With these values kafkajs never finishes, or its result depends on time. They count as differences without being run. */
export const UNRELIABLE_IN_KAFKAJS = [
  /^producer.send(Batch)?: acks is (null|NaN)$/,
  /^new Kafka: (connection|request)Timeout is (null|0|NaN)$/,
  /: (maxInFlightRequests|partitionsConsumedConcurrently) is 0$/,
  /^kafka.consumer: (rackId is null|rebalanceTimeout is (null|0|NaN))$/,
  /^admin.createTopics: timeout is (null|0|NaN)$/,
  /^transaction.sendOffsets: topics.0.topic is empty text$/,
];

/** The titles of the observations that may differ, by the first cell of their row. */
export const DIFFERENCES: Readonly<Record<string, readonly RegExp[]>> = {
  '`alterConfigs`': [/^admin: config that a later alterConfigs/],
  '`createPartitions`': [/^admin: result of createPartitions$/],
  '`createTopics` with `validateOnly`': [/^admin.createTopics: validateOnly is (1|text)$/],
  '`KafkaMessage`': [/^consumer: undocumented fields/],
  '`COMMIT_OFFSETS` after `commitOffsets`': [/^consumer: event of commitOffsets$/],
  'log entries': [/^producer: Request ApiVersions$/],
  'messages for a partition that does not exist': [/^producer: unknown partition$/],
  'failed TLS handshakes': [/^new Kafka: ssl is (1|text)$/],
  'headers without a value': [/^producer.send: messages.0.headers.+ is (null|undefined)$/],
  'options that are not set': [
    ...UNRELIABLE_IN_KAFKAJS,
    /[ .](assignments|configEntries|configNames|headers|numPartitions|replicationFactor|retries) is null$/,
    /: (compression is (null|NaN)|(sessionTimeout|partitionsConsumedConcurrently) is NaN)$/,
    /^admin.(fetchTopicMetadata|listPartitionReassignments): (argument|topics) is (null|undefined)$/,
  ],
  'numeric strings': [
    /^new Kafka: (authentication|request)Timeout is text$/,
    /^admin.(createPartitions|deleteTopicRecords|setOffsets): .*(assignments.0.0|partition) is text$/,
    /^consumer.(pause|resume): 0.partitions.0 is text$/,
    /^kafka.consumer: rackId is (1|an object)$/,
  ],
  'invalid values': [
    /^admin.\w+: .*(partition|partitions.0|replicas.0|assignments.0.0|timestamp) is NaN$/,
    /^producer.send: messages.0.partition is NaN$/,
    /^admin.setOffsets: partitions.0.partition is null$/,
    /^transaction.sendOffsets: .*partition is (NaN|null|undefined)$/,
    /messages.0 is false$/,
    /^admin.describeConfigs: resources.0.configNames.0 is 1$/,
  ],
  'other arguments of the wrong type': [
    /^(admin.setOffsets: partitions|consumer.(pause|resume): argument|new Kafka: brokers) is a word$/,
    /^admin.deleteAcls: filters.0 is false$/,
  ],
};
