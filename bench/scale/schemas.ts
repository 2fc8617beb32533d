/**
 * Measures a broker's CPU time with many stored schemas: for loading the registry, and for a lookup by ID compared with
 * a health check. Given a commit, it also compares startup without a registry against that commit.
 *
 * usage: npm run bench -- schemas [VERSIONS] [COMMIT]
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { Client } from '../../src/index.ts';
import { encodeRecord } from '../../src/server/registry/store/records.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { findReleasedSluice } from '../../test/harness/sluice/released-sluice.ts';
import { MAIN } from '../../test/harness/sluice/sluice-process.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { firstAcknowledgement } from '../harness/first-record.ts';
import { residentMebibytes } from '../harness/process-usage.ts';
import { median } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

const VERSIONS = Number(process.argv[2] ?? 50_000);
const VERSIONS_PER_SUBJECT = 10;
const FIELDS = 12;
const ROUNDS = 5;
const START_ROUNDS = 31;
const REQUESTS = 4000;
const CONNECTIONS = 4;

// Node reads these certificates before it runs a program.
delete process.env['NODE_EXTRA_CA_CERTS'];
const [registryPort, httpPort] = (await unusedPorts(2)) as [number, number];
const settings = {
  'sluice.schema.registry.enable': 'true',
  'sluice.schema.registry.listener': `127.0.0.1:${registryPort}`,
  'sluice.http.listener': `127.0.0.1:${httpPort}`,
};
const dataDirectory = makeTemporaryDirectory('sluice-bench-schemas');
try {
  await fill();
  await measureRegistry();
} finally {
  rmSync(dataDirectory, { recursive: true, force: true });
}
if (process.argv[3] !== undefined) await compareStarts(process.argv[3]);

/** Each version has a batch of its own, as after a registration. */
async function fill(): Promise<void> {
  const broker = await startWithoutFsync({ dataDirectory });
  try {
    await using client = new Client({ brokers: broker.bootstrap });
    await client.admin().createTopic({ name: '_schemas', configs: { 'cleanup.policy': 'compact' } });
    const producer = client.producer({ batchBytes: 1 });
    await producer.sendAll(Array.from({ length: VERSIONS }, (_, index) => ({ topic: '_schemas', ...recordOf(index) })));
  } finally {
    await broker.remove();
  }
}

function recordOf(index: number) {
  const subject = `topic-${Math.floor(index / VERSIONS_PER_SUBJECT)}-value`;
  const version = 1 + (index % VERSIONS_PER_SUBJECT);
  const fields = Array.from({ length: FIELDS }, (_, field) => ({
    name: `field_${index}_${field}`,
    type: ['null', 'string'],
    default: null,
  }));
  const schema = JSON.stringify({ type: 'record', name: 'Order', namespace: 'com.example', fields });
  const value = { subject, version, id: index + 1, schemaType: 'AVRO', schema, references: [], deleted: false };
  return encodeRecord({ type: 'version', subject, version, value });
}

async function measureRegistry(): Promise<void> {
  const broker = await startWithoutFsync({ dataDirectory, settings });
  const pid = broker.child.pid!;
  const agent = new Agent({ keepAlive: true });
  try {
    await broker.ready;
    await call(agent, registryPort, `/schemas/ids/${VERSIONS}`);
    const memory = residentMebibytes(pid).now.toFixed(0);
    console.log(`${VERSIONS} versions: ready after ${cpuMs(pid).toFixed(0)} ms of CPU, with ${memory} MiB`);
    const microsPerRequest = async (port: number, path: (index: number) => string): Promise<number> => {
      const beforeMs = cpuMs(pid);
      let sent = 0;
      const send = async (): Promise<void> => {
        while (sent < REQUESTS) await call(agent, port, path(sent++));
      };
      await Promise.all(Array.from({ length: CONNECTIONS }, send));
      return (1000 * (cpuMs(pid) - beforeMs)) / REQUESTS;
    };
    const checks: number[] = [];
    const lookUps: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      checks.push(await microsPerRequest(httpPort, () => '/health/live'));
      // Each request is for another id, so no cache helps.
      const idOf = (index: number): number => 1 + (((round * REQUESTS + index) * 7919) % VERSIONS);
      lookUps.push(await microsPerRequest(registryPort, (index) => `/schemas/ids/${idOf(index)}`));
    }
    report('look-up by id', lookUps, 'health check', checks, 'µs');
  } finally {
    agent.destroy();
    await broker.remove();
  }
}

async function compareStarts(commit: string): Promise<void> {
  const other = await findReleasedSluice(commit);
  const startMs = async (main: string): Promise<number> => {
    const broker = await startWithoutFsync({ main, waitUntilReady: false });
    try {
      await firstAcknowledgement(broker.port);
      return cpuMs(broker.child.pid!);
    } finally {
      await broker.remove();
    }
  };
  const own: number[] = [];
  const others: number[] = [];
  for (let round = 0; round < START_ROUNDS; round++) {
    if (round % 2 === 0) own.push(await startMs(MAIN));
    others.push(await startMs(other));
    if (round % 2 === 1) own.push(await startMs(MAIN));
  }
  report('start without a registry', own, commit, others, 'ms');
}

function report(name: string, values: number[], otherName: string, others: number[], unit: string): void {
  const [own, other] = [median(values), median(others)];
  console.log(
    `${name}: ${own.toFixed(0)} ${unit} of CPU, ${otherName}: ${other.toFixed(0)}, ${(own / other).toFixed(2)} times`,
  );
}

function call(agent: Agent, port: number, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    get({ agent, host: '127.0.0.1', port, path }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${path}: status ${response.statusCode}`));
      response.resume().on('end', resolve);
    }).on('error', reject);
  });
}

/** Of all running threads. The ticks of `cpuSeconds` are too coarse for a start. */
function cpuMs(pid: number): number {
  const nanos = (thread: string) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanos(thread), 0) / 1e6;
}
