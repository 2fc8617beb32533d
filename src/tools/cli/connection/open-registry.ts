/** Selects a command's schema registry. Only the cluster's built-in registry receives the cluster credentials unasked. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { builtInRegistry, noRegistry } from '../../../client/schemas/built-in-registry.ts';
import { RegistryClient } from '../../../client/schemas/registry-client.ts';
import {
  type RegistryAuth,
  type RegistryOptions,
  registryAddresses,
} from '../../../client/schemas/registry-options.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { readTextFile } from '../input/input-file.ts';
import { duration } from '../input/times.ts';
import { readClientProperties } from './client-file.ts';
import type { RegistryFlags } from './connection-options.ts';
import { openCluster } from './open-cluster.ts';
import { isRegistrySetting, registryAuthIn, registryTlsIn, registryUrlIn } from './registry-settings.ts';
import { clientFileOf, targetCluster } from './target-cluster.ts';

/** Shorter than the client's default, because a user is waiting. */
const DEFAULT_TIMEOUT_MS = 15_000;

/** Runs a `sluice schemas` command. Connects to the brokers only if it needs to discover their registry. */
export async function withRegistry<T>(
  options: RegistryFlags,
  run: (registry: RegistryClient, cluster?: Cluster) => Promise<T>,
): Promise<T> {
  const named = await namedRegistry(options);
  if (named !== undefined && !mayBeBuiltIn(named, options)) return run(clientOf(named.registry, options));
  await using cluster = await openCluster(options, 'sluice-schemas');
  return await run(await requireRegistry(cluster, options), cluster);
}

/** Throws NO_REGISTRY. */
export async function requireRegistry(cluster: Cluster, options: RegistryFlags): Promise<RegistryClient> {
  const registry = await findRegistry(cluster, options);
  if (registry === undefined) throw noRegistry('specify another one with --registry URL');
  return registry;
}

export async function findRegistry(cluster: Cluster, options: RegistryFlags): Promise<RegistryClient | undefined> {
  const signal = cluster.closing;
  const named = await namedRegistry(options);
  if (named !== undefined) {
    const own = mayBeBuiltIn(named, options)
      ? await builtInRegistryAt(named.registry.url, cluster, options)
      : undefined;
    return own ?? clientOf(named.registry, options, signal);
  }
  const own = await builtInRegistry(cluster, { signal, operationTimeoutMs: timeoutOf(options) });
  const url = process.env['SLUICE_REGISTRY'];
  return own ?? (url ? otherRegistry(url, 'SLUICE_REGISTRY', options, signal) : undefined);
}

interface NamedRegistry {
  readonly registry: Pick<RegistryOptions, 'auth' | 'tls'> & { readonly url: string };
  /** Whether only the client properties file names it. */
  readonly isFromFile: boolean;
}

/**
 * The registry of --registry, SLUICE_REGISTRY or the client properties file, in this order. As with the brokers, --profile
 * takes precedence over the variable. Credentials go only to the registry that their source names. With `onIgnored`, a URL or
 * credentials in the file that cannot be used are left out instead of causing an error.
 */
export async function namedRegistry(
  options: RegistryFlags,
  usesFileAuth = true,
  onIgnored?: (error: SluiceError) => void,
): Promise<NamedRegistry | undefined> {
  const fromFile = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      if (onIgnored === undefined || !(error instanceof SluiceError) || error.code !== 'INVALID_CONFIG') throw error;
      return void onIgnored(error);
    }
  };
  const variable = process.env['SLUICE_REGISTRY'] || undefined;
  const given = options.registry ?? (options.profile === undefined ? variable : undefined);
  const file = fromFile(() => readRegistryFile(options, given));
  const url = given ?? file?.url;
  if (url === undefined) return undefined;
  const isForOther = given === undefined && variable !== undefined && !overlaps(variable, url);
  const login = isForOther ? {} : await registryCredentials('SLUICE_REGISTRY');
  if (file === undefined) return { registry: { url, ...login }, isFromFile: false };
  const { path, properties } = file;
  const readAuth = () => registryAuthIn(properties, path, () => targetCluster(options).sasl);
  const auth = login.auth ?? (usesFileAuth ? fromFile(readAuth) : undefined);
  const tls = { ...registryTlsIn(properties, path), ...login.tls };
  return { registry: { url, auth, tls }, isFromFile: given === undefined };
}

