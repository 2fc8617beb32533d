/**
 * Checks the structure of the source: imports between parts and modules, import cycles, host access, spreads of
 * literals, and that each module has a README. Fails if it reads too few files to be the whole project.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { type ESTree, Visitor } from 'rolldown/utils';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { runAsProgram } from '../run-as-program.ts';
import { readSourceFiles, type SourceFile } from '../source-files.ts';
import { ENTRY_FILES } from './entry-files.ts';
import { findCycles, importGraph } from './import-cycles.ts';

/**
 * The five top-level parts and their module layers, lowest first. A module may import only from lower layers and parts.
 * Each listed subdirectory is a module, and a part's remaining files form one more.
 */
const PARTS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  common: [['base'], ['protocol', 'config-names'], ['records', 'security', 'schemas'], ['network']],
  client: [
    ['base'],
    ['cluster'],
    ['producer', 'consumer'],
    ['admin', 'schemas', 'telemetry'],
    ['share', 'typed'],
    ['queue'],
    ['public'],
    ['client', 'kafkajs'],
  ],
  server: [
    ['system'],
    ['config', 'object-store'],
    ['state'],
    ['storage', 'connections', 'zookeeper'],
    ['metadata', 'http', 'backup', 'inspect'],
    ['controller', 'replication'],
    ['coordinator', 'balancer'],
    ['tier', 'queues', 'registry', 'mirror'],
    ['broker'],
    ['node'],
  ],
  testing: [['testing']],
  tools: [['inspect'], ['console', 'repair'], ['cli']],
};
const LAYERS = Object.entries(PARTS).flatMap(([part, layers]) =>
  layers.map((layer) => layer.map((name) => (name === part ? part : `${part}/${name}`))),
);
/** The directories of storage, lowest first. Its entry files are above them all. */
const STORAGE_LAYERS = [
  ['base'],
  ['files'],
  ['segment', 'journal'],
  ['producers'],
  ['record-work'],
  ['log'],
  ['recovery', 'cleaner', 'remote', 'verify'],
  ['directories'],
  [''],
];
const STORAGE_DIRECTORY = /^src\/server\/storage\/([^/]+(?=\/)|)/;
/** Tests in any part may need temporary files and a server to connect to. */
const FOR_ALL_TESTS: readonly string[] = ['server/system', 'server/connections'];
/**
 * The two share group engines. Other directories must not import them, so only the module's top-level files depend on
 * both.
 */
const QUEUE_ENGINE = /^src\/server\/queues\/(share|delivery)\//;
/** The Node built-ins that each module must not import. */
const FORBIDDEN_MODULES: Readonly<Record<string, RegExp>> = {
  'common/protocol': /^(node:)?(net|tls|http2?|https|dgram)$/,
};

/** The console's pages run in a browser, so they may import only these files from the rest of the project. */
const WEB_FOLDER = 'src/tools/console/web/';
const SHARED_WITH_WEB =
  /^src\/(tools\/console\/api\/(api-types|equivalent-commands|manual-pages|session-headers|picture\/picture-types|records\/(export-types|import-encodings|live-limit))|tools\/inspect\/(checks\/(command-text|incidents|stuck-advice)|plans\/plan|record-text\/(json-escapes|workbooks)|search\/(field-names|filter-failures|search-line)|views\/reassignment-throughput)|common\/security\/user-permissions|common\/schemas\/exact-json|common\/base\/endpoint|common\/base\/text\/(config-value|parse-units|quantities|suggest))\.ts$/;
const WEB_PACKAGES = /^(preact(\/hooks)?|@preact\/signals|uplot)$/;

/**
 * Only these modules may access clocks, randomness and files directly. Other modules have them injected, so that tests
 * can replace them.
 */
const HOST_OWNERS: readonly (string | undefined)[] = ['common/base', 'server/system'];
const HOST_GLOBALS: ReadonlySet<string> = new Set(['setTimeout', 'setInterval', 'performance']);
const HOST_MEMBERS: ReadonlySet<string> = new Set(['Date.now', 'Math.random', 'process.hrtime']);
const HOST_MODULES = /^(node:)?(fs|fs\/promises|timers|timers\/promises)$/;

