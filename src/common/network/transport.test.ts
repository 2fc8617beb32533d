import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { ConnectionQuotas } from '../../server/connections/connection-quotas.ts';
import { listen } from '../../server/connections/listener.ts';
import { disk } from '../../server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../server/system/files/temporary-directory.ts';
import { systemClock } from '../base/clock.ts';
import { silentLogger } from '../base/logging/logger.ts';
import { until } from '../base/until.test-support.ts';
import { framed, patternBytes, RawClient, RegionCounter, recordingLogger, sleep } from './loopback.test-support.ts';

const directory = makeTemporaryDirectory('sluice-transport');
after(() => rmSync(directory, { recursive: true, force: true }));

const openssl = spawnSync('openssl', ['version']).status === 0;
const skip = !openssl && 'openssl is not installed';

function makeCertificate(): { key: Buffer; cert: Buffer } {
  const [keyFile, certFile] = [join(directory, 'key.pem'), join(directory, 'cert.pem')];
  // biome-ignore format: one line per option is hard to read
  const result = spawnSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2',
      '-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', keyFile, '-out', certFile]);
  assert.equal(result.status, 0, result.stderr.toString());
  return { key: readFileSync(keyFile), cert: readFileSync(certFile) };
}

test('over TLS, responses with file regions are complete, and a failed handshake affects no other client', {
  skip,
}, async () => {
  const { key, cert } = makeCertificate();
  const file = disk.open(join(directory, 'content'));
  const content = patternBytes(3_000_000);
  file.writeSync([content], 0);
  const regions = new RegionCounter();
  const quotas = new ConnectionQuotas({});
  const head = Buffer.alloc(4);
  head.writeInt32BE(content.length);
  const listener = await listen(
    {
      host: '127.0.0.1',
      port: 0,
      tls: { key, cert },
      handler: () => [head, regions.region(file, 0, content.length)],
    },
    { clock: systemClock, logger: silentLogger, quotas },
  );

  const withoutTls = new RawClient(listener.port);
  withoutTls.socket.write('this is no handshake');
  await until(() => withoutTls.closed, 'the client without TLS is disconnected');

  const chunks: Buffer[] = [];
  let received = 0;
  const client = connectTls({ host: '127.0.0.1', port: listener.port, ca: cert }, () => {
    client.write(Buffer.concat([framed('12345678'), framed('12345678')]));
  });
  client.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    received += chunk.length;
  });
  await until(() => received === 2 * (4 + content.length), 'both responses arrive');
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat([head, content, head, content])));
  assert.equal(listener.statistics.sendfileBytes, 0);
  assert.equal(listener.statistics.copiedBytes, 2 * content.length);
  assert.deepEqual([regions.released, regions.releasedTwice], [2, 0]);

  const silent = new RawClient(listener.port);
  await until(() => quotas.total === 2, 'the silent client is accepted');
  await listener.close({ graceMs: 2_000 });
  await until(() => silent.closed && quotas.total === 0, 'the client without a handshake is disconnected');
  client.destroy();
  file.close();
});

test('a client that does not finish its TLS handshake in time is disconnected', { skip }, async () => {
  const logger = recordingLogger();
  const handler = () => 'none' as const;
  const limits = { authenticationMs: 50 };
  const listener = await listen(
    { host: '127.0.0.1', port: 0, tls: makeCertificate(), limits, handler },
    { clock: systemClock, logger },
  );
  const silent = new RawClient(listener.port);
  await until(() => silent.closed, 'the silent client is disconnected');
  assert.match(String(logger.warnings()[0]!.fields['reason']), /did not complete the handshake in time/);
  await listener.close({ graceMs: 0 });
});

test('the handshake of a TLS connection above max.connections waits until another connection closes', {
  skip,
}, async () => {
  const { key, cert } = makeCertificate();
  const logger = recordingLogger();
  const listener = await listen(
    { host: '127.0.0.1', port: 0, tls: { key, cert }, handler: (frame) => [framed(frame)] },
    { clock: systemClock, logger, quotas: new ConnectionQuotas({ maxConnections: 1 }) },
  );
  const first = new RawClient(listener.port);
  await until(() => first.socket.readyState === 'open', 'the first connection is open');
  let isServed = false;
  const second = connectTls({ host: '127.0.0.1', port: listener.port, ca: cert });
  second.once('secureConnect', () => second.write(framed('12345678')));
  second.once('data', () => {
    isServed = true;
  });
  await until(() => logger.warnings().length === 1, 'the second connection waits');
  await sleep();
  assert.equal(second.authorized, false);
  first.socket.destroy();
  await until(() => isServed, 'the second connection is served');
  second.destroy();
  await listener.close({ graceMs: 0 });
});

test('without free descriptors, connections are refused until others close', {
  skip: process.platform === 'win32' && 'there is no ulimit',
}, async () => {
  const script = fileURLToPath(new URL(`./listener-process.test-support.ts`, import.meta.url));
  const child = spawn('sh', ['-c', 'ulimit -n 60; exec "$0" "$1"', process.execPath, script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (bytes: Buffer) => {
    output += bytes.toString();
  });
  await until(() => output.includes('\n'), 'the process listens');
  const port = Number(output.split('\n')[0]);
  const clients = Array.from({ length: 120 }, () => new RawClient(port));
  for (const client of clients) client.socket.write(framed('12345678'));
  const countServed = (): number => clients.filter((client) => client.frames().length === 1).length;
  await until(() => countServed() > 10, 'some clients are served');
  await sleep(300);
  assert.ok(countServed() < 60, `${countServed()} of 120 clients are served`);
  for (const client of clients) client.socket.destroy();
  await sleep(100);
  const late = new RawClient(port);
  late.socket.write(framed('12345678'));
  await until(() => late.frames().length === 1, 'a late connection is served');
  late.socket.destroy();
  assert.equal(child.exitCode, null, 'the process still runs');
  const exited = new Promise((resolve) => child.on('exit', resolve));
  child.stdin.end();
  await exited;
});
