/** Builds and starts the Apache Flink job RunningSums.java. Flink's whole cluster runs in the process of the job. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, openSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { Client } from '../../src/client/public/client.ts';
import { archiveClasses, archiveFlags } from '../harness/kafka/class-archives.ts';
import { mavenClassPath } from '../harness/kafka/maven-jars.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { endWithThisProcess } from '../harness/system/program.ts';
import { type Available, compileJava } from '../harness/system/toolchain.ts';

/** The newest release of the connector, and the release of Flink that it is built for. */
const CONNECTOR_VERSION = '5.1.0-2.3';
export const FLINK_VERSION = '2.3.0';
const SOURCES = join(projectRoot, 'test', 'ecosystem', 'flink');
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto', '-Xmx512m'];
/** Flink's serializers need it. */
const OPENED_PACKAGE = '--add-opens=java.base/java.util=ALL-UNNAMED';
const LOGGING = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn';

/** The topics of the results: one for each way in which Flink names transactions. */
export const OUTPUTS = ['sums-incrementing', 'sums-pooling'] as const;

/** The class path of the job, or the reason why it is not available. */
export async function findRunningSums(): Promise<Available<string>> {
  const jars = await mavenClassPath({
    name: `flink-${FLINK_VERSION}-kafka-${CONNECTOR_VERSION}`,
    pom: join(SOURCES, 'pom.xml'),
    properties: { 'flink.version': FLINK_VERSION, 'connector.version': CONNECTOR_VERSION },
    required: [`flink-runtime-${FLINK_VERSION}.jar`, `flink-connector-kafka-${CONNECTOR_VERSION}.jar`],
  });
  if (jars.value === undefined) return jars;
  const classes = await compileJava('running-sums', SOURCES, jars.value);
  return classes.value === undefined ? classes : { value: `${classes.value}${delimiter}${jars.value}` };
}

/** Like `findRunningSums`, and runs the job once, so that the tests start it faster. */
export async function prepareRunningSums(): Promise<Available<string>> {
  const found = await findRunningSums();
  if (found.value !== undefined) await archiveJobClasses(found.value);
  return found;
}

async function archiveJobClasses(classPath: string): Promise<void> {
  await archiveClasses(classPath, async () => {
    const broker = await startSluice();
    const job = new FlinkJob({
      classPath,
      bootstrap: broker.bootstrap,
      input: 'prepared',
      directory: broker.dataDirectory,
    });
    const client = new Client({ brokers: broker.bootstrap });
    try {
      await client.admin().createTopics(['prepared', ...OUTPUTS].map((name) => ({ name, partitions: 1 })));
      job.start();
      await client.producer().send({ topic: 'prepared', value: 'a=1' });
      const consumer = client.consumer({ isolation: 'read_committed', offsetReset: 'earliest' });
      consumer.assign(OUTPUTS.map((topic) => ({ topic, partition: 0 })));
      let results = 0;
      for await (const _ of consumer) if (++results === OUTPUTS.length) break;
      // A JVM writes the archive when it ends normally.
      await job.kill('SIGTERM');
    } finally {
      await client.close({ timeoutMs: 0 });
      await job.kill();
      await broker.remove();
    }
  });
}

export interface FlinkJobOptions {
  readonly classPath: string;
  readonly bootstrap: string;
  readonly input: string;
  /** For the checkpoints and the log. */
  readonly directory: string;
}

export class FlinkJob {
  readonly #options: FlinkJobOptions;
  #process: ChildProcess | undefined;

  constructor(options: FlinkJobOptions) {
    this.#options = options;
    mkdirSync(this.#checkpoints, { recursive: true });
  }

  /** Continues from the last checkpoint, if there is one. */
  start(): void {
    const { classPath, bootstrap, input } = this.#options;
    const checkpoint = this.#lastCheckpoint();
    const configs = {
      'parallelism.default': 2,
      'execution.checkpointing.interval': '200ms',
      'execution.checkpointing.dir': `file://${this.#checkpoints}`,
      'execution.checkpointing.externalized-checkpoint-retention': 'RETAIN_ON_CANCELLATION',
      ...(checkpoint !== undefined && { 'execution.state-recovery.path': `file://${checkpoint}` }),
      'restart-strategy.type': 'fixed-delay',
      'restart-strategy.fixed-delay.attempts': 1000,
      'restart-strategy.fixed-delay.delay': '100ms',
      'rest.address': 'localhost',
      'rest.bind-address': 'localhost',
      'rest.bind-port': 0,
      // Flink's default, one hour, is more than brokers allow.
      'producer.transaction.timeout.ms': 600_000,
    };
    const parameters = Object.entries(configs).map(([name, value]) => `${name}=${value}`);
    const flags = [...JVM_FLAGS, ...archiveFlags(classPath), OPENED_PACKAGE, LOGGING];
    const log = openSync(this.#log, 'a');
    this.#process = spawn('java', [...flags, '-cp', classPath, 'RunningSums', bootstrap, input, ...parameters], {
      stdio: ['ignore', log, log],
    });
    endWithThisProcess(this.#process);
  }

  /** Resolves when the process has ended. */
  async kill(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    await ended;
  }

  output(): string {
    return readFileSync(this.#log, 'utf8');
  }

  get #checkpoints(): string {
    return join(this.#options.directory, 'checkpoints');
  }

  get #log(): string {
    return join(this.#options.directory, 'output.log');
  }

  #lastCheckpoint(): string | undefined {
    const files = readdirSync(this.#checkpoints, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('_metadata'))
      .map((file) => join(this.#checkpoints, file));
    const written = (file: string): number => statSync(file).mtimeMs;
    return files.sort((one, other) => written(other) - written(one))[0];
  }
}
