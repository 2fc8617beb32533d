/**
 * Reads the source's schema registry settings from `--from-registry` and environment variables, or from Confluent
 * client properties.
 */
import type { MirrorLogin } from '../../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { type ClientProperties, invalidSetting } from '../../connection/client-settings.ts';
import { registryCredentials } from '../../connection/open-registry.ts';
import {
  BEARER_SETTING,
  REGISTRY_URL,
  registryUrlIn,
  registryUserIn,
  USER_INFO,
} from '../../connection/registry-settings.ts';

const ONLY_PASSWORDS = 'a mirror authenticates to a registry only with a user name and a password';

export const REGISTRY_SETTINGS = [REGISTRY_URL, USER_INFO, `schema.registry.${USER_INFO}`];

/** The flag and environment variables take precedence over the file. */
export async function registryOf(
  flag: string | undefined,
  properties: ClientProperties,
  origin: string,
  sasl: MirrorLogin['sasl'],
): Promise<MirrorLogin['registry']> {
  const inFile = properties.get(REGISTRY_URL) || undefined;
  const url = flag ?? registryUrlIn(properties, origin);
  if (url === undefined) return undefined;
  const { auth, tls } = await registryCredentials('SLUICE_SOURCE_REGISTRY');
  if (Object.keys(tls ?? {}).length > 0 || (auth !== undefined && !('username' in auth))) {
    throw new SluiceError('INVALID_ARGUMENT', ONLY_PASSWORDS, {
      remedy: 'Set only SLUICE_SOURCE_REGISTRY_USERNAME and SLUICE_SOURCE_REGISTRY_PASSWORD.',
    });
  }
  // Never send one registry's password to a different registry.
  return { url, ...(auth ?? (url === (inFile ?? url) ? userIn(properties, origin, sasl) : undefined)) };
}

function userIn(properties: ClientProperties, origin: string, sasl: MirrorLogin['sasl']) {
  const other = properties.keys().find((name) => BEARER_SETTING.test(name));
  if (other !== undefined) throw invalidSetting(origin, other, ONLY_PASSWORDS);
  return registryUserIn(properties, origin, () => sasl);
}
