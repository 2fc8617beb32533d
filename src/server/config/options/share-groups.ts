/** Options of share groups. Most are the default or a limit of a group config. */
import { ignored } from '../effect.ts';
import { bool, int, list, string } from '../option.ts';

export const shareGroupOptions = {
  'errors.deadletterqueue.auto.create.topics.enable': bool(
    { default: false, mode: 'cluster-wide' },
    'Whether a broker creates the topic for the dead letters of a share group if it does not exist.',
  ),
  'errors.deadletterqueue.topic.name.prefix': string(
    { default: 'dlq.', mode: 'cluster-wide' },
    'Dead letters are written only to topics whose name begins with this. Empty allows all names.',
  ),
  'group.share.max.size': int({ default: 200, min: 1, max: 1000 }, 'Maximum number of members of a share group.'),
  'group.share.max.share.sessions': int({ default: 2000, min: 1 }, 'Maximum number of share sessions of a broker.'),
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
    'Time after which the coordinator asks again for the first state of a share partition.',
  ),
  'share.fetch.purgatory.purge.interval.requests': int(
    { default: 1000, effect: ignored('finished requests are removed at once') },
    'Number of requests after which a Java broker removes finished share fetches.',
  ),
  'group.share.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Time without a heartbeat after which a member of a share group is removed.',
  ),
  'group.share.min.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Minimum of share.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.share.max.session.timeout.ms': int(
    { default: 60000, min: 1 },
    'Maximum of share.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.share.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Interval at which members of share groups send heartbeats.',
  ),
  'group.share.min.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Minimum of share.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.share.max.heartbeat.interval.ms': int(
    { default: 15000, min: 1 },
    'Maximum of share.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.share.assignment.interval.ms': int(
    { default: 1000, min: 0, mode: 'cluster-wide' },
    'Minimum time between two assignments of a share group.',
  ),
  'group.share.min.assignment.interval.ms': int(
    { default: 0, min: 0 },
    'Minimum of share.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.share.max.assignment.interval.ms': int(
    { default: 15000, min: 0 },
    'Maximum of share.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.share.record.lock.duration.ms': int(
    { default: 30000, min: 1000, max: 3600000 },
    'How long a record is locked for the member of a share group that has acquired it.',
  ),
  'group.share.min.record.lock.duration.ms': int(
    { default: 15000, min: 1000, max: 30000 },
    'Minimum of share.record.lock.duration.ms, the lock duration of a single group.',
  ),
  'group.share.max.record.lock.duration.ms': int(
    { default: 60000, min: 30000, max: 3600000 },
    'Maximum of share.record.lock.duration.ms, the lock duration of a single group.',
  ),
  'group.share.delivery.count.limit': int(
    { default: 5, min: 2, max: 10 },
    'Maximum number of times that a record is delivered to a share group.',
  ),
  'group.share.min.delivery.count.limit': int(
    { default: 2, min: 2, max: 5 },
    'Minimum of share.delivery.count.limit, the delivery limit of a single group.',
  ),
  'group.share.max.delivery.count.limit': int(
    { default: 10, min: 5, max: 25 },
    'Maximum of share.delivery.count.limit, the delivery limit of a single group.',
  ),
  'group.share.partition.max.record.locks': int(
    { default: 2000, min: 100, max: 10000 },
    'Maximum number of records of a partition that a share group has in flight.',
  ),
  'group.share.min.partition.max.record.locks': int(
    { default: 100, min: 100, max: 2000 },
    'Minimum of share.partition.max.record.locks, the lock limit of a single group.',
  ),
  'group.share.max.partition.max.record.locks': int(
    { default: 4000, min: 2000, max: 10000 },
    'Maximum of share.partition.max.record.locks, the lock limit of a single group.',
  ),
} as const;
