/** Builds and starts the Kafka Streams application WordCount.java. Each instance is a process with its own state directory. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { KAFKA_VERSION } from '../../harness/kafka/kafka-jars.ts';
import { mavenClassPath } from '../../harness/kafka/maven-jars.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { endChild, endWithThisProcess } from '../../harness/system/program.ts';
import { type Available, compileJava } from '../../harness/system/toolchain.ts';

const SOURCES = join(projectRoot, 'test', 'ecosystem', 'streams');
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto', '-Xmx256m'];
const STOP_GRACE_MS = 60_000;
const LOGGING = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn';

/** The class path of the application, or the reason why it is not available. */
export async function findWordCount(): Promise<Available<string>> {
  const jars = await mavenClassPath({
    name: `kafka-streams-${KAFKA_VERSION}`,
    pom: join(SOURCES, 'pom.xml'),
    properties: { 'kafka.version': KAFKA_VERSION },
    required: [`kafka-streams-${KAFKA_VERSION}.jar`],
  });
  if (jars.value === undefined) return jars;
  const classes = await compileJava('word-count', SOURCES, jars.value);
  return classes.value === undefined ? classes : { value: `${classes.value}${delimiter}${jars.value}` };
}

export interface WordCountOptions {
  readonly classPath: string;
  readonly bootstrap: string;
  readonly input: string;
  readonly output: string;
  /** For the state and the log of this instance. */
  readonly directory: string;
  /** More configs of Kafka Streams. */
  readonly configs?: Readonly<Record<string, string>>;
}

/** For `await using`, which ends before the hooks of a test remove the directories that the instances write to. */
export function killOnDispose(instances: readonly WordCountInstance[]): AsyncDisposable {
  return {
    async [Symbol.asyncDispose]() {
      await Promise.all(instances.map((instance) => instance.kill()));
    },
  };
}

export class WordCountInstance {
  readonly #options: WordCountOptions;
  #process: ChildProcess | undefined;

  constructor(options: WordCountOptions) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true });
  }

  start(): void {
    const { classPath, bootstrap, input, output, directory } = this.#options;
    const configs = {
      'application.id': 'word-count',
      'bootstrap.servers': bootstrap,
      'processing.guarantee': 'exactly_once_v2',
      'commit.interval.ms': 100,
      'replication.factor': 3,
      // Without a cache, the application writes every single count.
      'statestore.cache.max.bytes': 0,
      'state.dir': join(directory, 'state'),
      'consumer.session.timeout.ms': 6000,
      'consumer.heartbeat.interval.ms': 1000,
      ...this.#options.configs,
    };
    const parameters = Object.entries(configs).map(([name, value]) => `${name}=${value}`);
    const java = [...JVM_FLAGS, LOGGING, '-cp', classPath, 'WordCount', input, output, ...parameters];
    const log = openSync(join(directory, 'output.log'), 'a');
    this.#process = spawn('java', java, { stdio: ['ignore', log, log] });
    endWithThisProcess(this.#process);
  }

  /** What all runs have logged. */
  get output(): string {
    return readFileSync(join(this.#options.directory, 'output.log'), 'utf8');
  }

  /** Lets it commit and close. */
  async stop(): Promise<void> {
    if (this.#process !== undefined) await endChild(this.#process, STOP_GRACE_MS);
  }

  /** Sends SIGKILL, and resolves when the process has ended. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }
}
