/**
 * Compares `sluice backup restore` into one broker with `cp -r` of the same files, and measures its memory usage with
 * ten times the data. Both are timed until they exit, and until `sync` has flushed their files to disk.
 *
 * usage: npm run bench -- restore [--mebibytes N] [--partitions N] [--rounds N] [--cached]
 *   --mebibytes   the size of the larger backup (default 4000)
 *   --partitions  default 8
 *   --rounds      default 3
 *   --cached      leaves the backup in the page cache. By default, each run begins with a cold cache.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { allOrThrow } from '../../src/client/admin/outcome.ts';
import { Client } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { MAIN } from '../../test/harness/sluice/sluice-process.ts';
import type { RunningBroker } from '../../test/harness/system/running-broker.ts';
import { touchFreeMemory } from '../harness/page-cache.ts';
import { cpuSeconds, endedChildrenCpuSeconds, residentMebibytes } from '../harness/process-usage.ts';
import { goal, machine, median, table } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

const { values: flags } = parseArgs({
  options: {
    mebibytes: { type: 'string', default: '4000' },
    partitions: { type: 'string', default: '8' },
    rounds: { type: 'string', default: '3' },
    cached: { type: 'boolean', default: false },
  },
});
const partitions = Number(flags.partitions);
const topic = 'events';
const RECORD_BYTES = 8192;
const RECORDS_PER_MEBIBYTE = 2 ** 20 / RECORD_BYTES;
const MEMORY_SAMPLE_MS = 20;

type Run = Record<
  'seconds' | 'syncedSeconds' | 'cpuSeconds' | 'peakMebibytes' | 'brokerCpuSeconds' | 'brokerMebibytes',
  number
>;

const home = makeTemporaryDirectory('sluice-bench-restore');
const backup = join(home, 'backup');
const rows: string[][] = [];
try {
  console.log(`${machine()}; load average before: ${loadavg()[0]!.toFixed(1)}`);
  const small = await measure(Math.ceil(Number(flags.mebibytes) / 10));
  const { copy, restore } = await measure(Number(flags.mebibytes));
  console.log(
    table(['run', 'MiB', 'MiB/s', 'with sync', 'CPU ms/MiB', 'of the broker', 'peak MiB', 'of the broker'], rows),
  );
  const goals = [
    goal('rate to that of a copy, with sync', copy.syncedSeconds / restore.syncedSeconds, 'at least', 0.5),
    goal('rate to that of a copy, without sync', copy.seconds / restore.seconds, 'at least', 0.5),
    goal(
      'memory of the command with ten times the data',
      restore.peakMebibytes / small.restore.peakMebibytes,
      'at most',
      1.2,
    ),
    goal(
      'memory of the broker with ten times the data',
      restore.brokerMebibytes / small.restore.brokerMebibytes,
      'at most',
      1.2,
    ),
  ];
  console.log(`\n${table(['measure', 'result', 'goal', 'met'], goals)}`);
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function measure(mebibytes: number): Promise<{ copy: Run; restore: Run }> {
  await withBroker((broker) => createBackup(broker, mebibytes));
  const [copies, restores]: [Run[], Run[]] = [[], []];
  for (let round = 0; round < Number(flags.rounds); round++) {
    copies.push(await timed(mebibytes, 'cp', ['-r', '--reflink=never', backup, join(home, 'copy')]));
    rmSync(join(home, 'copy'), { recursive: true });
    restores.push(await withBroker((broker) => restoreInto(broker, mebibytes)));
  }
  rmSync(backup, { recursive: true });
  return { copy: report('copy', mebibytes, copies), restore: report('restore', mebibytes, restores) };
}

/** The producer is idempotent, so the restore has to change the producer id and the checksum of each batch. */
async function createBackup({ bootstrap: brokers }: RunningBroker, mebibytes: number): Promise<void> {
  await using client = new Client({ brokers });
  await client.admin().createTopic({ name: topic, partitions });
  await using producer = client.producer();
  const value = randomBytes(RECORD_BYTES);
  for (let done = 0; done < mebibytes; done++) {
    const send = (_: unknown, at: number) => producer.send({ topic, partition: at % partitions, value });
    await Promise.all(Array.from({ length: RECORDS_PER_MEBIBYTE }, send));
  }
  execFileSync(process.execPath, [MAIN, 'backup', 'create', backup, '--brokers', brokers], { stdio: 'pipe' });
}

async function restoreInto({ bootstrap: brokers, child }: RunningBroker, mebibytes: number): Promise<Run> {
  const before = cpuSeconds(child.pid!);
  const run = await timed(mebibytes, process.execPath, [
    MAIN,
    'backup',
    'restore',
    backup,
    '--json',
    '--brokers',
    brokers,
  ]);
  const usage = {
    brokerCpuSeconds: cpuSeconds(child.pid!) - before,
    brokerMebibytes: residentMebibytes(child.pid!).peak,
  };
  await using client = new Client({ brokers });
  const replicas = allOrThrow(await client.admin().describeLogDirectories()).flatMap((directory) => directory.replicas);
  assert.ok(replicas.reduce((sum, { bytes }) => sum + bytes, 0) >= mebibytes * 2 ** 20, 'all is restored');
  return { ...run, ...usage };
}

async function timed(mebibytes: number, program: string, args: readonly string[]): Promise<Run> {
  execFileSync('sync', ['-f', home]);
  if (!flags.cached)
    execFileSync('find', [backup, ...'-type f -exec dd if={} iflag=nocache count=0 status=none ;'.split(' ')]);
  await touchFreeMemory(2 * mebibytes * 2 ** 20);
  const [startMs, cpuBefore] = [performance.now(), endedChildrenCpuSeconds()];
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  let peakMebibytes = 0;
  const sampling = setInterval(() => {
    peakMebibytes = residentMebibytes(child.pid!).peak || peakMebibytes;
  }, MEMORY_SAMPLE_MS);
  const [code] = await once(child, 'exit').finally(() => clearInterval(sampling));
  assert.equal(code, 0);
  const seconds = (performance.now() - startMs) / 1000;
  execFileSync('sync', ['-f', home]);
  const syncedSeconds = (performance.now() - startMs) / 1000;
  return {
    seconds,
    syncedSeconds,
    cpuSeconds: endedChildrenCpuSeconds() - cpuBefore,
    peakMebibytes,
    brokerCpuSeconds: 0,
    brokerMebibytes: 0,
  };
}

async function withBroker<T>(work: (broker: RunningBroker) => Promise<T>): Promise<T> {
  const broker = await startWithoutFsync({});
  return work(broker).finally(() => broker.remove());
}

/** Adds the medians to the table, and returns them. */
function report(name: string, mebibytes: number, runs: readonly Run[]): Run {
  const keys = Object.keys(runs[0]!) as (keyof Run)[];
  const run = Object.fromEntries(keys.map((key) => [key, median(runs.map((each) => each[key]))])) as Run;
  rows.push([
    name,
    String(mebibytes),
    ...[run.seconds, run.syncedSeconds].map((seconds) => (mebibytes / seconds).toFixed(0)),
    ...[run.cpuSeconds, run.brokerCpuSeconds].map((seconds) => ((1000 * seconds) / mebibytes).toFixed(2)),
    ...[run.peakMebibytes, run.brokerMebibytes].map((peak) => peak.toFixed(0)),
  ]);
  return run;
}
