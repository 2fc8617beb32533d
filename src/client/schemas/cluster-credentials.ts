/** Reuses a client's credentials for the cluster's built-in registry. They are never sent to any other registry. */
import { SluiceError } from '../../common/base/errors.ts';
import { isLoopback } from '../../common/base/ip-address.ts';
import { tokenSource } from '../base/credentials.ts';
import type { ClusterOptions, ClusterSettings } from '../base/options.ts';
import type { RegistryAuth, RegistryOptions } from './registry-options.ts';

/**
 * `url` must come from the cluster. Throws REGISTRY_ACCESS_DENIED if plain HTTP would expose a secret that the broker
 * connections protect with TLS or SCRAM, or keep on loopback.
 */
export function withClusterCredentials(
  url: string,
  { sasl, tls, protectsSecrets = false }: Pick<ClusterSettings, 'sasl' | 'tls' | 'protectsSecrets'>,
): RegistryOptions {
  const options = { url, ...(typeof tls === 'object' && { tls }) };
  if (sasl === undefined) return options;
  const { protocol, hostname } = new URL(url);
  const isProtected = protectsSecrets || tls !== undefined || /^SCRAM/i.test(sasl.mechanism);
  if (isProtected && protocol !== 'https:' && !isLoopback(hostname.replace(/^\[|\]$/g, ''))) {
    throw new SluiceError(
      'REGISTRY_ACCESS_DENIED',
      `credentials were not sent to the registry at ${url} because it does not use TLS`,
      {
        remedy: 'Configure a TLS certificate for the registry, or specify its URL and credentials explicitly.',
      },
    );
  }
  return { ...options, auth: authOf(sasl) };
}

function authOf(sasl: NonNullable<ClusterOptions['sasl']>): RegistryAuth {
  if ('username' in sasl) return { username: sasl.username, password: sasl.password };
  const source = tokenSource(sasl);
  return {
    token: async () => {
      const token = await source();
      return typeof token === 'string' ? token : token.value;
    },
  };
}
