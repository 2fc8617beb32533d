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

/** The sources of a program for each client library. */
export interface Programs {
  /** Names the builds in the cache. */
  readonly name: string;
  readonly python: string;
  /** The directory of a module. */
  readonly go: string;
  readonly java: { readonly directory: string; readonly mainClass: string };
  readonly kafkajs: string;
  readonly sluice: string;
}

const WORKLOADS: Programs = {
  name: 'workload',
  python: join(SOURCES, 'python', 'workload.py'),
  go: join(SOURCES, 'franz-go'),
  java: { directory: join(SOURCES, 'java'), mainClass: 'Workload' },
  kafkajs: join(SOURCES, 'node', 'workload.js'),
  sluice: codePath('test/cluster/workload/sluice/workload.ts'),
};

export async function findWorkloadClient(name: WorkloadClient, programs = WORKLOADS): Promise<Available<Invocation>> {
  switch (name) {
    case 'confluent-kafka':
      return findPython(programs);
    case 'franz-go':
      return findGo(programs);
    case 'java':
      return findJava(programs);
    case 'kafkajs':
      return findNode(programs);
    case 'sluice':
      return { value: { command: process.execPath, parameters: [programs.sluice] } };
  }
}

async function findPython({ python }: Programs): Promise<Available<Invocation>> {
  const found = await findPythonClient();
  if (found.value === undefined) return found;
  return { value: { ...found.value, parameters: [python] } };
}

async function findNode({ kafkajs }: Programs): Promise<Available<Invocation>> {
  const found = await findNodeClient('kafkajs');
  if (found.value === undefined) return found;
  return { value: { command: process.execPath, parameters: [kafkajs] } };
}

async function findGo({ name, go: directory }: Programs): Promise<Available<Invocation>> {
  if (!(await commandExists('go'))) return absent('Go is not installed');
  const found = await buildOnce(`${name}-go`, directory, (temporaryDirectory) =>
    runSuccessfully('go', ['build', '-o', join(temporaryDirectory, 'workload'), '.'], {
      workingDirectory: directory,
      environment: { CGO_ENABLED: '0' },
      timeoutMs: BUILD_TIMEOUT_MS,
    }),
  );
  return found.value === undefined ? found : { value: { command: join(found.value, 'workload'), parameters: [] } };
}

async function findJava({ name, java }: Programs): Promise<Available<Invocation>> {
  const { value: classPath, reason } = await kafkaClassPath();
  if (classPath === undefined) return absent(reason);
  const found = await compileJava(`${name}-java`, java.directory, classPath);
  if (found.value === undefined) return found;
  // The archive is that of Kafka's own jars, so these come first.
  const path = `${classPath}${delimiter}${found.value}`;
  const parameters = [...JVM_FLAGS, ...archiveFlags(classPath), LOGGING, '-cp', path, java.mainClass];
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
