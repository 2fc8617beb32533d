/** Dead jobs are kept until someone handles them, and the tools show their values in full. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { buffer, Client, startBroker } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const broker = await startBroker({ config: QUEUE_BROKER_SETTINGS });
const client = new Client({ brokers: broker.bootstrapServers, logger: { warn: () => undefined } });
const admin = client.admin();
after(() => client.close().finally(() => broker.close()));

const run = (line: string) => new SluiceCommand().output([...line.split(' '), '--brokers', broker.bootstrapServers]);

function sendInvoice(): never {
  throw new Error('no address');
}

function untilDead(group: string, count: number) {
  return eventually(async () => {
    const { letters } = await admin.listDeadLetters(group);
    assert.equal(letters.length, count);
    return letters;
  });
}

async function retentionOf(name: string) {
  const [described] = await admin.describeConfigs([{ type: 'topic', name, options: ['retention.ms'] }]);
  assert.ok(described?.ok);
  return described.entries[0]!.value;
}

test('a new dead-letter topic has no time limit, and keeps the stack trace after the job is forgotten', async () => {
  await using queue = client.queue<number>('invoices', { attempts: 1, keepFinishedMs: 0 });
  await queue.add(1, { id: 'first' });
  void queue.process(sendInvoice);
  const [letter] = await untilDead('invoices', 1);
  assert.match(letter!.stack!, /^Error: no address\n +at .*sendInvoice/);
  assert.equal(await retentionOf('dlq.invoices'), '-1');
  await eventually(async () => assert.equal(await queue.get('first'), undefined));
  assert.match(
    await run('queues job invoices first'),
    /Attempt 1 failed: no address\nError: no address\n +at .*sendInvoice/,
  );
});

test('an existing dead-letter topic keeps its configs, a large job goes before its stack trace, and doctor notes the time limit', async () => {
  await admin.createTopic({ name: 'dlq.scans', configs: { 'retention.ms': '86400000', 'max.message.bytes': '4000' } });
  await using queue = client.queue('scans', { attempts: 1, value: buffer });
  await queue.addAll([3500, 5000].map((bytes) => ({ value: randomBytes(bytes), id: `bytes-${bytes}` })));
  void queue.process(() => {
    throw Object.assign(new Error('failed'), { stack: randomBytes(900).toString('base64') });
  });
  const letters = await untilDead('scans', 2);
  assert.deepEqual(letters.map(({ jobId, content, stack }) => `${jobId} ${content} ${stack?.length}`).sort(), [
    'bytes-3500 copied undefined',
    'bytes-5000 too-large 1200',
  ]);
  assert.equal(await retentionOf('dlq.scans'), '86400000');

  const notes = async () =>
    JSON.parse(await run('doctor --json')).findings.filter(({ check }) => check === 'dead-letter-retention');
  const [note] = await notes();
  assert.equal(note.severity, 'note');
  assert.match(note.message, /dead letters in dlq\.scans, even if/);
  await new SluiceCommand().output(note.commands[0].split(' ').slice(1));
  await eventually(async () => assert.deepEqual(await notes(), []));
});

test('the command line prints every digit of a result', async () => {
  await using queue = client.queue<{ id: bigint }>('refunds');
  await queue.add({ id: 1234567890123456789n }, { id: 'first' });
  void queue.process(({ value }) => value);
  assert.match(await run('queues result refunds first'), /\{"id":1234567890123456789\}/);
  assert.match(await run('queues job refunds first'), /result +\{"id":1234567890123456789\}/);
});
