/** Hides the values of passwords and keys in messages and output. */

import { HIDDEN, hasUrlCredentials } from '../../common/base/text/url-credentials.ts';
import { findBrokerOption } from './broker-options.ts';
import { isProviderSetting } from './config-providers.ts';
import { isSensitive } from './option.ts';
import type { Property } from './properties-file.ts';

/** Names that do not belong to an option may be misspelt names of passwords. */
const SECRET = /pass|pwd|secret|credential|jaas|token|key|cert|^user_/i;
const SECRET_INSIDE = /(?:password|secret|user_\S+)\s*=|PRIVATE KEY/i;
const OPTION_NAME = /^[a-z0-9]+(?:\.[a-z0-9_-]+)+$/;

/** The value as messages and output show it. */
export function shownValue(name: string, value: string): string {
  const option = findBrokerOption(name);
  const isSecret = option === undefined ? SECRET.test(name) : isSensitive(option);
  // A surplus backslash appends the next line to a value.
  return isSecret || SECRET_INSIDE.test(value) || hasUrlCredentials(value) ? HIDDEN : value;
}

/**
 * Without a backslash, the next lines of a key or a JAAS text become properties, whose names are secret too. `restOf`
 * names the option that such a line belongs to.
 */
export function markRestsOfSecrets(properties: readonly Property[]): (Property & { readonly restOf?: string })[] {
  let secret: string | undefined;
  return properties.map((property) => {
    const { name } = property;
    const isKnown = findBrokerOption(name) !== undefined || isProviderSetting(name);
    if (secret !== undefined && !isKnown && !OPTION_NAME.test(name)) return { ...property, restOf: secret };
    // Options in a JAAS text can have dots too, so only a known option ends a secret.
    if (isKnown || secret === undefined) secret = shownValue(name, '') === HIDDEN ? name : undefined;
    return property;
  });
}
