/** A bucket of MinIO that is reached through a proxy, demands an encryption header, and has a lifecycle rule. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, LookupFunction } from 'node:net';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { findS3Program, type S3Server, startS3Server } from '../../harness/object-store/s3-server.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startSluice } from '../../harness/sluice/sluice-process.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

const HOST = 'store.test';
const LIFECYCLE =
  '<LifecycleConfiguration><Rule><ID>tidy</ID><Status>Enabled</Status><Filter><Prefix></Prefix></Filter><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>';

/** The proxy takes every host for the gate, which refuses what S3 and the policy of such a bucket would. */
async function startGate(context: TestContext, s3: S3Server) {
  const directory = makeTemporaryDirectory('sluice-gate');
  context.after(() => rmSync(directory, { recursive: true }));
  const authority = new TestAuthority(directory);
  authority.certify('store', { hosts: [HOST] });
  const [cert, key] = ['store.crt', 'store.key'].map((name) => readFileSync(authority.path(name)));
  const seen = { tunnels: 0, parts: 0 };
  const gate = createTlsServer({ cert, key }, (request, response) => {
    const { method, url: path = '', headers } = request;
    const isCreation = (method === 'PUT' || method === 'POST') && !path.includes('uploadId=');
    if (path.includes('partNumber=')) seen.parts++;
    if (isCreation !== 'x-amz-server-side-encryption' in headers) {
      request.resume().on('end', () => response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>'));
      return;
    }
    const sent = forward(s3.endpoint, { method, path, headers }, (result) =>
      result.pipe(response.writeHead(result.statusCode!, result.headers)),
    );
    request.pipe(sent.on('error', () => response.destroy()));
  });
  const proxy = createServer().on('connect', (_request, socket) => {
    seen.tunnels++;
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    gate.emit('connection', socket);
  });
  for (const server of [gate, proxy]) {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    context.after(() => server.close().closeAllConnections());
  }
  const environment = {
    ...s3.environment,
    AWS_ENDPOINT_URL: `https://${HOST}:${(gate.address() as AddressInfo).port}`,
    AWS_CA_BUNDLE: authority.path('ca.crt'),
    HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    ...Object.fromEntries(['https_proxy', 'no_proxy', 'NO_PROXY', 'NODE_USE_ENV_PROXY'].map((name) => [name, ''])),
  };
  return { seen, environment };
}

/** The manual's example, with the key and a class that MinIO has. */
function documented(language: string): Record<string, string> {
  const text = blocksOf('guides/tiered-storage.md', 'Encryption and storage classes', language)[0]!;
  const lines = text.replace('KEY-ARN', 'test-key').replace('STANDARD_IA', 'REDUCED_REDUNDANCY').trim().split('\n');
  return Object.fromEntries(lines.map((line) => line.replace('export ', '').split('=')));
}

test('brokers and commands use the proxy, encryption and storage class, and doctor finds the lifecycle rule', async (context) => {
  const program = requireToolchain(context, await findS3Program('minio'));
  if (program === undefined) return;
  await using s3 = await startS3Server('minio', program);
  const { seen, environment } = await startGate(context, s3);
  const toLoopback: LookupFunction = (_host, _options, done) =>
    setImmediate(() => done(null, [{ address: '127.0.0.1', family: 4 }]));
  const url = `s3://${s3.bucket}`;
  const settings = {
    ...documented('properties'),
    'sluice.remote.storage.url': `${url}/tier`,
    'remote.log.manager.task.interval.ms': '100',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  };
  const broker = await startSluice({ settings, environment });
  context.after(() => broker.remove());
  context.mock.method(dns, 'lookup', toLoopback);
  const command = new SluiceCommand({ brokers: broker.bootstrap });
  const sluice = (line: string, more = {}, input = '') =>
    command.output(line.split(' '), { environment: { ...environment, ...more }, input });

  const input = `${'x'.repeat(100_000)}\n`.repeat(100);
  await sluice('topics create events --partitions 1');
  await sluice('produce events', {}, input);
  await sluice('topics alter events --config remote.storage.enable=true --config local.retention.ms=1');
  await eventually(async () => assert.match(await sluice('tier status --json'), /"localStartOffset": ?100/));
  assert.ok(seen.parts > 1 && (await sluice('consume events -o start -e')) === input);

  await assert.rejects(sluice(`backup create ${url}/backups`), /SLUICE_REMOTE_STORAGE_ENCRYPTION/);
  await sluice(`backup create ${url}/backups`, documented('sh'));
  for (const key of await s3.keys()) {
    const { headers } = await s3.request(`/${key}`, { method: 'HEAD' });
    const kept = ['server-side-encryption', 'storage-class'].map((name) => headers.get(`x-amz-${name}`));
    assert.deepEqual(kept, ['aws:kms', 'REDUCED_REDUNDANCY'], key);
  }

  const headers = { 'content-md5': createHash('md5').update(LIFECYCLE).digest('base64') };
  assert.ok((await s3.request('?lifecycle', { method: 'PUT', body: LIFECYCLE, headers })).ok);
  await eventually(async () => assert.match(await sluice('doctor'), /the lifecycle rule "tidy" deletes objects/));
  assert.match(await sluice('tier verify --json'), /"segments": ?1,.*tidy/s);

  await broker.stop();
  const { tunnels } = seen;
  for (const direct of [{ NO_PROXY: '.test' }, { NODE_USE_ENV_PROXY: '0' }])
    await sluice(`tier list ${url}/tier`, direct);
  assert.equal(seen.tunnels, tunnels);
  await sluice(`tier list ${url}/tier`);
  assert.ok(seen.tunnels > tunnels);
});
