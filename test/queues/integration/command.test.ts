/** What `sluice queues`, `doctor`, the console's API and the metrics tell about queues. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { sluiceDescribeQueues } from '../../../src/common/protocol/apis/sluice-describe-queues.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { Client, type JobHandler, type Queue } from '../../../src/index.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { openHttpListener } from '../../../src/server/node/http/routes.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import type {
  ChangeJobsResponse,
  DeadLetters,
  JobDetails,
  QueueDetails,
  QueueList,
} from '../../../src/tools/console/api/api-types.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { problemsOf } from '../../harness/sluice/suggestions.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const HOUR_MS = 3_600_000;
const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const SECURITY = {
  ...QUEUE_BROKER_SETTINGS,
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.jaas.config': `${MODULE} required username="admin" password="right" user_admin="right" user_viewer="other";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
};
const ADMIN = { mechanism: 'PLAIN', username: 'admin', password: 'right' } as const;
const VIEWER = { mechanism: 'PLAIN', username: 'viewer', password: 'other' } as const;

/** Waits until the queue has these values. */
function expectQueue(client: Client, id: string, wanted: Readonly<Record<string, unknown>>): Promise<void> {
  return eventually(async () => {
    const found: Record<string, unknown> = { ...(await client.admin().describeQueue(id)) };
    assert.deepEqual(Object.fromEntries(Object.keys(wanted).map((name) => [name, found[name]])), wanted);
  });
}

function startWorker(queue: Queue<string>, handler: JobHandler<string>): () => Promise<void> {
  const stop = new AbortController();
  const working = queue.process(handler, { concurrency: 4, signal: stop.signal });
  return () => {
    stop.abort();
    return working;
  };
}

/** The sum of a metric for a group, over these brokers. */
async function metric(brokers: readonly BrokerServices[], name: string, group: string): Promise<number> {
  let sum = 0;
  for (const services of brokers) {
    const status = Object.assign(new BrokerStatus(), { services });
    const http = await openHttpListener(
      { host: 'localhost', port: 0 },
      { clock: systemClock, logger: silentLogger, status },
    );
    const lines = (await (await fetch(`${http.url}/metrics`)).text()).split('\n');
    await http.close();
    for (const line of lines)
      if (line.startsWith(`sluice_queue_${name}{sharegroup="${group}"`)) sum += Number(line.split(' ').at(-1));
  }
  return sum;
}

