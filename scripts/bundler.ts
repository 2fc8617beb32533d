/** Runs the bundler, and records which installed packages end up in each bundle. NOTICE is generated from that. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { type InputOptions, type OutputOptions, rolldown } from 'rolldown';

/** The folders of `dist` that the package ships and the bundler writes. */
export const BUNDLES = ['bundle/cli', 'bundle/console', 'commonjs', 'kafkajs'] as const;
type BundleName = (typeof BUNDLES)[number];

const RECORDS = join(import.meta.dirname, '..', 'bundled-packages');

/** Whether an import names a package or a module of Node, and not a file. */
export function isPackageImport(id: string): boolean {
  return !id.startsWith('.') && !isAbsolute(id);
}

export class Bundle {
  readonly #name: BundleName;
  readonly #packages = new Set<string>();

  constructor(name: BundleName) {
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
