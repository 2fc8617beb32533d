/**
 * The names of the three packages, and all sources that the build starts from. After a change to names or entry points, run
 * `npm run generate`, which puts them into package.json.
 */

const NAMES = { full: 'sluice', client: 'sluice-client', kafkajs: 'sluice-kafkajs' } as const;

/** Paths in `src`, without the extension, by the name of the entry: `kafkajs` is `sluice/kafkajs`. */
export type Entries = Readonly<Record<string, string>>;

export const CLIENT_ENTRIES: Entries = {
  index: 'client/index',
  kafkajs: 'client/kafkajs/index',
  producer: 'client/producer-entry',
};

export const FULL_ENTRIES: Entries = {
  ...CLIENT_ENTRIES,
  index: 'index',
  testing: 'testing/index',
  'testing/vitest': 'testing/vitest',
};

/**
 * Worker threads and child processes, which `fileBeside` finds by name. Workers in the same group load the same broker
 * code.
 */
export const WORKERS: Readonly<Record<string, readonly string[]>> = {
  files: ['server/system/file-threads/file-worker'],
  // Writes are blocked while this worker starts, so unlike the file worker it must not load the native library at
  // startup.
  writes: ['server/system/file-threads/write-worker'],
  jobs: [
    'server/storage/cleaner/cleaning-worker',
    'server/storage/record-work/record-worker',
    'server/storage/remote/transfer-worker',
    'server/registry/checker/schema-worker',
    'tools/console/api/schemas/console-worker',
  ],
  backups: ['server/node/backups/backup-worker'],
};

export const SOURCES = {
  launcher: 'tools/cli/launcher',
  program: 'tools/cli/main',
  start: 'tools/cli/commands/start/start-brokers',
  embedded: 'testing/embedded',
  testCluster: 'testing/test-cluster',
  explore: 'testing/explore/explore',
  kafkajsPackage: 'client/kafkajs/package/entry',
  pages: 'tools/console/web',
} as const;

/** The bundle of `kafkajsPackage`, without the extension. */
export const KAFKAJS_BUNDLE = 'bundle';

/** The sources beside `kafkajsPackage`, with the paths at which tracing libraries look for them in kafkajs. */
export const TRACED_FILES: Readonly<Record<string, string>> = {
  'traced-kafka': 'src/index.js',
  'traced-producer': 'src/producer/index.js',
  'traced-sends': 'src/producer/messageProducer.js',
  'traced-consumer': 'src/consumer/index.js',
};

/** Dependencies of `sluice` that make the client faster. None has an install script. */
export const NATIVE_PACKAGES: readonly string[] = ['@node-rs/crc32', 'lz4-napi', 'snappy'];

export type PackageNames = Readonly<Record<keyof typeof NAMES, string>>;

/** `scope` is that of a user or an organization in the registry, with or without the `@`. */
export function packageNames(scope?: string): PackageNames {
  if (scope === undefined) return NAMES;
  if (!/^@?[a-z0-9][a-z0-9._-]*$/.test(scope)) {
    throw new Error(`"${scope}" is no scope: use lower-case letters, digits, dots, dashes and underscores`);
  }
  const scoped = (name: string): string => `@${scope.replace('@', '')}/${name}`;
  return { full: scoped(NAMES.full), client: scoped(NAMES.client), kafkajs: scoped(NAMES.kafkajs) };
}

/** The ES module of an entry of `sluice`, below `dist` and without the extension. */
export function modulePathOf(entry: string): string {
  return `src/${FULL_ENTRIES[entry]}`;
}

/** The fields of package.json that name the entries. `conditionsOf` gives the conditions before `require`. */
export function entryFields(entries: Entries, commonjs: string, conditionsOf: (entry: string) => object) {
  const names = Object.keys(entries);
  const exports = names.map((name) => [
    name === 'index' ? '.' : `./${name}`,
    { ...conditionsOf(name), require: filesOf(`${commonjs}/${name}`) },
  ]);
  const types = names.filter((name) => name !== 'index').map((name) => [name, [`${commonjs}/${name}.d.ts`]]);
  return {
    main: `./${commonjs}/index.js`,
    types: `./${commonjs}/index.d.ts`,
    typesVersions: { '*': Object.fromEntries(types) },
    exports: { ...Object.fromEntries(exports), './package.json': './package.json' },
  };
}

export function filesOf(path: string): { readonly types: string; readonly default: string } {
  return { types: `./${path}.d.ts`, default: `./${path}.js` };
}

/**
 * Uses the version of the KafkaJS release with the same API, to satisfy other packages' version ranges. A registry
 * accepts each version only once, so the patch number is derived from the `published` Sluice version: 0.1.2 becomes
 * 2.2.1006.
 *
 * The unscoped tarball stays at 2.2.4. A higher version would not make npm reinstall it, and without an override, npm
 * would install KafkaJS itself for a dependency that pins 2.2.4.
 */
export function standInVersion(published = '0.0.0'): string {
  return `2.2.${4 + published.split('.').reduce((sum, part) => sum * 1000 + Number.parseInt(part, 10), 0)}`;
}