describe('queues on three secured brokers', () => {
  const home = makeTemporaryDirectory('sluice-queues');
  let nodes: InProcessNodes;
  const services: BrokerServices[] = [];
  const environment = { SLUICE_COMMAND_CONFIG: join(home, 'admin.properties') };
  let address: string;
  let client: Client;
  let sluice: SluiceCommand;
  const run = (line: string) => sluice.run(line.split(' '), { environment });
  const json = <T>(line: string) =>
    sluice.json<T>(line.split(' ').slice(0, 2).join(' '), line.split(' '), { environment });

  before(async () => {
    const onServices = (each: BrokerServices): void => void services.push(each);
    const audited = { ...SECURITY, 'sluice.audit.log': join(home, 'audit.log') };
    nodes = await InProcessNodes.start({ count: 3, config: audited, onServices });
    address = nodes.address(1);
    client = new Client({ brokers: address, sasl: ADMIN });
    sluice = new SluiceCommand({ brokers: address });
    const login = `${MODULE} required username="admin" password="right";`;
    writeFileSync(
      environment.SLUICE_COMMAND_CONFIG,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}\n`,
    );
  });

  after(async () => {
    await client?.close();
    await nodes?.close();
    rmSync(home, { recursive: true, force: true });
  });

  it('reports the count of each job state in the CLI, the console and the metrics', async () => {
    const configs = { 'sluice.delayed.delivery.enable': 'true' };
    await client.admin().createTopic({ name: 'images', assignments: [[1], [2], [3]], configs });
    await using queue = client.queue<string>('images', { backoff: HOUR_MS, order: 'key' });
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
    const handler: JobHandler<string> = async (job) => {
      if (job.value === 'slow') await finished;
      if (job.value === 'fails') throw new Error('no space\u001b[2J');
      if (job.value === 'bad') job.reject('not an image');
    };
    const stops = [startWorker(queue, handler), startWorker(queue, handler)];
    const values = ['slow', 'fails', 'bad', 'good'];
    await queue.addAll([...values.map((value) => ({ value, key: value })), { value: 'next', key: 'slow' }]);
    await queue.add('later', { delayMs: HOUR_MS });
    try {
      const counts = { waiting: 1, blocked: 1, inProgress: 1, retrying: 1, delayed: 1, dead: 1, unwritten: 0 };
      await expectQueue(client, 'images', { ...counts, failedAttempts: 2, givenUp: 1, unfinished: 3, notes: [] });
      assert.match((await run('queues list')).stdout, /^images +1 +1 +1 +1 +1 +2 +1 +\d+ s +2$/m);
      assert.match((await run('queues describe images')).stdout, /ago +\d-\d +1 +.*no space\P{Cc}+2J/u);
      assert.equal((await json<QueueDetails>('queues describe images')).workerList.length, 2);
      assert.equal((await json<unknown[]>('queues list')).length, 1);
      await using page = await openConsole({ bootstrapServers: address });
      await page.call('POST', '/api/session', { user: 'admin', password: 'right' });
      assert.equal((await page.call<QueueList>('GET', '/api/queues')).queues[0]?.dead, 1);
      assert.equal((await page.call<QueueDetails>('GET', '/api/queues/images')).failures.length, 2);
      assert.equal(
        await page.failure('POST', '/api/queues/images/redrive', { records: [{ partition: 0, offset: 'x' }] }),
        'INVALID_REQUEST',
      );
      for (const name of ['waiting_jobs', 'in_progress_jobs', 'retrying_jobs', 'delayed_jobs', 'dead_jobs_total']) {
        await eventually(async () => assert.equal(await metric(services, name, 'images'), 1, name));
      }
      assert.match((await run('groups reset-offsets images --all-topics --to-latest')).stderr, /2 active members/);
    } finally {
      finish();
      await Promise.all(stops.map((stop) => stop()));
    }
  });

  it('shows a user only what the ACLs allow', async () => {
    await using viewer = new Client({ brokers: address, sasl: VIEWER });
    await using cluster = new Cluster({ bootstrapServers: address, sasl: VIEWER });
    const ask = async (more = {}) => {
      const partitions = [{ groupId: 'images', topic: 'images', partition: 0 }];
      const response = await (await cluster.connection(1)).request(sluiceDescribeQueues, {
        partitions,
        timeoutMs: 5000,
        ...more,
      });
      return response.errorCode || response.partitions[0]!.errorCode;
    };
    const allow = (resourceType: 'group' | 'topic', operation: 'describe' | 'read') =>
      client.admin().createAcls([
        {
          principal: 'User:viewer',
          host: '*',
          resourceType,
          resourceName: 'images',
          patternType: 'literal',
          operation,
          permission: 'allow',
        },
      ]);
    const reasons = async () =>
      (await viewer.admin().describeQueue('images')).failures.map(({ reason }) => reason !== null);
    assert.equal(await ask(), ErrorCode.GROUP_AUTHORIZATION_FAILED);
    assert.equal(await ask({ groupId: 'images', partitions: [] }), ErrorCode.GROUP_AUTHORIZATION_FAILED);
    assert.equal(await ask({ isFromBroker: true }), ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    await allow('group', 'describe');
    await expectQueue(viewer, 'images', { partitions: [], dead: null });
    await eventually(async () => assert.equal(await ask(), ErrorCode.TOPIC_AUTHORIZATION_FAILED));
    await allow('topic', 'describe');
    await eventually(async () => assert.deepEqual(await reasons(), [false, false]));
    await assert.rejects(viewer.admin().listDeadLetters('images', { topic: 'dlq.images' }), {
      code: 'TOPIC_AUTHORIZATION_FAILED',
    });
    await allow('topic', 'read');
    await eventually(async () => assert.deepEqual(await reasons(), [true, true]));
  });

  it('runs the documented commands', async () => {
    await using queue = client.queue<string>('emails');
    let stop = startWorker(queue, (job) => job.reject(`no address in ${job.value}`));
    await queue.addAll(Array.from({ length: 7 }, (_, index) => ({ value: `mail ${index}` })));
    await expectQueue(client, 'emails', { dead: 7, unfinished: 0 });
    await stop();
    const linesOf = (heading: string) => blocksOf('guides/queues.md', heading)[0]!.split('\n');
    const repairs = ['job emails 0-0', 'retry emails 0-0', 'redrive emails'].map((line) => `sluice queues ${line}`);
    const output = (line: string) => sluice.output(line.split(' ').slice(1), { environment });
    const outputs: string[] = [];
    for (const line of [...linesOf('Job counts'), ...repairs]) outputs.push(await output(line));
    assert.deepEqual(outputs[2]!.match(/^0-\d(?=.*no address in mail)/gm), ['0-6', '0-5', '0-4', '0-3', '0-2']);
    assert.match(outputs[3]!, /^Attempt 1 failed: no address in mail 0$/m);
    assert.deepEqual(outputs.slice(4), ['Job 0-0 is ready to run.\n', 'Sent 6 dead letters again.\n']);
    await expectQueue(client, 'emails', { dead: 0, waiting: 7 });
    assert.deepEqual(await json('queues dead-letters emails'), []);
    assert.equal((await json<unknown[]>('queues dead-letters emails --all')).length, 7);
    assert.equal((await json<{ sent: number }>('queues redrive emails')).sent, 0);

    await output(linesOf('Replay all jobs')[0]!);
    await expectQueue(client, 'emails', { waiting: 14 });
    let count = 0;
    stop = startWorker(queue, () => count++);
    await expectQueue(client, 'emails', { unfinished: 0, oldestTimestamp: null });
    await stop();
    assert.equal(count, 14);
    assert.match((await run('groups delete-offsets emails --topic emails:0')).stderr, /only for whole topics/);
    await output(linesOf('Remove a queue from a group')[0]!);
    await expectQueue(client, 'emails', { partitions: [] });
  });

  it('uses the same job ID in failures, dead letters and commands, even after a retry', async () => {
    await using queue = client.queue<string>('bills', { attempts: 1, partitions: 2 });
    const runs: string[] = [];
    const stop = startWorker(queue, ({ id }) => {
      runs.push(id);
      throw new Error('no printer');
    });
    const ids = (await queue.addAll([{ value: 'a', id: 'bill-a' }, { value: 'b' }])).map(({ id }) => id).sort();
    for (const round of [1, 2]) {
      await expectQueue(client, 'bills', { dead: 2, givenUp: 2 * round });
      const { letters } = await client.admin().listDeadLetters('bills');
      assert.deepEqual(letters.map(({ jobId }) => jobId).sort(), ids);
      const { failures } = await client.admin().describeQueue('bills');
      assert.deepEqual(
        failures.map(({ jobId }) => jobId).sort(),
        ids.flatMap((id) => Array(round).fill(id)),
      );
      assert.match((await run('queues job bills bill-a')).stdout, /^Error: no printer\n +at /m);
      if (round === 2) await stop();
      const plan = await run(`queues retry bills ${ids.join(' ')} --dry-run`);
      assert.match(plan.stdout, /^bill-a +dead +1$/m);
      assert.deepEqual((await json<{ ids: string[] }>(`queues retry bills ${ids.join(' ')}`)).ids, ids);
    }
    assert.deepEqual(runs.sort(), [ids[0], ids[0], ids[1], ids[1]]);
    const refused = await run('queues retry bills bill-a');
    assert.deepEqual([refused.code, /job bill-a is waiting/.test(refused.stderr)], [1, true]);
    const cancelled = await run(`queues cancel bills nothing ${ids.join(' ')}`);
    assert.deepEqual([cancelled.code, cancelled.stdout], [1, ids.map((id) => `Cancelled job ${id}.\n`).join('')]);
    assert.equal((await run('queues redrive bills --id bill-a')).stdout, 'Sent 1 dead letter again.\n');
  });

  it('finds an evicted job through its dead letter, and retries it only once', async () => {
    await using queue = client.queue<string>('old', { keepFinishedMs: 5000 });
    const stop = startWorker(queue, (job) => job.reject('no paper'));
    await queue.add('a', { id: 'old-a', name: 'print' });
    await expectQueue(client, 'old', { dead: 1 });
    await stop();
    await eventually(async () => assert.equal(await queue.get('old-a'), undefined));
    const { state, name, value, reason } = await json<JobDetails>('queues job old old-a');
    assert.deepEqual([state, name, value, reason], ['dead', 'print', '"a"', 'no paper']);
    assert.equal((await run('queues retry old old-a')).code, 0);
    assert.equal((await queue.get('old-a'))?.state, 'waiting');
    await queue.cancel('old-a');
    await eventually(async () => assert.equal(await queue.get('old-a'), undefined));
    assert.match((await run('queues retry old old-a')).stderr, /was already sent again/);
    await expectQueue(client, 'old', { dead: 0, unfinished: 0 });
  });

  it('distinguishes a dead job from a later job with the same ID', async () => {
    await using queue = client.queue<string>('reused');
    const stop = startWorker(queue, (job) => job.reject('no'));
    for (const [index, value] of ['first', 'second'].entries()) {
      await queue.add(value, { id: 'sync' });
      await expectQueue(client, 'reused', { dead: index + 1, unfinished: 0 });
    }
    await stop();
    await queue.add('later', { id: 'sync', delayMs: HOUR_MS });
    await using page = await openConsole({ bootstrapServers: address });
    await page.call('POST', '/api/session', { user: 'admin', password: 'right' });
    const { deadAt } = (await page.call<DeadLetters>('GET', '/api/queues/reused/dead-letters')).letters[0]!;
    const job = await page.call<JobDetails>('GET', `/api/queues/reused/job?id=sync&at=${deadAt}`);
    assert.deepEqual([job.state, job.value], ['dead', '"second"']);
    const body = { ids: ['sync'], positions: [deadAt] };
    await page.call('POST', '/api/queues/reused/retry', body);
    assert.equal(await page.failure('POST', '/api/queues/reused/retry', body), 'JOB_NOT_FOUND');
    await expectQueue(client, 'reused', { dead: 1, waiting: 1, delayed: 1 });
    await run('queues redrive reused --id sync');
    await expectQueue(client, 'reused', { dead: 0, waiting: 2, delayed: 1 });
    const { jobs } = await queue.list({ state: 'waiting' });
    assert.deepEqual(
      jobs.map(({ value }) => value),
      ['second', 'first'],
    );
    assert.equal((await run('queues cancel reused sync')).code, 0);
    await expectQueue(client, 'reused', { waiting: 0, delayed: 0 });
  });

  it("lets the console modify jobs with its user's permissions, unless it is read-only", async () => {
    await using queue = client.queue<string>('guarded');
    const stop = startWorker(queue, (job) => job.reject('no'));
    await queue.add('a', { id: 'a' });
    await expectQueue(client, 'guarded', { dead: 1 });
    await stop();
    await using page = await openConsole({ bootstrapServers: address });
    await using readOnly = await openConsole({ bootstrapServers: address }, undefined, { isReadOnly: true });
    await page.call('POST', '/api/session', { user: 'viewer', password: 'other' });
    await readOnly.call('POST', '/api/session', { user: 'admin', password: 'right' });
    const allow = (operation: 'read' | 'write') =>
      client.admin().createAcls([
        {
          principal: 'User:viewer',
          host: '*',
          resourceType: 'topic',
          resourceName: 'guarded',
          patternType: 'literal',
          operation,
          permission: 'allow',
        },
      ]);
    const read = () => page.call<JobDetails>('GET', '/api/queues/guarded/job?id=a');
    await assert.rejects(read(), /403/);
    await allow('read');
    await eventually(async () => assert.equal((await read()).state, 'dead'));
    for (const path of ['/api/queues/guarded/retry', '/api/queues/guarded/cancel']) {
      assert.equal(await page.failure('POST', path, { ids: ['a'] }), 'TOPIC_AUTHORIZATION_FAILED');
      assert.equal(await readOnly.failure('POST', path, { ids: ['a'] }), 'READ_ONLY');
      assert.equal(await page.failure('POST', path, { ids: [] }), 'INVALID_ARGUMENT');
    }
    await allow('write');
    await eventually(async () => {
      const body = { ids: ['a', 'b'] };
      const { changed, problems } = await page.call<ChangeJobsResponse>('POST', '/api/queues/guarded/retry', body);
      assert.deepEqual(changed, ['a']);
      assert.match(problems.join('\n'), /a redrive would run it again.*\n.*no job b/);
    });
    const lines = readFileSync(join(home, 'audit.log'), 'utf8')
      .split('\n')
      .filter((line) => line.includes('"retry":["a"]'));
    assert.match(lines[0]!, /"denied".*"guarded".*User:viewer/);
    assert.match(lines.at(-1)!, /"done".*"guarded".*User:viewer/);
  });

  it('manages a queue with the documented commands', async () => {
    const outputs: string[] = [];
    for (const line of blocksOf('guides/queues.md', 'Manage a queue')[0]!.split('\n')) {
      const words = line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''));
      outputs.push(await sluice.output(words.slice(1), { environment }));
      if (words[2] === 'add')
        assert.match((await run('queues list')).stdout, /^reports +1 .*(yes|true) +100 per 1 min$/m);
    }
    assert.match(outputs[4]!, /^march +render +1 +0 .*\{"customer":17\}$/m);
    assert.match(outputs[5]!, /^state +waiting$/m);
    assert.match(outputs[8]!, /^nightly +0 3 \* \* \* +Europe\/Berlin +\S+T0[12]:00:00Z$/m);
    await expectQueue(client, 'reports', { unfinished: 0, isPaused: false, rateLimit: null });
    assert.deepEqual(await json('queues schedules reports'), []);
    assert.equal((await json<{ jobs: unknown[] }>('queues jobs reports --state cancelled')).jobs.length, 1);

    await using queue = client.queue<string>('reports');
    const stop = startWorker(queue, ({ value }) => [value]);
    await json('queues add reports 4 --id april');
    assert.deepEqual((await json<{ result: unknown }>('queues result reports april')).result, [4]);
    await stop();
  });

  it('gives helpful errors for usage mistakes', async () => {
    await client.admin().commitGroupOffsets('billing', [{ topic: 'images', partition: 0, offset: 0n }]);
    for (const [line, code, message] of [
      ['queues describe billing', 1, /a queue is a share group/],
      ['queues describe nothing', 1, /group nothing/],
      ['queues dead-letters billing', 1, /has no dead-letter topic/],
      ['queues dead-letters images --topic nothing', 1, /topic nothing/],
      ['queues dead-letters images --limit 1001', 2, /at most 1000/],
      ['queues add imagse 1', 1, /imagse is not a queue because it does not exist/],
      ['queues add images text', 2, /is not JSON/],
      ['queues cancel images nothing', 1, /no unfinished job nothing/],
      ['queues schedule images nightly 1', 2, /either --every/],
      ['queues schedule images nightly 1 --cron @daily --time-zone BST --dry-run', 1, /"BST" is ambiguous/],
      ['queues schedule images nightly 1 --cron @daily --time-zone Europe/Londn --dry-run', 1, /Europe\/Londn/],
      ['queues retry images nothing', 1, /has no job nothing/],
      ['queues retry imagse 0-0', 1, /imagse is not a queue because it does not exist/],
      ['queues redrive images --id 17', 2, /such as 0:17/],
      ['queues redrive images --id 0:99', 1, /1 dead letter could not be sent/],
    ] as const) {
      const result = await run(line);
      assert.match(result.stderr, message, line);
      assert.equal(result.code, code, line);
    }
  });

  it('shows the other partitions while a leader is down', async () => {
    await nodes.stop(3);
    await eventually(async () => {
      const { code, stdout, stderr } = await run('queues describe images');
      assert.match(stderr, /1 partition \(images-2\) is unavailable/);
      assert.match(stdout, /^images +1 +\d+ +\d/m);
      assert.equal(code, 1);
    });
    await eventually(async () =>
      assert.equal(await metric(services.slice(0, 2), 'unmeasured_partitions', 'images'), 1),
    );
  });
});

it('reports job counts and unwritten dead letters after a restart, before any worker connects', async (context) => {
  const dataDirectory = makeTemporaryDirectory('sluice-queues');
  context.after(() => rmSync(dataDirectory, { recursive: true, force: true }));
  const accept = (client: Client, value: string) =>
    client
      .admin()
      .alterConfigs([{ type: 'topic', name: 'dlq.jobs', set: { 'errors.deadletterqueue.group.enable': value } }]);
  {
    await using broker = await startTestBroker({ dataDirectory, config: QUEUE_BROKER_SETTINGS });
    await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    const queue = client.queue<string>('jobs', { backoff: HOUR_MS });
    const stop = startWorker(queue, (job) => (job.value === 'bad' ? job.reject() : job.retry()));
    await queue.add('fails');
    await expectQueue(client, 'jobs', { retrying: 1 });
    await accept(client, 'false');
    await queue.add('bad');
    await expectQueue(client, 'jobs', { unwritten: 1 });
    await stop();
    // Several reads long, with a job for now after every two for later.
    const value = 'x'.repeat(10_000);
    await queue.addAll(
      Array.from({ length: 300 }, (_, index) => (index % 3 === 2 ? { value } : { value, delayMs: HOUR_MS })),
    );
  }
  const services: BrokerServices[] = [];
  await using broker = await startTestBroker({
    dataDirectory,
    config: QUEUE_BROKER_SETTINGS,
    onServices: (each) => void services.push(each),
  });
  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers });
  await eventually(async () => assert.equal(await metric(services, 'unwritable_dead_letters', 'jobs'), 1));
  await expectQueue(client, 'jobs', { waiting: 100, delayed: 200, retrying: 1, unwritten: 1, dead: 0, workers: [] });
  await client.queue<string>('jobs').addAll([{ value: 'now' }, { value: 'soon', delayMs: 1 }]);
  await expectQueue(client, 'jobs', { waiting: 102, delayed: 200 });

  const findings = async () =>
    (await problemsOf(new SluiceCommand(), ['--brokers', brokers])).filter(({ check }) => check === 'dead-letters');
  const [finding] = await findings();
  assert.match(finding!.message, /queue jobs has 1 dead letter that cannot be written/);
  assert.match(finding!.remedy!, /errors.deadletterqueue.group.enable=true/);
  await accept(client, 'true');
  await expectQueue(client, 'jobs', { unwritten: 0, dead: 1, problems: [] });
  assert.deepEqual(await findings(), []);
});
