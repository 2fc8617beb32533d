/** Runs the bundler, and records which installed packages end up in each bundle. NOTICE is generated from that. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { type InputOptions, type OutputOptions, type Plugin, rolldown } from 'rolldown';
import { minifySync } from 'rolldown/utils';

/** The folders of `dist` that the package ships and the bundler writes. */
export const BUNDLES = ['bundle/cli', 'bundle/console', 'commonjs', 'kafkajs'] as const;
type BundleName = (typeof BUNDLES)[number];

const RECORDS = join(import.meta.dirname, '..', 'bundled-packages');

/**
 * Bundles contain these packages. Installed, they would take ten times the space, and the bundler of a program would not see them.
 * They still run only when they are first needed.
 */
const INCLUDED_PACKAGES = /^(protobufjs|long|re2js|diff|node-forge|@marcbachmann\/cel-js)(\/|$)/;

/** Whether an import names a module of Node or a package that users install. */
export function isExternal(id: string): boolean {
  return !/^[.\0]/.test(id) && !isAbsolute(id) && !INCLUDED_PACKAGES.test(id);
}

/** Replaces each call of `loadPackage` for an included package by the code that `replacement` returns. */
export function replaceLoads(replacement: (id: string) => string): Plugin {
  return {
    name: 'replace-loads',
    transform: {
      filter: { code: 'loadPackage(' },
      handler: (code) =>
        code.replaceAll(/\bloadPackage\('([^']+)'\)/g, (call, id) =>
          INCLUDED_PACKAGES.test(id) ? replacement(id) : call,
        ),
    },
  };
}

export const includePackages: Plugin = replaceLoads((id) => `require('${id}')`);

/**
 * Saves a tenth of the size, and keeps the names and lines of stack traces. The sources are indented with spaces, so a tab at the
 * start of a line is the bundler's, and never part of a string. Other projects may differ.
 */
export const withoutIndentation: Plugin = {
  name: 'without-indentation',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk' || file.moduleIds.some((id) => id.includes('node_modules'))) continue;
      file.code = file.code.replaceAll(/^\t+/gm, '');
    }
  },
};

/** Files named `library-*` have only the code of other projects. */
export const minifyLibraries: Plugin = {
  name: 'minify-libraries',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk' || !file.name.startsWith('library-')) continue;
      file.code = minifySync(file.fileName, file.code, { compress: false }).code;
    }
  },
};

export class Bundle {
  readonly #name: BundleName | undefined;
  readonly #packages = new Set<string>();

  /** A bundle without a name has the same code as others, and is not recorded. */
  constructor(name?: BundleName) {
    this.#name = name;
  }

  async write(input: InputOptions, output: OutputOptions): Promise<void> {
    const build = await rolldown(input);
    const written = await build.write(output);
    await build.close();
    this.addInputs(written.output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : [])));
  }

  /** Also for files that enter the bundle without the bundler. */
  addInputs(ids: readonly string[]): void {
    if (this.#name === undefined) return;
    for (const name of ids.map(packageOf)) if (name !== undefined) this.#packages.add(name);
    mkdirSync(RECORDS, { recursive: true });
    writeFileSync(recordOf(this.#name), JSON.stringify([...this.#packages]));
  }
}

/** The names of the packages in a bundle of the last build. */
export function bundledPackages(name: BundleName): string[] {
  return JSON.parse(readFileSync(recordOf(name), 'utf8'));
}

function recordOf(name: BundleName): string {
  return join(RECORDS, `${name.replace('/', '-')}.json`);
}

/** undefined for a file of this project. */
export function packageOf(id: string): string | undefined {
  // Modules without a file are the helpers that the bundler adds.
  if (id.startsWith('\0')) return 'rolldown';
  return /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(id.replaceAll('\\', '/'))?.[1];
}
