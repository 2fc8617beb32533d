/**
 * Reads the source's schema registry settings from `--from-registry` and environment variables, or from Confluent
 * client properties.
 */
import type { MirrorLogin } from '../../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { type ClientProperties, invalidSetting } from '../../connection/client-settings.ts';
import { registryCredentials } from '../../connection/open-registry.ts';

const URL_SETTING = 'schema.registry.url';
const USER_INFO = 'basic.auth.user.info';
const SOURCE = 'basic.auth.credentials.source';
const OTHER_AUTHENTICATION = /^(?:schema\.registry\.)?bearer\.auth\./;
const ONLY_PASSWORDS = 'a mirror authenticates to a registry only with a user name and a password';

export const REGISTRY_SETTINGS = [URL_SETTING, USER_INFO, `schema.registry.${USER_INFO}`];

/** The flag and environment variables take precedence over the file. */
export async function registryOf(
  flag: string | undefined,
  properties: ClientProperties,
  origin: string,
  sasl: MirrorLogin['sasl'],
): Promise<MirrorLogin['registry']> {
  const inFile = properties.get(URL_SETTING) || undefined;
  const url = flag ?? inFile;
  if (url === undefined) return undefined;
  if (flag === undefined && !url.split(',').every((each) => URL.canParse(each)))
    throw invalidSetting(origin, URL_SETTING, 'is not a URL; correct or remove it');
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
  const other = [...properties.keys()].find((name) => OTHER_AUTHENTICATION.test(name));
  if (other !== undefined) throw invalidSetting(origin, other, ONLY_PASSWORDS);
  const setting = (name: string) => properties.get(`schema.registry.${name}`) || properties.get(name);
  if (setting(SOURCE) === 'SASL_INHERIT' && sasl !== undefined && 'username' in sasl)
    return { username: sasl.username, password: sasl.password };
  const info = setting(USER_INFO);
  if (!info) return undefined;
  const colon = info.indexOf(':');
  if (colon < 1) throw invalidSetting(origin, USER_INFO, 'must have the form USER:PASSWORD');
  return { username: info.slice(0, colon), password: info.slice(colon + 1) };
}
