/** Writes the type declarations for the packages' entry points and everything that they reference. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { parseSourceFile } from '../source-files.ts';
import { dist, importPath, sourceOf, write, writeJson } from './files.ts';
import { type Entries, FULL_ENTRIES } from './packages.ts';

const EMITTED = join(dist, 'declarations');

/** Skips type checking, and omits declarations that are tagged `internal`. */
export async function emitDeclarations(): Promise<void> {
  rmSync(EMITTED, { recursive: true, force: true });
  writeJson(join(EMITTED, 'tsconfig.json'), {
    extends: '../../tsconfig.json',
    compilerOptions: {
      rootDir: '../../src',
      outDir: '.',
      noCheck: true,
      noEmit: false,
      declaration: true,
      emitDeclarationOnly: true,
      stripInternal: true,
      incremental: false,
      tsBuildInfoFile: null,
    },
    include: [],
    files: Object.values(FULL_ENTRIES).map(sourceOf),
  });
  const compiler = join(dirname(createRequire(import.meta.url).resolve('typescript/package.json')), 'bin', 'tsc');
  // The bundler runs at the same time, and each further thread would infer the same types again.
  const child = spawn(process.execPath, [compiler, '-p', EMITTED, '--singleThreaded'], { stdio: 'inherit' });
  const [status] = await once(child, 'exit');
  if (status !== 0) throw new Error('the compiler could not write the declarations');
}

/** Each package gets copies, because the package.json above a declaration determines its format. */
export function writeTypes(directory: string, entries: Entries): void {
  for (const [name, path] of Object.entries(entries))
    writeReexport(path, join(directory, `${name}.d.ts`), join(directory, 'types', `${path}.js`));
  const paths = new Set(Object.values(entries));
  for (const path of paths) {
    const { text, imports } = forTypeScript4(join(EMITTED, `${path}.d.ts`));
    write(join(directory, 'types', `${path}.d.ts`), text);
    for (const specifier of imports) paths.add(join(dirname(path), specifier));
  }
}

/**
 * Many KafkaJS applications use TypeScript 4, which supports neither `.ts` import paths nor `export type *`. Also
 * returns the file's relative imports, without extensions.
 */
function forTypeScript4(file: string): { text: string; imports: string[] } {
  let text = readFileSync(file, 'utf8');
  const { program, imports } = parseSourceFile(file, text);
  const own = imports.filter(({ value }) => value.startsWith('.'));
  // The replacement has the same length, so the positions of the other AST nodes stay valid.
  for (const { end } of own) text = `${text.slice(0, end - 3)}js${text.slice(end - 1)}`;
  for (const node of program.body.toReversed()) {
    if (node.type === 'ExportAllDeclaration' && node.exportKind === 'type')
      text = `${text.slice(0, node.start)}export ${text.slice(text.indexOf('*', node.start))}`;
  }
  return { text, imports: own.map(({ value }) => value.slice(0, -'.ts'.length)) };
}

/** Writes `file`, a module or a declaration that exports all of `target`, which was built from the entry at `path`. */
export function writeReexport(path: string, file: string, target: string): void {
  const { body } = parseSync(sourceOf(path), readFileSync(sourceOf(path), 'utf8')).program;
  const lists = body.some(({ type }) => type === 'ExportDefaultDeclaration') ? ['*', '{ default }'] : ['*'];
  write(file, lists.map((names) => `export ${names} from '${importPath(file, target)}';\n`).join(''));
}
