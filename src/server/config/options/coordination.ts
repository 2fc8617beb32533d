/** Options for consumer groups and transactions. */
import { ignored } from '../effect.ts';
import { bool, INT_MAX, int, list, long, short, string } from '../option.ts';
import { JAVA_THREADS, TWO_PHASE_COMMIT } from './reasons.ts';

const CODEC_NUMBERS = '0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd';

export const coordinationOptions = {
  'offsets.topic.num.partitions': int(
    { default: 50, min: 1 },
    'Number of partitions for the __consumer_offsets topic. The count cannot be changed after the topic is created. A low partition count concentrates group coordination on a few brokers.',
  ),
  'offsets.topic.replication.factor': short(
    { default: 3, min: 1 },
    'Replication factor for the __consumer_offsets topic. If the cluster has too few brokers, the missing replicas are added as brokers join.',
  ),
  'offsets.topic.segment.bytes': int({ default: 104857600, min: 1 }, 'Segment size for the __consumer_offsets topic.'),
  'offsets.topic.compression.codec': int(
    { default: 0, min: 0, max: 4 },
    `Compression codec for the __consumer_offsets topic: ${CODEC_NUMBERS}.`,
  ),
  'offsets.retention.minutes': int(
    { default: 10080, min: 1 },
    'How long committed offsets are retained for an empty group. Unless you set it explicitly, offsets last as long as their topic, and the default decides only which ones the broker may delete when groups use half of their memory limit.',
  ),
  'offsets.retention.check.interval.ms': long(
    { default: 600000, min: 1 },
    'How often the broker checks for expired offsets.',
  ),
  'offsets.commit.timeout.ms': int({ default: 5000, min: 1 }, 'How long an offset commit waits for replication.'),
  'offsets.load.buffer.size': int(
    { default: 5242880, min: 1 },
    'Buffer size for reading __consumer_offsets when a coordinator loads groups. At most 256 KiB is used.',
  ),
  'offset.metadata.max.bytes': int({ default: 4096 }, 'Maximum size of the metadata string in an offset commit.'),
  'group.min.session.timeout.ms': int({ default: 6000 }, 'Minimum session timeout allowed for classic group members.'),
  'group.max.session.timeout.ms': int(
    { default: 1800000 },
    'Maximum session timeout allowed for classic group members.',
  ),
  'group.initial.rebalance.delay.ms': int(
    { default: 3000 },
    'How long a new classic group waits for more members before its first rebalance.',
  ),
  'sluice.group.disconnect.detection.enable': bool(
    { default: true },
    'Removes a consumer from its group a few seconds after its connection closes, unless it returns. If disabled, a crashed consumer keeps its partitions until its session timeout expires, as in Kafka.',
  ),
  'group.max.size': int({ default: INT_MAX, min: 1 }, 'Maximum number of members in a classic group.'),
  'group.coordinator.rebalance.protocols': list(
    { default: 'classic,consumer,streams', allowed: ['consumer', 'classic', 'share', 'streams'] },
    'Group protocols that clients can use.',
  ),
  'group.coordinator.threads': int(
    { default: 4, min: 1, effect: JAVA_THREADS },
    'Number of coordinator threads in a Java broker.',
  ),
  'group.coordinator.background.threads': int(
    { default: 2, min: 1, effect: JAVA_THREADS },
    'Number of background threads of the coordinator in a Java broker.',
  ),
  'group.coordinator.append.linger.ms': int(
    { default: -1, min: -1, effect: ignored('group records are written immediately') },
    'How long the coordinator accumulates group records before writing them. A value of -1 adapts to the load.',
  ),
  'group.coordinator.cached.buffer.max.bytes': int(
    { default: 1048588, min: 524288, mode: 'cluster-wide', effect: ignored('the coordinator does not cache buffers') },
    'Maximum size of the buffer that the coordinator in a Java broker keeps.',
  ),
  'group.consumer.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'How long the coordinator waits for a heartbeat before removing a member from a consumer group.',
  ),
  'group.consumer.min.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Minimum value allowed for the group-level consumer.session.timeout.ms config.',
  ),
  'group.consumer.max.session.timeout.ms': int(
    { default: 60000, min: 1 },
    'Maximum value allowed for the group-level consumer.session.timeout.ms config.',
  ),
  'group.consumer.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'How often consumer group members send heartbeats.',
  ),
  'group.consumer.min.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Minimum value allowed for the group-level consumer.heartbeat.interval.ms config.',
  ),
  'group.consumer.max.heartbeat.interval.ms': int(
    { default: 15000, min: 1 },
    'Maximum value allowed for the group-level consumer.heartbeat.interval.ms config.',
  ),
  'group.consumer.max.size': int({ default: INT_MAX, min: 1 }, 'Maximum number of members in a consumer group.'),
  'group.consumer.assignors': list(
    {
      default: 'uniform,range',
      // The last two are Kafka's names from before 4.0.
      allowed: [
        'uniform',
        'range',
        'org.apache.kafka.coordinator.group.assignor.UniformAssignor',
        'org.apache.kafka.coordinator.group.assignor.RangeAssignor',
      ],
    },
    'Server-side partition assignors available to consumer groups. The first assignor in the list is the default.',
  ),
  'group.consumer.migration.policy': string(
    {
      default: 'bidirectional',
      allowed: ['disabled', 'downgrade', 'upgrade', 'bidirectional'],
      ignoreCase: true,
    },
    'Controls online migration of groups between the classic and consumer protocols.',
  ),
  'group.consumer.assignment.interval.ms': int(
    { default: 1000, min: 0, mode: 'cluster-wide' },
    'Minimum time between assignment updates for a consumer group.',
  ),
  'group.consumer.min.assignment.interval.ms': int(
    { default: 0, min: 0 },
    'Minimum value allowed for the group-level consumer.assignment.interval.ms config.',
  ),
  'group.consumer.max.assignment.interval.ms': int(
    { default: 15000, min: 0 },
    'Maximum value allowed for the group-level consumer.assignment.interval.ms config.',
  ),
  'group.consumer.regex.refresh.interval.ms': int(
    { default: 600000, min: 10000 },
    "How often regular expression subscriptions are re-evaluated against the cluster's topics.",
  ),

  'transaction.max.timeout.ms': int(
    { default: 900000, min: 1 },
    'Maximum transaction timeout that a producer can request.',
  ),
  'transactional.id.expiration.ms': int(
    { default: 604800000, min: 1 },
    'How long a transactional ID can be inactive before it expires.',
  ),
  'transaction.state.log.num.partitions': int(
    { default: 50, min: 1 },
    'Number of partitions for the __transaction_state topic.',
  ),
  'transaction.state.log.replication.factor': short(
    { default: 3, min: 1 },
    'Replication factor for the __transaction_state topic. If the cluster has too few brokers, the missing replicas are added as brokers join.',
  ),
  'transaction.state.log.min.isr': int(
    { default: 2, min: 1 },
    'The min.insync.replicas setting for the __transaction_state topic, capped at its replication factor.',
  ),
  'transaction.state.log.segment.bytes': int(
    { default: 104857600, min: 1 },
    'Segment size for the __transaction_state topic.',
  ),
  'transaction.state.log.load.buffer.size': int(
    { default: 5242880, min: 1 },
    'Buffer size for reading __transaction_state when a coordinator loads transactions. At most 256 KiB is used.',
  ),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int(
    { default: 10000, min: 1 },
    'How often the broker checks for timed-out transactions and aborts them.',
  ),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(
    { default: 3600000, min: 1 },
    'How often the broker removes expired transactional IDs.',
  ),
  'transaction.partition.verification.enable': bool(
    { default: true, mode: 'cluster-wide' },
    'Whether the broker verifies that a partition has been added to a transaction before writing transactional records to it.',
  ),
  'transaction.two.phase.commit.enable': bool(
    { default: false, effect: TWO_PHASE_COMMIT },
    'Whether transactions can take part in a two-phase commit.',
  ),
  'add.partitions.to.txn.retry.backoff.ms': int(
    { default: 20, min: 1 },
    'Backoff before the broker retries adding a partition to a transaction.',
  ),
  'add.partitions.to.txn.retry.backoff.max.ms': int(
    { default: 100, min: 0 },
    'Maximum total time for retries when the broker adds a partition to a transaction.',
  ),
} as const;
