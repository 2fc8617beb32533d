import { getCACertificates, rootCertificates } from 'node:tls';

/**
 * Node's bundled CAs and those of NODE_EXTRA_CA_CERTS, which the `ca` option would otherwise replace. The list `default`
 * does not work for this, because it omits the public CAs under `--use-openssl-ca`.
 */
export function publicAuthorities(): string[] {
  return [...rootCertificates, ...getCACertificates('extra')];
}
