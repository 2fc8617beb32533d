/**
 * Kills the broker with SIGKILL at random times under load and restarts it. After every restart, the log must contain each
 * acknowledged record once, in order and at its acknowledged offset.
 *
 * SLUICE_KILLS sets the number of kills (default: 8). SLUICE_SEED=n repeats the random times of a run.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freshSeed } from '../../src/common/base/random-tests.test-support.ts';
import { type Client, runAll, runOne } from '../harness/clients/client.ts';
import { findFirst } from '../harness/clients/clients.ts';
import { startTarget, type TargetOptions } from '../harness/clients/target.ts';
import { clientsDirectory } from '../harness/system/paths.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { endChild } from '../harness/system/program.ts';
import type { RunningBroker } from '../harness/system/running-broker.ts';
import { findPythonClient, type Invocation, requireToolchain } from '../harness/system/toolchain.ts';
import { type Acknowledgement, checkHistory, type LogEntry } from './history.ts';

const KILLS = Number(process.env['SLUICE_KILLS'] ?? 8);
const TOPIC = 'killed';
const PARTITIONS = 4;
const RECORDS_PER_SECOND = 3000;
const MAX_DELAY_MS = 1500;
const MAX_RECOVERY_DELAY_MS = 400;
/** After every fourth kill, the broker is killed again while it recovers. */
const KILLS_PER_RECOVERY_KILL = 4;
const ACKNOWLEDGEMENT_TIMEOUT_MS = 30_000;
/** The broker often starts new segments and adds index entries, so that some kills interrupt that. */
const TOPIC_CONFIGS = { 'segment.bytes': '1048576', 'index.interval.bytes': '1024' };

test('no acknowledged record is lost or duplicated when the broker is killed at random times', async (context) => {
  const python = requireToolchain(context, await findPythonClient());
  const createReader = requireToolchain(context, await findFirst(['franz-go', 'confluent-kafka', 'java']));
  if (python === undefined || createReader === undefined) return;
  context.diagnostic(`SLUICE_SEED=${freshSeed}`);
  const random = seededRandom(freshSeed);
  const [port, controllerPort] = (await unusedPorts(2)) as [number, number];
  const dataDirectory = mkdtempSync(join(tmpdir(), 'kill-9-'));
  const options: TargetOptions = { port, controllerPort, dataDirectory };
  const firstBroker = await startTarget(options);
  const brokers = [firstBroker];
  context.after(async () => {
    for (const broker of brokers) await broker.remove();
    rmSync(dataDirectory, { recursive: true, force: true });
  });
  const reader = createReader(firstBroker.bootstrap);
  await runOne(reader, {
    op: 'createTopics',
    topics: [{ name: TOPIC, partitions: PARTITIONS, configs: TOPIC_CONFIGS }],
  });
  const producer = startProducer(python, firstBroker.bootstrap);
  context.after(() => endChild(producer.child, 0));

  for (let kill = 1; kill <= KILLS; kill++) {
    await producer.waitForAcknowledgements(100);
    await sleep(random() * MAX_DELAY_MS);
    await killBroker(brokers.at(-1)!);
    if (kill % KILLS_PER_RECOVERY_KILL === 0) {
      const starting = await startTarget({ ...options, waitUntilReady: false });
      brokers.push(starting);
      await sleep(random() * MAX_RECOVERY_DELAY_MS);
      await killBroker(starting);
    }
    brokers.push(await startTarget(options));
    await checkLog(reader, producer, `after kill ${kill} of ${KILLS} (SLUICE_SEED=${freshSeed})`);
  }
  const sentCount = await producer.finish();
  await checkLog(reader, producer, `at the end (SLUICE_SEED=${freshSeed})`);
  assert.equal(producer.acknowledged.length, sentCount, 'some records were never acknowledged');
  context.diagnostic(`${KILLS} kills, ${sentCount} records`);
});

/** The generator Mulberry32. */
function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

async function killBroker(broker: RunningBroker): Promise<void> {
  const { child } = broker;
  assert.equal(child.exitCode, null, `the broker ended unexpectedly:\n${broker.output().slice(-3000)}`);
  const exited = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGKILL');
  await exited;
}

interface TestProducer {
  readonly child: ChildProcess;
  readonly acknowledged: Acknowledgement[];
  /** Waits for `count` more acknowledgements. */
  waitForAcknowledgements(count: number): Promise<void>;
  /** Lets the producer flush and end. Returns the number of records that it sent. */
  finish(): Promise<number>;
}

function startProducer(python: Invocation, bootstrap: string): TestProducer {
  const program = join(clientsDirectory, 'python', 'load.py');
  const child = spawn(python.command, [program, bootstrap, TOPIC, String(PARTITIONS), String(RECORDS_PER_SECOND)], {
    env: { ...process.env, ...python.environment },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const acknowledged: Acknowledgement[] = [];
  const failures: string[] = [];
  let sentCount: number | undefined;
  const lines = createInterface({ input: child.stdout });
  lines.on('line', (line) => {
    if (line.startsWith('failed')) failures.push(line);
    else if (line.startsWith('sent')) sentCount = Number(line.slice(5));
    else {
      const [partition, number, offset] = line.split(' ').map(Number) as [number, number, number];
      acknowledged.push({ partition, number, offset });
    }
  });
  const outputEnd = new Promise<void>((resolve) => lines.once('close', resolve));
  return {
    child,
    acknowledged,
    waitForAcknowledgements: async (count) => {
      const deadline = performance.now() + ACKNOWLEDGEMENT_TIMEOUT_MS;
      for (const wanted = acknowledged.length + count; acknowledged.length < wanted;) {
        assert.deepEqual(failures, []);
        assert.equal(child.exitCode, null, 'the producer ended unexpectedly');
        assert.ok(
          performance.now() < deadline,
          `not ${count} acknowledgements within ${ACKNOWLEDGEMENT_TIMEOUT_MS} ms`,
        );
        await sleep(10);
      }
    },
    finish: async () => {
      child.stdin.end();
      await outputEnd;
      assert.deepEqual(failures, []);
      assert.ok(sentCount !== undefined, 'the producer did not print the number of records');
      return sentCount;
    },
  };
}

async function checkLog(reader: Client, producer: TestProducer, when: string): Promise<void> {
  // The end offsets are read after this copy, so they are above the offsets of all these records.
  const acknowledged = [...producer.acknowledged];
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  const ends = await runAll(
    reader,
    partitions.map((partition) => ({ op: 'listOffsets', topic: TOPIC, partition, at: 'latest' }) as const),
  );
  const positions = partitions.map((partition) => ({ partition, offset: 0, count: ends[partition]!.offset }) as const);
  const records = await runOne(reader, { op: 'consume', topic: TOPIC, partitions: positions });
  const log = new Map<number, LogEntry[]>(partitions.map((partition) => [partition, []]));
  for (const { partition, offset, value } of records) {
    log.get(partition)!.push({ offset, number: Number(value!.toString('latin1', 0, 12)) });
  }
  const violations = checkHistory(acknowledged, log);
  assert.deepEqual(violations, [], `${when}: ${violations.length} violations`);
}
