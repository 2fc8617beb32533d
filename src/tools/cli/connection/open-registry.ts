/** Selects a command's schema registry. Only the cluster's built-in registry receives the cluster credentials. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { builtInRegistry, noRegistry } from '../../../client/schemas/built-in-registry.ts';
import { RegistryClient } from '../../../client/schemas/registry-client.ts';
import type { RegistryAuth, RegistryOptions } from '../../../client/schemas/registry-options.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { readTextFile } from '../input/input-file.ts';
import { duration } from '../input/times.ts';
import type { RegistryFlags } from './connection-options.ts';
import { openCluster } from './open-cluster.ts';

/** Shorter than the client's default, because a user is waiting. */
const DEFAULT_TIMEOUT_MS = 15_000;

/** Runs a `sluice schemas` command. Connects to the brokers only if it needs to discover their registry. */
export async function withRegistry<T>(
  options: RegistryFlags,
  run: (registry: RegistryClient, cluster?: Cluster) => Promise<T>,
): Promise<T> {
  const url = namedUrl(options);
  if (url !== undefined) return run(await otherRegistry(url, 'SLUICE_REGISTRY', options));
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
  const named = namedUrl(options);
  const own =
    named === undefined
      ? await builtInRegistry(cluster, { signal, operationTimeoutMs: timeoutOf(options) })
      : undefined;
  const url = named ?? process.env['SLUICE_REGISTRY'];
  return own ?? (url ? otherRegistry(url, 'SLUICE_REGISTRY', options, signal) : undefined);
}

/** As with the brokers, --profile takes precedence over the environment variable. */
export function namedUrl({ registry, profile }: RegistryFlags): string | undefined {
  return registry ?? ((profile === undefined && process.env['SLUICE_REGISTRY']) || undefined);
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
  const login = await registryCredentials(prefix);
  return new RegistryClient({ url, ...login, operationTimeoutMs: timeoutOf(options) }, { signal, failsFast: true });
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
