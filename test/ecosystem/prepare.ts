/**
 * Downloads the programs of the ecosystem tests before the tests run in a sandbox without internet access, and prints what
 * is missing. With CI=true, a missing program is an error.
 *
 * usage: prepare [PROGRAM...]   such as 'Kafka Streams' (default: all)
 */
import { findZooKeeper } from '../harness/kafka/zookeeper.ts';
import { findConnect } from './connect/connect-worker.ts';
import { findDebezium } from './debezium/debezium.ts';
import { findPostgres } from './debezium/postgres.ts';
import { prepareRunningSums } from './flink-job.ts';
import { findMirrorMaker } from './mirror-maker/mirror-maker.ts';
import { findWordCount } from './streams/word-count.ts';

const programs = {
  ZooKeeper: findZooKeeper,
  'Kafka Streams': findWordCount,
  'Apache Flink': prepareRunningSums,
  'Kafka Connect': findConnect,
  MirrorMaker: findMirrorMaker,
  Debezium: findDebezium,
  PostgreSQL: findPostgres,
};
const wanted = process.argv.slice(2);
let missing = 0;
for (const [name, find] of Object.entries(programs)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const { reason } = await find();
  if (reason !== undefined) missing++;
  console.log(`${name}: ${reason ?? 'ready'}`);
}
process.exitCode = missing > 0 && process.env['CI'] === 'true' ? 1 : 0;
