import assert from 'node:assert/strict';
import { realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { makeTemporaryDirectory } from '../files/temporary-directory.ts';
import { SLICE_MS } from '../scheduling/turn-budget.ts';
import {
  formatImportGraph,
  IMPORT_GRAPH,
  PRELOAD_HOOK,
  Preloader,
  preloadLazyImports,
  READ_TIMEOUT_MS,
} from './lazy-imports.ts';

const GRAPH = { a: ['b', 'c'], b: ['d'], c: ['d'], d: [], e: [] };

/** Each file takes a whole time slice to run. `turns` returns the files that ran, grouped by turn. */
function openBundle(context, read = async () => undefined) {
  const directory = realpathSync(makeTemporaryDirectory('sluice-lazy-imports'));
  context.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, IMPORT_GRAPH), formatImportGraph(new Map(Object.entries(GRAPH))));
  writeFileSync(join(directory, 'spy'), '');
  for (const [name, imports] of Object.entries(GRAPH)) {
    const requires = imports.map((each) => `require('./${each}');`).join('');
    writeFileSync(join(directory, name), `${requires} require('./spy').onRun('${name}');`);
  }
  const clock = new SimulatedClock();
  const require = createRequire(`${directory}/`);
  let ran = '';
  require('./spy').onRun = (name) => {
    ran += name;
    clock.advance(SLICE_MS);
  };
  const readFile = context.mock.fn(read);
  const turns = async () => {
    ran = '';
    do {
      await setImmediate();
      ran += ' ';
    } while (clock.endTurn());
    return ran.match(/\w+/g) ?? [];
  };
  const reads = () => readFile.mock.calls.map((call) => basename(call.arguments[0])).join('');
  return { directory, clock, require, turns, reads, preloader: new Preloader(directory, clock, readFile) };
}

test('files run in dependency order and in separate turns, after their asynchronous reads finish', async (context) => {
  const finishers = [];
  const { preloader, turns, reads } = openBundle(context, () => new Promise((resolve) => finishers.push(resolve)));
  void preloader.load('a');
  assert.deepEqual([await turns(), reads()], [[], 'dbca']);
  for (const finish of finishers) finish();
  assert.deepEqual(await turns(), ['d', 'b', 'c', 'a']);
});

test('loaded and unknown files are not read', async (context) => {
  const { preloader, require, turns, reads } = openBundle(context);
  require('./b');
  void preloader.load('a');
  assert.deepEqual(await turns(), ['c', 'a']);
  await preloader.load('a');
  await preloader.load('unknown');
  assert.equal(reads(), 'ca');
});

test('concurrent imports run a shared dependency once', async (context) => {
  const { preloader, turns } = openBundle(context);
  void preloader.load('b');
  void preloader.load('c');
  assert.deepEqual(await turns(), ['d', 'b', 'c']);
});

test('a hung thread pool delays only the first import, and reads resume when it recovers', async (context) => {
  const finishers = [];
  const { preloader, clock, turns, reads } = openBundle(context, () => new Promise((done) => finishers.push(done)));
  void preloader.load('d');
  clock.advance(READ_TIMEOUT_MS);
  assert.deepEqual(await turns(), ['d']);
  await preloader.load('b');
  finishers[0]();
  await turns();
  void preloader.load('e');
  assert.equal(reads(), 'de');
});

test('a failed read is ignored, and an import of a missing file fails and can be retried', async (context) => {
  const { preloader, directory, turns } = openBundle(context, () => Promise.reject(new Error('EIO')));
  rmSync(join(directory, 'e'));
  await assert.rejects(preloader.load('e'), { code: 'MODULE_NOT_FOUND' });
  writeFileSync(join(directory, 'e'), "require('./spy').onRun('e');");
  void preloader.load('e');
  assert.deepEqual(await turns(), ['e']);
});

test('a package that was removed during startup leaves imports synchronous', () => {
  preloadLazyImports(join(import.meta.dirname, 'removed'), new SimulatedClock());
  assert.equal(globalThis[Symbol.for(PRELOAD_HOOK)], undefined);
});

test('the global hook loads a file of the bundle', async (context) => {
  const { directory, clock, turns } = openBundle(context);
  context.after(() => delete globalThis[Symbol.for(PRELOAD_HOOK)]);
  preloadLazyImports(directory, clock);
  void globalThis[Symbol.for(PRELOAD_HOOK)]('b');
  assert.deepEqual(await turns(), ['d', 'b']);
});
