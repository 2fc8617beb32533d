/**
 * Checks that other nodes can still connect to this one after a listener's TLS settings change. Their settings are
 * unknown here, so, as in Kafka, this node's previous settings stand in for them.
 */
import type { X509Certificate } from 'node:crypto';
import { duplexPair } from 'node:stream';
import { type ConnectionOptions, connect, type TlsOptions } from 'node:tls';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { createTlsServer } from '../../../common/network/tls-acceptor.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { interBrokerTls, listenerTls, type TlsEndpoint } from './tls-settings.ts';

/** Resolves to the reason for rejecting the change, if any. Throws like `listenerTls`. */
export async function tlsChangeProblem(
  { before, after }: { readonly before: BrokerConfig; readonly after: BrokerConfig },
  endpoint: TlsEndpoint,
  files: Pick<FileSystem, 'readFile'>,
): Promise<string | undefined> {
  const { listener } = endpoint;
  const server = (config: BrokerConfig): TlsOptions => listenerTls(config, endpoint, files);
  const client = (config: BrokerConfig): ConnectionOptions => interBrokerTls(config, listener, files);
  // Always allow a change to settings that are already broken, such as an expired certificate.
  const former = await (async () => shakeHands(client(before), server(before)))().catch(() => undefined);
  if (former === undefined) return undefined;
  let certificate: X509Certificate;
  try {
    await shakeHands(client(after), server(before));
    certificate = await shakeHands(client(before), server(after));
  } catch (error) {
    const remedy = 'To change the CA, first add the new one to the trust store of every node.';
    return `nodes with the previous TLS settings of listener ${listener} could not talk to this one: ${messageOf(error)}. ${remedy}`;
  }
  const isUserName = endpoint.protocol === 'SSL' && server(after).requestCert === true;
  if (isUserName && certificate.subject !== former.subject && !after.get('ssl.allow.dn.changes')) {
    return `the new certificate of listener ${listener} has a different subject, which would change this node's principal (ssl.allow.dn.changes)`;
  }
  const lost = namesOf(former).filter((name) => !namesOf(certificate).includes(name));
  if (lost.length === 0 || after.get('ssl.allow.san.changes')) return undefined;
  return `the new certificate of listener ${listener} lacks the names ${lost.join(', ')} (ssl.allow.san.changes)`;
}

function namesOf({ subjectAltName }: X509Certificate): string[] {
  return subjectAltName?.split(', ') ?? [];
}

/** Performs a TLS handshake in memory. Resolves to the server's certificate if both sides accept each other. */
function shakeHands(clientOptions: ConnectionOptions, serverOptions: TlsOptions): Promise<X509Certificate> {
  const [clientEnd, serverEnd] = duplexPair();
  return new Promise<X509Certificate>((resolve, reject) => {
    for (const stream of [clientEnd, serverEnd]) stream.on('error', reject);
    const server = createTlsServer(serverOptions);
    server.on('tlsClientError', (error, socket) => reject(socket.authorizationError ?? error));
    // With TLS 1.3, the client finishes its handshake before the server verifies the client certificate.
    server.on('secureConnection', (socket) => {
      socket.on('error', reject);
      if (socket.authorized || socket.getPeerX509Certificate() === undefined) socket.write('accepted');
      else reject(socket.authorizationError);
    });
    server.emit('connection', serverEnd);
    const client = connect({ ...clientOptions, socket: clientEnd, checkServerIdentity: () => undefined });
    client.on('error', reject).on('close', () => reject(new Error('the handshake failed')));
    client.once('data', () => resolve(client.getPeerX509Certificate()!));
  }).finally(() => {
    clientEnd.destroy();
    serverEnd.destroy();
  });
}
