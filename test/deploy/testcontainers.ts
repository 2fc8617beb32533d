/** Programs that start an image with the Kafka modules of Testcontainers. The first use installs them into the cache. */
import { createHash } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { KAFKA_VERSION } from '../harness/kafka/kafka-jars.ts';
import { mavenClassPath } from '../harness/kafka/maven-jars.ts';
import { cacheDirectory, clientsDirectory } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import {
  type Available,
  absent,
  buildOnce,
  compileJava,
  findFranzGo,
  findPythonClient,
  type Invocation,
  installPythonPackage,
} from '../harness/system/toolchain.ts';

const JAVA_VERSION = '2.0.5';
const PYTHON_VERSION = '4.16.0';
const INSTALL_TIMEOUT_MS = 300_000;

export const TESTCONTAINERS = {
  Node: findForNode,
  Java: findForJava,
  Go: () => findFranzGo('testcontainers-go'),
  Python: findForPython,
} as const satisfies Record<string, () => Promise<Available<Invocation>>>;

async function findForNode(): Promise<Available<Invocation>> {
  const sources = join(clientsDirectory, 'testcontainers-node');
  const hash = createHash('sha256');
  for (const file of ['package-lock.json', 'start.js']) hash.update(readFileSync(join(sources, file)));
  const directory = join(cacheDirectory(), `testcontainers-js-${hash.digest('hex').slice(0, 16)}`);
  await buildOnce(directory, (workingDirectory) => {
    cpSync(sources, workingDirectory, { recursive: true });
    const install = ['ci', '--ignore-scripts', '--no-audit', '--no-fund'];
    return runSuccessfully('npm', install, { workingDirectory, timeoutMs: INSTALL_TIMEOUT_MS });
  });
  return { value: { command: process.execPath, parameters: [join(directory, 'start.js')] } };
}

async function findForJava(): Promise<Available<Invocation>> {
  const sources = join(clientsDirectory, 'testcontainers-java');
  const { value: jars, reason } = await mavenClassPath({
    name: `testcontainers-${JAVA_VERSION}-with-kafka-${KAFKA_VERSION}`,
    pom: join(sources, 'pom.xml'),
    properties: { 'testcontainers.version': JAVA_VERSION, 'kafka.version': KAFKA_VERSION },
    required: [`testcontainers-kafka-${JAVA_VERSION}.jar`],
  });
  if (jars === undefined) return absent(reason);
  const program = await compileJava('testcontainers', sources, jars);
  if (program.value === undefined) return program;
  const parameters = ['-XX:TieredStopAtLevel=1', '-cp', `${program.value}${delimiter}${jars}`, 'StartContainer'];
  return { value: { command: 'java', parameters } };
}

async function findForPython(): Promise<Available<Invocation>> {
  const { value: client, reason } = await findPythonClient('start_container.py');
  if (client === undefined) return absent(reason);
  const modules = join(cacheDirectory(), `testcontainers-python-${PYTHON_VERSION}`);
  await installPythonPackage(client.command, `testcontainers==${PYTHON_VERSION}`, modules);
  const PYTHONPATH = `${modules}${delimiter}${client.environment!['PYTHONPATH']}`;
  return { value: { ...client, environment: { PYTHONPATH } } };
}
