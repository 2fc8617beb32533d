/**
 * Freezes a partition's leader with SIGSTOP, so that its connections stay open, and measures how long a running producer and
 * consumer of Sluice's client take to continue with the next leader. Brokers and clients have their default timeouts.
 *
 * usage: npm run bench -- hung-leader [--system sluice|sluice-zookeeper|kafka]
 */
import { parseArgs } from 'node:util';
import { Client } from '../../src/index.ts';
import { startProcessCluster } from '../../test/harness/cluster/start-cluster.ts';
import { machine, table } from '../harness/results.ts';

const TOPIC = 'orders';
const SYSTEMS = ['sluice', 'sluice-zookeeper', 'kafka'] as const;
const GIVE_UP_MS = 120_000;

const { values } = parseArgs({ options: { system: { type: 'string', default: 'sluice' } } });
const system = SYSTEMS.find((name) => name === values.system);
if (system === undefined) throw new Error(`--system ${values.system}: must be one of ${SYSTEMS.join(', ')}`);

const cluster = await startProcessCluster({ system });
// Separate clients, so that neither learns of the new leader from the other.
const [writing, reading] = [new Client({ brokers: cluster.bootstrap }), new Client({ brokers: cluster.bootstrap })];
try {
  await cluster.createTopic({ name: TOPIC, partitions: 1, replicationFactor: 3 });
  const producer = writing.producer();
  const consumer = reading.consumer({ offsetReset: 'earliest' });
  consumer.assign([{ topic: TOPIC, partition: 0 }]);
  const records = consumer[Symbol.asyncIterator]();
  await producer.send({ topic: TOPIC, value: 'before' });
  await records.next();

  const leaderOf = async () => (await cluster.view(TOPIC))?.partitions[0]?.leader ?? -1;
  const hung = await leaderOf();
  cluster.broker(hung).suspend();
  const startMs = performance.now();
  const steps = {
    'another leader is elected': cluster.waitUntil('there is a new leader', GIVE_UP_MS, async () => {
      const leader = await leaderOf();
      return leader >= 0 && leader !== hung;
    }),
    'the record is acknowledged': producer.send({ topic: TOPIC, value: 'during' }),
    'the record is consumed': records.next(),
  };
  const rows = await Promise.all(
    Object.entries(steps).map(async ([name, step]) => {
      await step;
      return [name, ((performance.now() - startMs) / 1000).toFixed(1)];
    }),
  );
  cluster.broker(hung).resume();
  console.log(`${machine()}\n\n${table([`after the leader has hung (${system})`, 'seconds'], rows)}`);
} finally {
  await Promise.allSettled([writing.close(), reading.close()]);
  await cluster.close();
}
