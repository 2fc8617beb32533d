/**
 * Checks the structure of the source: imports between modules, import cycles, host access outside base/, spreads of
 * literals, and that each module has a README. Fails if it reads too few files to be the whole project.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { type ESTree, Visitor } from 'rolldown/utils';
import { projectRoot } from '../test/harness/system/paths.ts';
import { ENTRY_FILES } from './entry-files.ts';
import { findCycles, importGraph } from './import-cycles.ts';
import { runAsProgram } from './run-as-program.ts';
import { readSourceFiles, type SourceFile } from './source-files.ts';

/** The lowest layer comes first. Modules import only from lower layers, not from the same one. */
const LAYERS: readonly (readonly string[])[] = [
  ['base'],
  ['protocol', 'config', 'object-store'],
  ['records', 'security', 'schemas'],
  ['storage', 'network'],
  ['client', 'zookeeper'],
  ['metadata', 'http', 'backup', 'inspect', 'kafkajs'],
  ['controller', 'replication'],
  ['coordinator', 'balancer'],
  ['tier', 'queues', 'registry', 'mirror'],
  ['broker'],
  ['node'],
  ['console', 'repair'],
  ['cli'],
];
/** Imports that the layers would allow. */
const FORBIDDEN: Readonly<Record<string, readonly string[]>> = { client: ['storage'] };
/** Modules of Node that a module must not import. */
const FORBIDDEN_MODULES: Readonly<Record<string, RegExp>> = { protocol: /^(node:)?(net|tls|http2?|https|dgram)$/ };

/** The pages of the console run in a browser. Of the rest of the project they import only these files. */
const WEB_FOLDER = 'src/tools/console/web/';
const SHARED_WITH_WEB = /^src\/(console\/api\/(api-types|equivalent-commands)|base\/text\/parse-units)\.ts$/;
const WEB_PACKAGES = /^(preact(\/hooks)?|@preact\/signals|uplot)$/;

/** Access to time, randomness and files. Other modules get it from base/, so that tests can replace it. */
const HOST_GLOBALS: ReadonlySet<string> = new Set(['setTimeout', 'setInterval', 'performance']);
const HOST_MEMBERS: ReadonlySet<string> = new Set(['Date.now', 'Math.random', 'process.hrtime']);
const HOST_MODULES = /^(node:)?(fs|fs\/promises|timers|timers\/promises)$/;

/** Features use replication through neutral seams. Plain words such as `delayMs`, `shared` and `queue` name no feature. */
const FEATURE_NAMES =
  /tier|attach(ed|ment)|share.?(group|partition|state|session|fetch)|queues|job|delay(s|ed).?(deliver|record)|dead.?letter|schema|registry|balancer/i;
/** Names in Kafka's protocol and options. */
const KAFKA_NAMES = new Set([
  'OFFSET_MOVED_TO_TIERED_STORAGE',
  'latestTiered',
  'follower.fetch.last.tiered.offset.enable',
]);

const MAX_README_LINES = 20;
const MIN_FILES = 60;
/** What released versions left behind is never edited. */
const RELEASED_FOLDER = /^test\/released\/[0-9a-f]{7}\//;

