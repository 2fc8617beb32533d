/** Dead letters on one broker, and sending them again. test/queues/cluster/dead-letters-and-delays.test.ts has clusters that fail. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { ProducerCore } from '../../../src/client/producer/producer-core.ts';
import { RedriveProgress } from '../../../src/client/queue/admin/redrive-progress.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { parseDeadLetter } from '../../../src/common/records/dead-letter.ts';
import { type RecordView, readRecords } from '../../../src/common/records/reader.ts';
import { Client } from '../../../src/index.ts';
import { fetchFrom } from '../../harness/protocol/partition-io.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const PREFIX = 'errors.deadletterqueue.';
const TAKES = { [`${PREFIX}group.enable`]: 'true' };
const DELAYS = 'sluice.delayed.delivery.enable';

let broker: InProcessNode;
let client: Client;
/** By topic, the number of records after which producers fail. */
const sendsLeft = new Map<string, number>();

before(async () => {
  const { send } = ProducerCore.prototype;
  mock.method(ProducerCore.prototype, 'send', function (this: ProducerCore, ...call: Parameters<ProducerCore['send']>) {
    const left = sendsLeft.get(call[0].topic);
    if (left === 0) return Promise.reject(new Error('crash'));
    if (left !== undefined) sendsLeft.set(call[0].topic, left - 1);
    return send.apply(this, call);
  });
  const config = {
    'offsets.topic.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'group.share.min.heartbeat.interval.ms': '50',
    'group.share.heartbeat.interval.ms': '50',
    'group.share.assignment.interval.ms': '0',
  };
  broker = await startTestBroker({ config });
  client = new Client({ brokers: `127.0.0.1:${broker.port}` });
});

after(async () => {
  mock.restoreAll();
  await client.close();
  await broker.close();
});

async function alter(type: 'topic' | 'group' | 'broker', name: string, set: Record<string, string>): Promise<void> {
  const [outcome] = await client.admin().alterConfigs([{ type, name, set }]);
  if (!outcome!.ok) throw outcome!.error;
}

async function read(topic: string): Promise<RecordView[]> {
  const connection = broker.connect();
  const { records } = await fetchFrom(connection, { topic }, 0).finally(() => connection.close());
  const found: RecordView[] = [];
  for (let at = 0; at < records.length; at += batch.batchBytes(records, at)) found.push(...readRecords(records, at));
  return found;
}

async function untilLetters(topic: string, count: number): Promise<RecordView[]> {
  for (; ; await sleep(10)) {
    const records = await read(topic);
    if (records.length >= count) return records;
  }
}

async function untilWarning(group: string, reason: RegExp): Promise<void> {
  while (!broker.lines.some(({ fields }) => fields['group'] === group && reason.test(String(fields['reason']))))
    await sleep(10);
}

function headersOf(record: RecordView): Record<string, string> {
  return Object.fromEntries(record.headers.map(({ key, value }) => [key, String(value)]));
}

/** A topic and a share group with this name. */
async function openQueue(
  name: string,
  { copies = true, target = `dlq.${name}`, configs = TAKES as object | null } = {},
) {
  await client.admin().createTopic({ name, partitions: 1 });
  if (configs !== null) await client.admin().createTopic({ name: target, partitions: 1, configs: { ...configs } });
  await alter('group', name, {
    'share.auto.offset.reset': 'earliest',
    'share.delivery.count.limit': '2',
    [`${PREFIX}topic.name`]: target,
    [`${PREFIX}copy.record.enable`]: String(copies),
  });
  const producer = client.producer({ compression: 'gzip' });
  const consumer = client.shareConsumer({ groupId: name, topics: [name], maxWaitMs: 20 });
  return {
    consumer,
    async fail(values: readonly (string | Buffer)[]): Promise<void> {
      const headers = { trace: 't', '__dlq.errors.topic': 'forged' };
      await producer.sendAll(values.map((value) => ({ topic: name, key: 'key', value, headers })));
      for (let count = 0; count < values.length;) {
        const records = await consumer.receive();
        await Promise.all(records.map((record) => record.reject({ reason: 'no such address' })));
        count += records.length;
      }
    },
    [Symbol.asyncDispose]: () => consumer.close(),
  };
}

