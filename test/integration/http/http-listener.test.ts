/** The HTTP listener by itself: its limits for connections, its TLS, and the token for metrics. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { after, it, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { SimulatedClock } from '../../../src/common/base/simulated-clock.test-support.ts';
import { shownValue } from '../../../src/server/config/hidden-values.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { MAX_CONNECTIONS, REQUEST_WAIT_MS } from '../../../src/server/http/connections.ts';
import { type Exchange, openHttpServer } from '../../../src/server/http/listener.ts';
import { httpSettings } from '../../../src/server/http/settings.ts';
import { RENEWAL_INTERVAL_MS } from '../../../src/server/http/tls.ts';
import { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { openHttpListener } from '../../../src/server/node/http/routes.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { consoleAt } from '../../harness/console/console-client.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';

const directory = makeTemporaryDirectory('sluice-http');
after(() => rmSync(directory, { recursive: true, force: true }));
const authority = new TestAuthority(directory);
authority.certify('first');
authority.certify('second', { validUntil: 30 });
const ca = readFileSync(authority.path('ca.crt'));
const tlsWith = (file: string) => ({
  'sluice.http.ssl.keystore.location': authority.path(file),
  'sluice.http.ssl.keystore.password': 'secret',
});
const ANY_PORT = { host: 'localhost', port: 0 };

async function listen(context: TestContext, overrides: Readonly<Record<string, string>> = {}) {
  const clock = new SimulatedClock();
  const options = { ...ANY_PORT, ...httpSettings(loadBrokerConfig({ overrides }), disk) };
  const status = new BrokerStatus();
  const { url, close } = await openHttpListener(options, { clock, logger: silentLogger, status });
  context.after(close);
  return { clock, status, port: Number(new URL(url).port), client: consoleAt(url, { ca }) };
}

/** `closed` resolves when the server closes the connection. */
async function open(port: number, text = ''): Promise<{ readonly socket: Socket; readonly closed: Promise<unknown> }> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  await once(socket, 'connect');
  socket.resume().write(text);
  return { socket, closed };
}

const STALLED = {
  'silent connections': [{}, ''],
  'unfinished headers': [{}, 'GET /health/live HTTP/1.1\r\nHost: loc'],
  'unfinished bodies': [{}, 'GET /health/live HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{'],
  'unfinished TLS handshakes': [tlsWith('first.p12'), '\x16\x03\x01'],
} as const;

for (const [title, [options, text]] of Object.entries(STALLED)) {
  it(`answers health checks despite ${title}, and closes those connections in time`, async (context) => {
    const { port, client, clock } = await listen(context, options);
    const stalled = [];
    for (let count = 0; count < MAX_CONNECTIONS + 10; count++) stalled.push(await open(port, text));
    assert.equal((await client.send('GET', '/health/live')).status, 200);
    await Promise.all(stalled.slice(0, 10).map(({ closed }) => closed));
    // After a response, Node closes an idle connection by its own clock.
    if (title !== 'unfinished bodies') assert.equal(stalled.at(-1)!.socket.destroyed, false);
    clock.advance(REQUEST_WAIT_MS);
    await Promise.all(stalled.map(({ closed }) => closed));
  });
}

it('at the connection limit, evicts an unauthenticated request in progress but not an authenticated one', async (context) => {
  const waiting = new Map<string, Exchange>();
  let onRequest = (): void => undefined;
  const handle = async (exchange: Exchange): Promise<void> => {
    if (exchange.request.url === '/user') exchange.keepConnection();
    waiting.set(exchange.request.url!, exchange);
    onRequest();
  };
  const server = await openHttpServer({ ...ANY_PORT, remedy: '' }, handle, {
    clock: new SimulatedClock(),
    logger: silentLogger,
  });
  context.after(server.close);
  const port = Number(new URL(server.url).port);
  const bothArrived = new Promise<void>((resolve) => {
    onRequest = () => void (waiting.size === 2 && resolve());
  });
  const ofUser = consoleAt(server.url).send('GET', '/user');
  const stranger = await open(port, 'POST /stranger HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{');
  await bothArrived;
  const silent = [];
  for (let count = 0; count < MAX_CONNECTIONS; count++) silent.push(await open(port));
  await Promise.all([stranger.closed, silent[0]!.closed]);
  waiting.get('/user')!.response.end('done');
  assert.equal((await ofUser).text, 'done');
});

