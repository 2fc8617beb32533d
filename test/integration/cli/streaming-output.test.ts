/** The commands that stream, as processes with a slow reader, a closed pipe or a full disk. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';

const RECORDS = 30_000;
const LINE_BYTES = 100;
const INPUT = Array.from({ length: RECORDS }, (_, at) => `${String(at).padStart(LINE_BYTES - 1, '0')}\n`).join('');
/** Longer than `--idle`. A longer pause on a busy machine does not change any outcome. */
const PAUSE_MS = 1000;
const WRAPPER = '__image kafka-console-consumer --bootstrap-server BROKERS --topic orders --from-beginning';
const cwd = makeTemporaryDirectory('sluice-streams');
let nodes: NodeProcesses;
const cleanups: (() => unknown)[] = [];
let sluice: SluiceCommand;

before(async () => {
  nodes = await NodeProcesses.start({ after: (step) => cleanups.push(step) });
  sluice = nodes.command(1);
  writeFileSync(join(cwd, 'input'), INPUT);
  await sluice.output(['produce', 'orders', join(cwd, 'input')]);
  await sluice.output('groups reset-offsets watched --topic orders --to-earliest --execute'.split(' '));
});
after(async () => {
  for (const step of cleanups) await step();
  rmSync(cwd, { recursive: true });
});

function start(
  context: TestContext,
  line: string,
  { output = 'pipe', brokers = nodes.address(1), flags = [] as string[] } = {},
) {
  const segment = nodes.path(1, 'data', 'orders-0', '00000000000000000000.log');
  const args = line.split(' ').map((word) => ({ BROKERS: brokers, SEGMENT: segment })[word] ?? word);
  const stdout = output === 'pipe' ? output : openSync(output, 'w');
  const env = { PATH: process.env['PATH'], XDG_CONFIG_HOME: cwd, SLUICE_BROKERS: brokers };
  const child = spawn(process.execPath, [...flags, MAIN, ...args], { cwd, env, stdio: ['pipe', stdout, 'pipe'] });
  if (stdout !== 'pipe') closeSync(stdout);
  context.after(() => child.kill('SIGKILL'));
  let stderr = '';
  child.stderr!.setEncoding('utf8').on('data', (chunk) => (stderr += chunk));
  const said = (pattern: RegExp) => eventually(async () => assert.match(stderr, pattern));
  const ended = Promise.all([once(child, 'exit'), once(child.stderr!, 'end')]).then(([[code]]) => {
    assert.doesNotMatch(stderr, /\wWarning|fatal/);
    return { code, stderr };
  });
  return { child, stdout: child.stdout!, ended, said };
}

async function describeGroup(group: string, command = sluice) {
  const [{ members }] = JSON.parse(await command.output(['groups', 'describe', group, '--state', '--json']));
  const offsets = await command.output(['groups', 'describe', group, '--json']);
  return { members, committed: Math.max(0, JSON.parse(offsets)[0]?.currentOffset ?? 0) };
}

