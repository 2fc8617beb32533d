/** Rolldown plugins that bundle dependencies and post-process the output. */
import { isAbsolute, join } from 'node:path';
import type { Plugin, PluginContext } from 'rolldown';
import { minifySync } from 'rolldown/utils';

/**
 * These dependencies are bundled, but still loaded lazily. Installing them would take ten times the space, and an
 * application's bundler would not find them. `jose` is ESM-only, so Jest could not `require` it.
 */
const INCLUDED_PACKAGES =
  /^(protobufjs|long|re2js|papaparse|diff|jose|node-forge|string-width|strip-ansi|ansi-regex|get-east-asian-width|@exodus\/bytes|@marcbachmann\/cel-js|@oxc-project\/runtime|cross-spawn|path-key|shebang-(command|regex))(\/|$)/;

/** Whether an import refers to a Node built-in or to a package that users install. */
export function isExternal(id: string): boolean {
  return !/^[.\0]/.test(id) && !isAbsolute(id) && !INCLUDED_PACKAGES.test(id);
}

/** undefined for a file of this project. */
export function packageOf(id: string): string | undefined {
  // Modules without a file are the helpers that the bundler adds.
  if (id.startsWith('\0')) return id.includes('@oxc-project') ? '@oxc-project/runtime' : 'rolldown';
  return /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(id.replaceAll('\\', '/'))?.[1];
}

export const includePackages: Plugin = replaceLoads((id) => `require('${id}')`);

/** For CommonJS, which can read the file of a package when it is first needed. */
export function includePackagesAsFiles(): Plugin {
  const packagesByEntry = new Map<string, string>();
  const filter = { id: /\blibrary-[\w-]+\.js$/ };
  return {
    ...replaceLoads((id, context) => {
      const fileName = `library-${id.replaceAll(/\W+/g, '-')}.js`;
      const entry = join(import.meta.dirname, fileName);
      if (!packagesByEntry.has(entry)) context.emitFile({ type: 'chunk', id: entry, fileName });
      packagesByEntry.set(entry, id);
      return `require('./${fileName}').library`;
    }),
    resolveId: { filter, handler: (id) => (packagesByEntry.has(id) ? id : { id, external: 'absolute' }) },
    load: { filter, handler: (id) => `export const library = require('${packagesByEntry.get(id)}');` },
  };
}

/** Replaces each call of `loadPackage` for an included package by the code that `replacement` returns. */
function replaceLoads(replacement: (id: string, context: PluginContext) => string): Plugin {
  return {
    name: 'replace-loads',
    transform: {
      filter: { code: 'loadPackage(' },
      handler(code) {
        return code.replaceAll(/\bloadPackage\('([^']+)'\)/g, (call, id) =>
          INCLUDED_PACKAGES.test(id) ? replacement(id, this) : call,
        );
      },
    },
  };
}

const OWN_URL = 'require("url").pathToFileURL(__filename).href';
const IS_COMMONJS = 'typeof __filename === "string"';

/**
 * Lets the CommonJS code run inside an application's bundle. An ESM bundle has no `require`. The worker scripts are
 * also missing there, which the code detects from an undefined `import.meta.url`.
 */
export const movable: Plugin = {
  name: 'movable',
  renderChunk: (code, { fileName }) =>
    code
      .replaceAll(OWN_URL, `(${IS_COMMONJS} && __filename.endsWith("${fileName}") ? ${OWN_URL} : void 0)`)
      .replaceAll(/\brequire(\("node:[\w/]+"\))/g, `(${IS_COMMONJS} ? require$1 : process.getBuiltinModule$1)`),
};

/** What rolldown writes for each export at the end of a shared CommonJS chunk. */
const EXPORT_GETTER =
  /^Object\.defineProperty\(exports, ["']([\w$]+)["'], \{\s+enumerable: true,\s+get: function\s?\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);$/gm;

/**
 * Defines the same getters from one table, which takes a third of the space. Entry points keep the long form, because
 * Node finds the names for `import` by that pattern.
 */
export const exportTables: Plugin = {
  name: 'export-tables',
  renderChunk(code, { isEntry, isDynamicEntry }) {
    const getters = [...code.matchAll(EXPORT_GETTER)].map(([, name, local]) => `${name}: () => ${local}`);
    if (isEntry || isDynamicEntry || getters.length < 2) return null;
    const define = '([name, get]) => Object.defineProperty(exports, name, { enumerable: true, get })';
    return `${code.replaceAll(EXPORT_GETTER, '').trimEnd()}\nObject.entries({\n${getters.join(',\n')}\n}).forEach(${define});\n`;
  },
};

/**
 * Minifies chunks that contain only third-party code. Sluice's own chunks only lose their indentation, which saves 10%
 * and preserves names and line numbers in stack traces. The sources are indented with spaces, so a leading tab is never
 * part of a string.
 */
export const compact: Plugin = {
  name: 'compact',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk') continue;
      if (file.name.startsWith('library-')) file.code = minifySync(file.fileName, file.code, { compress: false }).code;
      else if (!file.moduleIds.some((id) => id.includes('node_modules')))
        file.code = file.code.replaceAll(/^\t+/gm, '');
    }
  },
};