it('reloads its certificate, and keeps the old one if the key store is corrupt', async (context) => {
  const store = authority.path('store.p12');
  copyFileSync(authority.path('first.p12'), store);
  const { port, clock, status } = await listen(context, tlsWith('store.p12'));
  const subject = async () => {
    const socket = connectTls({ port, host: '127.0.0.1', ca });
    await once(socket, 'secureConnect');
    const certificate = socket.getPeerCertificate();
    socket.destroy();
    assert.deepEqual([...status.certificateExpiries()], [['http', Date.parse(certificate.valid_to)]]);
    return certificate.subject.CN;
  };
  assert.equal(await subject(), 'first');
  writeFileSync(store, 'half a file');
  clock.advance(RENEWAL_INTERVAL_MS);
  assert.equal(await subject(), 'first');
  copyFileSync(authority.path('second.p12'), store);
  clock.advance(RENEWAL_INTERVAL_MS);
  assert.equal(await subject(), 'second');
});

/** The broker has not started, so an admitted scrape gets this status. */
const ADMITTED = 503;

it('requires the token for metrics, but not for health checks', async (context) => {
  const token = 'a-long-random-text';
  const { client } = await listen(context, { 'sluice.http.metrics.token': token });
  const statusWith = async (authorization: string) =>
    (await client.send('GET', '/metrics?a', { authorization })).status;
  for (const wrong of ['', 'Bearer ', `Bearer ${token}x`, `Bearer ${token.slice(0, -1)}`, token])
    assert.equal(await statusWith(wrong), 401, wrong);
  assert.equal(await statusWith(`Bearer ${token}`), ADMITTED);
  assert.equal((await client.send('GET', '/health/live')).status, 200);
  assert.equal(shownValue('sluice.http.metrics.token', token), '[hidden]');
});

it('without a token, serves no metrics through a proxy or for an unknown host name', async (context) => {
  const { client } = await listen(context);
  assert.equal((await client.send('GET', '/metrics')).status, ADMITTED);
  assert.equal((await client.send('GET', '/metrics', { 'x-forwarded-proto': 'https' })).status, 403);
  assert.equal((await client.send('GET', '/metrics', { host: 'other.example' })).status, 403);
});

it('rejects options that it cannot honour', () => {
  const oidc = { 'sluice.console.oidc.issuer.url': 'https://login.example.com', 'sluice.console.oidc.client.id': 'a' };
  const refused: readonly (readonly [Record<string, string>, RegExp])[] = [
    [{ 'sluice.http.metrics.token': 'tiny' }, /token=\[hidden\]/],
    [{ 'sluice.http.trusted.proxies': 'proxy.example' }, /IP addresses or subnets/],
    [{ 'sluice.http.trusted.proxies': '10.0.0.0/33' }, /IP addresses or subnets/],
    [{ 'sluice.http.ssl.keystore.password': 'a' }, /only with sluice.http.ssl.keystore.location/],
    [{ 'sluice.console.password.login.enable': 'false' }, /only with sluice.console.oidc.issuer.url/],
    [{ ...oidc, 'sluice.console.oidc.issuer.url': 'http://login.example.com' }, /https URL/],
    [oidc, /only with a listener that has the mechanism OAUTHBEARER/],
    ...['', 'sluice', '//a', '/a/../b', '/a"b', '/metrics', '/health/a'].map(
      (path) => [{ 'sluice.console.path': path }, /a path such as/] as const,
    ),
  ];
  for (const [overrides, message] of refused) assert.throws(() => loadBrokerConfig({ overrides }), message);
});
