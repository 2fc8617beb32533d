/** Packs the files of an archive and the pytest plugin of python/ into a wheel (PEP 427). This needs no Python. */
import { createHash } from 'node:crypto';
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { type Zippable, zipSync } from 'fflate';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { type ArchiveFile, filesBelow } from './archive-files.ts';
import { LIBATOMIC } from './libatomic.ts';

const PACKAGE = 'pytest_sluice';
/** In a zip file, only entries marked as created on Unix have file modes. */
const UNIX = 3;

/** `archiveRoot` is the folder that has `bin` and `node`. Returns the path of the wheel. */
export function writeWheel(archiveRoot: string, version: string, directory: string): string {
  const archive = filesBelow(archiveRoot, `${PACKAGE}/archive`);
  const plugin = filesBelow(join(projectRoot, 'python', PACKAGE), PACKAGE).filter(({ path }) =>
    /\.(py|typed)$/.test(path),
  );
  const tag = `py3-none-${platformTag(archive)}`;
  const info = `${PACKAGE}-${version}.dist-info`;
  const files = [...plugin, ...archive, ...metadataFiles(info, version, tag)];
  files.push(textFile(`${info}/RECORD`, [...files.map(recordLine), `${info}/RECORD,,`]));
  const entries: Zippable = {};
  for (const { path, content, isExecutable } of files) {
    const mode = constants.S_IFREG | (isExecutable ? 0o755 : 0o644);
    entries[path] = [content, { os: UNIX, attrs: mode * 2 ** 16 }];
  }
  const wheel = join(directory, `${PACKAGE}-${version}-${tag}.whl`);
  writeFileSync(wheel, zipSync(entries));
  return wheel;
}

function metadataFiles(info: string, version: string, tag: string): ArchiveFile[] {
  return [
    textFile(`${info}/METADATA`, [
      'Metadata-Version: 2.1',
      `Name: ${PACKAGE}`,
      `Version: ${version}`,
      'Summary: A pytest fixture that gives each test an empty Kafka-compatible cluster.',
      'License: Apache-2.0',
      'Classifier: Framework :: Pytest',
      'Classifier: Typing :: Typed',
      'Requires-Python: >=3.15',
      'Requires-Dist: pytest>=8',
      'Description-Content-Type: text/markdown',
      '',
      readFileSync(join(projectRoot, 'python', 'README.md'), 'utf8'),
    ]),
    textFile(`${info}/WHEEL`, ['Wheel-Version: 1.0', 'Generator: sluice', 'Root-Is-Purelib: false', `Tag: ${tag}`]),
    textFile(`${info}/entry_points.txt`, [
      '[pytest11]',
      `sluice = ${PACKAGE}.plugin`,
      '[console_scripts]',
      `sluice = ${PACKAGE}.command:main`,
    ]),
  ];
}

/** The tag makes pip reject the wheel on a platform that cannot run the bundled Node. */
function platformTag(files: readonly ArchiveFile[]): string {
  // Node needs macOS 13.5, and a tag can only name a major version.
  if (process.platform === 'darwin') return `macosx_14_0_${machine()}`;
  if (process.platform !== 'linux') throw new Error(`there is no wheel for ${process.platform}: use the archive`);
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  if (header.glibcVersionRuntime === undefined) return `musllinux_1_2_${machine()}`;
  const ownMinorVersion = header.glibcVersionRuntime.split('.')[1];
  // A binary names each version of glibc that it needs. Some versions, such as GLIBC_ABI_DT_RELR, have no number, and then
  // only this machine's glibc is known to be new enough.
  const minorVersions = files
    .filter(({ path }) => /[./]node$/.test(path) || path.endsWith(LIBATOMIC))
    .flatMap(({ content }) => Array.from(content.toString('latin1').matchAll(/\0GLIBC_(?:2\.(\d+)|ABI_)/g)))
    .map(([, minor]) => Number(minor ?? ownMinorVersion));
  return `manylinux_2_${Math.max(...minorVersions)}_${machine()}`;
}

function textFile(path: string, lines: readonly string[]): ArchiveFile {
  return { path, content: Buffer.from(`${lines.join('\n')}\n`) };
}

function recordLine({ path, content }: ArchiveFile): string {
  const field = /[",]/.test(path) ? `"${path.replaceAll('"', '""')}"` : path;
  return `${field},sha256=${createHash('sha256').update(content).digest('base64url')},${content.length}`;
}
