/** Scheduling exceptions, which the path of a test file cannot express. A test verifies that every entry exists. */

/** The slow files that `.ci/run` runs: at least one for each main feature. The nightly run has all files, without a list. */
export const CORE: readonly string[] = [
  // Replication and upgrades in KRaft and ZooKeeper modes
  'test/cluster/real-clients.test.ts',
  'test/zookeeper/cluster/lost-majority.test.ts',
  'test/cluster/rolling-upgrade.test.ts',
  // Transactions, groups and queues
  'test/compat/exactly-once-handler.test.ts',
  'test/compat/transaction-takeover.test.ts',
  'test/compat/consumer-protocol.test.ts',
  'test/queues/cluster/killed-workers.test.ts',
  // Security
  'test/cluster/user-permissions.test.ts',
  'test/compat/secured-clients.test.ts',
  // Schemas, tiered storage, backups and mirroring
  'test/schemas/cluster/clients.test.ts',
  'test/tiered-storage/cluster/reads.test.ts',
  'test/backups/cluster/to-a-bucket.test.ts',
  'test/mirrors/cluster/mirroring.test.ts',
  // Recovery of a cluster with every kind of state
  'test/shop/short.test.ts',
  // The comparisons with Kafka and KafkaJS, and third-party clients
  'test/compat/differential.test.ts',
  'test/compat/kafkajs-differential.test.ts',
  'test/compat/java.test.ts',
  'test/compat/franz-go.test.ts',
  'test/compat/confluent-kafka.test.ts',
  'test/compat/kcat.test.ts',
  'test/compat/libreoffice.test.ts',
  'test/compat/kafkajs.test.ts',
  'test/compat/kafkajs-mocks.test.ts',
  'test/compat/platformatic.test.ts',
  // The console in a browser, the standalone archive, pytest and JUnit
  'test/console/poison-message.test.ts',
  'test/compat/standalone-archive.test.ts',
  'test/compat/pytest-wheel.test.ts',
  'test/compat/test-cluster.test.ts',
];

/**
 * Each of these keeps two cores busy, and fails if a broker or client times out, so it cannot share the machine with another
 * file. The first two compile librdkafka if it is not cached, which would starve the other file.
 */
export const ALONE: readonly string[] = [
  'test/compat/confluent-javascript.test.ts',
  'test/compat/disturbed-clients.test.ts',
  'test/mirrors/compat/killed-leaders.test.ts',
  'test/cluster/degraded-states.test.ts',
  'test/cluster/faults.test.ts',
  'test/cluster/kafka-migration.test.ts',
  'test/cluster/overload.test.ts',
  'test/cluster/real-clients.test.ts',
  'test/cluster/rolling-restart.test.ts',
  'test/tiered-storage/cluster/faults.test.ts',
];
