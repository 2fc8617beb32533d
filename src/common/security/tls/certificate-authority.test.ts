import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { systemRandom } from '../../base/random.ts';
import { createAuthority, createCertificate } from './certificate-authority.ts';

const DAY_MS = 86_400_000;
const nowMs = Date.now();
const validity = { fromMs: nowMs - DAY_MS, untilMs: nowMs + 3 * DAY_MS };
const authority = createAuthority({ name: 'authority', validity }, systemRandom);

test('a certificate names its hosts, and does not outlive its authority', () => {
  const hosts = ['kafka.example.com', '*.example.org', '127.0.0.1', '2001:db8::7'];
  const later = { ...validity, untilMs: nowMs + 9 * DAY_MS };
  const pair = createCertificate({ name: 'broker', hosts, validity: later }, authority, systemRandom);
  const [certificate, issuer] = [new X509Certificate(pair.certificate), new X509Certificate(authority.certificate)];
  assert.ok(certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey));
  assert.ok(issuer.ca && !certificate.ca);
  for (const host of ['kafka.example.com', 'a.example.org'])
    assert.equal(certificate.checkHost(host) !== undefined, true);
  for (const address of ['127.0.0.1', '2001:db8::7']) assert.equal(certificate.checkIP(address), address);
  assert.equal(certificate.checkHost('other.example.com'), undefined);
  assert.equal(certificate.validTo, issuer.validTo);
  assert.equal(Date.parse(certificate.validFrom), Math.floor(validity.fromMs / 1000) * 1000);
});

test('both sides of a TLS connection accept the certificates', async () => {
  const [broker, client] = ['broker', 'alice'].map((name) => {
    const { certificate: cert, key } = createCertificate(
      { name, hosts: ['localhost'], validity },
      authority,
      systemRandom,
    );
    return { cert, key, ca: authority.certificate };
  });
  const server = createServer({ ...broker, requestCert: true, rejectUnauthorized: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const accepted = once(server, 'secureConnection');
  const socket = connect({ ...client, host: '127.0.0.1', port, servername: 'localhost' });
  await once(socket, 'secureConnect');
  const [peer] = (await accepted) as [TLSSocket];
  assert.equal(peer.getPeerX509Certificate()?.subject, 'CN=alice');
  socket.destroy();
  server.close();
});
