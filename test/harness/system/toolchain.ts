/**
 * Finds the clients that the tests run. A client that is missing is downloaded or built once, if the machine has the tools for
 * it. Otherwise its tests are skipped, or fail in CI.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'node:test';
import { archiveFlags } from '../kafka/class-archives.ts';
import { cacheDirectory, clientsDirectory } from './paths.ts';
import { runSuccessfully } from './program.ts';

/** Something that is available, or the reason why it is not. */
export type Available<T> =
  { readonly value: T; readonly reason?: undefined } | { readonly value?: undefined; readonly reason: string };

export const CONFLUENT_KAFKA_VERSION = '2.17.0';
const BUILD_TIMEOUT_MS = 300_000;
const JAR = 'classes.jar';

export function absent(reason: string): { readonly reason: string } {
  return { reason };
}

/** Returns what was found. Otherwise skips the test, or fails it in CI. */
export function requireToolchain<T>(context: TestContext, found: Available<T>): T | undefined {
  if (found.value !== undefined) return found.value;
  if (process.env['CI'] === 'true') throw new Error(`a client that CI needs is not available: ${found.reason}`);
  context.skip(`SKIPPED: ${found.reason}`);
  return undefined;
}

export async function commandExists(name: string): Promise<boolean> {
  return findCommand(name) !== undefined;
}

export function findCommand(...names: readonly string[]): string | undefined {
  for (const name of names) {
    for (const directory of (process.env['PATH'] ?? '').split(delimiter)) {
      const path = join(directory, name);
      if (directory !== '' && existsSync(path) && statSync(path).isFile()) return path;
    }
  }
  return undefined;
}

export async function findKcat(): Promise<Available<string>> {
  const command = findCommand('kcat', 'kafkacat');
  return command === undefined ? absent('no kcat') : { value: command };
}

