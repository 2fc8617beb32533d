/**
 * Finds the workload program of each client library. Those for franz-go and Java are built once and kept in the cache.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { archiveFlags } from '../../harness/kafka/class-archives.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { cacheDirectory, codePath, projectRoot } from '../../harness/system/paths.ts';
import { runSuccessfully } from '../../harness/system/program.ts';
import {
  type Available,
  absent,
  commandExists,
  compileJava,
  findNodeClient,
  findPythonClient,
  type Invocation,
} from '../../harness/system/toolchain.ts';

export const WORKLOAD_CLIENTS = ['confluent-kafka', 'franz-go', 'java', 'kafkajs'] as const;
/** Sluice's own client has only the transactional roles. */
export type WorkloadClient = (typeof WORKLOAD_CLIENTS)[number] | 'sluice';

const SOURCES = join(projectRoot, 'test', 'cluster', 'workload');
const BUILD_TIMEOUT_MS = 300_000;
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto', '-Xmx128m'];
const LOGGING = '-Dorg.slf4j.simpleLogger.defaultLogLevel=off';

export async function findWorkloadClient(name: WorkloadClient): Promise<Available<Invocation>> {
  switch (name) {
    case 'confluent-kafka':
      return findPython();
    case 'franz-go':
      return findGo();
    case 'java':
      return findJava();
    case 'kafkajs':
      return findNode();
    case 'sluice':
      return {
        value: { command: process.execPath, parameters: [codePath('test/cluster/workload/sluice/workload.ts')] },
      };
  }
}

async function findPython(): Promise<Available<Invocation>> {
  const found = await findPythonClient();
  if (found.value === undefined) return found;
  return { value: { ...found.value, parameters: [join(SOURCES, 'python', 'workload.py')] } };
}

async function findNode(): Promise<Available<Invocation>> {
  const found = await findNodeClient('kafkajs');
  if (found.value === undefined) return found;
  return { value: { command: process.execPath, parameters: [join(SOURCES, 'node', 'workload.js')] } };
}

async function findGo(): Promise<Available<Invocation>> {
  if (!(await commandExists('go'))) return absent('Go is not installed');
  const directory = join(SOURCES, 'franz-go');
  const found = await buildOnce('workload-go', directory, (temporaryDirectory) =>
    runSuccessfully('go', ['build', '-o', join(temporaryDirectory, 'workload'), '.'], {
      workingDirectory: directory,
      environment: { CGO_ENABLED: '0' },
      timeoutMs: BUILD_TIMEOUT_MS,
    }),
  );
  return found.value === undefined ? found : { value: { command: join(found.value, 'workload'), parameters: [] } };
}

async function findJava(): Promise<Available<Invocation>> {
  const { value: classPath, reason } = await kafkaClassPath();
  if (classPath === undefined) return absent(reason);
  const found = await compileJava('workload-java', join(SOURCES, 'java'), classPath);
  if (found.value === undefined) return found;
  // The archive is that of Kafka's own jars, so these come first.
  const path = `${classPath}${delimiter}${found.value}`;
  const parameters = [...JVM_FLAGS, ...archiveFlags(classPath), LOGGING, '-cp', path, 'Workload'];
  return { value: { command: 'java', parameters } };
}

/** Returns the directory with the build result. Builds only if the sources changed. */
async function buildOnce(
  name: string,
  directory: string,
  build: (temporaryDirectory: string) => Promise<unknown>,
): Promise<Available<string>> {
  const hash = createHash('sha256');
  for (const file of readdirSync(directory).sort()) hash.update(file).update(readFileSync(join(directory, file)));
  const directoryInCache = join(cacheDirectory(), `${name}-${hash.digest('hex').slice(0, 16)}`);
  if (existsSync(directoryInCache)) return { value: directoryInCache };
  const temporaryDirectory = mkdtempSync(`${directoryInCache}.`);
  try {
    await build(temporaryDirectory);
    // Another test run may have built it at the same time.
    if (!existsSync(directoryInCache)) renameSync(temporaryDirectory, directoryInCache);
    return { value: directoryInCache };
  } catch (error) {
    return absent(`${name} cannot be built: ${(error as Error).message}`);
  } finally {
    rmSync(temporaryDirectory, { recursive: true, force: true });
  }
}