/** Zod documents `_zod` for libraries. */
const PRIVATE_MEMBER = /\._(?!zod$)[a-z]/;

/** About nine tenths of the project, so that a missing `src` or `test` is noticed. */
const MIN_FILES = 4000;

/** Returns the violations in a file. */
export function checkFile({ path, program, imports, placeOf }: SourceFile): string[] {
  const violations: string[] = [];
  const report = (node: ESTree.Span, fault: string | undefined): void => {
    if (fault !== undefined) violations.push(`${placeOf(node)}: ${fault}`);
  };
  for (const source of imports) report(source, importFault(path, source.value));
  const reportHostAccess = (node: ESTree.Span, name: string): void => {
    if (mustUseBase(path)) report(node, `${name} outside base and system`);
  };
  new Visitor({
    Identifier(node) {
      if (HOST_GLOBALS.has(node.name)) reportHostAccess(node, node.name);
    },
    MemberExpression(node) {
      const name = `${nameOf(node.object)}.${nameOf(node.property)}`;
      if (HOST_MEMBERS.has(name)) reportHostAccess(node, name);
      if (PRIVATE_MEMBER.test(name) && path.startsWith('src/') && !isTest(path) && !path.includes('/node-internals/'))
        report(node, 'a private member outside node-internals');
      if (name === 'Log.partsOf' && !isTest(path) && path.startsWith('src/'))
        report(node, 'only tests use the parts of a log');
    },
    NewExpression(node) {
      if (nameOf(node.callee) === 'Date' && node.arguments.length === 0) reportHostAccess(node, 'new Date()');
    },
    SpreadElement(node) {
      const { type } = node.argument;
      if (type === 'ObjectExpression' || type === 'ArrayExpression') report(node, 'spread of a literal');
    },
  }).visit(program);
  return violations;
}

/** Returns the last identifier of `a` or `a.b`. */
function nameOf(node: ESTree.Node): string | undefined {
  if (node.type === 'MemberExpression') return nameOf(node.property);
  return node.type === 'Identifier' ? node.name : undefined;
}

/** Returns why an import is not allowed, or undefined. */
function importFault(path: string, specifier: string): string | undefined {
  const module = moduleOf(path);
  if (path.startsWith(WEB_FOLDER) && !isTest(path)) return webImportFault(path, specifier);
  if (!specifier.startsWith('.')) {
    if (HOST_MODULES.test(specifier) && mustUseBase(path)) return `imports ${specifier} outside base and system`;
    if (module !== undefined && FORBIDDEN_MODULES[module]?.test(specifier))
      return `${module} must not import ${specifier}`;
    return undefined;
  }
  if (!path.startsWith('src/')) return undefined;
  const target = posix.normalize(posix.join(posix.dirname(path), specifier));
  if (!target.startsWith('src/'))
    return isTest(path) ? undefined : `imports ${target}, which is not part of the package`;
  const targetModule = moduleOf(target);
  const engine = QUEUE_ENGINE.exec(target)?.[0];
  if (engine !== undefined && /^src\/server\/queues\/.+\//.test(path) && !path.startsWith(engine))
    return `imports ${target}: what both engines use belongs in queues/group-partition`;
  if (module === undefined || module === targetModule) return storageImportFault(path, target);
  if (targetModule === undefined) return `imports ${target}, which is above all modules`;
  if (layerOf(targetModule) < layerOf(module) || (isTest(path) && FOR_ALL_TESTS.includes(targetModule)))
    return undefined;
  return `${module} imports ${targetModule}, which is not in a lower layer`;
}

function storageImportFault(path: string, target: string): string | undefined {
  const [from, to] = [path, target].map((each) => STORAGE_DIRECTORY.exec(each)?.[1]);
  if (from === undefined || to === undefined || from === to || isTest(path)) return undefined;
  const indexOf = (directory: string): number => STORAGE_LAYERS.findIndex((layer) => layer.includes(directory));
  const isLower = indexOf(to) !== -1 && indexOf(to) < indexOf(from);
  return isLower ? undefined : `imports ${target}, which is not in a lower layer of storage`;
}

function webImportFault(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith('.')) {
    return WEB_PACKAGES.test(specifier) ? undefined : `imports ${specifier}, which the pages of the console do not use`;
  }
  const target = posix.normalize(posix.join(posix.dirname(path), specifier));
  return target.startsWith(WEB_FOLDER) || SHARED_WITH_WEB.test(target)
    ? undefined
    : `imports ${target}, which is not for browsers`;
}