// Node warns of a listener leak if more than ten tests run the runner's `beforeEach` hook at once.
describe('dead letters', { concurrency: 8, timeout: 60_000 }, () => {
  it("contain the record, its headers, Kafka's headers and the worker's reason", async () => {
    await using queue = await openQueue('copies');
    await queue.fail(['rejected']);
    await client.producer().send({ topic: 'copies', value: 'released' });
    for (const reason of ['first', 'second']) await (await queue.consumer.receive())[0]!.release({ reason });
    const [rejected, released] = await untilLetters('dlq.copies', 2);
    assert.deepEqual([String(rejected!.key), String(rejected!.value)], ['key', 'rejected']);
    assert.deepEqual(
      rejected!.headers.map(({ key, value }) => `${key}=${value}`),
      [
        'trace=t',
        '__dlq.errors.topic=copies',
        '__dlq.errors.partition=0',
        '__dlq.errors.offset=0',
        '__dlq.errors.group=copies',
        '__dlq.errors.delivery.count=1',
        '__dlq.errors.message=Offset rejected by client.',
        'sluice-dlq-reason=no such address',
        'sluice-dlq-content=copied',
        `sluice-dlq-timestamp=${(await read('copies'))[0]!.timestamp}`,
      ],
    );
    const { deliveryCount, message, reason } = parseDeadLetter(released!.headers)!;
    assert.deepEqual([deliveryCount, message, reason], [2, 'Offset delivery count exceeded the threshold.', 'second']);
  });

  it('omit the record by default, and are redriven from the original', async () => {
    await using queue = await openQueue('references', { copies: false });
    await queue.fail(['deleted', 'kept']);
    const [letter] = await untilLetters('dlq.references', 2);
    assert.deepEqual([letter!.key, letter!.value, headersOf(letter!)['trace']], [null, null, undefined]);
    await client.admin().deleteRecords([{ topic: 'references', partition: 0, before: 1n }]);
    const { sent, skipped } = await client.admin().redriveDeadLetters({ group: 'references' });
    assert.deepEqual([sent, skipped.map(({ offset }) => offset)], [1, [0]]);
    assert.match(skipped[0]!.reason, /offset 0 of references-0 was deleted/);
    const [again] = await queue.consumer.receive();
    assert.deepEqual(
      [String(again!.value), again!.deliveryCount, again!.headers.map(({ key }) => key)],
      ['kept', 1, ['trace']],
    );
  });

  it('are split, compressed or reduced to a reference if the topic accepts only small batches', async () => {
    await using queue = await openQueue('large', { configs: { ...TAKES, 'max.message.bytes': '2000' } });
    const values = ['a'.repeat(1000), 'b'.repeat(1000), 'c'.repeat(50_000), randomBytes(5000), 'e'];
    await queue.fail(values);
    const letters = await untilLetters('dlq.large', values.length);
    assert.deepEqual(
      letters.map(({ headers, value }) => `${parseDeadLetter(headers)!.content} ${value?.length}`),
      ['copied 1000', 'copied 1000', 'copied 50000', 'too-large undefined', 'copied 1'],
    );
    assert.equal((await client.admin().redriveDeadLetters({ group: 'large' })).sent, values.length);
    const lengths = (await read('large')).slice(values.length).map(({ value }) => value!.length);
    assert.deepEqual(lengths.sort(), values.map(({ length }) => length).sort());
  });

  const OBSTACLES = [
    ['is not enabled for dead letters', {}, /Set errors.deadletterqueue.group.enable=true on the topic/, TAKES],
    [
      'is compacted',
      { ...TAKES, 'cleanup.policy': 'compact' },
      /compaction would delete/,
      { 'cleanup.policy': 'delete' },
    ],
    [
      'is too small even for a reference',
      { ...TAKES, 'max.message.bytes': '100' },
      /Increase the topic's max.message/,
      { 'max.message.bytes': '9999' },
    ],
  ] as const;
  for (const [index, [title, configs, warning, correction]] of OBSTACLES.entries()) {
    it(`stay pending while the topic ${title}`, async () => {
      const name = `waits${index}`;
      await using queue = await openQueue(name, { configs });
      await queue.fail(['a']);
      await untilWarning(name, warning);
      assert.deepEqual(await read(`dlq.${name}`), []);
      await alter('topic', `dlq.${name}`, correction);
      assert.equal(String((await untilLetters(`dlq.${name}`, 1))[0]!.value), 'a');
    });
  }

  it('never go to a topic without the prefix, and create their topic only if the cluster allows it', async () => {
    await using queue = await openQueue('guarded', { target: 'payments' });
    await queue.fail(['a']);
    await untilWarning('guarded', /must begin with dlq\./);
    await alter('group', 'guarded', { [`${PREFIX}topic.name`]: 'dlq.new' });
    await untilWarning('guarded', /does not exist/);
    await alter('broker', '', { [`${PREFIX}auto.create.topics.enable`]: 'true' });
    while (!(await client.admin().listTopics()).some(({ name }) => name === 'dlq.new')) await sleep(10);
    await untilLetters('dlq.new', 1);
    assert.deepEqual(await read('payments'), []);
  });

  it('are redriven once: selected ones first, then the rest in a redrive that is aborted and resumed', async () => {
    await using queue = await openQueue('emails');
    const values = Array.from({ length: 450 }, (_, index) => String(index));
    await queue.fail(values);
    await untilLetters('dlq.emails', values.length);
    const admin = client.admin();
    const records = [300, 300, 9999].map((offset) => ({ partition: 0, offset }));
    const chosen = await admin.redriveDeadLetters({
      group: 'emails',
      records: [...records, { partition: 7, offset: 0n }],
    });
    assert.deepEqual([chosen.sent, chosen.skippedCount], [1, 2]);
    const stop = new AbortController();
    const stopped = admin.redriveDeadLetters({ group: 'emails', signal: stop.signal, onProgress: () => stop.abort() });
    await assert.rejects(stopped, { code: 'ABORTED' });
    const page = readFileSync(join(projectRoot, 'docs', 'guides', 'dead-letters.md'), 'utf8');
    const recipe = /^const \{ sent, skipped \} = .*$/m.exec(page)![0];
    const runRecipe = new Function('client', `return (async () => { ${recipe} return [sent, skipped]; })()`);
    assert.deepEqual(await runRecipe(client), [249, []]);
    assert.deepEqual(await runRecipe(client), [0, []]);
    const again = (await read('emails')).slice(values.length).map(({ value }) => String(value));
    assert.deepEqual(again.sort(), values.sort());
  });

  for (const copies of [true, false]) {
    it(`are redriven once if a redrive fails in the middle of a page, ${copies ? 'with' : 'without'} copies`, async () => {
      const group = `interrupted-${copies}`;
      await using queue = await openQueue(group, { copies });
      const values = ['a', 'same', 'same', 'same', 'b'];
      await queue.fail(values);
      await untilLetters(`dlq.${group}`, values.length);
      for (const count of [2, 0, 1]) {
        sendsLeft.set(group, count);
        await assert.rejects(client.admin().redriveDeadLetters({ group }), /crash/);
      }
      sendsLeft.delete(group);
      assert.equal((await client.admin().redriveDeadLetters({ group })).sent, 2);
      assert.deepEqual(
        (await read(group)).map(({ value }) => String(value)),
        [...values, ...values],
      );
    });
  }

  it('are not redriven again after a script has deleted all empty groups', async () => {
    await using queue = await openQueue('tidied');
    await queue.fail(['a']);
    await untilLetters('dlq.tidied', 1);
    const admin = client.admin();
    await admin.redriveDeadLetters({ group: 'tidied' });
    const [refused] = await admin.deleteGroups(['tidied.redrive']);
    assert.match(refused!.ok ? '' : refused!.error.message, /tracks which dead letters have been redriven/);
    assert.equal((await admin.redriveDeadLetters({ group: 'tidied' })).sent, 0);
  });

  it('cannot have their redrive progress overwritten by a slower concurrent redrive', async () => {
    await using queue = await openQueue('overtaken');
    await queue.fail(['a']);
    await untilLetters('dlq.overtaken', 1);
    const end = { topic: 'dlq.overtaken', partition: 0, start: 0, end: 1, leaderEpoch: 0 };
    const slower = new RedriveProgress(undefined, end.end);
    await client.admin().redriveDeadLetters({ group: 'overtaken' });
    await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${broker.port}` });
    await assert.rejects(slower.save(cluster, 'overtaken', end), /another redrive/);
  });

  it('are not redriven if they are duplicates, belong to another group, or refer to an unrelated topic', async () => {
    await using queue = await openQueue('mixed');
    await queue.fail(['a']);
    const headers = headersOf((await untilLetters('dlq.mixed', 1))[0]!);
    const variants: Record<string, string>[] = [
      {},
      { '__dlq.errors.group': 'other', '__dlq.errors.offset': '5' },
      { '__dlq.errors.topic': 'dlq.mixed' },
    ];
    const letters = variants.map((changed) => ({
      topic: 'dlq.mixed',
      value: 'a',
      headers: { ...headers, ...changed },
    }));
    await client.producer().sendAll([...letters, { topic: 'dlq.mixed', value: 'no dead letter' }]);
    assert.deepEqual(await client.admin().redriveDeadLetters({ group: 'mixed' }), {
      sent: 1,
      skippedCount: 1,
      skipped: [
        {
          partition: 0,
          offset: 3,
          reason: 'the group has no offsets in dlq.mixed. If the record came from there, allow the topic with --to',
        },
      ],
    });
    assert.deepEqual(
      (await client.admin().listDeadLetters('mixed')).letters.map(({ offset }) => offset),
      [3n],
    );
    await assert.rejects(client.admin().redriveDeadLetters({ group: 'misspelt' }), /has no dead-letter topic/);
  });

  it('of a delayed record are not delayed again', async () => {
    await using queue = await openQueue('later');
    await alter('topic', 'later', { [DELAYS]: 'true' });
    const dueMs = Date.now() + 200;
    await client.producer().send({ topic: 'later', value: 'a', headers: { 'sluice-deliver-at': String(dueMs) } });
    const [copy] = await queue.consumer.receive();
    assert.ok(copy!.timestamp >= dueMs);
    await copy!.reject();
    await untilLetters('dlq.later', 1);
    await client.admin().redriveDeadLetters({ group: 'later' });
    assert.equal(Number((await queue.consumer.receive())[0]!.offset), 2);
  });
});

it('delayed delivery cannot be turned off or combined with compaction', async () => {
  const admin = client.admin();
  await admin.createTopic({ name: 'delays', configs: { [DELAYS]: 'TRUE' } });
  await assert.rejects(alter('topic', 'delays', { [DELAYS]: 'false' }), /cannot be turned off/);
  assert.equal((await admin.alterConfigs([{ type: 'topic', name: 'delays', remove: [DELAYS] }]))[0]!.ok, false);
  await assert.rejects(alter('topic', 'delays', { 'cleanup.policy': 'compact,delete' }), /would delete waiting/);
  const configs = { [DELAYS]: 'true', 'cleanup.policy': 'compact' };
  await assert.rejects(admin.createTopic({ name: 'both', configs }), /would delete waiting/);
});
