/** Options of consumer groups and transactions. */
import { ignored } from '../effect.ts';
import { bool, INT_MAX, int, list, long, short, string } from '../option.ts';
import { JAVA_THREADS, TWO_PHASE_COMMIT } from './reasons.ts';

const CODEC_NUMBERS = '0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd';

export const coordinationOptions = {
  'offsets.topic.num.partitions': int(
    { default: 50, min: 1 },
    'Number of partitions of the __consumer_offsets topic. It cannot change once the topic exists. With few partitions, few brokers coordinate all groups.',
  ),
  'offsets.topic.replication.factor': short(
    { default: 3, min: 1 },
    'Replication factor of __consumer_offsets. If there are fewer brokers, replicas are added when brokers join.',
  ),
  'offsets.topic.segment.bytes': int({ default: 104857600, min: 1 }, 'Segment size of __consumer_offsets.'),
  'offsets.topic.compression.codec': int(
    { default: 0, min: 0, max: 4 },
    `Codec of __consumer_offsets: ${CODEC_NUMBERS}.`,
  ),
  'offsets.retention.minutes': int(
    { default: 10080, min: 1 },
    'How long the committed offsets of a group without members are kept.',
  ),
  'offsets.retention.check.interval.ms': long(
    { default: 600000, min: 1 },
    'Interval at which the broker looks for expired offsets.',
  ),
  'offsets.commit.timeout.ms': int({ default: 5000, min: 1 }, 'How long an offset commit waits for replication.'),
  'offsets.load.buffer.size': int({ default: 5242880, min: 1 }, 'Read size when a coordinator loads groups.'),
  'offset.metadata.max.bytes': int({ default: 4096 }, 'Maximum size of the metadata string of a committed offset.'),
  'group.min.session.timeout.ms': int({ default: 6000 }, 'Minimum session timeout of a member of a classic group.'),
  'group.max.session.timeout.ms': int({ default: 1800000 }, 'Maximum session timeout of a member of a classic group.'),
  'group.initial.rebalance.delay.ms': int(
    { default: 3000 },
    'How long a new classic group waits for more members before its first rebalance.',
  ),
  'group.max.size': int({ default: INT_MAX, min: 1 }, 'Maximum number of members of a classic group.'),
  'group.coordinator.rebalance.protocols': list(
    { default: 'classic,consumer,streams', allowed: ['consumer', 'classic', 'share', 'streams'] },
    'Group protocols that clients can use.',
  ),
  'group.coordinator.threads': int(
    { default: 4, min: 1, effect: JAVA_THREADS },
    'Number of coordinator threads of a Java broker.',
  ),
  'group.coordinator.background.threads': int(
    { default: 2, min: 1, effect: JAVA_THREADS },
    'Number of background threads of the coordinator of a Java broker.',
  ),
  'group.coordinator.append.linger.ms': int(
    { default: -1, min: -1, effect: ignored('records of groups are written without a delay') },
    'How long group records wait to be written together. -1 chooses by load.',
  ),
  'group.coordinator.cached.buffer.max.bytes': int(
    { default: 1048588, min: 524288, mode: 'cluster-wide', effect: ignored('the coordinator keeps no buffers') },
    'Maximum size of the buffer that the coordinator of a Java broker keeps.',
  ),
  'group.consumer.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Time without a heartbeat after which a member of a consumer group is removed.',
  ),
  'group.consumer.min.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Minimum of consumer.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.consumer.max.session.timeout.ms': int(
    { default: 60000, min: 1 },
    'Maximum of consumer.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.consumer.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Interval at which members of consumer groups send heartbeats.',
  ),
  'group.consumer.min.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Minimum of consumer.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.consumer.max.heartbeat.interval.ms': int(
    { default: 15000, min: 1 },
    'Maximum of consumer.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.consumer.max.size': int({ default: INT_MAX, min: 1 }, 'Maximum number of members of a consumer group.'),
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
    'Assignors of consumer groups. The first one is the default.',
  ),
  'group.consumer.migration.policy': string(
    {
      default: 'bidirectional',
      allowed: ['disabled', 'downgrade', 'upgrade', 'bidirectional'],
      ignoreCase: true,
    },
    'Whether a group with members can change between the classic and the consumer protocol.',
  ),
  'group.consumer.assignment.interval.ms': int(
    { default: 1000, min: 0, mode: 'cluster-wide' },
    'Minimum time between two assignments of a consumer group.',
  ),
  'group.consumer.min.assignment.interval.ms': int(
    { default: 0, min: 0 },
    'Minimum of consumer.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.consumer.max.assignment.interval.ms': int(
    { default: 15000, min: 0 },
    'Maximum of consumer.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.consumer.regex.refresh.interval.ms': int(
    { default: 600000, min: 10000 },
    'Interval at which subscribed patterns are matched with the topics of the cluster.',
  ),

  'transaction.max.timeout.ms': int({ default: 900000, min: 1 }, 'Maximum transaction timeout of a producer.'),
  'transactional.id.expiration.ms': int(
    { default: 604800000, min: 1 },
    'Time without a transaction after which a transactional id is forgotten.',
  ),
  'transaction.state.log.num.partitions': int(
    { default: 50, min: 1 },
    'Number of partitions of the __transaction_state topic.',
  ),
  'transaction.state.log.replication.factor': short(
    { default: 3, min: 1 },
    'Replication factor of __transaction_state. If there are fewer brokers, replicas are added when brokers join.',
  ),
  'transaction.state.log.min.isr': int(
    { default: 2, min: 1 },
    'min.insync.replicas of __transaction_state. At most its replication factor.',
  ),
  'transaction.state.log.segment.bytes': int({ default: 104857600, min: 1 }, 'Segment size of __transaction_state.'),
  'transaction.state.log.load.buffer.size': int(
    { default: 5242880, min: 1 },
    'Read size when a coordinator loads transactions.',
  ),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int(
    { default: 10000, min: 1 },
    'Interval at which the broker looks for transactions to abort after their timeout.',
  ),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(
    { default: 3600000, min: 1 },
    'Interval at which the broker looks for transactional ids to forget.',
  ),
  'transaction.partition.verification.enable': bool(
    { default: true, mode: 'cluster-wide' },
    'Whether the broker checks that a partition belongs to a transaction before it writes.',
  ),
  'transaction.two.phase.commit.enable': bool(
    { default: false, effect: TWO_PHASE_COMMIT },
    'Whether transactions can take part in a two-phase commit.',
  ),
  'add.partitions.to.txn.retry.backoff.ms': int(
    { default: 20, min: 1 },
    'Time before the broker tries again to add a partition to a transaction.',
  ),
  'add.partitions.to.txn.retry.backoff.max.ms': int(
    { default: 100, min: 0 },
    'Maximum time that the broker tries to add a partition to a transaction.',
  ),
} as const;
