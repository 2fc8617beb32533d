import assert from 'node:assert/strict';
import { readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType, controlKey, endTransactionValue } from '../../../common/records/control.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { LogManager } from '../directories/log-manager.ts';
import { appendEach, buildRecords, FIRST_TIMESTAMP, testDependencies } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { type Finding, type VerifySummary, verifyDirectory } from './verify.ts';

const TOPIC = { topic: 'orders', partition: 0 };
const CONFIG = { ...testLogConfig, segmentBytes: 1200, indexIntervalBytes: 200, retentionMs: -1 };
const FIRST = '00000000000000000000';

function managerOf(directory: string): LogManager {
  const options = { directories: [directory], nodeId: 1, configOf: () => CONFIG, producerIdExpirationMs: 2 ** 52 };
  return new LogManager(options, testDependencies());
}

/** Creates a log directory with several segments, leader epochs, and committed, aborted and open transactions. */
async function makeDirectory(directory: string): Promise<void> {
  const manager = managerOf(directory);
  await manager.open();
  const log = manager.getOrCreate(TOPIC, 'ckhF3xLEQsqTd6aJf9KTaQ', CONFIG, { isNew: true });
  let timestamp = FIRST_TIMESTAMP;
  const append = (bytes: Buffer, leaderEpoch: number): void => {
    assert.ok(log.appender.appendAsLeader(bytes, { leaderEpoch, origin: 'coordinator' }).ok);
  };
  for (let round = 0; round < 24; round++) {
    const producerId = round % 3;
    const epoch = round < 12 ? 0 : 2;
    timestamp += 1000;
    append(
      buildRecords({ values: ['x'.repeat(90)], timestamp, producerId, producerEpoch: 0, transactional: true }),
      epoch,
    );
    append(buildRecords({ values: ['plain', 'two'], timestamp }), epoch);
    if (round === 23) break;
    const key = controlKey(round % 2 === 0 ? ControlType.ABORT : ControlType.COMMIT);
    const records = [{ key, value: endTransactionValue(0), timestamp }];
    append(buildBatch({ producerId, producerEpoch: 0, transactional: true, control: true, records }), epoch);
  }
  await manager.close();
}

