/** Options for share groups. Most set the default or a limit for a group config. */
import { ignored } from '../effect.ts';
import { bool, int, list, string } from '../option.ts';

export const shareGroupOptions = {
  'errors.deadletterqueue.auto.create.topics.enable': bool(
    { default: false, mode: 'cluster-wide' },
    'Whether the broker automatically creates a dead-letter topic that a share group names. The default topic, dlq.GROUP, is created unless this is explicitly false.',
  ),
  'errors.deadletterqueue.topic.name.prefix': string(
    { default: 'dlq.', mode: 'cluster-wide' },
    'Required prefix for dead-letter topic names. An empty value allows any name. A topic that is created automatically with a non-empty prefix is enabled for dead letters and has unlimited retention.',
  ),
  'group.share.max.size': int({ default: 200, min: 1, max: 1000 }, 'Maximum number of members in a share group.'),
  'group.share.max.share.sessions': int({ default: 2000, min: 1 }, 'Maximum number of share sessions per broker.'),
  'group.share.assignors': list(
    {
      default: 'simple',
      allowed: ['simple', 'org.apache.kafka.coordinator.group.assignor.SimpleAssignor'],
      effect: ignored('there is only one assignor'),
    },
    'Assignor of share groups.',
  ),
  'group.share.assignor.offload.enable': bool(
    {
      default: true,
      mode: 'cluster-wide',
      internal: true,
      effect: ignored('assignments are computed by the event loop'),
    },
    'Whether a Java broker computes the assignments of share groups in the background.',
  ),
  'group.share.initialize.retry.interval.ms': int(
    { default: 30000, min: 1, internal: true },
    'How long the coordinator waits before retrying share partition initialization.',
  ),
  'share.fetch.purgatory.purge.interval.requests': int(
    { default: 1000, effect: ignored('completed share fetch requests are removed immediately') },
    'Number of requests after which a Java broker removes finished share fetches.',
  ),
  'group.share.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'How long the coordinator waits for a heartbeat before removing a member from a share group.',
  ),
  'group.share.min.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Minimum value allowed for the group-level share.session.timeout.ms config.',
  ),
  'group.share.max.session.timeout.ms': int(
    { default: 60000, min: 1 },
    'Maximum value allowed for the group-level share.session.timeout.ms config.',
  ),
  'group.share.heartbeat.interval.ms': int({ default: 5000, min: 1 }, 'How often share group members send heartbeats.'),
  'group.share.min.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Minimum value allowed for the group-level share.heartbeat.interval.ms config.',
  ),
  'group.share.max.heartbeat.interval.ms': int(
    { default: 15000, min: 1 },
    'Maximum value allowed for the group-level share.heartbeat.interval.ms config.',
  ),
  'group.share.assignment.interval.ms': int(
    { default: 1000, min: 0, mode: 'cluster-wide' },
    'Minimum time between assignment updates for a share group.',
  ),
  'group.share.min.assignment.interval.ms': int(
    { default: 0, min: 0 },
    'Minimum value allowed for the group-level share.assignment.interval.ms config.',
  ),
  'group.share.max.assignment.interval.ms': int(
    { default: 15000, min: 0 },
    'Maximum value allowed for the group-level share.assignment.interval.ms config.',
  ),
  'group.share.record.lock.duration.ms': int(
    { default: 30000, min: 1000, max: 3600000 },
    'How long a share group member holds the lock on a record that it has acquired.',
  ),
  'group.share.min.record.lock.duration.ms': int(
    { default: 15000, min: 1000, max: 30000 },
    'Minimum value allowed for the group-level share.record.lock.duration.ms config.',
  ),
  'group.share.max.record.lock.duration.ms': int(
    { default: 60000, min: 30000, max: 3600000 },
    'Maximum value allowed for the group-level share.record.lock.duration.ms config.',
  ),
  'group.share.delivery.count.limit': int(
    { default: 5, min: 2, max: 10 },
    'Maximum number of times that a record is delivered to a share group.',
  ),
  'group.share.min.delivery.count.limit': int(
    { default: 2, min: 2, max: 5 },
    'Minimum value allowed for the group-level share.delivery.count.limit config.',
  ),
  'group.share.max.delivery.count.limit': int(
    { default: 10, min: 5, max: 25 },
    'Maximum value allowed for the group-level share.delivery.count.limit config.',
  ),
  'group.share.partition.max.record.locks': int(
    { default: 2000, min: 100, max: 10000 },
    'Maximum number of in-flight records per partition for a share group.',
  ),
  'group.share.min.partition.max.record.locks': int(
    { default: 100, min: 100, max: 2000 },
    'Minimum value allowed for the group-level share.partition.max.record.locks config.',
  ),
  'group.share.max.partition.max.record.locks': int(
    { default: 4000, min: 2000, max: 10000 },
    'Maximum value allowed for the group-level share.partition.max.record.locks config.',
  ),
} as const;
