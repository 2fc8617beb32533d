/**
 * Kafka's tool DumpLogSegments reads all files of the broker's data directory: segments, indexes, producer snapshots, and the
 * metadata log with its snapshots.
 */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { type Client, type Operation, runAll, type ToolOutcome } from '../harness/clients/client.ts';
import { findClient } from '../harness/clients/clients.ts';
import { makeCorpus, type TestRecord } from '../harness/clients/records.ts';
import { startTarget } from '../harness/clients/target.ts';
import type { RunningBroker } from '../harness/system/running-broker.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const DUMP_LOG_SEGMENTS = 'org.apache.kafka.tools.DumpLogSegments';
const METADATA_PARTITION = '__cluster_metadata-0';
/** With these configs each partition gets several segments, and each segment has index entries. */
const SEGMENT_CONFIGS = { 'segment.bytes': '1048576', 'index.interval.bytes': '512' };
const PRODUCE_OPERATIONS = 4;
/** The tool reports errors in its output, but its exit code may still be 0. */
const ERROR_PATTERN =
  /mismatch|corrupt|invalid|not valid|missing|failed|error|exception|Non-monotonic|Found .* (out of order|duplicate)|isvalid: false/i;

describe('DumpLogSegments', () => {
  let broker: RunningBroker | undefined;
  let client: Client | undefined;
  let reason: string | undefined;
  const topics = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
  const written = new Map<string, TestRecord[]>();

  before(async () => {
    const java = await findClient('java');
    reason = java.reason;
    if (java.value === undefined) return;
    broker = await startTarget();
    client = java.value(broker.bootstrap);
    await runAll(client, planOperations());
    await broker.stop();
  });
  after(() => broker?.remove());

  const planOperations = (): Operation[] => {
    const create: Operation = {
      op: 'createTopics',
      topics: topics.map((codec) => ({ name: `dump.${codec}`, partitions: 1, configs: SEGMENT_CONFIGS })),
    };
    const writes = topics.flatMap((codec) =>
      Array.from({ length: PRODUCE_OPERATIONS }, (_, i): Operation => {
        const topic = `dump.${codec}`;
        const records = makeCorpus({ label: `${topic} ${i}`, partitions: 1, count: 500, large: i % 2 === 0 });
        written.set(topic, [...(written.get(topic) ?? []), ...records]);
        return { op: 'produce', topic, records, codec, acks: -1, idempotent: true };
      }),
    );
    const alter: Operation = {
      op: 'alterConfigs',
      type: 'topic',
      name: 'dump.none',
      set: { 'retention.ms': '999999999' },
    };
    return [create, ...writes, alter, { op: 'createPartitions', topic: 'dump.gzip', total: 2 }];
  };

  const files = (partition: string, suffix: string): string[] => {
    const directory = join(broker!.dataDirectory, partition);
    return readdirSync(directory)
      .filter((name) => name.endsWith(suffix))
      .sort()
      .map((name) => join(directory, name));
  };

  /** Runs the tool for each file and fails if it reports an error. */
  const dump = async (paths: readonly string[], ...flags: string[]): Promise<ToolOutcome[]> => {
    const runs = paths.map((path) => ({
      op: 'tool' as const,
      main: DUMP_LOG_SEGMENTS,
      parameters: ['--files', path, ...flags],
    }));
    const outcomes = await runAll(client!, runs);
    for (const [i, { exit, stdout, stderr }] of outcomes.entries()) {
      const text = `${runs[i]!.parameters.join(' ')}\n${stdout.slice(0, 3000)}\n${stderr}`;
      assert.equal(exit, 0, text);
      assert.equal(withoutFirstOffset(stderr), '', text);
      assert.deepEqual(errorLines(stdout), [], text);
    }
    return outcomes;
  };
  const isAvailable = (context: TestContext): boolean =>
    requireToolchain(context, client === undefined ? { reason: reason ?? 'no java' } : { value: client }) !== undefined;

  test('all records are in the segments, and all batches are valid', async (context) => {
    if (!isAvailable(context)) return;
    for (const [topic, records] of written) {
      const segments = files(`${topic}-0`, '.log');
      assert.ok(segments.length >= 2 || topic !== 'dump.none', `${topic} has only ${segments.length} segment`);
      const outcomes = await dump(segments, '--deep-iteration');
      const offsets = outcomes.flatMap(({ stdout }) =>
        [...stdout.matchAll(/^\| offset: (\d+) /gm)].map((match) => Number(match[1])),
      );
      assert.deepEqual(
        offsets,
        records.map((_, i) => i),
        `offsets of ${topic}`,
      );
    }
  });

  test('the indexes are valid and match their segments', async (context) => {
    if (!isAvailable(context)) return;
    const partitions = [...written.keys()].map((topic) => `${topic}-0`);
    const offsetIndexes = partitions.flatMap((partition) => files(partition, '.index'));
    const timeIndexes = partitions.flatMap((partition) => files(partition, '.timeindex'));
    const checks = await dump(offsetIndexes, '--index-sanity-check');
    for (const { stdout } of checks) assert.match(stdout, /passed sanity check/);
    const entries = await dump(offsetIndexes.filter((path) => statSync(path).size > 0));
    assert.ok(
      entries.some(({ stdout }) => /offset: \d+ position: \d+/.test(stdout)),
      'no index has an entry',
    );
    const times = await dump(timeIndexes.filter((path) => statSync(path).size > 0));
    assert.ok(
      times.some(({ stdout }) => /timestamp: \d+ offset: \d+/.test(stdout)),
      'no time index has an entry',
    );
  });

  test('the producer snapshots are valid', async (context) => {
    if (!isAvailable(context)) return;
    const snapshots = [...written.keys()].flatMap((topic) => files(`${topic}-0`, '.snapshot'));
    assert.ok(snapshots.length > 0, 'the broker wrote no producer snapshot when it stopped');
    const outcomes = await dump(snapshots);
    assert.ok(outcomes.some(({ stdout }) => /producerId: \d+ producerEpoch: 0/.test(stdout)));
  });

  test('the metadata log and its snapshots are valid', async (context) => {
    if (!isAvailable(context)) return;
    const log = await dump(files(METADATA_PARTITION, '.log'), '--cluster-metadata-decoder', '--skip-record-metadata');
    const text = log.map(({ stdout }) => stdout).join('');
    for (const topic of written.keys()) assert.ok(text.includes(`"name":"${topic}"`), `no topic record of ${topic}`);
    assert.match(text, /"type":"PARTITION_RECORD"/);
    assert.match(text, /"type":"CONFIG_RECORD"[^\n]*"retention.ms","value":"999999999"/);
    await dump(files(METADATA_PARTITION, '.checkpoint'), '--cluster-metadata-decoder');
  });
});

/** Lines that start with '|' contain the text of records, so they are not searched for errors. */
function errorLines(stdout: string): string[] {
  return stdout
    .split('\n')
    .filter((line) => !line.startsWith('|') && ERROR_PATTERN.test(line.replace('isvalid: true', '')));
}

/** The tool wrongly reports a gap before the first offset of each segment that does not start at 0. */
function withoutFirstOffset(stderr: string): string {
  return stderr.replace(/^Non-consecutive offsets in .*?0*(\d+)\.log\n {2}-1 is followed by \1\n/gm, '');
}