describe('a slow reader', { concurrency: 2 }, () => {
  for (const [line, lines] of [
    ['consume orders --from-beginning --idle 200ms', RECORDS],
    ['consume orders --from-beginning --idle 200ms --group slow', RECORDS],
    ['consume orders --from-beginning --idle 200ms --group slow-848 --group-protocol consumer', RECORDS],
    [`consume orders --tail ${RECORDS} --idle 200ms`, RECORDS],
    [`${WRAPPER} --timeout-ms 200`, RECORDS],
    ['produce reported input --report', RECORDS],
    [`log dump SEGMENT --records --max ${RECORDS}`, RECORDS],
  ] as const) {
    it(`gets all the output of ${line}`, async (context) => {
      const { stdout, ended } = start(context, line);
      await once(stdout, 'readable');
      await sleep(PAUSE_MS);
      assert.equal((await text(stdout)).split('\n').length - 1, lines);
      const { code, stderr } = await ended;
      assert.equal(code, 0, stderr);
    });
  }

  it('causes no listener warning under light traffic', async (context) => {
    await sluice.output(['produce', 'light'], { input: 'first\n' });
    const { stdout, ended } = start(context, 'consume light --from-beginning --max 61');
    await once(stdout, 'readable');
    for (let count = 0; count < 60; count++)
      await sluice.output(['produce', 'light', '--linger', '0ms'], { input: `${'x'.repeat(20_000)}\n` });
    assert.equal((await text(stdout)).split('\n').length - 1, 61);
    assert.equal((await ended).code, 0);
  });

  it('has received every committed record when the command is killed', async (context) => {
    const { child, stdout, ended } = start(context, 'consume orders --from-beginning --group killed');
    const chunks: Buffer[] = [];
    child.once('exit', () => stdout.on('data', (chunk) => chunks.push(chunk)));
    await eventually(async () => assert.ok((await describeGroup('killed')).committed > 0));
    child.kill('SIGKILL');
    await Promise.all([ended, once(child, 'close')]);
    const { committed } = await describeGroup('killed');
    assert.ok(committed * LINE_BYTES <= Buffer.concat(chunks).length, `${committed} records are committed`);
  });

  it('gets exactly the committed records after Ctrl-C', async (context) => {
    const { child, stdout, ended } = start(context, 'consume orders --from-beginning --group interrupted');
    await once(stdout, 'readable');
    child.kill('SIGINT');
    const { length } = await text(stdout);
    assert.equal((await ended).code, 0);
    assert.deepEqual(await describeGroup('interrupted'), { members: 0, committed: length / LINE_BYTES });
  });

  it('does not keep a stopped command in its group, and gets few uncommitted records', async (context) => {
    const { child, stdout, ended } = start(context, 'consume orders --from-beginning --group stopped');
    await once(stdout, 'readable');
    await sleep(PAUSE_MS);
    child.kill('SIGTERM');
    await eventually(async () => assert.equal((await describeGroup('stopped')).members, 0));
    const { length } = await text(stdout);
    assert.equal((await ended).code, 0);
    const uncommittedBytes = length - (await describeGroup('stopped')).committed * LINE_BYTES;
    assert.ok(uncommittedBytes >= 0 && uncommittedBytes < 10_000, `${uncommittedBytes} bytes are uncommitted`);
  });

  it('gets every record once from a lone member, even if a write takes an hour', async (context) => {
    const skipHour = `const now = performance.now.bind(performance);
      process.on('SIGUSR2', () => (performance.now = () => now() + 3600000));`;
    const flags = ['--import', `data:text/javascript,${encodeURIComponent(skipHour)}`];
    const { child, stdout, ended } = start(context, 'consume orders -o start --group patient --exit', { flags });
    await once(stdout, 'readable');
    await sleep(PAUSE_MS);
    child.kill('SIGUSR2');
    // A consumer checks its processing time every second.
    await sleep(2 * PAUSE_MS);
    assert.equal((await describeGroup('patient')).members, 1);
    assert.ok((await text(stdout)) === INPUT);
    assert.deepEqual(await ended, { code: 0, stderr: '30,000 records\n' });
  });

  it('is reported when a write of a group member has been blocked for five minutes', async (context) => {
    const skipMinutes = `import timers from 'node:timers';
      import { syncBuiltinESMExports } from 'node:module';
      timers.setTimeout = (call, ms) => setTimeout(call, ms === 300000 ? 1000 : ms);
      syncBuiltinESMExports();`;
    const flags = ['--import', `data:text/javascript,${encodeURIComponent(skipMinutes)}`];
    const { stdout, ended, said } = start(context, 'consume orders --group blocked --exit', { flags });
    await once(stdout, 'readable');
    await said(/the output has been blocked for 5 minutes, so group blocked makes no progress/);
    assert.ok((await text(stdout)) === INPUT);
    assert.equal((await ended).code, 0);
  });

  it('is warned about five seconds after a signal, while it is still blocked', async (context) => {
    const { child, stdout, ended, said } = start(context, 'consume orders --from-beginning --group warned');
    await once(stdout, 'readable');
    await sleep(PAUSE_MS);
    child.kill('SIGTERM');
    await said(/the output is still blocked/);
    await said(/\(orders-0\) are not committed, so they will be repeated/);
    await text(stdout);
    assert.equal((await ended).code, 0);
  });
});

