import { getCACertificates, rootCertificates } from 'node:tls';

/**
 * The CAs that Node trusts by default, which the `ca` option would otherwise replace. They include those of NODE_EXTRA_CA_CERTS and
 * NODE_USE_SYSTEM_CA. Under `--use-openssl-ca`, that list omits the public CAs, so the bundled ones are added.
 */
export function publicAuthorities(): string[] {
  return [...new Set([...rootCertificates, ...getCACertificates('default')])];
}
