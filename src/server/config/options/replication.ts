/** Options of replication between brokers and of leader election. */
import { ignored } from '../effect.ts';
import { bool, int, long, string } from '../option.ts';

export const replicationOptions = {
  'replica.lag.time.max.ms': long(
    { default: 30000 },
    'Time after which a follower that has not caught up is removed from the ISR.',
  ),
  'sluice.replica.silence.max.ms': long(
    { default: 2250, min: 0 },
    'Time without a fetch after which a follower that is behind is removed from the ISR. 0 disables this limit.',
  ),
  'sluice.replica.stream.enable': bool(
    { default: true },
    'Whether leaders push records to in-sync followers, if both are Sluice brokers with this option. Otherwise followers fetch.',
  ),
  'replica.fetch.max.bytes': int(
    { default: 1048576, min: 0 },
    'Maximum size of the records of a partition that a follower fetches at a time.',
  ),
  'replica.fetch.wait.max.ms': int({ default: 500 }, 'Maximum time that a fetch of a follower waits for new records.'),
  'replica.fetch.min.bytes': int({ default: 1 }, 'Size of new records for which a fetch of a follower waits.'),
  'replica.fetch.response.max.bytes': int(
    { default: 10485760, min: 0 },
    'Maximum size of the response to a fetch of a follower.',
  ),
  'replica.fetch.backoff.ms': int({ default: 1000, min: 0 }, 'Time before a follower fetches again after an error.'),
  'replica.socket.timeout.ms': int({ default: 30000 }, 'How long a follower waits for a response from the leader.'),
  'replica.socket.receive.buffer.bytes': int(
    { default: 65536, effect: ignored('the system sizes these buffers by itself') },
    'Size of the receive buffer of a follower (SO_RCVBUF).',
  ),
  'replica.high.watermark.checkpoint.interval.ms': long(
    { default: 5000 },
    'Interval at which high watermarks are written to disk.',
  ),
  'replica.selector.class': string({ default: null }, 'How a consumer finds its nearest replica.'),
  'num.replica.fetchers': int(
    { default: 1, min: 1, mode: 'cluster-wide' },
    'Number of connections over which this broker fetches from each other broker.',
  ),
  'controller.socket.timeout.ms': int(
    { default: 30000, effect: ignored('requests to the controller wait for request.timeout.ms') },
    'How long a broker waits for a response from the controller.',
  ),
  'auto.leader.rebalance.enable': bool(
    { default: true },
    'Whether the controller moves leadership back to preferred leaders.',
  ),
  'leader.imbalance.check.interval.seconds': long(
    { default: 300, min: 1 },
    'Interval at which the controller compares leaders with preferred leaders.',
  ),
  'leader.imbalance.per.broker.percentage': int(
    { default: 10 },
    'Percentage of the partitions with this broker as preferred leader that another broker may lead. Above it, the controller moves the leadership back.',
  ),
  'unclean.leader.election.interval.ms': long(
    { default: 300000, min: 1 },
    'Interval at which the controller looks for partitions that need an unclean leader election.',
  ),
  'fetch.purgatory.purge.interval.requests': int(
    { default: 1000, effect: ignored('waiting requests are removed as soon as they are answered') },
    'How often a Java broker cleans up waiting fetch requests.',
  ),
  'producer.purgatory.purge.interval.requests': int(
    { default: 1000, effect: ignored('waiting requests are removed as soon as they are answered') },
    'How often a Java broker cleans up waiting produce requests.',
  ),
  'delete.records.purgatory.purge.interval.requests': int(
    { default: 1, effect: ignored('waiting requests are removed as soon as they are answered') },
    'How often a Java broker cleans up waiting DeleteRecords requests.',
  ),
} as const;
