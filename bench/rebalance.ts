/**
 * Measures the CPU time to plan a rebalance after a cluster has doubled its brokers. As in `sluice cluster rebalance`, the plan is
 * the first one of its process, so the time includes the compiler's.
 *
 * usage: node dist/bench/rebalance.js [PARTITIONS] [BROKERS]
 */
import { planRebalance } from '../src/client/admin/rebalance-plan.ts';
import { seededRandom } from '../src/common/base/random.ts';

const REPLICAS = 3;
const RACKS = 3;
const PARTITIONS_PER_TOPIC = 30;

const [partitionCount = 6000, brokerCount = 12] = process.argv.slice(2).map(Number);
const formerBrokers = Math.max(REPLICAS, Math.floor(brokerCount / 2));
const random = seededRandom(1);
const brokers = Array.from({ length: brokerCount }, (_, id) => ({
  id,
  rack: `rack-${id % RACKS}`,
  host: `host-${id}`,
}));
const partitions = Array.from({ length: partitionCount }, (_, index) => ({
  topic: `topic-${Math.floor(index / PARTITIONS_PER_TOPIC)}`,
  partition: index % PARTITIONS_PER_TOPIC,
  replicas: Array.from({ length: REPLICAS }, (_, replica) => (index + replica) % formerBrokers),
  bytes: random.below(2 ** 30),
}));

const before = process.cpuUsage();
const { moves } = planRebalance(brokers, partitions);
const { user, system } = process.cpuUsage(before);
const seconds = ((user + system) / 1e6).toFixed(2);
console.log(
  `${partitionCount} partitions from ${formerBrokers} to ${brokerCount} brokers: ${moves.length} moves, ${seconds} s of CPU`,
);
