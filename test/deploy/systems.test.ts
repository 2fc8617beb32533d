/**
 * The packed package runs `systems-tour.mjs` on other systems and runtimes. A missing emulator fails its test. Node 26 runs under
 * Wine 10, but does not start under Wine 8, the version in Debian 12.
 */
import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { runProgram, runSuccessfully } from '../harness/system/program.ts';
import { findRuntime, RUNTIME_VERSIONS } from '../harness/system/runtimes.ts';
import { armNode, copyManifest, dependenciesFor, type Target, windowsNode, windowsNpm } from './systems.ts';

const TOUR_TIMEOUT_MS = 900_000;
const OTHER_USER = 65_534;

describe('the installed package', { timeout: 2 * TOUR_TIMEOUT_MS }, () => {
  const home = makeTemporaryDirectory('sluice-systems');
  let archive = '';
  after(() => rmSync(home, { recursive: true, force: true }));
  before(async () => {
    chmodSync(home, 0o755);
    const source = join(home, 'source');
    mkdirSync(source);
    for (const path of copyManifest(source).filter((pattern) => !pattern.startsWith('!'))) {
      cpSync(join(projectRoot, path), join(source, path), { recursive: true });
    }
    const { stdout } = await runSuccessfully('npm', ['pack', '--silent'], { workingDirectory: source });
    archive = join(source, stdout.toString().trim());
  });

  async function install(target: Target, name: string = target): Promise<string> {
    // Home directories on laptops have spaces.
    const app = join(home, `${name} app`);
    const folder = join(app, 'node_modules', 'sluice');
    cpSync(await dependenciesFor(target), join(app, 'node_modules'), { recursive: true });
    mkdirSync(folder);
    await runSuccessfully('tar', ['xzf', archive, '--strip-components=1', '-C', folder]);
    copyFileSync(join(projectRoot, 'test', 'deploy', 'systems-tour.mjs'), join(app, 'tour.mjs'));
    const manifest = { dependencies: { sluice: '*' }, scripts: { test: 'node check.cjs' } };
    writeFileSync(join(app, 'package.json'), JSON.stringify(manifest));
    chmodSync(app, 0o777);
    return app;
  }

  /** Returns what the tour has found out about its system. It writes that after its last step. */
  async function tour(app: string, [command, ...parameters]: string[], variables = {}) {
    writeFileSync(join(app, 'output'), '');
    const options = { workingDirectory: app, environment: { HOME: app, ...variables }, timeoutMs: TOUR_TIMEOUT_MS };
    const { exitCode, stdout, stderr } = await runProgram(command!, parameters, options);
    assert.equal(exitCode, 0, `${stdout}${stderr}${readFileSync(join(app, 'output'))}`);
    return JSON.parse(readFileSync(join(app, 'system.json'), 'utf8'));
  }

  test('works with Node for Windows under Wine', async (context) => {
    const app = await install('windows');
    copyFileSync(await windowsNode(), join(app, 'node.exe'));
    const programs = [dirname(await windowsNode()), await windowsNpm()];
    const environment = {
      WINEPREFIX: join(home, 'wine'),
      WINEPATH: programs.map((path) => `Z:${path.replaceAll('/', '\\')}`).join(';'),
      npm_config_update_notifier: 'false',
      WINEDEBUG: '-all',
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    };
    // Each prefix has its own server.
    context.after(() => runProgram('wineserver', ['--kill'], { environment }));
    await runSuccessfully('wine', ['winecfg', '-v', 'win10'], { environment });
    // Node for Windows cannot use the pipes of Unix.
    const system = await tour(app, ['wine', 'cmd', '/c', 'node.exe tour.mjs >output 2>&1 <tour.mjs'], environment);
    assert.deepEqual([system.platform, system.ignoresCase], ['win32', true]);
  });

  test('works with Node for ARM under qemu-user', async () => {
    const app = await install('arm');
    // The kernel cannot start a program for ARM, so Node must start its children with this script, too.
    const node = join(app, 'node');
    const emulator = `qemu-aarch64 -cpu cortex-a72 -L /usr/aarch64-linux-gnu '${await armNode()}'`;
    writeFileSync(node, `#!/bin/sh\nexec ${emulator} --require '${node}.cjs' "$@"\n`, { mode: 0o755 });
    writeFileSync(
      `${node}.cjs`,
      `process.execPath = ${JSON.stringify(node)};
      const fs = require('node:fs'), { readlinkSync } = fs;
      fs.readlinkSync = (path, options) => (path === '/proc/self/exe' ? process.execPath : readlinkSync(path, options));`,
    );
    const system = await tour(app, [node, 'tour.mjs']);
    assert.deepEqual([system.arch, system.hasNativePackages], ['arm64', true]);
  });

  // Deno cannot run the tour, whose brokers use `start --detach`. test/compat/runtimes.test.ts covers it.
  test('works on Bun', async () => {
    const { value: command, reason } = await findRuntime('bun');
    assert.ok(command, reason);
    const app = await install('host', 'bun');
    const system = await tour(app, [command, '--no-install', 'tour.mjs'], { DO_NOT_TRACK: '1' });
    assert.equal(system.versions.bun, RUNTIME_VERSIONS.bun);
  });

  test('works without native packages', async () => {
    const system = await tour(await install('portable'), [process.execPath, 'tour.mjs']);
    assert.equal(system.hasNativePackages, false);
  });

  test('works for a non-root user', async () => {
    const app = await install('host');
    // Node may lie in the home directory of root.
    copyFileSync(process.execPath, join(app, 'node'));
    const hasOtherUsers = !/\s1\s*$/.test(readFileSync('/proc/self/uid_map', 'utf8'));
    const asOther = hasOtherUsers
      ? ['setpriv', `--reuid=${OTHER_USER}`, `--regid=${OTHER_USER}`, '--clear-groups']
      : ['unshare', `--map-user=${OTHER_USER}`];
    // With root's private directories on the PATH, a missing command would be reported as not executable.
    const variables = { PATH: '/usr/bin:/bin' };
    const system = await tour(app, [...(process.getuid!() === 0 ? asOther : []), './node', 'tour.mjs'], variables);
    assert.ok(system.user > 0);
  });
});
