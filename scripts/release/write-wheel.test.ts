import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { writeWheel } from './write-wheel.ts';

const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const skip = (process.platform !== 'linux' || header.glibcVersionRuntime === undefined) && 'needs Linux with glibc';

test('the manylinux tag names the newest glibc that Node or libatomic needs', { skip }, (context) => {
  const directory = makeTemporaryDirectory('sluice-wheel-tag');
  context.after(() => rmSync(directory, { recursive: true }));
  const node = join(directory, 'archive', 'node');
  for (const name of ['bin', 'lib']) mkdirSync(join(node, name), { recursive: true });
  writeFileSync(join(node, 'bin', 'node'), '\0GLIBC_2.28\0GLIBC_2.3.4\0GLIBCXX_3.4.21\0');
  for (const [version, expected] of [
    ['GLIBC_2.14', '2.28'],
    ['GLIBC_2.34', '2.34'],
    ['GLIBC_ABI_DT_RELR', header.glibcVersionRuntime],
  ]) {
    writeFileSync(join(node, 'lib', 'libatomic.so.1'), `\0${version}\0`);
    const wheel = writeWheel(join(directory, 'archive'), '1.0.0', directory);
    assert.equal(/-manylinux_(2_\d+)_/.exec(wheel)?.[1]?.replace('_', '.'), expected);
  }
});
