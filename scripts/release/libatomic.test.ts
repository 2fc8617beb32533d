import assert from 'node:assert/strict';
import { existsSync, globSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LIBATOMIC, libatomicNotice } from './libatomic.ts';

const [packaged] = existsSync('/etc/debian_version') ? globSync(`/usr/lib/*-linux-gnu/${LIBATOMIC}`) : [];

test('the notice names the source package and its version', { skip: !packaged && 'needs libatomic1' }, async () => {
  assert.match(
    await libatomicNotice(packaged),
    /built from the source package gcc-\d+, version \d+\.\S+,\n.*(Debian|Ubuntu)/,
  );
});

test('the notice of a library without a package names its version of GCC', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'sluice-libatomic-'));
  const path = join(directory.path, LIBATOMIC);
  writeFileSync(path, '\0GCC: (GNU) 16.1.0\0');
  assert.match(await libatomicNotice(path), /belongs to no package .* GCC \(GNU\) 16\.1\.0\./);
});
