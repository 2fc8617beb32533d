/** A broker that is stopped during its start, or fails to start, leaves its data directory as it was and nothing open. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { FileSystem } from '../../../src/common/base/files/file-system.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { batchOf, fetchFrom, produceTo } from '../../harness/protocol/partition-io.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const OFFSET_OUT_OF_RANGE = 1;
/** The test cancels one start after 0 file system calls, the next after 5, then 10, and so on. */
const CALLS_BETWEEN = 5;

const STATE_FILES = [
  '.kafka_cleanshutdown',
  'log-start-offset-checkpoint',
  'recovery-point-offset-checkpoint',
  'replication-offset-checkpoint',
];

/** A data directory after a clean stop, with a log whose first records were deleted. */
async function directoryWithData(context: TestContext): Promise<string> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'sluice-cancelled-'));
  context.after(() => rmSync(dataDirectory, { recursive: true, force: true }));
  const broker = await startTestBroker({ dataDirectory });
  const connection = broker.connect();
  await makeTopic(connection, 't', { partitions: 3 });
  for (const partition of [0, 1, 2]) await produceTo(connection, { topic: 't', partition }, batchOf(['a', 'b', 'c']));
  const partitions = [{ partitionIndex: 1, offset: 2 }];
  await connection.request(deleteRecords, 2, { topics: [{ name: 't', partitions }], timeoutMs: 30_000 });
  connection.close();
  await broker.close();
  return dataDirectory;
}

function stateOf(directory: string): string[] {
  return STATE_FILES.map((file) => readFileSync(join(directory, file), 'utf8'));
}

async function checkRecords(dataDirectory: string): Promise<void> {
  await using broker = await startTestBroker({ dataDirectory });
  const connection = broker.connect();
  assert.equal((await fetchFrom(connection, { topic: 't', partition: 1 }, 1)).errorCode, OFFSET_OUT_OF_RANGE);
  assert.equal((await fetchFrom(connection, { topic: 't', partition: 1 }, 2)).highWatermark, 3);
  connection.close();
}

/** The disk, with `onCall` called before every call. */
function observedDisk(onCall: () => void): FileSystem {
  return new Proxy(disk, {
    get(target, name: keyof FileSystem) {
      onCall();
      return target[name];
    },
  });
}

test('cancelling startup at any point leaves the data unchanged', async (context) => {
  const directory = await directoryWithData(context);
  let before = stateOf(directory);
  const config = loadBrokerConfig({
    overrides: { listeners: 'PLAINTEXT://127.0.0.1:0', 'log.dirs': directory, 'node.id': '1' },
  });
  let cancelled = 0;
  for (let atCall = 0; ; atCall += CALLS_BETWEEN) {
    const start = new AbortController();
    let calls = 0;
    const fileSystem = observedDisk(() => {
      if (calls++ === atCall) start.abort();
    });
    const starting = startNode({ config, signal: start.signal }, { logger: silentLogger, fileSystem });
    const outcome = await starting.catch((error: { code?: string }) => error.code);
    if (outcome !== 'START_CANCELLED') {
      assert.ok(typeof outcome === 'object', `cancelled at call ${atCall}: ${outcome}`);
      await outcome.close();
      if (!start.signal.aborted) break;
      // The signal came too late. The next start may do more, and be cancelled.
      before = stateOf(directory);
      continue;
    }
    cancelled++;
    assert.deepEqual(stateOf(directory), before, `cancelled at call ${atCall}`);
  }
  assert.ok(cancelled > 5, `${cancelled} starts were cancelled`);
  await checkRecords(directory);
});

test('a startup that fails because the port is in use leaves the data unchanged', async (context) => {
  const dataDirectory = await directoryWithData(context);
  const before = stateOf(dataDirectory);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  context.after(() => server.close());
  const { port } = server.address() as { port: number };
  const starting = startTestBroker({ dataDirectory, config: { listeners: `PLAINTEXT://127.0.0.1:${port}` } });
  await assert.rejects(starting, { code: 'LISTENER_PORT_IN_USE' });
  assert.deepEqual(stateOf(dataDirectory), before);
  await checkRecords(dataDirectory);
});

/** A server that accepts connections and never answers, like a process that hangs. */
async function hangingServer(context: TestContext) {
  const closings: Promise<unknown>[] = [];
  const server = createServer().listen(0, '127.0.0.1');
  context.after(() => server.close());
  const contacted = new Promise((resolve) => {
    server.on('connection', (socket) => {
      context.after(() => socket.destroy());
      socket.on('data', resolve).on('error', () => undefined);
      closings.push(new Promise((closed) => socket.once('close', closed)));
    });
  });
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  return { address: `127.0.0.1:${port}`, contacted, disconnected: () => Promise.all(closings) };
}

const WITH_LOGIN = {
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.jaas.config': 'org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";',
};
const oneController = (address: string) => ({ 'controller.quorum.voters': `1@${address}` });
const quorum = (address: string) => ({
  'process.roles': 'broker',
  'controller.quorum.voters': [1, 3, 4].map((id) => `${id}@${address}`).join(),
});
const PEERS = {
  'a controller': oneController,
  'the login at a controller': (address: string) => ({ ...oneController(address), ...WITH_LOGIN }),
  'a quorum': quorum,
  'the login at a quorum': (address: string) => ({ ...quorum(address), ...WITH_LOGIN }),
  ZooKeeper: (address: string) => ({ 'zookeeper.connect': address }),
};

for (const [peer, options] of Object.entries(PEERS)) {
  test(`cancelling startup while it waits for ${peer} closes its connections`, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'sluice-cancelled-'));
    context.after(() => rmSync(directory, { recursive: true, force: true }));
    const server = await hangingServer(context);
    const config = loadBrokerConfig({
      overrides: {
        listeners: 'PLAINTEXT://127.0.0.1:0',
        'log.dirs': directory,
        'node.id': '2',
        // The broker must not leave it to this timeout.
        'request.timeout.ms': '3600000',
        ...options(server.address),
      },
    });
    const start = new AbortController();
    const starting = startNode({ config, signal: start.signal }, { logger: silentLogger });
    await Promise.race([server.contacted, starting]);
    start.abort();
    await assert.rejects(starting, { code: 'START_CANCELLED' });
    await server.disconnected();
  });
}

test('sluice start exits with 0 on a signal while it waits for a controller', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'sluice-cancelled-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const controller = await hangingServer(context);
  const voters = ['--set', 'node.id=2', '--set', `controller.quorum.voters=1@${controller.address}`];
  const listener = ['--host', '127.0.0.1', '--port', '0'];
  const waiting = new SluiceCommand().begin(['start', ...listener, '--data-dir', directory, ...voters]);
  await controller.contacted;
  waiting.signal('SIGHUP');
  assert.equal((await waiting.ended).code, 0);
});
