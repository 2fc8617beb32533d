import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const skip = process.platform === 'win32' && 'a shell script stands in for cmd.exe';
const MODULE = import.meta.resolve('./foreground-command.ts');

/** Runs the command in a process that believes that it is on Windows. Its cmd.exe prints the command line and exits with 7. */
function runOnWindows(directory: string, command: string, args: string[]): string {
  const comspec = join(directory, 'cmd.exe');
  writeFileSync(comspec, '#!/bin/sh\nfor last; do :; done\necho "$last"\nexit 7\n', { mode: 0o755 });
  const program = `
    Object.defineProperty(process, 'platform', { value: 'win32' });
    const { ForegroundCommand } = await import('${MODULE}');
    const [command, ...args] = process.argv.slice(1);
    console.log(await new ForegroundCommand().run(command, args, process.env).catch(({ code }) => code));`;
  const env = { PATH: directory, PATHEXT: '.cmd', comspec };
  const nodeArgs = ['--input-type=module', '--eval', program, command, ...args];
  return spawnSync(process.execPath, nodeArgs, { env, encoding: 'utf8' }).stdout;
}

test('on Windows, a batch file on the PATH runs through cmd.exe, with quoted arguments', { skip }, () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'sluice-command-'));
  const batchFile = join(directory.path, 'mvn.cmd');
  writeFileSync(batchFile, '@echo off\r\n');
  assert.equal(runOnWindows(directory.path, 'mvn', ['test', 'a & b']), `""${batchFile}" "test" "a & b""\n7\n`);
});

test('on Windows, a missing command fails with ENOENT instead of the exit code of cmd.exe', { skip }, () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'sluice-command-'));
  assert.equal(runOnWindows(directory.path, 'mvn', []), 'ENOENT\n');
});
