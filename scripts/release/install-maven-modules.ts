/** Builds the modules of java/ around the files of an archive, and installs them in the local Maven repository. */
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { runProgram } from '../../test/harness/system/program.ts';
import { findCommand } from '../../test/harness/system/toolchain.ts';
import { filesBelow } from './archive-files.ts';

const PLATFORM = `${process.platform}-${process.arch}`;
const BUILD_TIMEOUT_MS = 600_000;

/** Moves `archiveRoot` into a build directory beside it. Returns the coordinates of the extension. */
export async function installMavenModules(archiveRoot: string, version: string): Promise<string> {
  const build = join(dirname(archiveRoot), 'java');
  cpSync(join(projectRoot, 'java'), build, { recursive: true, filter: (path) => basename(path) !== 'target' });
  // A property on Maven's command line would not reach the installed POM.
  const pom = join(build, 'pom.xml');
  writeFileSync(pom, readFileSync(pom, 'utf8').replace(/(?<=<sluice\.platform>)[^<]+/, PLATFORM));
  const resources = join(build, 'platform', 'contents', 'sluice-archive');
  mkdirSync(resources, { recursive: true });
  writeFileSync(join(resources, `${PLATFORM}.index`), indexOf(archiveRoot, version));
  renameSync(archiveRoot, join(resources, PLATFORM));
  const { exitCode, stdout, stderr } = await runProgram('mvn', ['--batch-mode', '--quiet', 'install'], {
    workingDirectory: build,
    timeoutMs: BUILD_TIMEOUT_MS,
  });
  if (exitCode !== 0) throw new Error(`mvn install failed:\n${stdout}${stderr}`);
  return `local.sluice:sluice-junit:${version}`;
}

export function checkMaven(): void {
  if (findCommand('mvn') !== undefined) return;
  throw new Error(
    'mvn is not on the PATH. Building the JUnit extension needs Maven 3.10 and JDK 25 or later, even if your project uses Gradle ' +
      'or the Maven wrapper. Install Maven, for example with "brew install maven" or "apt install maven".',
  );
}

/** A class loader can neither list resources nor read their modes. Archive.java describes the format. */
function indexOf(archiveRoot: string, version: string): string {
  const hash = createHash('sha256');
  const lines = filesBelow(archiveRoot, '').map(({ path, content, isExecutable }) => {
    const line = `${isExecutable ? 'x' : '-'} ${content.length} ${path}\n`;
    hash.update(line).update(content);
    return line;
  });
  return `${version}-${PLATFORM}-${hash.digest('hex').slice(0, 16)}\n${lines.join('')}`;
}
