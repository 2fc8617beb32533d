/**
 * Kafka's config providers (KIP-297, KIP-421), which replace `${provider:path:key}` with an environment variable, a
 * property from a file, or a file in a directory. Error messages quote references, never their resolved values.
 */
import { basename, isAbsolute, join } from 'node:path';
import { messageOf } from '../../common/base/errors.ts';
import { compileJavaPattern } from '../../common/base/text/java-pattern.ts';
import { readSmallFile, realPathInside } from '../system/files/referenced-files.ts';
import { decodeProperties, parseProperties } from './properties-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

const REFERENCE = /\$\{([^}:$]*):(?:([^}:]*):)?([^}]*)\}/g;
const PROVIDER_NAME = /^[\w.-]+$/;
const PACKAGE = 'org.apache.kafka.common.config.provider';

/** Whether the option is the class or a parameter of a provider. */
export function isProviderSetting(name: string): boolean {
  return /^config\.providers\..+\.(?:class|param\..+)$/.test(name);
}

export function hasReference(text: string): boolean {
  return text.includes('${') && text.matchAll(REFERENCE).some(([, provider]) => PROVIDER_NAME.test(provider!));
}

/** Clients must not be able to make a broker read files or variables. The text follows `name=value: ` in a message. */
export function liveReferenceProblem(name: string, value: string): string | undefined {
  if (name === 'config.providers' ? value.trim() === '' : !hasReference(value)) return undefined;
  return 'refused because config providers apply only at startup. Set the literal value, or change the configuration file.';
}

export type Resolved = { readonly ok: true; readonly text: string } | { readonly ok: false; readonly problem: string };

export class ConfigProviders {
  readonly #settings: ReadonlyMap<string, string>;
  readonly #environment: Environment;
  readonly #names: readonly string[];

  /** `settings` holds all options. Only those that start with `config.providers` are used. */
  constructor(settings: ReadonlyMap<string, string>, environment: Environment) {
    this.#settings = settings;
    this.#environment = environment;
    this.#names = (settings.get('config.providers') ?? '').split(',').map((name) => name.trim());
  }

  /**
   * Fails on an unresolvable reference, whereas Kafka leaves it in the value. Text that names no configured provider is
   * kept, except in a secret, where it would become an easily guessed password.
   */
  resolve(text: string, { isSecret }: { readonly isSecret: boolean }): Resolved {
    let problem: string | undefined;
    const resolved = text.replace(REFERENCE, (reference, provider: string, path: string | undefined, key: string) => {
      if (provider === '' || !this.#names.includes(provider)) {
        if (isSecret && PROVIDER_NAME.test(provider)) {
          problem ??= 'references a provider that is not listed in config.providers';
        }
        return reference;
      }
      try {
        return this.#lookUp(provider, path ?? '', key);
      } catch (error) {
        problem ??= `${reference} cannot be resolved: ${messageOf(error)}`;
        return reference;
      }
    });
    return problem === undefined ? { ok: true, text: resolved } : { ok: false, problem };
  }

  #lookUp(provider: string, path: string, key: string): string {
    const option = `config.providers.${provider}.class`;
    switch (this.#settings.get(option)?.trim()) {
      case `${PACKAGE}.EnvVarConfigProvider`:
        if (path !== '') throw new Error(`a variable has no path; write \${${provider}:NAME}`);
        return this.#variable(provider, key);
      case `${PACKAGE}.FileConfigProvider`:
        return propertyOf(this.#allowedPath(provider, path), key);
      case `${PACKAGE}.DirectoryConfigProvider`:
        if (key !== basename(key)) throw new Error('the file name must not contain a directory');
        return readSmallFile(join(this.#allowedPath(provider, path), key)).toString();
      default:
        throw new Error(
          `set ${option} to ${PACKAGE}.EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider; Sluice has no others`,
        );
    }
  }

  #variable(provider: string, name: string): string {
    const option = `config.providers.${provider}.param.allowlist.pattern`;
    const pattern = compileJavaPattern(this.#settings.get(option) ?? '.*');
    if (typeof pattern === 'string') throw new Error(`${option} cannot be used: ${pattern}`);
    if (!pattern.whole.test(name)) throw new Error(`${option} does not allow the variable`);
    const value = this.#environment[name];
    if (typeof value !== 'string') throw new Error('the variable is not set');
    return value;
  }

  /** Resolves symbolic links first, so that none can escape the allowed paths. */
  #allowedPath(provider: string, path: string): string {
    if (path === '') throw new Error(`the reference must have the form \${${provider}:PATH:NAME}`);
    const option = `config.providers.${provider}.param.allowed.paths`;
    const allowed = this.#settings.get(option)?.trim() ?? '';
    if (allowed === '') return path;
    const roots = allowed.split(',').map((root) => root.trim());
    if (!roots.every(isAbsolute)) throw new Error(`${option} needs absolute paths`);
    const real = realPathInside(roots, path);
    if (real === undefined) throw new Error(`${option} does not allow the path`);
    return real;
  }
}

function propertyOf(path: string, key: string): string {
  const property = parseProperties(decodeProperties(readSmallFile(path), path)).findLast(({ name }) => name === key);
  if (property === undefined) throw new Error('the file has no such property');
  if (property.malformed !== undefined) throw new Error(`line ${property.line} needs ${property.malformed}`);
  return property.value;
}
