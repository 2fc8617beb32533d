/** Finds the Node that goes into an archive. It must run on other machines, and its license must ship with it. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hideUrlCredentials } from '../../src/common/base/text/url-credentials.ts';
import { runProgram, runSuccessfully } from '../../test/harness/system/program.ts';
import { findCommand } from '../../test/harness/system/toolchain.ts';

export interface NodeRuntime {
  readonly executable: string;
  readonly license: string;
}

const OFFICIAL_RELEASES = 'https://nodejs.org/dist';
const CHECKSUMS = 'SHASUMS256.txt';
const DOWNLOAD_TIMEOUT_MS = 1_800_000;
const STALL_SECONDS = '60';
const REMEDY = 'Set NODEJS_ORG_MIRROR to another mirror, or build with a Node.js from a .tar.gz archive of nodejs.org.';

/**
 * Prefers the running Node. Homebrew's needs shared libraries and the macOS installer's has no license file, so whatever is
 * missing comes from the official release of the same version, which is extracted into `directory`.
 */
export async function findNodeRuntime(directory: string, license?: string): Promise<NodeRuntime> {
  if (isSharedBuild()) {
    const release = await downloadRelease(directory, 'needs shared libraries of this machine');
    await checkRuns(release.executable);
    return { ...release, license: license ?? release.license };
  }
  license ??= installedLicense() ?? (await downloadRelease(directory, 'has no license file')).license;
  return { executable: process.execPath, license };
}

function isSharedBuild(): boolean {
  const variables = Object.entries(process.config.variables);
  return variables.some(([name, value]) => name.startsWith('node_shared') && String(value) === 'true');
}

export function installedLicense(): string | undefined {
  const prefix = dirname(dirname(realpathSync(process.execPath)));
  return [join(prefix, 'LICENSE'), join(prefix, 'share', 'doc', 'nodejs', 'LICENSE')].find(existsSync);
}

async function downloadRelease(directory: string, reason: string): Promise<NodeRuntime> {
  const mirror = (process.env['NODEJS_ORG_MIRROR'] || OFFICIAL_RELEASES).replace(/\/+$/, '');
  const name = `node-${process.version}-${process.platform}-${process.arch}`;
  const archive = `${name}.tar.gz`;
  const urlOf = (file: string): string => `${mirror}/${process.version}/${file}`;
  console.error(`${process.execPath} ${reason}. Downloading ${hideUrlCredentials(urlOf(archive))}`);
  const lines = String(await download(urlOf(CHECKSUMS), join(directory, CHECKSUMS))).split('\n');
  const expected = lines.map((line) => line.trim().split(/\s+/)).find(([, file]) => file === archive)?.[0];
  if (expected === undefined) throw new Error(`${CHECKSUMS} does not list ${archive}. ${REMEDY}`);
  const content = await download(urlOf(archive), join(directory, archive));
  const actual = createHash('sha256').update(content).digest('hex');
  if (actual !== expected)
    throw new Error(`the SHA-256 checksum of ${archive} is ${actual}, but ${CHECKSUMS} lists ${expected}. ${REMEDY}`);
  const [executable, license] = [`${name}/bin/node`, `${name}/LICENSE`];
  await runSuccessfully('tar', ['-xzf', archive, executable, license], { workingDirectory: directory });
  return { executable: join(directory, executable), license: join(directory, license) };
}

/** Unlike `fetch`, curl uses the machine's proxy and certificates, and accepts credentials in a mirror's URL. */
async function download(url: string, path: string): Promise<Buffer> {
  if (findCommand('curl') === undefined) throw new Error('the download needs curl, which is not on the PATH');
  const limits = ['--connect-timeout', STALL_SECONDS, '--speed-time', STALL_SECONDS];
  const args = ['--fail', '--silent', '--show-error', '--location', ...limits, '--output', path, '--url', url];
  const { exitCode, stderr } = await runProgram('curl', args, { timeoutMs: DOWNLOAD_TIMEOUT_MS }).catch(
    (error: Error) => ({
      exitCode: 1,
      stderr: error.message,
    }),
  );
  if (exitCode !== 0)
    throw new Error(hideUrlCredentials(`cannot download ${url}: ${String(stderr).trim()}\n${REMEDY}`));
  return readFileSync(path);
}

/** The official Linux releases need glibc, which Alpine lacks. */
async function checkRuns(executable: string): Promise<void> {
  await runSuccessfully(executable, ['--version']).catch(() => {
    throw new Error('the official Node.js release does not run on this machine: build with a self-contained Node.js');
  });
}
