/** Maps a client certificate to a principal, using `ssl.principal.mapping.rules`. */
import { SluiceError } from '../../../common/base/errors.ts';
import { userPrincipal } from '../../../common/security/principal.ts';
import { mapPrincipal, parseMappingRules } from '../../../common/security/tls/principal-mapping.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Connection } from '../../connections/connection.ts';
import { setPrincipal } from '../requests/connection-principal.ts';

/** Throws SluiceError INVALID_CONFIG. Clients whose name matches no rule are disconnected. */
export function identifyByCertificate(
  config: BrokerConfig,
  listener: string,
  onRejection: (host: string, reason: string, subject: string) => void,
): (connection: Connection, subject: string | undefined) => void {
  const text = config.getForListener(listener, 'ssl.principal.mapping.rules');
  const rules = parseMappingRules(text);
  if (typeof rules === 'string') {
    throw new SluiceError('INVALID_CONFIG', `ssl.principal.mapping.rules: ${rules}`, {
      remedy:
        'Use DEFAULT or RULE:pattern/replacement/ with L or U at the end, separated by commas. docs/guides/security.md says what a pattern may contain.',
    });
  }
  return (connection, subject) => {
    if (subject === undefined) return;
    const name = mapPrincipal(rules, subject);
    if (name !== undefined) return setPrincipal(connection, userPrincipal(name));
    onRejection(connection.remoteAddress, 'no rule in ssl.principal.mapping.rules matches the certificate', subject);
    connection.close();
  };
}
