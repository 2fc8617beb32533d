import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { replaceDeadLinks } from './packaged-links.ts';

const KEPT = '[top](README.md#top), [Kafka](https://kafka.apache.org), `handlers[0](record)`';

for (const [sourceUrl, replaced] of [
  [undefined, 'build (`docs/internals/build.md` in the repository)'],
  ['https://example.com/blob/HEAD', '[build](https://example.com/blob/HEAD/docs/internals/build.md#commands)'],
]) {
  test(`a link to a file that the package lacks ${sourceUrl ? 'leads to the repository' : 'names the file'}`, (context) => {
    const folder = makeTemporaryDirectory('sluice-links');
    context.after(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'README.md'), `${KEPT}, [build](docs/internals/build.md#commands)`);
    replaceDeadLinks(folder, sourceUrl);
    assert.equal(readFileSync(join(folder, 'README.md'), 'utf8'), `${KEPT}, ${replaced}`);
  });
}
