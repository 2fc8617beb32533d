/** Options of the balancer, which moves leaders and replicas between brokers. */
import { bool, int, list, long } from '../option.ts';

const mode = 'cluster-wide';
const MIB = 1024 * 1024;
const BROKER_IDS = { accepts: (text: string) => /^[\d\s,]*$/.test(text), allowed: 'ids of brokers, such as 3,4' };

export const balancerOptions = {
  'sluice.balancer.enable': bool(
    { default: false, mode },
    'Whether the cluster balances its load, and replaces the replicas of brokers that stay away.',
  ),
  'sluice.balancer.interval.ms': int(
    { default: 30_000, min: 100, mode },
    'Interval at which the balancer measures and plans. Rates are averages over about ten intervals.',
  ),
  'sluice.balancer.throttle.bytes.per.second': long(
    { default: 20 * MIB, min: 1024, mode },
    'Rate at which a broker copies partitions for the balancer, on top of the rate at which they are written.',
  ),
  'sluice.balancer.copies.max': int(
    { default: 2, min: 1, max: 100, mode },
    'Maximum number of partitions that the balancer copies at the same time.',
  ),
  'sluice.balancer.broker.away.ms': long(
    { default: 900_000, min: -1, mode },
    'Time after which the replicas of a broker that is away are replaced. -1: never.',
  ),
  'sluice.balancer.disk.max.percent': int(
    { default: 85, min: 10, max: 100, mode },
    'Use of a disk above which replicas leave it. Copies fill a disk to at most 5 points less.',
  ),
  'sluice.balancer.tolerance.percent': int(
    { default: 20, min: 1, max: 1000, mode },
    'How far the load of a broker may be from the average.',
  ),
  'sluice.balancer.tolerance.bytes': long(
    { default: 1024 * MIB, min: 1, mode },
    'Distance from the average of stored bytes that is always tolerated.',
  ),
  'sluice.balancer.tolerance.bytes.per.second': long(
    { default: MIB, min: 1, mode },
    'Distance from the average traffic that is always tolerated.',
  ),
  'sluice.balancer.tolerance.requests.per.second': int(
    { default: 100, min: 1, mode },
    'Distance from the average request rate that is always tolerated.',
  ),
  'sluice.balancer.excluded.topics': list(
    { default: '', mayBeEmpty: true, mode },
    'Topics whose leaders and replicas the balancer never moves.',
  ),
  'sluice.balancer.excluded.brokers': list(
    { default: '', mayBeEmpty: true, mode, check: BROKER_IDS },
    'Brokers to which the balancer moves nothing, and which do not count for the average.',
  ),
  'sluice.balancer.running.copies': list(
    { default: '', mayBeEmpty: true, mode },
    'The reassignments that the balancer has started. The controller sets this option.',
  ),
} as const;