/** The coordinator removes a member for real, because the command is suspended for longer than its session lasts. */
describe('a member that is removed while its output is blocked', { concurrency: 2 }, () => {
  const config = {
    'group.consumer.min.heartbeat.interval.ms': 100,
    'group.consumer.heartbeat.interval.ms': 100,
    'group.consumer.min.session.timeout.ms': 2000,
    'group.consumer.session.timeout.ms': 2000,
  };
  const OTHER = INPUT.replaceAll(/^0/gm, 'n');

  async function evict(context: TestContext, meanwhile: (command: SluiceCommand) => Promise<unknown>) {
    await using cluster = await startCluster({ topics: { orders: 1 }, config });
    const brokers = cluster.bootstrapServers;
    const command = new SluiceCommand({ brokers });
    const admin = cluster.client().admin();
    await command.output(['produce', 'orders'], { input: INPUT });
    const line = 'consume orders -o start -g lost --group-protocol consumer --exit';
    const { child, stdout, ended, said } = start(context, line, { brokers });
    await once(stdout, 'readable');
    await sleep(PAUSE_MS);
    child.kill('SIGSTOP');
    await eventually(async () => assert.equal((await describeGroup('lost', command)).members, 0));
    await meanwhile(command);
    child.kill('SIGCONT');
    await said(/will be repeated/);
    const output = await text(stdout);
    assert.equal((await ended).code, 0);
    assert.equal((await admin.groupLag('lost'))[0].lag, 0);
    return output;
  }

  it('prints every record at least once', async (context) => {
    const output = await evict(context, async () => undefined);
    assert.ok([...new Set(output.split('\n'))].join('\n') === INPUT);
  });

  it('prints every record of a recreated topic', async (context) => {
    const output = await evict(context, async (command) => {
      await command.output(['topics', 'delete', 'orders', '--yes']);
      await command.output(['topics', 'create', 'orders']);
      await command.output(['produce', 'orders'], { input: OTHER });
    });
    assert.ok(output.endsWith(OTHER));
  });

  it("follows an operator's offset reset", async (context) => {
    const reset = 'groups reset-offsets lost --topic orders --to-earliest --execute'.split(' ');
    const output = await evict(context, (command) => command.output(reset));
    assert.ok(output.length > INPUT.length && output.endsWith(INPUT));
  });
});

it('an empty search with --tail suggests options that find the record', async () => {
  await sluice.output(['produce', 'statuses'], { input: `FAILED\n${'OK\n'.repeat(10)}` });
  const search = ['consume', 'statuses', '--grep', 'FAILED'];
  const [, advice] = /replace --tail with (.*)/.exec((await sluice.run([...search, '--tail', '5'])).stderr)!;
  assert.equal(await sluice.output([...search, ...advice!.split(' ')]), 'FAILED\n');
});

/** None of these ends by itself, or before it has filled a pipe. */
const STREAMS = [
  'consume orders --from-beginning',
  'consume orders --offset -1',
  'consume orders --from-beginning --group GROUP',
  `consume orders --tail ${RECORDS}`,
  `${WRAPPER} --group GROUP`,
  'produce reported input --report',
  'log dump SEGMENT --records',
  'groups describe watched --watch 100ms',
];

for (const [title, output, expected] of [
  ['a closed pipe', 'pipe', 0],
  ['a full disk', '/dev/full', 1],
] as const) {
  describe(title, { concurrency: 2 }, () => {
    for (const [index, line] of STREAMS.entries()) {
      it(`ends ${line} with exit code ${expected}`, async (context) => {
        const group = `unwritten-${expected}-${index}`;
        const { stdout, ended } = start(context, line.replace('GROUP', group), { output });
        stdout?.destroy();
        const { code, stderr } = await ended;
        assert.equal(code, expected, stderr);
        assert.equal(stderr.match(/cannot write the output: ENOSPC/g)?.length ?? 0, expected, stderr);
        if (line.includes('GROUP')) assert.deepEqual(await describeGroup(group), { members: 0, committed: 0 });
      });
    }
  });
}

it('a write that fills the disk halfway is an error, and its records are not committed', async (context) => {
  const file = join(cwd, 'limited');
  for (const line of [
    'consume orders -o start --group limited --max 500',
    'config describe topic orders --all --json',
  ]) {
    const args = ['-c', 'ulimit -f 1; exec "$@" > "$0"', file, process.execPath, MAIN, ...line.split(' ')];
    const env = { XDG_CONFIG_HOME: cwd, SLUICE_BROKERS: nodes.address(1) };
    const child = spawn('/bin/sh', args, { cwd, env, stdio: 'ignore' });
    context.after(() => child.kill('SIGKILL'));
    assert.deepEqual(await once(child, 'exit'), [1, null], line);
  }
  assert.deepEqual(await describeGroup('limited'), { members: 0, committed: 0 });
});

it('a closed pipe that also takes standard error gives exit code 0', async (context) => {
  for (const line of ['consume orders --from-beginning', 'produce reported input --report']) {
    const args = [MAIN, ...line.split(' '), '--brokers', nodes.address(1)];
    const child = spawn(process.execPath, args, { cwd, env: { XDG_CONFIG_HOME: cwd } });
    context.after(() => child.kill('SIGKILL'));
    child.stdout.destroy();
    child.stderr.destroy();
    assert.deepEqual(await once(child, 'exit'), [0, null], line);
  }
});

