// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the checked sources contain template literals
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCycles, checkEntryFiles, checkFile, checkModules } from './check-layers.ts';
import { parseSourceFile } from './source-files.ts';

function violations(path: string, text: string): string[] {
  return checkFile(parseSourceFile(path, text));
}

/** Asserts that the file has exactly one violation, which matches `message`. */
function assertViolation(path: string, text: string, message: RegExp): void {
  const found = violations(path, text);
  assert.equal(found.length, 1, `${path}: ${found.join('; ')}`);
  assert.match(found[0]!, message);
}

test('imports from the same or a higher layer are violations, in every form of import', () => {
  assertViolation('src/storage/a.ts', "import { x } from '../broker/b.ts';", /storage imports broker/);
  assertViolation('src/storage/a.ts', "import type { x } from '../network/b.ts';", /storage imports network/);
  assertViolation('src/records/a.ts', "export * from '../security/b.ts';", /records imports security/);
  assertViolation('src/base/a.ts', "const x = await import('../protocol/b.ts');", /base imports protocol/);
  assertViolation('src/base/a.ts', "type X = import('../protocol/b.ts').X;", /base imports protocol/);
  assertViolation('src/protocol/codec/a.ts', "import '../../config/b.ts';", /protocol imports config/);
  assertViolation(
    'src/client/a.ts',
    "import {\n  x,\n  y,\n} from '../storage/b.ts';",
    /client must not import storage/,
  );
  assertViolation('src/protocol/a.ts', "import net from 'node:net';", /protocol must not import node:net/);
  assertViolation('src/broker/a.ts', "import { x } from '../../test/support/b.ts';", /not part of the package/);
  assertViolation('src/broker/a.ts', "import { x } from '../index.ts';", /above all modules/);
});

test('the pages of the console import only what runs in a browser', () => {
  const page = 'src/console/web/pages/a.tsx';
  assertViolation(page, "import { x } from '../../http-listener.ts';", /http-listener.ts, which is not for browsers/);
  assertViolation(page, "import { x } from '../../../base/errors.ts';", /errors.ts, which is not for browsers/);
  assertViolation(page, "import net from 'node:net';", /imports node:net/);
  const text = [
    "import type { x } from '../../api/api-types.ts';",
    "import { signal } from '@preact/signals';",
    "import { y } from '../model/y.ts';",
    'const age = Date.now();',
    'const a = <a href="/">{age}</a>;',
    'const b = () => {',
    '  return <br />;',
    '};',
  ].join('\n');
  assert.deepEqual(violations(page, text), []);
});

test('imports from lower layers or the same module are allowed', () => {
  const text =
    "import { x } from '../base/a.ts';\nimport { y } from './b.ts';\nimport { z } from '../protocol/apis/c.ts';";
  assert.deepEqual(violations('src/storage/a.ts', text), []);
  assert.deepEqual(violations('src/index.ts', "export * from './broker/broker.ts';"), []);
  assert.deepEqual(violations('src/protocol/a.test.ts', "import { x } from '../../test/support/b.ts';"), []);
});

test('time, randomness and files are allowed only in base/ and in tests', () => {
  const forbidden = [
    'const t = Date.now();',
    'const t = new Date();',
    'setTimeout(f, 1);',
    'globalThis.setInterval(f, 1);',
    'const r = Math.random();',
    'const t = performance.now();',
    "import { readFileSync } from 'node:fs';",
    "import { open } from 'node:fs/promises';",
    "import { setTimeout as sleep } from 'fs';",
  ];
  for (const text of forbidden) {
    assert.ok(violations('src/storage/a.ts', text).length > 0, text);
    assert.deepEqual(violations('src/base/a.ts', text), []);
    assert.deepEqual(violations('src/storage/a.test.ts', text), []);
  }
});

test('comments and strings cause no violations', () => {
  const text = [
    '// Date.now() and import x from "../broker/b.ts"',
    '/* setTimeout */',
    "const a = 'Date.now()';",
    'const b = `Math.random() ${"setInterval"} from \'../cli/x.ts\'`;',
    'const c = /Date.now/.test(a);',
  ].join('\n');
  assert.deepEqual(violations('src/storage/a.ts', text), []);
});

test('code inside a template literal is checked', () => {
  assertViolation('src/storage/a.ts', 'const a = `at ${Date.now()} ${{ b: `${1}` }.b}`;', /Date\.now/);
  assertViolation('src/storage/a.ts', 'const a = `x ${`y ${1}`} }`; const b = Math.random();', /Math\.random/);
});

test('a spread of a literal is a violation, and one of a choice between literals is not', () => {
  assertViolation('src/base/a.ts', 'const a = {\n...{ b: 1 } };', /a.ts:2: spread of a literal/);
  assertViolation('test/a.test.ts', 'call(...[1, 2]);', /spread of a literal/);
  assert.deepEqual(violations('src/base/a.ts', 'const a = [...(b ? [1] : []), ...[1].map(f)];'), []);
});

test('a module needs a layer and a README of at most 20 lines', () => {
  assert.deepEqual(checkModules([{ name: 'storage', readme: 'line\n'.repeat(20) }]), []);
  assert.match(checkModules([{ name: 'storage', readme: undefined }])[0]!, /no README/);
  assert.match(checkModules([{ name: 'storage', readme: 'line\n'.repeat(21) }])[0]!, /more than 20/);
  assert.match(checkModules([{ name: 'helpers', readme: '' }])[0]!, /add this module to LAYERS/);
});

test('import cycles are violations, also with type-only and dynamic imports', () => {
  const files = [
    { path: 'src/storage/a.ts', text: "import type { B } from './log/b.ts';" },
    { path: 'src/storage/log/b.ts', text: "const a = await import('../a.ts');" },
    { path: 'src/storage/c.ts', text: "import './a.ts';" },
  ].map(({ path, text }) => parseSourceFile(path, text));
  assert.deepEqual(checkCycles(files), ['files import each other: src/storage/a.ts, src/storage/log/b.ts']);
  assert.deepEqual(checkCycles(files.slice(1)), []);
});

test('a file that does not parse fails the check', () => {
  assert.throws(() => violations('src/base/a.ts', 'const a = {'), /src\/base\/a.ts/);
});

test('replication names no feature, except in the words of Kafka', () => {
  for (const text of ['log.config.tier;', 'class A { #sharePartitions; }', "get('sluice.delayed.delivery.enable');"]) {
    assertViolation('src/replication/a.ts', text, /names a feature/);
  }
  assert.deepEqual(violations('src/replication/a.ts', 'queue.add(delayMs, OFFSET_MOVED_TO_TIERED_STORAGE);'), []);
});

test('other modules import only the entry files of a module', () => {
  const files = [
    parseSourceFile('src/tier/a.ts', "import '../storage/log/b.ts';"),
    parseSourceFile('src/storage/log/b.ts', ''),
  ];
  for (const storage of ['log/b', 'log/*']) assert.deepEqual(checkEntryFiles(files, { storage }), []);
  assert.deepEqual(checkEntryFiles(files, { storage: '*' }), [
    'src/tier/a.ts: src/storage/log/b.ts is not in scripts/entry-files.ts',
    'scripts/entry-files.ts: no other module imports src/storage/*.ts',
  ]);
});
