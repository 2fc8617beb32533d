/** Options of streams groups. Most are the default or a limit of a group config. */
import { ignored } from '../effect.ts';
import { bool, INT_MAX, int, list, long } from '../option.ts';

const NO_WARMUP_TASKS = ignored('there are no warm-up tasks, as in Kafka 4.4');

const uniqueTags = {
  accepts: (text: string) => {
    const tags = text.split(',').map((tag) => tag.trim());
    return new Set(tags).size === tags.length;
  },
  allowed: 'a list without duplicates',
};

export const streamsGroupOptions = {
  'group.streams.max.size': int({ default: INT_MAX, min: 1 }, 'Maximum number of members of a streams group.'),
  'group.streams.assignors': list(
    {
      default: 'sticky',
      allowed: ['sticky', 'org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor'],
      effect: ignored('there is only one assignor'),
    },
    'Assignors of streams groups.',
  ),
  'group.streams.assignor.offload.enable': bool(
    {
      default: true,
      mode: 'cluster-wide',
      internal: true,
      effect: ignored('assignments are computed by the event loop'),
    },
    'Whether a Java broker computes the assignments of streams groups in the background.',
  ),
  'group.streams.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Time without a heartbeat after which a member of a streams group is removed.',
  ),
  'group.streams.min.session.timeout.ms': int(
    { default: 45000, min: 1 },
    'Minimum of streams.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.streams.max.session.timeout.ms': int(
    { default: 60000, min: 1 },
    'Maximum of streams.session.timeout.ms, the session timeout of a single group.',
  ),
  'group.streams.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Interval at which members of streams groups send heartbeats.',
  ),
  'group.streams.min.heartbeat.interval.ms': int(
    { default: 5000, min: 1 },
    'Minimum of streams.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.streams.max.heartbeat.interval.ms': int(
    { default: 15000, min: 1 },
    'Maximum of streams.heartbeat.interval.ms, the heartbeat interval of a single group.',
  ),
  'group.streams.assignment.interval.ms': int(
    { default: 1000, min: 0, mode: 'cluster-wide' },
    'Minimum time between two assignments of a streams group.',
  ),
  'group.streams.min.assignment.interval.ms': int(
    { default: 0, min: 0 },
    'Minimum of streams.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.streams.max.assignment.interval.ms': int(
    { default: 15000, min: 0 },
    'Maximum of streams.assignment.interval.ms, the assignment interval of a single group.',
  ),
  'group.streams.initial.rebalance.delay.ms': int(
    { default: 3000, min: 0 },
    'How long an empty streams group waits for more members before it assigns tasks.',
  ),
  'group.streams.num.standby.replicas': int(
    { default: 0, min: 0 },
    'Number of other instances that keep a copy of the state of a task.',
  ),
  'group.streams.max.standby.replicas': int(
    { default: 2, min: 0 },
    'Maximum of streams.num.standby.replicas, the standby replicas of a single group.',
  ),
  'group.streams.rack.aware.assignment.tags': list(
    { default: '', mayBeEmpty: true, check: uniqueTags },
    'Client tags that members of streams groups are warned about if they lack them. The assignor does not use them.',
  ),
  'group.streams.task.offset.interval.ms': int(
    { default: 60000, min: 1, internal: true },
    'Interval at which members of streams groups report the offsets of their state.',
  ),
  'group.streams.min.task.offset.interval.ms': int(
    { default: 15000, min: 1, internal: true },
    'Minimum of streams.task.offset.interval.ms, the interval of a single group.',
  ),
  'group.streams.acceptable.recovery.lag': long(
    { default: 10000, min: 0, internal: true },
    'Lag up to which members of streams groups regard a copy of state as up to date.',
  ),
  'group.streams.num.warmup.replicas': int(
    { default: 2, min: 0, internal: true, effect: NO_WARMUP_TASKS },
    'Number of warm-up tasks of a streams group.',
  ),
  'group.streams.max.warmup.replicas': int(
    { default: 20, min: 0, internal: true },
    'Maximum of streams.num.warmup.replicas, the warm-up tasks of a single group.',
  ),
} as const;
