/** Starts Apache Kafka together with the ZooKeeper from its distribution, which releases before 3.3 need. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unusedPorts } from '../system/ports.ts';
import { endChild, endWithThisProcess } from '../system/program.ts';
import type { RunningBroker } from '../system/running-broker.ts';
import { type ApacheKafkaOptions, JVM_FLAGS, startApacheKafka } from './apache-kafka.ts';

const STOP_GRACE_MS = 10_000;

/** Kafka waits until ZooKeeper is ready. */
export async function startKafkaWithZooKeeper(options: ApacheKafkaOptions): Promise<RunningBroker> {
  const [port] = (await unusedPorts(1)) as [number];
  const home = mkdtempSync(join(tmpdir(), 'zookeeper-'));
  const configFile = join(home, 'zoo.cfg');
  writeFileSync(
    configFile,
    `dataDir=${home}\nclientPort=${port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n`,
  );
  const server = ['-cp', options.classPath, 'org.apache.zookeeper.server.ZooKeeperServerMain', configFile];
  const zooKeeper = spawn('java', [...JVM_FLAGS.tests, ...server], { stdio: 'ignore' });
  endWithThisProcess(zooKeeper);
  const stopZooKeeper = async (): Promise<void> => {
    await endChild(zooKeeper, STOP_GRACE_MS);
    rmSync(home, { recursive: true, force: true });
  };
  try {
    const broker = await startApacheKafka({ ...options, zooKeeper: `127.0.0.1:${port}` });
    return {
      ...broker,
      stop: () => broker.stop().then(stopZooKeeper),
      remove: () => broker.remove().then(stopZooKeeper),
    };
  } catch (error) {
    await stopZooKeeper();
    throw error;
  }
}
