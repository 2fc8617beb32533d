/**
 * Sends the largest allowed requests to every API, as a user with all permissions and as a user with none. Each request
 * is compared with one that is an eighth of its size. CPU time and response size must grow at most linearly, and the
 * broker must not run out of heap.
 *
 * usage: npm run bench -- large-requests [--elements N] [API...]    N is the number of array elements in a request; default: the limit
 */
import { cpSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { MAX_REQUEST_ELEMENTS } from '../../src/common/protocol/reader.ts';
import type { Api } from '../../src/common/protocol/schema.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { declaredSchemas } from '../../test/harness/protocol/declared-schemas.ts';
import {
  countElements,
  LARGE_TOPIC,
  type LargeRequest,
  largeRequests,
} from '../../test/harness/protocol/large-requests.ts';
import { TestConnection } from '../../test/harness/protocol/test-connection.ts';
import { SluiceProcess } from '../../test/harness/sluice/sluice-process.ts';
import { makeTopic, startTestBroker } from '../../test/harness/sluice/test-broker.ts';
import { unusedPort } from '../../test/harness/system/ports.ts';
import { cpuSeconds } from '../harness/process-usage.ts';

const HEAP_MEBIBYTES = 512;
const STEP = 8;
/** Quadratic work grows by the square of the step. Garbage collection makes linear work grow somewhat faster than the step. */
const MAX_GROWTH = 3 * STEP;
/** The kernel counts CPU time in hundredths of a second, so shorter times count as this one. */
const MIN_SECONDS = 0.05;
const MAX_RESPONSE_BYTES_PER_ELEMENT = 400;
const TIMEOUT_MS = 60_000;

const { values, positionals: names } = parseArgs({
  options: { elements: { type: 'string', default: String(MAX_REQUEST_ELEMENTS) } },
  allowPositionals: true,
});
const home = makeTemporaryDirectory('sluice-large-requests');
const template = join(home, 'template');

async function createTopic(): Promise<string> {
  await using broker = await startTestBroker({ dataDirectory: template });
  const connection = broker.connect();
  return await makeTopic(connection, LARGE_TOPIC, { partitions: 2 }).finally(() => connection.close());
}

async function startBroker(isPermitted: boolean) {
  const [port, data] = [await unusedPort(), join(home, 'data')];
  rmSync(data, { recursive: true, force: true });
  cpSync(template, data, { recursive: true });
  const options = {
    'sluice.http.listener': 'none',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': isPermitted ? 'User:ANONYMOUS' : 'User:admin',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
    'delegation.token.secret.key': 'secret',
    // Creating 10,000 logs would take longer than everything else.
    'sluice.partitions.per.request.max': '100',
  };
  const sluice = new SluiceProcess(['--host', '127.0.0.1', '--port', String(port), '--data-dir', data], {
    settings: { ...NO_FSYNC, ...options },
    nodeFlags: [`--max-old-space-size=${HEAP_MEBIBYTES}`],
  });
  await sluice.ready;
  await loadCoordinators(port);
  return { port, pid: sluice.child.pid!, stop: () => sluice.end('SIGKILL') };
}

async function loadCoordinators(port: number): Promise<void> {
  const connection = new TestConnection(port);
  const findCoordinator = apis.find(({ name }) => name === 'FindCoordinator')!;
  for (const keyType of [0, 1, 0, 1]) await connection.request(findCoordinator, 3, { key: LARGE_TOPIC, keyType });
  connection.close();
}

/** Resolves to the size of the response; 0 if the broker closes the connection, undefined if it takes too long. */
function responseBytes(port: number, frame: Buffer): Promise<number | undefined> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1').setTimeout(TIMEOUT_MS, () => resolve(undefined));
    socket.on('error', () => resolve(0)).on('close', () => resolve(0));
    socket.once('data', (chunk: Buffer) => {
      resolve(chunk.readInt32BE());
      socket.destroy();
    });
    socket.write(frame);
  });
}

async function problemOf(api: Api, request: LargeRequest, { port, pid }: { port: number; pid: number }) {
  const [one, two] = [1, 2].map((length) => countElements(request.body(length))) as [number, number];
  const length = Math.floor((Number(values.elements) - one) / (two - one));
  const seconds: number[] = [];
  for (const count of [Math.floor(length / STEP), length]) {
    const frame = new TestConnection(port).encode(api, request.version, request.body(count));
    const before = cpuSeconds(pid);
    const bytes = await responseBytes(port, frame);
    if (bytes === undefined) return `no response to ${count} elements within ${TIMEOUT_MS} ms`;
    const isUp = (await responseBytes(port, new TestConnection(port).encode(apiVersions, 0, {})))! > 0;
    if (!isUp) return `the broker ended after ${count} elements`;
    if (bytes > count * MAX_RESPONSE_BYTES_PER_ELEMENT) return `${bytes} bytes for ${count} elements`;
    seconds.push(Math.max(MIN_SECONDS, cpuSeconds(pid) - before));
  }
  const [small, large] = seconds as [number, number];
  console.log(`${request.title}: ${length} elements, ${large.toFixed(2)} s, ${(large / small).toFixed(1)} times`);
  return large / small > MAX_GROWTH ? `${(large / small).toFixed(0)} times the CPU time` : undefined;
}

const { apis } = await declaredSchemas();
const apiVersions = apis.find(({ name }) => name === 'ApiVersions')!;
const topicId = await createTopic();
for (const api of apis.filter(({ name }) => names.length === 0 || names.includes(name))) {
  for (const isPermitted of [true, false]) {
    let broker: Awaited<ReturnType<typeof startBroker>> | undefined;
    for (const request of largeRequests(api, topicId)) {
      broker ??= await startBroker(isPermitted);
      const title = `${request.title}, ${isPermitted ? 'permitted' : 'refused'}`;
      const problem = await problemOf(api, { ...request, title }, broker);
      if (problem === undefined) continue;
      console.log(`FAILED ${title}: ${problem}`);
      process.exitCode = 1;
      await broker.stop();
      broker = undefined;
    }
    await broker?.stop();
  }
}
rmSync(home, { recursive: true, force: true });
