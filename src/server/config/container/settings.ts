/** The working state of a container's translation: the options so far, and the variables still to be translated. */
import { join } from 'node:path';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { splitList } from '../../../common/base/text/split-list.ts';
import { readSmallFile } from '../../system/files/referenced-files.ts';
import { type GivenValue, IMAGE_DEFAULT } from '../broker-config.ts';
import { canonicalOptionName } from '../broker-options.ts';
import type { Environment } from '../config-providers.ts';
import { decodeProperties, parseProperties } from '../properties-file.ts';

export interface ContainerFiles {
  /** The directory that stands for `/` in the fixed paths of the images. */
  readonly root: string;
  readonly fileSystem: Pick<FileSystem, 'exists' | 'list'>;
  readonly isVolumeRoot: (path: string) => boolean;
}

export interface NamedListener {
  /** In upper case. */
  readonly name: string;
  readonly protocol: string;
}

export class ContainerSettings {
  /** The values set by variables. They override the file. */
  readonly values = new Map<string, GivenValue>();
  /** One line per error that fails startup. */
  readonly problems: string[] = [];
  /** The variables that have no effect, with the reason. */
  readonly ignored = new Map<string, string>();
  /** The variables that no rule has consumed yet. */
  readonly variables = new Map<string, string>();
  readonly files: ContainerFiles;
  readonly #file: ReadonlyMap<string, string>;
  readonly #flags: ReadonlyMap<string, string>;

  constructor(
    given: { readonly text: string; readonly environment: Environment; readonly overrides: Environment },
    files: ContainerFiles,
  ) {
    this.files = files;
    this.#file = new Map(parseProperties(given.text).map(({ name, value }) => [canonicalOptionName(name), value]));
    this.#flags = new Map(Object.entries(given.overrides).map(([name, value]) => [name, value ?? '']));
    for (const [name, value] of Object.entries(given.environment)) {
      if (value !== undefined) this.variables.set(name, value);
    }
  }

  /** The value of an option from any source. Undefined if it is unset or empty. */
  get(name: string): string | undefined {
    return (this.#flags.get(name) ?? this.values.get(name)?.text ?? this.#file.get(name))?.trim() || undefined;
  }

  set(name: string, text: string | undefined, origin: string): void {
    if (text !== undefined) this.values.set(name, { text, source: 'environment', origin });
  }

  setDefault(name: string, text: string | undefined, origin = IMAGE_DEFAULT): void {
    if (this.get(name) === undefined) this.set(name, text, origin);
  }

  /** Marks a variable as handled. As in a shell script, an empty one is unset. */
  take(variable: string): string | undefined {
    const value = this.variables.get(variable);
    this.variables.delete(variable);
    return value || undefined;
  }

  path(path: string): string {
    return join(this.files.root, path);
  }

  /** The first of these image paths that exists. */
  find(paths: readonly string[]): string | undefined {
    return paths.map((path) => this.path(path)).find((path) => this.files.fileSystem.exists(path));
  }

  /** Reads a file, stripping a byte-order mark and trailing newlines. Records a problem if it cannot be read. */
  read(path: string, origin: string): string | undefined {
    try {
      return decodeProperties(readSmallFile(path), path).replace(/[\r\n]+$/, '');
    } catch (error) {
      this.problems.push(`${origin}: ${messageOf(error)}`);
      return undefined;
    }
  }

  /** This node's listeners, plus the controller listeners that it connects to. */
  listeners(): NamedListener[] {
    const protocols = new Map(
      splitList(this.get('listener.security.protocol.map')?.toUpperCase() ?? '').map((entry) => {
        const [name = '', protocol = ''] = entry.split(':');
        return [name.trim(), protocol.trim()];
      }),
    );
    const own = splitList(this.get('listeners')?.toUpperCase() ?? '').map((entry) => entry.split('://')[0]!);
    const names = new Set([...own, ...this.controllerListeners()]);
    return [...names].map((name) => ({ name, protocol: protocols.get(name) ?? name }));
  }

  controllerListeners(): readonly string[] {
    return splitList(this.get('controller.listener.names')?.toUpperCase() ?? '');
  }

  hasTls(): boolean {
    return this.listeners().some(({ protocol }) => protocol.endsWith('SSL'));
  }
}
