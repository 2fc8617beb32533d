/** Copies the version in package.json to the files that cannot read it there. `npm version` runs this. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { writeGenerated } from './generated-page.ts';

const TARBALL = /(?<=\bsluice-(?:client-)?)\d[\w.-]*(?=\.tgz)/g;
const PACKAGE_DESCRIPTION = /(?<=^The Kafka client of Sluice )\S+/gm;
const BROKER_ROW = /(?<=^ +\d+ +localhost .* up .* )\d+\.\d+\.\S+$/gm;
const MAVEN_VERSION = /(?<=<artifactId>sluice-\w+<\/artifactId>\s*<version>)\d[^<]*/g;
const GRADLE_VERSION = /(?<=:sluice-junit:)\d[^"]*/g;
const MAVEN_PROJECTS = [
  'java',
  'java/junit',
  'java/platform',
  'examples/java',
  'examples/spring-boot',
  'examples/wallet-spring-boot',
];

const COPIES: readonly (readonly [path: string, pattern: RegExp])[] = [
  ['src/common/base/version.ts', /(?<= = ').*(?=')/],
  ['deploy/helm/Chart.yaml', /(?<=^(?:version|appVersion): ).*/gm],
  ['docs/guides/getting-started.md', TARBALL],
  ['docs/guides/clients.md', TARBALL],
  ['docs/guides/deployment.md', TARBALL],
  ['docs/runbooks/troubleshooting.md', TARBALL],
  ['docs/guides/kafkajs.md', PACKAGE_DESCRIPTION],
  ['docs/runbooks/operations.md', BROKER_ROW],
  ['docs/guides/pytest-and-junit.md', MAVEN_VERSION],
  ['docs/guides/pytest-and-junit.md', GRADLE_VERSION],
  ...MAVEN_PROJECTS.map((project) => [`${project}/pom.xml`, MAVEN_VERSION] as const),
];

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8');
const { version } = JSON.parse(read('package.json'));
for (const [path, pattern] of COPIES) writeGenerated(path, read(path).replace(pattern, version));
