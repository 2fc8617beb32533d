/**
 * Clients that read only through consumer groups, and Kafka's tools for groups, their offsets and the topic __consumer_offsets.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Client, consumeAll, type Operation, runAll, type ToolOutcome } from '../harness/clients/client.ts';
import { findClient, findFirst } from '../harness/clients/clients.ts';
import { GroupBroker } from '../harness/clients/group-broker.ts';
import { assertSameRecords, makeCorpus } from '../harness/clients/records.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

let broker: GroupBroker;
before(async () => {
  broker = await GroupBroker.start();
});
after(() => broker?.remove());

const CONSUMER_GROUPS = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
const CONSOLE_CONSUMER = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
const FORMATTERS = 'org.apache.kafka.tools.consumer';

/** Matches the line that kafka-consumer-groups prints for the partition. */
function partitionLine(current: number, end: number): RegExp {
  return new RegExp(`^tools\\s+for-tools\\s+0\\s+${current}\\s+${end}\\s+${end - current}\\s+-\\s+-\\s+-`, 'm');
}

async function runTools(java: Client, runs: readonly (readonly [string, ...string[]])[]): Promise<string[]> {
  const tools = runs.map(([main, ...parameters]) => {
    const server = ['--bootstrap-server', broker.bootstrap];
    return { op: 'tool' as const, main, parameters: [...server, ...parameters] };
  });
  const outcomes: ToolOutcome[] = await runAll(java, tools);
  return outcomes.map(({ exit, stdout, stderr }, at) => {
    assert.equal(exit, 0, `${runs[at]!.join(' ')}\n${stdout}\n${stderr}`);
    return stdout;
  });
}

for (const name of ['kafkajs', 'platformatic'] as const) {
  test(`${name} reads records of every codec unchanged through a consumer group`, async (context) => {
    const writer = requireToolchain(context, await findFirst(['confluent-kafka', 'franz-go']))?.(broker.bootstrap);
    const { value: factory, reason } = await findClient(name);
    if (writer === undefined) return;
    if (factory === undefined) return context.skip(`SKIPPED: ${reason}`);
    const reader = factory(broker.bootstrap);
    const written = reader.codecs.map((codec) => {
      const topic = `${name}-reads-${codec}`;
      return { codec, topic, records: makeCorpus({ label: topic, partitions: 3, count: 200, headers: 'unique' }) };
    });
    await runAll(writer, [
      { op: 'createTopics', topics: written.map(({ topic }) => ({ name: topic, partitions: 3 })) },
      ...written.map(({ topic, codec, records }) => ({ op: 'produce', topic, records, codec, acks: -1 }) as const),
    ] as Operation[]);
    for (const { topic, records } of written) {
      assertSameRecords(await consumeAll(reader, topic, records), records, { subject: topic });
    }
  });
}

test("Apache Kafka's tools describe, reset and delete groups, and read __consumer_offsets", async (context) => {
  const java = requireToolchain(context, await findClient('java'))?.(broker.bootstrap);
  if (java === undefined) return;
  const topic = 'for-tools';
  const records = makeCorpus({ label: topic, partitions: 1, count: 20 });
  await runAll(java, [
    { op: 'createTopics', topics: [{ name: topic, partitions: 1 }] },
    { op: 'produce', topic, records, codec: 'none', acks: -1 },
  ]);
  const end = records.length;
  const consume = [CONSOLE_CONSUMER, '--topic', topic, '--group', 'tools', '--from-beginning'] as const;
  const classic = ['--command-property', 'group.protocol=classic'];
  const describeGroup = [CONSUMER_GROUPS, '--describe', '--group', 'tools'] as const;
  const [, listed, described] = await runTools(java, [
    [...consume, '--max-messages', String(end), '--timeout-ms', '20000', ...classic],
    [CONSUMER_GROUPS, '--list', '--state'],
    describeGroup,
  ]);
  assert.match(listed!, /^tools\s+Empty/m);
  assert.match(described!, partitionLine(end, end));
  await broker.kill();
  await broker.restart();
  const [afterRestart, reset, afterReset] = await runTools(java, [
    describeGroup,
    [CONSUMER_GROUPS, '--reset-offsets', '--group', 'tools', '--topic', topic, '--shift-by', '-5', '--execute'],
    describeGroup,
  ]);
  assert.match(afterRestart!, partitionLine(end, end));
  assert.match(reset!, new RegExp(`^tools\\s+for-tools\\s+0\\s+${end - 5}`, 'm'));
  assert.match(afterReset!, partitionLine(end - 5, end));
  const readOffsetsTopic = (formatter: string) =>
    [
      CONSOLE_CONSUMER,
      '--topic',
      '__consumer_offsets',
      '--from-beginning',
      '--timeout-ms',
      '8000',
      '--formatter',
      `${FORMATTERS}.${formatter}`,
      ...classic,
    ] as unknown as readonly [string, ...string[]];
  const [offsets, metadata, , listedLater] = await runTools(java, [
    readOffsetsTopic('OffsetsMessageFormatter'),
    readOffsetsTopic('GroupMetadataMessageFormatter'),
    [CONSUMER_GROUPS, '--delete', '--group', 'tools'],
    [CONSUMER_GROUPS, '--list'],
  ]);
  const key = '"type":1,"data":{"group":"tools","topic":"for-tools","partition":0}';
  assert.ok(offsets!.includes(`{"key":{${key}},"value":{"version":4,"data":{"offset":${end - 5},`), offsets);
  assert.match(
    metadata!,
    /"type":2,"data":\{"group":"tools"\}\},"value":\{"version":3,"data":\{"protocolType":"consumer"/,
  );
  assert.doesNotMatch(listedLater!, /^tools$/m);
});
