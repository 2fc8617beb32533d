/** Gives system/process/lazy-imports.ts its hook before each lazy import, and the import graph of the bundle. */
import assert from 'node:assert/strict';
import type { Plugin } from 'rolldown';
import { formatImportGraph, IMPORT_GRAPH, PRELOAD_HOOK } from '../../src/server/system/process/lazy-imports.ts';

/** What rolldown writes for `import()`. The `require` call stays, so that an application's bundler still finds the file. */
const LAZY_IMPORT = /Promise\.resolve\(\)(?=\.then\(\(\) => require\("\.\/([^"]+)"\))/g;
const HOOK_CALL = `Promise.resolve(globalThis[Symbol.for("${PRELOAD_HOOK}")]?.("$1"))`;

export const preloadHooks: Plugin = {
  name: 'preload-hooks',
  generateBundle(_options, files) {
    const chunks = Object.values(files).filter((file) => file.type === 'chunk');
    assert.ok(
      chunks.some(({ code }) => code.match(LAZY_IMPORT) !== null),
      'rolldown has changed its output for import()',
    );
    for (const chunk of chunks) chunk.code = chunk.code.replaceAll(LAZY_IMPORT, HOOK_CALL);
    const names = new Set(chunks.map(({ fileName }) => fileName));
    const graph = new Map(chunks.map(({ fileName, imports }) => [fileName, imports.filter((name) => names.has(name))]));
    assertAcyclic(graph);
    this.emitFile({ type: 'asset', fileName: IMPORT_GRAPH, source: formatImportGraph(graph) });
  },
};

/** In a cycle, the order in which files run depends on which of them is loaded first. */
function assertAcyclic(graph: ReadonlyMap<string, readonly string[]>): void {
  const checked = new Set<string>();
  const check = (name: string, path: readonly string[]): void => {
    if (checked.has(name)) return;
    assert.ok(!path.includes(name), `import cycle in the bundle: ${[...path, name].join(' > ')}`);
    for (const imported of graph.get(name)!) check(imported, [...path, name]);
    checked.add(name);
  };
  for (const name of graph.keys()) check(name, []);
}
