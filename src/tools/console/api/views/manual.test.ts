import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../../../test/harness/system/paths.ts';
import { manualRoutes } from './manual.ts';

const DOCS = join(projectRoot, 'docs');

const [route] = manualRoutes(DOCS, { exists: existsSync, readFile: readFileSync });
const get = (name: string) => route.handle({ params: { name } });

test('every user page is served under its name', async () => {
  for (const folder of ['guides', 'runbooks', 'reference']) {
    for (const file of readdirSync(join(DOCS, folder)).filter((each) => each.endsWith('.md'))) {
      const path = `${folder}/${file}`;
      assert.deepEqual(await get(basename(file, '.md')), { path, markdown: readFileSync(join(DOCS, path), 'utf8') });
    }
  }
});

test('names identify user pages, and cannot reach other files', async () => {
  const names = ['guides', 'runbooks', 'reference'].flatMap((folder) => readdirSync(join(DOCS, folder)));
  assert.equal(new Set(names.map((name) => basename(name))).size, names.length);
  for (const name of ['missing', '../README', 'guides/testing']) await assert.rejects(get(name), /has no page/);
});