/** Returns the violations in a file. A module is a folder in src/. */
export function checkFile({ path, program, imports, placeOf }: SourceFile): string[] {
  const violations: string[] = [];
  const report = (node: ESTree.Span, fault: string | undefined): void => {
    if (fault !== undefined) violations.push(`${placeOf(node)}: ${fault}`);
  };
  for (const source of imports) report(source, importFault(path, source.value));
  if (RELEASED_FOLDER.test(path)) return violations;
  const reportHostAccess = (node: ESTree.Span, name: string): void => {
    if (mustUseBase(path)) report(node, `${name} outside base/`);
  };
  const isReplication = moduleOf(path) === 'replication' && !isTest(path);
  const checkName = (node: ESTree.Span, name: string): void => {
    if (isReplication && FEATURE_NAMES.test(name) && !KAFKA_NAMES.has(name))
      report(node, `replication names a feature: ${name}`);
  };
  new Visitor({
    PrivateIdentifier: (node) => checkName(node, node.name),
    TemplateElement: (node) => checkName(node, node.value.raw),
    Literal(node) {
      if (typeof node.value === 'string' && !node.value.startsWith('../')) checkName(node, node.value);
    },
    Identifier(node) {
      checkName(node, node.name);
      if (HOST_GLOBALS.has(node.name)) reportHostAccess(node, node.name);
    },
    MemberExpression(node) {
      const name = `${nameOf(node.object)}.${nameOf(node.property)}`;
      if (HOST_MEMBERS.has(name)) reportHostAccess(node, name);
      if (name === 'Log.partsOf' && moduleOf(path) !== 'storage' && !isTest(path) && path.startsWith('src/')) {
        report(node, 'only storage uses the parts of a log');
      }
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

/** The last name of `a` or `a.b`. */
function nameOf(node: ESTree.Node): string | undefined {
  if (node.type === 'MemberExpression') return nameOf(node.property);
  return node.type === 'Identifier' ? node.name : undefined;
}

/** Returns why an import is not allowed, or undefined. */
function importFault(path: string, specifier: string): string | undefined {
  const module = moduleOf(path);
  if (path.startsWith(WEB_FOLDER) && !isTest(path)) return webImportFault(path, specifier);
  if (!specifier.startsWith('.')) {
    if (HOST_MODULES.test(specifier) && mustUseBase(path)) return `imports ${specifier} outside base/`;
    if (module !== undefined && FORBIDDEN_MODULES[module]?.test(specifier))
      return `${module} must not import ${specifier}`;
    return undefined;
  }
  if (!path.startsWith('src/')) return undefined;
  const target = posix.normalize(posix.join(posix.dirname(path), specifier));
  if (!target.startsWith('src/'))
    return isTest(path) ? undefined : `imports ${target}, which is not part of the package`;
  const targetModule = moduleOf(target);
  if (module === undefined || module === targetModule) return undefined;
  if (targetModule === undefined) return `imports ${target}, which is above all modules`;
  if (layerOf(targetModule) >= layerOf(module))
    return `${module} imports ${targetModule}, which is not in a lower layer`;
  if (FORBIDDEN[module]?.includes(targetModule)) return `${module} must not import ${targetModule}`;
  return undefined;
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
  return path.startsWith('src/') && !path.startsWith(WEB_FOLDER) && !isTest(path) && moduleOf(path) !== 'base';
}

function isTest(path: string): boolean {
  return /\.test(-support)?\./.test(path);
}

/** Returns `storage` for src/server/storage/log/log.ts, and undefined for src/index.ts and files outside src/. */
function moduleOf(path: string): string | undefined {
  return /^src\/([^/]+)\//.exec(path)?.[1];
}

function layerOf(module: string): number {
  return LAYERS.findIndex((layer) => layer.includes(module));
}

/** Finds modules without a layer, and READMEs that are missing or too long. */
export function checkModules(
  modules: readonly { readonly name: string; readonly readme: string | undefined }[],
): string[] {
  const violations: string[] = [];
  for (const { name, readme } of modules) {
    if (layerOf(name) === -1) violations.push(`src/${name}: add this module to LAYERS`);
    if (readme === undefined) violations.push(`src/${name}: no README.md`);
    else if (readme.trimEnd().split('\n').length > MAX_README_LINES) {
      violations.push(`src/${name}/README.md: more than ${MAX_README_LINES} lines`);
    }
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
      if (entry === undefined) violations.push(`${path}: ${target} is not in scripts/entry-files.ts`);
      else unused.delete(entry);
    }
  }
  return [...violations, ...Array.from(unused, (entry) => `scripts/entry-files.ts: no other module imports ${entry}`)];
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