export interface Invocation {
  readonly command: string;
  readonly parameters: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** Finds Python and installs confluent-kafka into the cache, with the optional parts that a program needs. */
export async function findPythonClient(
  program = 'client.py',
  extras: readonly string[] = [],
): Promise<Available<Invocation>> {
  const python = findCommand('python3');
  if (python === undefined) return absent('no python3');
  const modules = join(cacheDirectory(), [...extras, 'confluent-kafka', CONFLUENT_KAFKA_VERSION].join('-'));
  const requirement = `confluent-kafka${extras.length === 0 ? '' : `[${extras}]`}==${CONFLUENT_KAFKA_VERSION}`;
  try {
    await installPythonPackage(python, requirement, modules);
  } catch (error) {
    return absent(`confluent-kafka cannot be installed: ${(error as Error).message}`);
  }
  return {
    value: {
      command: python,
      parameters: [join(clientsDirectory, 'python', program)],
      environment: { PYTHONPATH: modules },
    },
  };
}

export function installPythonPackage(python: string, requirement: string, modules: string): Promise<void> {
  return buildOnce(modules, (temporaryDirectory) =>
    runSuccessfully(python, ['-m', 'pip', 'install', '-q', '--target', temporaryDirectory, requirement], {
      timeoutMs: BUILD_TIMEOUT_MS,
    }),
  );
}

/** Builds a franz-go program into the cache, and again if its sources change. */
export async function findFranzGo(folder = 'franz-go'): Promise<Available<Invocation>> {
  const go = findCommand('go');
  if (go === undefined) return absent('no go');
  const sources = join(clientsDirectory, folder);
  const directory = join(cacheDirectory(), `${folder}-${digestOf(sources)}`);
  try {
    await buildOnce(directory, (temporaryDirectory) =>
      runSuccessfully(go, ['build', '-o', join(temporaryDirectory, 'client'), '.'], {
        workingDirectory: sources,
        environment: { CGO_ENABLED: '0' },
        timeoutMs: BUILD_TIMEOUT_MS,
      }),
    );
  } catch (error) {
    return absent(`the franz-go client cannot be built: ${(error as Error).message}`);
  }
  return { value: { command: join(directory, 'client'), parameters: [] } };
}

/** Compiles the Java files of a directory into the cache, and again if they change. Returns a jar with the classes. */
export async function compileJava(name: string, sources: string, jars: string): Promise<Available<string>> {
  const javac = findCommand('javac');
  if (javac === undefined) return absent('no javac');
  const directory = join(cacheDirectory(), `${name}-jar-${digestOf(sources)}`);
  const files = readdirSync(sources).filter((file) => file.endsWith('.java'));
  try {
    await buildOnce(directory, async (temporaryDirectory) => {
      const classes = join(temporaryDirectory, 'classes');
      const paths = files.map((file) => join(sources, file));
      const timeoutMs = BUILD_TIMEOUT_MS;
      await runSuccessfully(javac, ['-nowarn', '-cp', jars, '-d', classes, ...paths], { timeoutMs });
      await runSuccessfully('jar', ['cf', join(temporaryDirectory, JAR), '-C', classes, '.'], { timeoutMs });
    });
    return { value: join(directory, JAR) };
  } catch (error) {
    return absent(`${name} cannot be compiled: ${(error as Error).message}`);
  }
}

/** The Java client of the compatibility tests, with Kafka's jars. */
export async function findJavaClient(classPath: Available<string>): Promise<Available<Invocation>> {
  if (classPath.value === undefined) return classPath;
  const jars = classPath.value;
  const { value: jar, reason } = await compileJava('java', join(clientsDirectory, 'java'), jars);
  if (jar === undefined) return absent(reason);
  const path = `${jar}${delimiter}${jars}`;
  // The program runs for seconds only, so the optimizing compiler would cost more time than it saves.
  const flags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto', '-Xmx512m'];
  const logging = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';
  return {
    value: { command: 'java', parameters: [...flags, ...archiveFlags(path), logging, '-cp', path, 'Client'] },
  };
}

/** Finds the program for a Node client. prepare.ts installs the packages. */
export async function findNodeClient(name: 'kafkajs' | 'platformatic'): Promise<Available<Invocation>> {
  const directory = join(clientsDirectory, 'node');
  const packageName = name === 'kafkajs' ? 'kafkajs' : '@platformatic/kafka';
  if (!existsSync(join(directory, 'node_modules', packageName))) {
    return absent(`no ${packageName}: npm ci --prefix test/compat/clients/node`);
  }
  return { value: { command: process.execPath, parameters: [join(directory, `${name}.js`)] } };
}

/** Installs the packages of a folder in clients/, unless `lastPackage` is there. */
export async function installPackages(folder: string, lastPackage: string): Promise<void> {
  const directory = join(clientsDirectory, folder);
  if (existsSync(join(directory, 'node_modules', lastPackage))) return;
  // The packages work without their install scripts.
  await runSuccessfully('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], {
    workingDirectory: directory,
    timeoutMs: BUILD_TIMEOUT_MS,
  });
}

/** Builds `directory` unless it exists. The build writes to a temporary directory, so that an interrupted one is never used. */
export async function buildOnce(
  directory: string,
  build: (temporaryDirectory: string) => Promise<unknown>,
): Promise<void> {
  if (existsSync(directory)) return;
  mkdirSync(cacheDirectory(), { recursive: true });
  const temporaryDirectory = mkdtempSync(`${directory}.`);
  try {
    await build(temporaryDirectory);
    if (!existsSync(directory)) renameSync(temporaryDirectory, directory);
  } finally {
    rmSync(temporaryDirectory, { recursive: true, force: true });
  }
}

export function digestOf(directory: string): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(directory).sort()) {
    const path = join(directory, name);
    if (statSync(path).isFile()) hash.update(name).update(readFileSync(path));
  }
  return hash.digest('hex').slice(0, 16);
}