it('a member whose --output file cannot be written fails, leaves its group and commits nothing', async (context) => {
  await sluice.output(['produce', 'single'], { input: 'lamp\n' });
  for (const topic of ['orders', 'single']) {
    const { code, stderr } = await start(context, `consume ${topic} -o start -g ${topic} -O /dev/full`).ended;
    assert.match(stderr, /cannot write \/dev\/full/);
    assert.deepEqual([code, await describeGroup(topic)], [1, { members: 0, committed: 0 }]);
  }
});

it('produce --report says how far it got when its reader leaves before the input ends', async (context) => {
  const { child, stdout, ended } = start(context, 'produce reported --report');
  stdout.destroy();
  child.stdin!.write('lamp\n');
  const { code, stderr } = await ended;
  assert.match(stderr, /stopped before the end of the input, because the output was closed \(1 record sent\)/);
  assert.equal(code, 0);
});

it('Ctrl-C before --tail has its records leaves the --output file as it was', async (context) => {
  await using cluster = await startCluster({ topics: { orders: 1 } });
  await cluster.produce('orders', [{ value: 'lamp' }]);
  const slow = cluster.addFault({ requests: 'Fetch', delayMs: 2000 });
  writeFileSync(join(cwd, 'kept'), 'yesterday');
  const { child, ended } = start(context, 'consume orders --tail 1 -O kept', { brokers: cluster.bootstrapServers });
  await slow.waitForHits();
  child.kill('SIGINT');
  await ended;
  assert.equal(readFileSync(join(cwd, 'kept'), 'utf8'), 'yesterday');
});

describe('--idle', () => {
  let cluster: TestCluster;
  before(async () => {
    cluster = await startCluster({ topics: { orders: 1 }, config: { 'group.initial.rebalance.delay.ms': 1000 } });
    await cluster.produce('orders', [{ value: 'lamp' }]);
  });
  after(() => cluster.close());
  const run = (line: string) => new SluiceCommand({ brokers: cluster.bootstrapServers }).run(line.split(' '));

  it('does not count the first join', async () => {
    assert.equal((await run('consume orders -o start --group first --idle 100ms')).stdout, 'lamp\n');
    assert.equal(
      (await run('consume orders -o start -g first-848 --group-protocol consumer --idle 0ms')).stdout,
      'lamp\n',
    );
    assert.equal(JSON.parse((await run('perf consume orders --group perf --idle 100ms --json')).stdout).records, 1);
  });

  for (const protocol of ['classic', 'consumer'] as const) {
    it(`ends a member without partitions in the ${protocol} protocol`, async () => {
      const flags = `--group-protocol ${protocol} --idle 100ms`;
      assert.equal((await run(`consume missing -g missing-${protocol} ${flags}`)).code, 0);
      const options = {
        groupId: protocol,
        groupProtocol: protocol,
        topics: ['orders'],
        offsetReset: 'earliest',
      } as const;
      await using owner = cluster.client().consumer(options);
      void owner.run(() => undefined);
      await cluster.waitForGroup(protocol);
      const { code, stdout, stderr } = await run(`consume orders -g ${protocol} ${flags}`);
      assert.deepEqual([code, stdout], [0, ''], stderr);
    });
  }

  it('does not take the records behind an open transaction for unread ones', async () => {
    await cluster.produce('pending', [{ value: 'lamp' }]);
    const producer = cluster.client().producer({ transactionalId: 'open' });
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'pending', value: 'desk' });
      for (const group of ['', ' --group pending']) {
        const { code, stdout } = await run(`consume pending -o start --isolation read_committed --idle 100ms${group}`);
        assert.deepEqual([code, stdout], [0, 'lamp\n']);
      }
    });
  });

  it('fails in an outage if records remain unread, except in the image', async (context) => {
    const own = await NodeProcesses.start(context);
    // More than a consumer prefetches for one partition.
    await own.command(1).output(['produce', 'orders'], { input: INPUT.repeat(5) });
    const brokers = own.address(1);
    const readers = [
      'consume orders --from-beginning --idle 200ms',
      'consume orders --from-beginning --idle 200ms --group outage',
      `${WRAPPER} --timeout-ms 200`,
    ].map((line) => start(context, line, { brokers }));
    const caughtUp = start(context, 'consume orders --offset -1 --idle 5s', { brokers });
    await Promise.all([...readers, caughtUp].map(({ stdout }) => once(stdout, 'readable')));
    await own.kill(1);
    for (const { stdout } of [...readers, caughtUp]) stdout.removeAllListeners('readable').resume();
    const results = await Promise.all(readers.map(({ ended }) => ended));
    for (const { stderr } of results) assert.match(stderr, /\(orders-0\) still had [\d,]+ unread records/);
    assert.deepEqual(
      [...results, await caughtUp.ended].map(({ code }) => code),
      [1, 1, 0, 0],
    );
  });
});
