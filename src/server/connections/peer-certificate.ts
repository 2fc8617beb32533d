/** Reads the certificate of a server, whether or not this machine trusts it. */
import type { X509Certificate } from 'node:crypto';
import { type ConnectionOptions, connect } from 'node:tls';
import type { Clock } from '../../common/base/clock.ts';
import { serverName } from '../../common/network/transport.ts';

/** Resolves with undefined if the server does not use TLS or does not answer in time. */
export function readPeerCertificate(
  { host, port }: { readonly host: string; readonly port: number },
  { tls, timeoutMs }: { readonly tls: ConnectionOptions; readonly timeoutMs: number },
  clock: Clock,
): Promise<X509Certificate | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ ...tls, host, port, servername: serverName(host), rejectUnauthorized: false });
    const finish = (certificate?: X509Certificate): void => {
      timer.cancel();
      socket.destroy();
      resolve(certificate);
    };
    const timer = clock.after(timeoutMs, () => finish());
    socket.once('secureConnect', () => finish(socket.getPeerX509Certificate()));
    socket.once('error', () => finish());
  });
}
