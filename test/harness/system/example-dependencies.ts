/** Downloads the dependencies of the Python and Java examples. The Go example uses the franz-go client's modules. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mavenClassPath } from '../kafka/maven-jars.ts';
import { cacheDirectory, clientsDirectory, projectRoot } from './paths.ts';
import { runSuccessfully } from './program.ts';
import { type Available, absent, buildOnce, CONFLUENT_KAFKA_VERSION, digestOf } from './toolchain.ts';

export const PYTHON_REQUIREMENTS: readonly string[] = [
  'pytest-xdist==3.9.0',
  `confluent-kafka==${CONFLUENT_KAFKA_VERSION}`,
  'pytest-asyncio==1.5.0',
  'pytest-socket==0.8.1',
  'aiokafka==0.15.0',
  'faststream==0.7.9',
  'asyncpg==0.32.0',
  'twine==7.0.0',
];
type JavaExample = 'java' | 'spring-boot' | 'wallet-spring-boot';

const EXAMPLES = join(projectRoot, 'examples');
/** The tests build and install it. */
const SLUICE_DEPENDENCY = /<dependency>\s*<groupId>local\.sluice<.*?<\/dependency>/s;
const SPRING_BOOT_VERSION = '4.2.1';
const SPRING_BOOT_3_VERSION = '3.5.16';
const DOWNLOAD_TIMEOUT_MS = 300_000;

/** A directory with the wheels of `PYTHON_REQUIREMENTS`, and of the pytest that the plugin's types are checked with. */
export function findPythonWheels(): Promise<Available<string>> {
  const plugin = join(projectRoot, 'python');
  const download = ['-m', 'pip', 'download', '--quiet', '--constraint', join(plugin, 'check-requirements.txt')];
  return cached(`wheels-${PYTHON_REQUIREMENTS.join('-')}-${digestOf(plugin)}`, (directory) =>
    runSuccessfully('python3', [...download, '--dest', directory, ...PYTHON_REQUIREMENTS], {
      timeoutMs: DOWNLOAD_TIMEOUT_MS,
    }),
  );
}

/**
 * Populates Maven's local repository. Maven downloads the JUnit runner only when it runs tests, so run it with none
 * selected.
 */
export function findJUnit(example: JavaExample = 'java', { onBoot3 = false } = {}): Promise<Available<string>> {
  return cached(
    `junit-${digestOf(join(EXAMPLES, example))}${onBoot3 ? SPRING_BOOT_3_VERSION : ''}`,
    (workingDirectory) => {
      const pom = examplePom(example, { onBoot3 });
      writeFileSync(join(workingDirectory, 'pom.xml'), pom.replace(SLUICE_DEPENDENCY, ''));
      const tests = join(workingDirectory, 'src', 'test', 'java');
      mkdirSync(tests, { recursive: true });
      writeFileSync(join(tests, 'EmptyTest.java'), 'class EmptyTest {}');
      return runSuccessfully('mvn', ['-B', '-q', '-U', 'test', '-Dgroups=nothing'], {
        workingDirectory,
        timeoutMs: DOWNLOAD_TIMEOUT_MS,
      });
    },
  );
}

/** The example's POM, optionally changed to Spring Boot 3, which has no starter for Kafka. */
export function examplePom(example: JavaExample, { onBoot3 = false } = {}): string {
  const pom = readFileSync(join(EXAMPLES, example, 'pom.xml'), 'utf8');
  if (!onBoot3) return pom;
  const kafka = '<groupId>org.springframework.kafka</groupId><artifactId>spring-kafka';
  return pom
    .replace(`<version>${SPRING_BOOT_VERSION}<`, `<version>${SPRING_BOOT_3_VERSION}<`)
    .replace('spring-boot-starter-kafka', `spring-boot-starter</artifactId></dependency><dependency>${kafka}`);
}

/** The class path of Spring Boot with its Kafka starter. */
export function findSpringBoot(): Promise<Available<string>> {
  return mavenClassPath({
    name: `spring-boot-${SPRING_BOOT_VERSION}`,
    pom: join(clientsDirectory, 'spring-boot', 'pom.xml'),
    properties: { 'boot.version': SPRING_BOOT_VERSION },
    required: [`spring-boot-kafka-${SPRING_BOOT_VERSION}.jar`],
  });
}

async function cached(name: string, download: (directory: string) => Promise<unknown>): Promise<Available<string>> {
  const directory = join(cacheDirectory(), name);
  try {
    await buildOnce(directory, download);
    return { value: directory };
  } catch (error) {
    return absent(`${name} cannot be downloaded: ${(error as Error).message}`);
  }
}