async function withDirectory(run: (directory: string, partition: string) => Promise<void>): Promise<void> {
  const directory = makeTemporaryDirectory('sluice-verify');
  try {
    await makeDirectory(directory);
    await run(directory, `${directory}/orders-0`);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function verify(directory: string): Promise<{ findings: Finding[]; summary: VerifySummary }> {
  const findings: Finding[] = [];
  const summary = await verifyDirectory(directory, { onFinding: (finding) => findings.push(finding) }, disk);
  return { findings, summary };
}

/** Adds `by` to one byte. */
function poke(path: string, at: number, by: number): void {
  edit(path, (bytes) => {
    bytes[at] = bytes[at]! + by;
    return bytes;
  });
}

function edit(path: string, change: (bytes: Buffer) => Buffer): void {
  writeFileSync(path, change(readFileSync(path)));
}

const filesOf = (partition: string, suffix: string): string[] =>
  readdirSync(partition)
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => `${partition}/${name}`);

test('a valid directory has no findings, and its segments and batches are counted', async () => {
  await withDirectory(async (directory, partition) => {
    const seen: number[] = [];
    const findings: Finding[] = [];
    const summary = await verifyDirectory(
      directory,
      {
        onFinding: (finding) => findings.push(finding),
        onProgress: ({ doneBytes, totalBytes }) => seen.push(doneBytes / totalBytes),
      },
      disk,
    );
    assert.deepEqual(findings, []);
    assert.equal(summary.segments, filesOf(partition, '.log').length);
    assert.ok(summary.segments > 3);
    assert.equal(summary.batches, 24 * 3 - 1);
    assert.equal(seen.at(-1), 1);
    assert.deepEqual((await verify(partition)).findings, [], 'the directory of one partition alone');
  });
});

test('the epochs of deleted records are not missed', async () => {
  await withDirectory(async (directory) => {
    const manager = managerOf(directory);
    await manager.open();
    const log = manager.get(TOPIC)!;
    for (const leaderEpoch of [3, 4]) {
      const records = buildRecords({ values: ['a', 'b'], timestamp: FIRST_TIMESTAMP });
      assert.ok(log.appender.appendAsLeader(records, { leaderEpoch, origin: 'client' }).ok);
    }
    log.maintenance.advanceStartOffset(log.endOffset - 1);
    await manager.close();
    assert.deepEqual((await verify(directory)).findings, []);
  });
});

test('a gap between segments is reported, unless the log has recorded it', async () => {
  await withDirectory(async (directory, partition) => {
    const gaps = async () => (await verify(directory)).findings.filter(({ problem }) => /between two/.test(problem));
    rmSync(filesOf(partition, '.log')[1]!);
    assert.equal((await gaps()).length, 1);
    writeFileSync(`${partition}/sluice-gaps-below-1000`, '');
    assert.deepEqual(await gaps(), []);
  });
});

interface Damage {
  readonly what: string;
  readonly make: (partition: string, directory: string) => void;
  readonly expected: RegExp;
  readonly severity?: Finding['severity'];
  /** False if the next startup does not repair it. */
  readonly repaired?: false;
}

const swap = (bytes: Buffer, at: number, size: number): Buffer => {
  const first = Buffer.from(bytes.subarray(at, at + size));
  bytes.copy(bytes, at, at + size, at + 2 * size);
  first.copy(bytes, at + size);
  return bytes;
};

const DAMAGES: readonly Damage[] = [
  {
    what: 'a flipped bit in a record',
    make: (partition) => poke(`${partition}/${FIRST}.log`, 100, 1),
    expected: /does not match its checksum/,
  },
  {
    what: 'an incomplete batch',
    make: (partition) => truncateSync(filesOf(partition, '.log').at(-1)!, 200),
    expected: /bytes are not a batch/,
  },
  {
    what: 'garbage in the middle of a segment',
    make: (partition) => edit(filesOf(partition, '.log')[1]!, (bytes) => bytes.fill(0xff, 300, 400)),
    expected: /bytes are not a batch|checksum/,
  },
  {
    what: 'a segment with the same batches twice',
    make: (partition) => {
      edit(filesOf(partition, '.log').at(-1)!, (bytes) => Buffer.concat([bytes, bytes]));
    },
    expected: /does not follow/,
  },
  {
    what: 'a segment under the name of a later one',
    make: (partition) => renameSync(`${partition}/${FIRST}.log`, `${partition}/00000000000000000009.log`),
    expected: /does not follow|belongs to the next segment/,
    repaired: false,
  },
  {
    what: 'an offset index that points between batches',
    make: (partition) => poke(`${partition}/${FIRST}.index`, 7, 1),
    expected: /\.index.*into the middle of a batch/,
  },
  {
    what: 'an offset index that is not in ascending order',
    make: (partition) => edit(`${partition}/${FIRST}.index`, (bytes) => swap(bytes, 0, 8)),
    expected: /\.index.*(ascending order|middle|points at)/,
    severity: 'warning',
  },
  {
    what: 'a preallocated index',
    make: (partition) => edit(`${partition}/${FIRST}.index`, (bytes) => Buffer.concat([bytes, Buffer.alloc(800)])),
    expected: /\.index.*preallocated/,
    severity: 'note',
  },
  {
    what: 'a missing index',
    make: (partition) => rmSync(`${partition}/${FIRST}.timeindex`),
    expected: /\.timeindex.*missing/,
    severity: 'warning',
  },
  {
    what: 'a time index with another timestamp',
    make: (partition) => poke(`${partition}/${FIRST}.timeindex`, 7, 1),
    expected: /\.timeindex.*largest timestamp/,
  },
  {
    what: 'an index that ends inside an entry',
    make: (partition) => edit(`${partition}/${FIRST}.index`, (bytes) => bytes.subarray(0, bytes.length - 3)),
    expected: /\.index.*ends in the middle of an entry/,
    severity: 'warning',
  },
  {
    what: 'a missing transaction index',
    make: (partition) => rmSync(filesOf(partition, '.txnindex')[0]!),
    expected: /\.txnindex.*missing, so consumers of committed records get its records/,
  },
  {
    what: 'an aborted transaction of another producer',
    make: (partition) => poke(filesOf(partition, '.txnindex')[0]!, 9, 9),
    expected: /\.txnindex.*ended producer .*, not producer/,
  },
  {
    what: 'an aborted transaction without a marker',
    make: (partition) => poke(filesOf(partition, '.txnindex')[0]!, 25, 1),
    expected: /\.txnindex.*(no marker|is missing)/,
  },
  {
    what: 'a corrupt producer snapshot',
    make: (partition) => poke(filesOf(partition, '.snapshot').at(-1)!, 12, 1),
    expected: /snapshot is corrupt/,
    severity: 'warning',
  },
  {
    what: 'the producer snapshot of another offset',
    make: (partition) => {
      const [first, ...others] = filesOf(partition, '.snapshot');
      writeFileSync(first!, readFileSync(others.at(-1)!));
    },
    expected: /\.snapshot.*last batch of producer/,
    repaired: false,
  },
  {
    what: 'a missing leader epoch',
    make: (partition) => writeFileSync(`${partition}/leader-epoch-checkpoint`, '0\n1\n0 0\n'),
    expected: /epoch 2 begins at/,
    severity: 'warning',
  },
  {
    what: 'a corrupt leader epoch checkpoint',
    make: (partition) => writeFileSync(`${partition}/leader-epoch-checkpoint`, 'epochs'),
    expected: /leader-epoch-checkpoint/,
    severity: 'warning',
  },
  {
    what: 'an invalid topic id',
    make: (partition) => writeFileSync(`${partition}/partition.metadata`, 'version: 0\ntopic_id: ?'),
    expected: /has no valid topic id/,
    repaired: false,
  },
  {
    what: "a recovery point after the log's end",
    make: (_partition, directory) =>
      writeFileSync(`${directory}/recovery-point-offset-checkpoint`, '0\n1\norders 0 100000\n'),
    expected: /orders-0 is at offset 100000, beyond the log end offset/,
  },
  {
    what: 'a corrupt checkpoint',
    make: (_partition, directory) => writeFileSync(`${directory}/replication-offset-checkpoint`, '0\n7\n'),
    expected: /replication-offset-checkpoint.*0 entries instead of 7/,
    severity: 'warning',
  },
  {
    what: 'a meta.properties without cluster and node',
    make: (_partition, directory) => writeFileSync(`${directory}/meta.properties`, 'version=1\n'),
    expected: /meta\.properties.*missing/,
    repaired: false,
  },
];

const textOf = ({ path, problem }: Finding): string => `${path}: ${problem}`;

for (const { what, make, expected, severity = 'error', repaired } of DAMAGES) {
  test(`${what} is reported${repaired === false ? '' : ', and repaired by the next startup'}`, async () => {
    await withDirectory(async (directory, partition) => {
      make(partition, directory);
      const { findings, summary } = await verify(directory);
      const matching = findings.filter((finding) => expected.test(textOf(finding)));
      assert.ok(matching.length > 0, `not among: ${findings.map(textOf).join('\n')}`);
      assert.ok(
        matching.some((finding) => finding.severity === severity),
        matching[0]?.severity,
      );
      assert.ok(findings.every(({ recovery }) => recovery.length > 0));
      assert.ok(summary.findings[severity] > 0);
      if (repaired === false) return;
      // The findings advise to remove these files, so that the next start checks everything.
      rmSync(`${directory}/.kafka_cleanshutdown`, { force: true });
      rmSync(`${directory}/recovery-point-offset-checkpoint`, { force: true });
      const manager = managerOf(directory);
      await manager.open();
      await manager.close();
      const after = await verify(directory);
      const left = after.findings.filter((finding) => finding.severity !== 'note');
      assert.deepEqual(left.map(textOf), []);
    });
  });
}

test('the advice for a corrupt batch depends on whether the next startup checks its segment', async () => {
  await withDirectory(async (directory, partition) => {
    poke(`${partition}/${FIRST}.log`, 100, 1);
    const recoveryOf = async (): Promise<string> => (await verify(directory)).findings[0]!.recovery;
    assert.match(await recoveryOf(), /does not check this segment/);
    rmSync(`${directory}/.kafka_cleanshutdown`);
    assert.match(await recoveryOf(), /does not check this segment/, 'the recovery point is after it');
    rmSync(`${directory}/recovery-point-offset-checkpoint`);
    assert.match(await recoveryOf(), /truncates the log to offset 0; .* all later segments are removed from the log/);
  });
});

test('if a file has many similar findings, the first ones are reported and the rest are counted', async () => {
  await withDirectory(async (directory, partition) => {
    const [path = ''] = filesOf(partition, '.log');
    edit(path, (bytes) => {
      const copies = Array.from({ length: 20 }, () => bytes.subarray(0, bytes.readInt32BE(8) + 12));
      return Buffer.concat([bytes, ...copies]);
    });
    const { findings, summary } = await verify(directory);
    const matching = findings.filter((finding) => finding.path === path);
    assert.ok(matching.length <= 25, `${matching.length} findings are reported`);
    assert.ok(
      matching.some(({ problem }) => /\d+ more findings of this kind/.test(problem)) || summary.findings.error >= 20,
    );
  });
});

test('temporary files left by the last process are reported as notes', async () => {
  await withDirectory(async (directory, partition) => {
    writeFileSync(`${partition}/${FIRST}.log.deleted`, '');
    writeFileSync(`${partition}/${FIRST}.log.cleaned`, '');
    const { findings, summary } = await verify(directory);
    assert.deepEqual(
      findings.map(({ severity }) => severity),
      ['note', 'note'],
    );
    assert.equal(summary.findings.error + summary.findings.warning, 0);
  });
});

test("a corrupt batch below a background flush's snapshot is not reported as being truncated at startup", async () => {
  const directory = makeTemporaryDirectory('sluice-verify');
  try {
    const manager = managerOf(directory);
    await manager.open();
    const log = manager.getOrCreate(TOPIC, 'ckhF3xLEQsqTd6aJf9KTaQ', CONFIG, { isNew: true });
    appendEach(log, ['a', 'b']);
    await Log.partsOf(log).durability.flush({ withSnapshot: true });
    appendEach(log, ['c']);
    await manager.close();
    assert.deepEqual((await verify(directory)).findings, []);
    rmSync(`${directory}/.kafka_cleanshutdown`);
    const path = `${directory}/orders-0/${FIRST}.log`;
    writeFileSync(path, readFileSync(path).fill(0xff, 64, 65));
    const { findings } = await verify(directory);
    assert.match(findings.find((finding) => finding.path === path)!.recovery, /restore it from another replica/);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

test('no deletion is advised for a file that cannot be read', () =>
  withDirectory(async (directory) => {
    const denied = Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
    const readFile = (path: string) =>
      /(partition\.metadata|epoch-checkpoint)$/.test(path) ? assert.fail(denied) : disk.readFile(path);
    const advice: string[] = [];
    await verifyDirectory(directory, { onFinding: ({ recovery }) => advice.push(recovery) }, { ...disk, readFile });
    assert.equal(advice.filter((each) => each.startsWith('the file was not checked')).length, 2);
    assert.doesNotMatch(advice.join(), /remove/);
  }));
