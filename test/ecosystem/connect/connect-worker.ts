/** Runs a worker of Kafka Connect in distributed mode, and manages its connectors through its REST interface. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { propertiesFile } from '../../harness/cluster/system.ts';
import { mavenClassPath } from '../../harness/kafka/maven-jars.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { unusedPorts } from '../../harness/system/ports.ts';
import type { Available } from '../../harness/system/toolchain.ts';
import { JavaProcess } from '../java-process.ts';

/** The release of the file connectors, which work only with the same release of Kafka Connect. */
export const CONNECT_VERSION = '4.4.0';
const POM = join(projectRoot, 'test', 'ecosystem', 'connect', 'pom.xml');
const START_TIMEOUT_MS = 180_000;
const POLL_MS = 100;

/** Brokers need these settings, so that a killed worker leaves its group soon. */
export const BROKER_SETTINGS = { 'group.min.session.timeout.ms': '1000' };

/** The class path of Kafka Connect with its file connectors, or the reason why it is not available. */
export function findConnect(): Promise<Available<string>> {
  return mavenClassPath({
    name: `kafka-connect-${CONNECT_VERSION}`,
    pom: POM,
    properties: { 'kafka.version': CONNECT_VERSION },
    required: [`connect-file-${CONNECT_VERSION}.jar`],
  });
}

export interface ConnectWorkerOptions {
  readonly classPath: string;
  readonly bootstrap: string;
  /** For the settings and the log. */
  readonly directory: string;
  /** More settings of the worker. */
  readonly settings?: Readonly<Record<string, string>>;
}

export class ConnectWorker {
  readonly #process: JavaProcess;
  readonly #url: string;

  static async create(options: ConnectWorkerOptions): Promise<ConnectWorker> {
    const [port] = await unusedPorts(1);
    return new ConnectWorker(options, `http://127.0.0.1:${port}`);
  }

  private constructor({ classPath, bootstrap, directory, settings: more }: ConnectWorkerOptions, url: string) {
    this.#url = url;
    mkdirSync(directory, { recursive: true });
    const settings = join(directory, 'worker.properties');
    writeFileSync(settings, propertiesFile({ ...workerSettings(bootstrap, url), ...more }));
    this.#process = new JavaProcess({
      classPath,
      mainClass: 'org.apache.kafka.connect.cli.ConnectDistributed',
      parameters: [settings],
      log: join(directory, 'output.log'),
    });
  }

  start(): void {
    this.#process.start();
  }

  kill(): Promise<void> {
    return this.#process.kill();
  }

  stop(): Promise<void> {
    return this.#process.stop();
  }

  /** Creates a connector or changes its configuration. Retries while the worker starts or the group rebalances. */
  async putConnector(name: string, config: Readonly<Record<string, string>>): Promise<void> {
    const deadline = performance.now() + START_TIMEOUT_MS;
    for (;;) {
      const problem = await this.#put(`/connectors/${name}/config`, config);
      if (problem === undefined) return;
      if (!this.#process.isRunning || performance.now() > deadline) {
        throw new Error(`cannot create the connector ${name}: ${problem}\n${this.#process.lastOutput}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Returns the reason if the worker did not accept the request. */
  async #put(path: string, body: unknown): Promise<string | undefined> {
    try {
      const response = await fetch(`${this.#url}${path}`, {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      });
      return response.ok ? undefined : `${response.status} ${await response.text()}`;
    } catch (error) {
      return String(error);
    }
  }
}

function workerSettings(bootstrap: string, url: string): Readonly<Record<string, string>> {
  return {
    'bootstrap.servers': bootstrap,
    'group.id': 'connect-workers',
    listeners: url,
    'exactly.once.source.support': 'enabled',
    'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'config.storage.topic': 'connect-configs',
    'offset.storage.topic': 'connect-offsets',
    'status.storage.topic': 'connect-status',
    'config.storage.replication.factor': '1',
    'offset.storage.replication.factor': '1',
    'offset.storage.partitions': '1',
    'status.storage.replication.factor': '1',
    'status.storage.partitions': '1',
    'plugin.discovery': 'service_load',
    // A killed worker leaves the group after its session, and another one takes its connectors at once.
    'session.timeout.ms': '2000',
    'heartbeat.interval.ms': '500',
    'scheduled.rebalance.max.delay.ms': '0',
  };
}
