/** Explains to the operator of a broker why a TLS handshake with a client failed. */
import type { TLSSocket } from 'node:tls';
import { systemErrorCode } from '../base/errors.ts';

/** The client's verdict on the certificate of this server, for example `ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED`. */
const CERTIFICATE_ALERT = /ALERT_((?:BAD|UNSUPPORTED)_CERTIFICATE|CERTIFICATE_(?:REVOKED|EXPIRED|UNKNOWN)|UNKNOWN_CA)$/;

export const HANDSHAKE_TIMEOUT = 'the client did not complete the handshake in time';

const REASONS: Readonly<Record<string, string>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: 'the client does not use TLS',
  ERR_SSL_HTTP_REQUEST: 'the client sent HTTP instead of TLS',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'the client has no certificate, but ssl.client.auth is required',
  ERR_SSL_NO_SHARED_CIPHER: 'the client supports none of the cipher suites (ssl.cipher.suites)',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'the client supports none of the protocols (ssl.enabled.protocols)',
  ERR_TLS_HANDSHAKE_TIMEOUT: HANDSHAKE_TIMEOUT,
};

/** Undefined if the client has only disconnected, as health checks do. */
export function handshakeFailure(error: Error, socket: TLSSocket): string | undefined {
  // With `rejectUnauthorized`, Node disconnects a client whose certificate it does not accept.
  if (hasInvalidCertificate(socket)) return clientCertificateFailure(socket);
  const code = systemErrorCode(error) ?? '';
  if (code === 'ECONNRESET' || code === 'EPIPE') return undefined;
  const alert = CERTIFICATE_ALERT.exec(code)?.[1];
  if (alert === undefined) return REASONS[code] ?? error.message;
  const verdict = alert.toLowerCase().replaceAll('_', ' ');
  return `the client rejected this listener's certificate: ${verdict}${localCertificate(socket)}`;
}

/** Few clients say why they reject a certificate, so log its validity period and hostnames. */
function localCertificate(socket: TLSSocket): string {
  const certificate = socket.getX509Certificate();
  if (certificate === undefined) return '';
  const { validFrom, validTo, subjectAltName = 'no host name' } = certificate;
  return ` (it is valid from ${validFrom} to ${validTo}, for ${subjectAltName})`;
}

function hasInvalidCertificate({ authorizationError }: TLSSocket): boolean {
  return authorizationError !== undefined && authorizationError !== null;
}

export function clientCertificateFailure({ authorizationError }: TLSSocket): string {
  return `the client certificate is not valid: ${authorizationError}`;
}
