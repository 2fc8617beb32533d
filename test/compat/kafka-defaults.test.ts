/**
 * Checks the Kafka column of the README's table of defaults. The Sluice column is checked, row by row, by
 * test/cluster/power-failures.test.ts, src/server/controller/default-replication.test.ts, src/testing/advance-time.test.ts
 * (two rows) and test/simulation/programs/default-options.test.ts (two rows).
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { Client } from '../../src/index.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const MONTH_MS = 30 * 24 * 3600_000;
const BROKER_DEFAULTS = {
  'log.flush.interval.messages': '9223372036854775807',
  'default.replication.factor': '1',
  'offsets.retention.minutes': String(7 * 24 * 60),
};
const PRINT_CONSUMER_DEFAULTS = `class Defaults {
  public static void main(String[] names) {
    var defaults = org.apache.kafka.clients.consumer.ConsumerConfig.configDef().defaultValues();
    for (var name : names) System.out.println(defaults.get(name));
  }
}`;

test('Kafka does not fsync, replicate, keep unused offsets or keep a backfill by default', async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  // These only bring the next retention check forward.
  const settings = { 'log.initial.task.delay.ms': '0', 'log.retention.check.interval.ms': '500' };
  const kafka = await startApacheKafka({ classPath, settings });
  context.after(() => kafka.remove());
  await using client = new Client({ brokers: kafka.bootstrap });
  const admin = client.admin();

  const [{ entries }] = await admin.describeConfigs([{ type: 'broker', name: '1' }]);
  const listed = entries.filter(({ name }) => name in BROKER_DEFAULTS);
  assert.deepEqual(Object.fromEntries(listed.map(({ name, value }) => [name, value])), BROKER_DEFAULTS);

  await client.producer().send({ topic: 'history', value: 'old', timestamp: Date.now() - MONTH_MS });
  await until(async () => {
    const [{ offset }] = await admin.listOffsets([{ topic: 'history', partition: 0, at: 'earliest' }]);
    return offset === 1n;
  }, 'Kafka deletes the record');
});

test("Kafka's consumer starts at the end and reads aborted records by default", async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  const home = mkdtempSync(join(tmpdir(), 'kafka-defaults-'));
  context.after(() => rmSync(home, { recursive: true }));
  const source = join(home, 'Defaults.java');
  writeFileSync(source, PRINT_CONSUMER_DEFAULTS);
  const { stdout } = await runSuccessfully('java', ['-cp', classPath, source, 'auto.offset.reset', 'isolation.level']);
  assert.deepEqual(String(stdout).trim().split('\n'), ['latest', 'read_uncommitted']);
});