/** Undefined unless the file names a registry, and that registry includes the `given` URLs. */
function readRegistryFile(options: RegistryFlags, given: string | undefined) {
  try {
    const path = clientFileOf(options);
    if (path === undefined) return undefined;
    const properties = readClientProperties(path, process.env, isRegistrySetting);
    const url = registryUrlIn(properties, path);
    if (url === undefined || !urlsOf(given ?? url).every((each) => urlsOf(url).includes(each))) return undefined;
    return { path, properties, url };
  } catch (error) {
    // A command that is given its registry does not depend on the file.
    if (given === undefined) throw error;
    return undefined;
  }
}

/** The built-in registry accepts the broker credentials, so a file that names it needs no others. */
function mayBeBuiltIn({ registry, isFromFile }: NamedRegistry, options: RegistryFlags): boolean {
  if (!isFromFile || registryAddresses(registry).some(({ auth }) => auth !== undefined)) return false;
  const { sasl, tls } = targetCluster(options);
  return (sasl ?? tls) !== undefined;
}

/** The cluster's built-in registry, if it is known to be at `url`. */
export async function builtInRegistryAt(url: string, cluster: Cluster, options: RegistryFlags) {
  const settings = { signal: cluster.closing, operationTimeoutMs: timeoutOf(options) };
  const own = await builtInRegistry(cluster, settings).catch(recoverWith(undefined));
  return own !== undefined && overlaps(own.urls.join(), url) ? own : undefined;
}

function urlsOf(url: string): string[] {
  return registryAddresses({ url }).map((address) => address.url);
}

function overlaps(one: string, other: string): boolean {
  return urlsOf(one).some((url) => urlsOf(other).includes(url));
}

function clientOf(registry: RegistryOptions, options: RegistryFlags, signal?: AbortSignal): RegistryClient {
  return new RegistryClient({ ...registry, operationTimeoutMs: timeoutOf(options) }, { signal, failsFast: true });
}

function timeoutOf({ timeout }: RegistryFlags): number {
  return timeout === undefined ? DEFAULT_TIMEOUT_MS : Math.max(1, duration('--timeout', timeout));
}

export async function otherRegistry(
  url: string,
  prefix: 'SLUICE_REGISTRY' | 'SLUICE_SOURCE_REGISTRY',
  options: RegistryFlags,
  signal?: AbortSignal,
): Promise<RegistryClient> {
  return clientOf({ url, ...(await registryCredentials(prefix)) }, options, signal);
}

/** Reads credentials and TLS files from the environment variables that begin with `prefix`. */
export async function registryCredentials(prefix: string): Promise<Pick<RegistryOptions, 'auth' | 'tls'>> {
  const tls: Record<string, string> = {};
  for (const name of ['ca', 'cert', 'key']) {
    const variable = `${prefix}_${name.toUpperCase()}`;
    const path = process.env[variable];
    if (path) tls[name] = await readTextFile(variable, path);
  }
  return { auth: authOf(prefix), tls };
}

function authOf(prefix: string): RegistryAuth | undefined {
  const [username, password, token] = ['USERNAME', 'PASSWORD', 'TOKEN'].map((name) => process.env[`${prefix}_${name}`]);
  if (!username && !password) return token ? { token } : undefined;
  if (username && password && !token) return { username, password };
  throw new SluiceError('INVALID_ARGUMENT', `set ${prefix}_USERNAME and ${prefix}_PASSWORD, or only ${prefix}_TOKEN`);
}