function mustUseBase(path: string): boolean {
  return (
    path.startsWith('src/') && !path.startsWith(WEB_FOLDER) && !isTest(path) && !HOST_OWNERS.includes(moduleOf(path))
  );
}

function isTest(path: string): boolean {
  return /\.test(-support)?\./.test(path);
}

/** Returns `server/storage` for src/server/storage/log/log.ts, and undefined for src/index.ts and files outside src/. */
export function moduleOf(path: string): string | undefined {
  const [, part, folder] = /^src\/([^/]+)\/(?:([^/]+)\/)?/.exec(path) ?? [];
  if (part === undefined || folder === undefined) return part;
  return layerOf(`${part}/${folder}`) === -1 && layerOf(part) !== -1 ? part : `${part}/${folder}`;
}

function layerOf(module: string): number {
  return LAYERS.findIndex((layer) => layer.includes(module));
}

/** Finds modules without a layer or a README. */
export function checkModules(
  modules: readonly { readonly name: string; readonly readme: string | undefined }[],
): string[] {
  const violations: string[] = [];
  for (const { name, readme } of modules) {
    if (layerOf(name) === -1) violations.push(`src/${name}: add this module to PARTS`);
    if (readme === undefined) violations.push(`src/${name}: no README.md`);
  }
  return violations;
}

/** Finds imports of another module's private files, and entries that no other module imports. */
export function checkEntryFiles(files: readonly SourceFile[], entryFiles: typeof ENTRY_FILES): string[] {
  const entries = new Set(
    Object.entries(entryFiles).flatMap(([module, names]) =>
      names.split(/\s+/).map((name) => `src/${module}/${name}.ts`),
    ),
  );
  const unused = new Set(entries);
  const violations: string[] = [];
  for (const [path, targets] of importGraph(files)) {
    if (moduleOf(path) === undefined || isTest(path)) continue;
    for (const target of targets.filter((each) => moduleOf(each) !== moduleOf(path))) {
      const entry = [target, `${posix.dirname(target)}/*.ts`].find((each) => entries.has(each));
      if (entry === undefined) violations.push(`${path}: ${target} is not in scripts/checks/entry-files.ts`);
      else unused.delete(entry);
    }
  }
  return [
    ...violations,
    ...Array.from(unused, (entry) => `scripts/checks/entry-files.ts: no other module imports ${entry}`),
  ];
}

export function checkCycles(files: readonly SourceFile[]): string[] {
  return findCycles(importGraph(files)).map((cycle) => `files import each other: ${cycle.join(', ')}`);
}

function readModules(root: string, files: readonly SourceFile[]): { name: string; readme: string | undefined }[] {
  const names = new Set(files.map(({ path }) => moduleOf(path)).filter((module) => module !== undefined));
  return [...names].sort().map((name) => {
    const path = join(root, 'src', name, 'README.md');
    return { name, readme: existsSync(path) ? readFileSync(path, 'utf8') : undefined };
  });
}

function main(): void {
  const files = readSourceFiles();
  const modules = readModules(projectRoot, files);
  const violations = [
    ...files.flatMap(checkFile),
    ...checkModules(modules),
    ...checkCycles(files),
    ...checkEntryFiles(files, ENTRY_FILES),
  ];
  if (files.length < MIN_FILES) {
    violations.push(`only ${files.length} files were read in ${projectRoot}, so some are missing`);
  }
  for (const violation of violations) console.error(`check-layers: ${violation}`);
  console.log(`check-layers: ${files.length} files, ${modules.length} modules, ${violations.length} violations`);
  if (violations.length > 0) process.exitCode = 1;
}

await runAsProgram(import.meta, main);
