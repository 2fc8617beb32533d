/** A program that awaits `close()` of a broker or client exits by itself afterwards: no timer or socket is left open. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { batchOf, fetchBody, produceBody, producedOf } from '../../harness/protocol/partition-io.ts';
import { TestConnection } from '../../harness/protocol/test-connection.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { codePath } from '../../harness/system/paths.ts';

const INDEX = pathToFileURL(codePath('src/index.ts')).href;

/** Prepended to each program: `stopped` resolves at SIGTERM, and `left` lists the timers that keep the process alive. */
const PRELUDE = `
import { Client, startBroker } from ${JSON.stringify(INDEX)};
const stopped = new Promise((resolve) => process.once('SIGTERM', resolve));
const left = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').join();
const [parameter] = process.argv.slice(1);
`;

class Program {
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | string | null>;
  #output = '';

  constructor(context: TestContext, source: string, parameter: string) {
    this.#child = spawn(process.execPath, ['--input-type=module', '-e', PRELUDE + source, parameter], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    context.after(() => this.#child.kill('SIGKILL'));
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        this.#output += chunk;
        this.#child.emit('output');
      });
    }
    this.#ended = new Promise((resolve) => this.#child.once('close', (code, signal) => resolve(signal ?? code)));
  }

  /** Resolves once the output matches, with the first group of the pattern. */
  async printed(pattern: RegExp): Promise<string> {
    for (;;) {
      const match = pattern.exec(this.#output);
      if (match !== null) return match[1] ?? match[0];
      const ended = this.#ended.then((how) => {
        throw new Error(`the program ended with ${how}: ${this.#output}`);
      });
      await Promise.race([new Promise<void>((resolve) => this.#child.once('output', resolve)), ended]);
    }
  }

  /** Sends SIGTERM and checks that the program exits by itself, with no timer left. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    assert.deepEqual([await this.#ended, this.#output.split('\n').at(-2)], [0, 'closed, left: '], this.#output);
  }
}

function directoryFor(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'sluice-process-end-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

const BROKER = `
const config = { 'min.insync.replicas': '1', 'log.cleaner.backoff.ms': '100' };
const broker = await startBroker({ dataDir: parameter, host: '127.0.0.1', config });
console.log('port ' + broker.port);
await stopped;
await broker.close();
console.log('closed, left: ' + left());
`;

test('an embedded broker shuts down cleanly while a fetch waits and a producer and an idle client are connected', async (context) => {
  const directory = directoryFor(context);
  const program = new Program(context, BROKER, directory);
  const port = Number(await program.printed(/port (\d+)\n/));
  const connections = Array.from({ length: 4 }, () => new TestConnection(port));
  context.after(() => {
    for (const connection of connections) connection.close();
  });
  const [consumer, producer, idle, other] = connections as [
    TestConnection,
    TestConnection,
    TestConnection,
    TestConnection,
  ];
  await makeTopic(other, 't');
  await idle.connect();
  const long = { maxWaitMs: 600_000, minBytes: 1_000_000 };
  const waiting = consumer.send(fetch, 11, fetchBody({ topic: 't' }, 0, long), 60_000);
  const produced = await producer.request(produce, 9, produceBody({ topic: 't' }, batchOf(['a'])));
  assert.equal(producedOf(produced).errorCode, 0);
  await program.stop();
  const result = await waiting;
  assert.equal(result.kind, 'response', 'the shutdown answers the waiting fetch');
  assert.ok(existsSync(join(directory, '.kafka_cleanshutdown')));
});

const CLIENTS = `
const client = new Client({ brokers: parameter, requestTimeoutMs: 5000, operationTimeoutMs: 5000 });
const producer = client.producer({ deliveryTimeoutMs: 5000 });
await producer.send({ topic: 't', value: 'a' });
const consumers = ['classic', 'consumer'].map((groupProtocol) =>
  client.consumer({ groupId: groupProtocol, groupProtocol, topics: ['t'], offsetReset: 'earliest' }));
const loops = consumers.map(async (consumer) => {
  for await (const record of consumer) console.log('read by ' + record.topic);
});
await stopped;
client.producer({ deliveryTimeoutMs: 200 }).write({ topic: 't', value: 'b' }, () => undefined);
await client.close();
await Promise.allSettled(loops);
console.log('closed, left: ' + left());
`;

test('clients close although their broker is gone', async (context) => {
  const broker = await startTestBroker({ config: { 'group.initial.rebalance.delay.ms': '0' } });
  const connection = broker.connect();
  await makeTopic(connection, 't');
  connection.close();
  const program = new Program(context, CLIENTS, `127.0.0.1:${broker.port}`);
  await program.printed(/(?:read by t\n){2}/);
  await broker.close();
  await program.stop();
});
