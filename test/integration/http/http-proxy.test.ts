/** Requests through a proxy on loopback, which takes every host for one of this test's servers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, LookupFunction, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { HttpClient, type HttpRequest } from '../../../src/common/base/http-client/http-client.ts';
import { type Environment, proxyFor } from '../../../src/common/base/http-client/proxy-for.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';

const LOGIN = `Basic ${btoa('user:p@ss')}`;

async function echo(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { length } = Buffer.concat(await request.toArray());
  const { host, 'proxy-authorization': login = 'anonymous' } = request.headers;
  response.end(`${request.url} ${host} ${login} ${length}`);
}

async function setUp(context: TestContext, variables: Environment = {}) {
  const proxy = createServer(echo).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const { port } = proxy.address() as AddressInfo;
  const address = `user:p%40ss@127.0.0.1:${port}`;
  const env = { NODE_USE_ENV_PROXY: '1', HTTPS_PROXY: `http://${address}`, http_proxy: address, ...variables };
  const client = new HttpClient(systemClock, env);
  context.after(() => {
    client.close();
    proxy.close();
  });
  const lookup: LookupFunction = (_host, _options, done) =>
    setImmediate(() => done(null, [{ address: '127.0.0.1', family: 4 }]));
  const send = async (url: string, more: Partial<HttpRequest> = {}) => {
    const request = { url: new URL(url), method: 'PUT', maxTextBytes: 1000, signal: context.signal, ...more };
    return (await client.send({ ...request, tls: { lookup, ...more.tls } })).text;
  };
  return { proxy, port, send };
}

test('a tunnel is reused, and carries certificates and large bodies but not the proxy credentials', async (context) => {
  const directory = makeTemporaryDirectory('sluice-proxy');
  context.after(() => rmSync(directory, { recursive: true }));
  const authority = new TestAuthority(directory);
  authority.certify('store', { hosts: ['store.test'] });
  const [ca, cert, key] = ['ca.crt', 'store.crt', 'store.key'].map((name) => readFileSync(authority.path(name)));
  const tls = { ca, cert, key };
  const store = createTlsServer({ ...tls, requestCert: true }, echo);
  const { proxy, send } = await setUp(context);
  const tunnels: unknown[] = [];
  proxy.on('connect', ({ url, headers }, socket) => {
    tunnels.push([url, headers['proxy-authorization']]);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    store.emit('connection', socket);
  });
  assert.equal(await send('https://store.test/a', { tls }), '/a store.test anonymous 0');
  const large = { tls, body: Buffer.alloc(2_000_000), asksFirst: true };
  assert.equal(await send('https://store.test/b', large), '/b store.test anonymous 2000000');
  assert.deepEqual(tunnels, [['store.test:443', LOGIN]]);
  await assert.rejects(send('https://other.test/', { tls }), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  await assert.rejects(send('https://store.test/'), { code: /SELF_SIGNED|UNABLE_TO_VERIFY/ });
  await assert.rejects(send('https://store.test/', { tls: { ca } }), { kind: 'connection' });
  await assert.rejects(send('https://store.test/', { tls: { cert, key: 'no key' } }), { code: /OSSL/ });
});

test('a proxy that refuses, hangs or is misspelled fails the request', async (context) => {
  const { proxy, send } = await setUp(context, { http_proxy: 'socks5://user:secret@127.0.0.1' });
  await assert.rejects(send('http://store.test/'), /must have the form \S+ or \S+ \(through HTTP_PROXY\)$/);
  proxy.once('connect', (_request, socket) => socket.end('HTTP/1.1 407 Who\r\n\r\n'));
  await assert.rejects(send('https://store.test/'), /the proxy 127.0.0.1:\d+ responded with 407/);
  const stop = new AbortController();
  const hanging = assert.rejects(send('https://store.test/', { signal: stop.signal }), { name: 'AbortError' });
  const socket: Socket = (await once(proxy, 'connect'))[1];
  stop.abort();
  await Promise.all([hanging, once(socket.resume(), 'end')]);
  socket.destroy();
});

test('plain HTTP goes to the proxy, unless the request is direct or proxies are not turned on', async (context) => {
  const { port, send } = await setUp(context);
  const host = `store.test:${port}`;
  assert.equal(await send(`http://${host}/a?b`, { body: 'abc' }), `http://${host}/a?b ${host} ${LOGIN} 3`);
  assert.equal(await send(`http://${host}/a`, { isDirect: true }), `/a ${host} anonymous 0`);
  const off = await setUp(context, { NODE_USE_ENV_PROXY: undefined });
  assert.equal(await off.send(`http://${host}/a`), `/a ${host} anonymous 0`);
  await assert.rejects(off.send(`https://${host}/`), /HTTPS_PROXY applies only with NODE_USE_ENV_PROXY=1/);
});

test('loopback addresses and NO_PROXY entries bypass the proxy', () => {
  const NO_PROXY = 'A.test, .b.test *.c.test,d.test:443,192.0.2.0/25,[2001:db8::1]:9000,2001:db8:1::/48,192.0.2.0/x,';
  const env = { https_proxy: 'lower', HTTPS_PROXY: 'upper', NO_PROXY };
  const of = (hosts: string) => new Set(hosts.split(' ').map((host) => proxyFor(new URL(`https://${host}`), env)));
  assert.deepEqual(of('localhost 127.0.0.2 [::1] a.test. x.a.test b.test x.c.test d.test'), new Set([undefined]));
  assert.deepEqual(of('192.0.2.9 [2001:db8::1]:9000 [2001:db8:1::5]'), new Set([undefined]));
  assert.deepEqual(of('xa.test d.test:9000 192.0.2.200 [2001:db8::1]'), new Set(['lower']));
  assert.equal(proxyFor(new URL('http://e.test'), env), undefined);
  assert.equal(proxyFor(new URL('https://e.test'), { ...env, no_proxy: '*' }), undefined);
});
