/** Bundles entry points for programs, as CommonJS or as ES modules, with their types. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix, relative } from 'node:path';
import type { Plugin } from 'rolldown';
import { type Bundle, includePackages, isExternal, minifyLibraries, packageOf, withoutIndentation } from './bundler.ts';
import type { Entries } from './packages.ts';

/** The output of the compiler. */
export const compiled: string = join(import.meta.dirname, '..', 'src');

/** Each included package gets a file of its own, which is minified. The project's code stays readable in stack traces. */
const LIBRARY_FILES = {
  groups: [
    { debugName: 'libraries', test: /node_modules/, name: (id: string) => `library-${basename(packageOf(id)!)}` },
  ],
};

const OWN_URL = 'require("url").pathToFileURL(__filename).href';

/** The types are copies of the declarations, because the package.json above a declaration determines its format. */
export async function writeCommonjs(bundle: Bundle, directory: string, entries: Entries): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  await bundle.write(
    {
      input: inputOf(entries),
      platform: 'node',
      external: isExternal,
      plugins: [includePackages, movable(directory), minifyLibraries, withoutIndentation],
    },
    { dir: directory, format: 'cjs', exports: 'named', comments: false, codeSplitting: LIBRARY_FILES },
  );
  writeJson(join(directory, 'package.json'), { type: 'commonjs' });
}

export async function writeModules(
  bundle: Bundle,
  directory: string,
  entries: Entries,
  plugins: readonly Plugin[] = [],
): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  await bundle.write(
    {
      input: inputOf(entries),
      platform: 'node',
      external: isExternal,
      plugins: [...plugins, includePackages, minifyLibraries, withoutIndentation],
    },
    // The bundlers of programs need the annotations to leave out what is not used. No included package calls `require`.
    {
      dir: directory,
      format: 'esm',
      comments: { legal: false, jsdoc: false },
      polyfillRequire: false,
      codeSplitting: LIBRARY_FILES,
    },
  );
}

function inputOf(entries: Entries): Record<string, string> {
  return Object.fromEntries(Object.entries(entries).map(([name, path]) => [name, join(compiled, `${path}.js`)]));
}

/**
 * Lets the CommonJS code run inside the bundle of a program. If that is an ES module, it has no `require`. And the files of the
 * threads are not beside it, which the code sees from an undefined `import.meta.url`.
 */
function movable(directory: string): Plugin {
  const isCommonjs = 'typeof __filename === "string"';
  const isInPlace = `${isCommonjs} && require("path").basename(__dirname) === ${JSON.stringify(basename(directory))}`;
  return {
    name: 'movable',
    renderChunk: (code) =>
      code
        .replaceAll(OWN_URL, `(${isInPlace} ? ${OWN_URL} : void 0)`)
        .replaceAll(/\brequire(\("node:[\w/]+"\))/g, `(${isCommonjs} ? require$1 : process.getBuiltinModule$1)`),
  };
}

export function writeTypes(directory: string, entries: Entries): void {
  const files = new Set<string>();
  for (const [name, path] of Object.entries(entries)) {
    addReachableTypes(join(compiled, `${path}.d.ts`), files);
    writeReexport(path, join(directory, `${name}.d.ts`), join(directory, 'types', `${path}.js`));
  }
  for (const file of files) {
    const copy = join(directory, 'types', relative(compiled, file));
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, forTypeScript4(declarationsOf(file)));
  }
}

/** Only functions that no entry exports take this class, and its members would add 2 MB with the types of the whole broker. */
function declarationsOf(file: string): string {
  const isInternal = file === join(compiled, 'testing', 'running-cluster.d.ts');
  return isInternal
    ? 'export declare class RunningCluster {\n  private constructor();\n}\n'
    : readFileSync(file, 'utf8');
}

/** Many programs that use kafkajs have TypeScript 4. It knows neither paths that end in `.ts` nor `export type *`. */
function forTypeScript4(declarations: string): string {
  return declarations
    .replaceAll(/((?:from |import\()['"]\.[^'"]+)\.ts(?=['"])/g, '$1.js')
    .replaceAll(/^export type \*/gm, 'export *');
}

function addReachableTypes(file: string, found: Set<string>): void {
  if (found.has(file)) return;
  found.add(file);
  for (const [, specifier] of declarationsOf(file).matchAll(/(?:from |import\()['"](\.[^'"]+)\.[jt]s['"]/g)) {
    addReachableTypes(join(dirname(file), `${specifier}.d.ts`), found);
  }
}

/** Writes `file`, a module or a declaration that exports all of `target`, which was built from the entry at `path`. */
export function writeReexport(path: string, file: string, target: string): void {
  const hasDefault = /^export (default |\{ default \})/m.test(readFileSync(join(compiled, `${path}.d.ts`), 'utf8'));
  const from = posix.normalize(relative(dirname(file), target).replaceAll('\\', '/'));
  const specifier = from.startsWith('.') ? from : `./${from}`;
  const lines = (hasDefault ? ['*', '{ default }'] : ['*']).map((names) => `export ${names} from '${specifier}';\n`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, lines.join(''));
}

export function writeJson(path: string, content: object): void {
  writeFileSync(path, `${JSON.stringify(content, undefined, 2)}\n`);
}
