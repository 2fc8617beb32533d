/** The rolldown configuration. packages.ts lists the entry points. */
import { basename, dirname, join, resolve } from 'node:path';
import type { BuildOptions, InputOptions, OutputOptions, Plugin } from 'rolldown';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { dist, importPath, sourceOf } from './files.ts';
import {
  CLIENT_ENTRIES,
  type Entries,
  FULL_ENTRIES,
  KAFKAJS_BUNDLE,
  SOURCES,
  TRACED_FILES,
  WORKERS,
} from './packages.ts';
import {
  compact,
  exportTables,
  includePackages,
  includePackagesAsFiles,
  isExternal,
  movable,
  packageOf,
} from './plugins.ts';
import { preloadHooks } from './preload-hooks.ts';
import { startChunks } from './start-chunks.ts';

/** The part of `sluice` that the archive, the wheel, the JUnit extension and the image have too. */
export const BUNDLE: string = join(dist, 'bundle');
/** All CommonJS code of `sluice`: the command, the entry points and the workers. */
export const CODE: string = join(BUNDLE, 'cli');
export const PAGES: string = join(BUNDLE, 'console');
export const MODULES: string = join(dist, 'module');
export const KAFKAJS: string = join(dist, 'kafkajs');
export const WEB_SOURCE: string = join(projectRoot, 'src', SOURCES.pages);

const FOR_NODE: InputOptions = {
  cwd: projectRoot,
  platform: 'node',
  tsconfig: join(projectRoot, 'tsconfig.json'),
  // This lowers `using`, which older application bundlers cannot parse. Nor can an older Node, which must get to our version check.
  transform: { target: 'es2025' },
  external: isExternal,
  checks: { ineffectiveDynamicImport: false, pluginTimings: false },
};

/** Each bundled dependency gets its own minified file, so that Sluice's code stays readable in stack traces. */
const LIBRARY_FILES = {
  debugName: 'libraries',
  test: /^[^\0].*node_modules/,
  name: (id: string) => `library-${basename(packageOf(id)!)}`,
};

/** A shared chunk would first load its other imports, which an old Node may be unable to run. */
const VERSION_CHECK = { name: 'require-node', test: /require-node\.ts$/, priority: 100 };

/** The global `Buffer` is a getter, which even optimized code calls for each use. */
const LOCAL_BUFFER = 'const { Buffer } = require("node:buffer");';

/** For the package `sluice`. */
export const FULL_BUNDLES: BuildOptions[] = [
  sharedCode(),
  // The launcher shares nothing, because it runs before the bytecode is loaded.
  commonjs(CODE, { main: SOURCES.launcher }),
  modules(MODULES, FULL_ENTRIES, [commonjsBroker()]),
  {
    input: join(WEB_SOURCE, 'main.tsx'),
    platform: 'browser',
    tsconfig: join(WEB_SOURCE, 'tsconfig.json'),
    transform: { target: 'es2025' },
    output: { file: join(PAGES, 'console.js'), format: 'esm', minify: true },
  },
];

/** For the package `sluice-kafkajs`. */
export const KAFKAJS_BUNDLES: BuildOptions[] = [
  commonjs(KAFKAJS, { [KAFKAJS_BUNDLE]: SOURCES.kafkajsPackage }),
  ...Object.keys(TRACED_FILES).map(tracedFile),
];

/** For the package `sluice-client`. */
export function clientBundles(folder: string): BuildOptions[] {
  return [commonjs(join(folder, 'commonjs'), CLIENT_ENTRIES), modules(join(folder, 'module'), CLIENT_ENTRIES)];
}

/** Bundles are flat, so that every chunk finds the worker scripts in its own directory. */
export function fileNameOf(entry: string): string {
  return `${entry.replaceAll('/', '-')}.js`;
}

function sharedCode(): BuildOptions {
  const { program, start, embedded } = SOURCES;
  const workers = Object.values(WORKERS).flatMap((paths) => paths.map((path) => [basename(path), path]));
  const users = { client: Object.values(CLIENT_ENTRIES), ...WORKERS, broker: [embedded] };
  const { plugin, groups } = startChunks([program, start], users);
  return commonjs(
    CODE,
    { ...FULL_ENTRIES, ...Object.fromEntries(workers), program, embedded },
    [exportTables, plugin, preloadHooks],
    {
      // Code from a cache cannot use `import()`, and system/process/installation.ts redirects only `require`.
      dynamicImportInCjs: false,
      intro: ({ modules }) => (Object.values(modules).some(({ code }) => code?.includes('Buffer')) ? LOCAL_BUFFER : ''),
      codeSplitting: { groups: [VERSION_CHECK, ...groups, LIBRARY_FILES] },
    },
  );
}

function commonjs(dir: string, entries: Entries, plugins: Plugin[] = [], output: OutputOptions = {}): BuildOptions {
  const options = { dir, format: 'cjs', exports: 'named', strict: true, comments: false, ...output } as const;
  return bundle(entries, [includePackagesAsFiles(), movable, compact, ...plugins], options);
}

function modules(dir: string, entries: Entries, plugins: Plugin[] = []): BuildOptions {
  // Application bundlers need the annotations for tree shaking. No bundled dependency calls `require`.
  const options = { dir, format: 'esm', comments: { legal: false, jsdoc: false }, polyfillRequire: false } as const;
  return bundle(entries, [includePackages, compact, ...plugins], options);
}

function bundle(entries: Entries, plugins: Plugin[], output: OutputOptions): BuildOptions {
  return {
    ...FOR_NODE,
    input: Object.fromEntries(Object.entries(entries).map(([name, path]) => [name, sourceOf(path)])),
    plugins,
    output: {
      entryFileNames: ({ name }) => fileNameOf(name),
      codeSplitting: { groups: [VERSION_CHECK, LIBRARY_FILES] },
      ...output,
    },
  };
}

/**
 * Only the client is also built as ES modules, for application bundlers. Those modules import the broker from the
 * CommonJS bundle.
 */
function commonjsBroker(): Plugin {
  const entries = {
    [sourceOf(SOURCES.embedded)]: 'embedded',
    [sourceOf(SOURCES.testCluster)]: 'testing',
    [sourceOf(SOURCES.explore)]: 'testing',
  };
  return {
    name: 'commonjs-broker',
    resolveId(id, importer) {
      const entry = importer && entries[resolve(dirname(importer), id)];
      if (!entry) return null;
      return { id: importPath(join(MODULES, 'index.js'), join(CODE, fileNameOf(entry))), external: 'absolute' };
    },
  };
}

/** Tracing libraries patch these files, so they import each other and the bundle. */
function tracedFile(name: string): BuildOptions {
  const path = TRACED_FILES[name]!;
  const paths = (id: string): string =>
    importPath(path, TRACED_FILES[basename(id, '.ts')] ?? fileNameOf(KAFKAJS_BUNDLE));
  return {
    ...FOR_NODE,
    input: sourceOf(join(dirname(SOURCES.kafkajsPackage), name)),
    external: (id) => id.startsWith('.'),
    output: { file: join(KAFKAJS, path), format: 'cjs', exports: 'default', minify: false, paths },
  };
}
