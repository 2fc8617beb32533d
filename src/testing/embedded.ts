/**
 * A single broker embedded in an application's process. Unlike a test cluster, it can use a fixed port and keep its
 * data.
 */

import { checkBrokerOptions, type EmbeddedBrokerOptions } from './cluster-options.ts';
import { RunningCluster } from './running-cluster.ts';
import { type TestBroker, type TestCluster, testCluster } from './test-cluster.ts';

export interface EmbeddedBroker extends TestCluster, Pick<TestBroker, 'stop' | 'kill' | 'start'> {
  readonly host: string;
  readonly port: number;
  readonly dataDir: string;
  /** For example `http://localhost:41234`, if the option `http` is set. */
  readonly httpUrl?: string;
}

/**
 * Starts a broker in this process. By default it uses a free port and a temporary directory.
 *
 * ```ts
 * await using broker = await startBroker({ topics: ['orders'] });
 * const kafka = new Kafka({ brokers: [broker.bootstrapServers] });
 * ```
 */
export async function startBroker(options: EmbeddedBrokerOptions = {}): Promise<EmbeddedBroker> {
  checkBrokerOptions(options);
  const running = await RunningCluster.start(options);
  const cluster = testCluster(running);
  const { address, directory: dataDir, httpUrl } = running.brokers[0]!;
  const { stop, kill, start } = cluster.brokers[0]!;
  return { ...cluster, ...address, dataDir, ...(httpUrl !== undefined && { httpUrl }), stop, kill, start };
}
