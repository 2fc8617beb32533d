/** The type declarations in the package compile in a strict program, and every type that they refer to is exported. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';

const INDEX = builtPath('commonjs/types/index.d.ts');
const STRICT = {
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: false,
  noEmit: true,
  target: 'es2023',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  types: ['node'],
};

test('a strict program compiles against the declarations, and each line marked @ts-expect-error does not', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'sluice-types-'));
  try {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(projectRoot, join(folder, 'node_modules', 'sluice'), 'dir');
    symlinkSync(join(projectRoot, 'node_modules', '@types'), join(folder, 'node_modules', '@types'), 'dir');
    cpSync(join(projectRoot, 'test', 'integration', 'packaging', 'typed-program.ts'), join(folder, 'typed-program.ts'));
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: STRICT }));
    const compiler = join(projectRoot, 'node_modules', 'typescript', 'bin', 'tsc');
    const compiled = promisify(execFile)(process.execPath, [compiler, '-p', folder]);
    const { stdout } = await compiled.catch((error: { readonly stdout: string }) => error);
    assert.equal(stdout, '');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

interface DeclarationFile {
  /** Names from other files, with the file and the name there. */
  readonly imports: ReadonlyMap<string, readonly [file: string, name: string]>;
  readonly declarations: ReadonlyMap<string, string>;
}

const files = new Map<string, DeclarationFile>();

function parse(path: string): DeclarationFile {
  const known = files.get(path);
  if (known !== undefined) return known;
  const text = readFileSync(path, 'utf8').replace(/\/\*[\s\S]*?\*\//g, '');
  const imports = new Map<string, readonly [string, string]>();
  for (const [, list, from] of text.matchAll(/^(?:import|export) (?:type )?\{([^}]*)\} from '(\.[^']+)'/gm)) {
    const target = resolve(dirname(path), from!.replace(/\.js$/, '.d.ts'));
    for (const [, name, alias] of list!.matchAll(/(?:type )?(\w+)(?: as (\w+))?\s*(?:,|$)/g)) {
      imports.set(alias ?? name!, [target, name!]);
    }
  }
  for (const [, from] of text.matchAll(/^export \* from '(\.[^']+)\.js'/gm)) {
    for (const [name, origin] of parse(resolve(dirname(path), `${from}.d.ts`)).imports) imports.set(name, origin);
  }
  const declarations = new Map<string, string>();
  const starts = /^(?=(?:export |declare |import |interface |type |class ))/m;
  for (const declaration of text.split(starts)) {
    const name = /^(?:export )?(?:declare )?(?:interface|class|type|const|function) (\w+)/.exec(declaration)?.[1];
    if (name !== undefined) declarations.set(name, `${declarations.get(name) ?? ''}${declaration}`);
  }
  const file = { imports, declarations };
  files.set(path, file);
  return file;
}

/** Finds the file that declares a name. Returns undefined for the types of TypeScript and Node. */
function find(path: string, name: string): { readonly path: string; readonly name: string } | undefined {
  const { imports, declarations } = parse(path);
  if (declarations.has(name)) return { path, name };
  const from = imports.get(name);
  return from === undefined ? undefined : find(...from);
}

test('every type that a public function accepts or returns is exported', () => {
  const { imports, declarations } = parse(INDEX);
  const exported = new Map(
    [...imports.keys(), ...declarations.keys()].map((name) => {
      const found = find(INDEX, name);
      assert.ok(found !== undefined, name);
      return [`${found.path}#${found.name}`, found];
    }),
  );
  assert.ok(exported.size > 80);
  const missing = new Set<string>();
  for (const { path, name } of exported.values()) {
    // Constructors are skipped because programs do not call them, and `extends` because inherited members need no name.
    const text = parse(path)
      .declarations.get(name)!
      .replace(/^\s+constructor\(.*$|(?<=interface .*) extends [^{]*|typeof \w+/gm, '');
    assert.doesNotMatch(text, /import\(/, `${name} has an inferred type: declare it`);
    for (const [word] of text.matchAll(/\b[A-Z]\w+\b/g)) {
      const found = find(path, word);
      if (found === undefined || exported.has(`${found.path}#${found.name}`)) continue;
      if (/^export /.test(parse(found.path).declarations.get(found.name)!)) missing.add(`${word}, used by ${name}`);
    }
  }
  assert.deepEqual([...missing], []);
});
