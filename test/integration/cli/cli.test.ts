import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { JSON_OUTPUT, mismatch } from '../../../scripts/json-output.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { type CommandResult, ended, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { unusedPort } from '../../harness/system/ports.ts';

let home = '';
let address = '';
let broker: ChildProcess | undefined;
let command: SluiceCommand;

function sluice(args: readonly string[], input = ''): Promise<CommandResult> {
  return command.run(args, { input });
}

/** Starts `sluice start` and resolves with the line that it prints once the broker is ready. */
async function start(port: number, directory: string): Promise<{ child: ChildProcess; readyLine: string }> {
  const args = ['--port', String(port), '--data-dir', directory, '--log-level', 'warn'];
  const { child, ready } = new SluiceProcess(args, { cwd: home });
  return { child, readyLine: await ready };
}

describe('the command line', () => {
  before(async () => {
    home = makeTemporaryDirectory('sluice-cli');
    const port = await unusedPort();
    address = `localhost:${port}`;
    command = new SluiceCommand({ brokers: address, cwd: home, configHome: join(home, 'config') });
    const { child, readyLine } = await start(port, join(home, 'data'));
    broker = child;
    assert.match(readyLine, new RegExp(`clients connect to ${address} \\(data in .*data\\)$`));
  });
  after(async () => {
    broker?.kill('SIGKILL');
    await disk.removeTree(home);
  });

  it('does not direct clients to a controller-only node', async () => {
    const port = await unusedPort();
    const options = [
      'process.roles=controller',
      `listeners=CONTROLLER://localhost:${port}`,
      'controller.listener.names=CONTROLLER',
      `controller.quorum.voters=1@localhost:${port}`,
      'node.id=1',
      'sluice.http.listener=none',
    ];
    const args = ['--data-dir', join(home, 'controller'), ...options.flatMap((option) => ['--set', option])];
    const controller = new SluiceProcess(args, { cwd: home });
    try {
      assert.match(await controller.ready, new RegExp(`: this controller serves brokers on port ${port} \\(`));
    } finally {
      await controller.end('SIGKILL');
    }
  });

  it('creates, lists, describes, alters and deletes topics', async () => {
    const [created] = (await command.json('topics create', [
      'topics',
      'create',
      'orders',
      '--partitions',
      '2',
      '--config',
      'retention.ms=60000',
    ])) as { readonly name: string; readonly partitions: number }[];
    assert.deepEqual([created!.name, created!.partitions], ['orders', 2]);
    const again = await sluice(['topics', 'create', 'orders']);
    assert.equal(again.code, 1);
    assert.match(again.stderr, /already exists/);
    assert.equal(again.stdout, '');
    await command.json('topics alter', [
      'topics',
      'alter',
      'orders',
      '--partitions',
      '3',
      '--config',
      'cleanup.policy=compact',
    ]);
    const [described] = (await command.json('topics describe', ['topics', 'describe', 'orders'])) as {
      readonly partitions: readonly unknown[];
      readonly configs: readonly { readonly name: string; readonly value: string }[];
    }[];
    assert.equal(described!.partitions.length, 3);
    assert.deepEqual(described!.configs.map(({ name, value }) => `${name}=${value}`).sort(), [
      'cleanup.policy=compact',
      'retention.ms=60000',
    ]);
    const mistyped = await sluice(['topics', 'alter', 'orders', '--reset', 'retention.sm']);
    assert.equal(mistyped.code, 1);
    assert.match(mistyped.stderr, /topics have no config retention\.sm/);
    assert.equal((await sluice(['topics', 'alter', 'orders', '--reset', 'retention.ms'])).code, 0);
    assert.deepEqual(await command.json('topics delete', ['topics', 'delete', 'orders']), [
      { name: 'orders', deleted: true },
    ]);
    assert.deepEqual(await command.json('topics list', ['topics', 'list']), []);
  });

  it('consumes exactly the bytes that were produced, with every codec', async () => {
    await sluice(['topics', 'create', 'lines']);
    const input = Array.from({ length: 5000 }, (_, index) => `${index}\tä\u0000${'x'.repeat(index % 50)}\r\n`).join('');
    for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
      const produced = await sluice(['produce', 'lines', '--delimiter', '\\n', '--compression', codec], input);
      assert.equal(produced.code, 0, produced.stderr);
      assert.equal(produced.stdout, '');
    }
    const all = await sluice(['consume', 'lines', '--from-beginning', '--exit']);
    assert.equal(all.code, 0, all.stderr);
    assert.ok(all.stdout === input.repeat(5), `${all.stdout.length} characters were consumed: ${all.stderr}`);
    const piece = await sluice(['consume', 'lines', '--offset', '4999', '--partition', '0', '--max', '2']);
    assert.equal(piece.stdout, `${input.split('\n')[4999]!}\n${input.split('\n')[0]!}\n`);
    const last = await sluice(['consume', 'lines', '--offset', '-1', '--exit', '--format', '%o\\n']);
    assert.equal(last.stdout, '24999\n');
  });

  it('separates keys from values, produces tombstones, and prints records as JSON or in a format', async () => {
    await sluice(['topics', 'create', 'keyed']);
    const args = ['produce', 'keyed', '--key-separator', '::', '--tombstones', '--header', 'from=test'];
    assert.equal((await sluice(args, 'a::1\nb::2::3\na::\n')).code, 0);
    const { stdout } = await sluice(['consume', 'keyed', '--from-beginning', '--max', '3', '--json']);
    const records = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    assert.deepEqual(
      records.map(({ key, value }) => [key, value]),
      [
        ['a', '1'],
        ['b', '2::3'],
        ['a', null],
      ],
    );
    assert.deepEqual(records[0].headers, [{ key: 'from', value: 'test' }]);
    const text = await sluice(['consume', 'keyed', '--offset', 'start', '--max', '2', '--format', '%p/%o %k=%v\\n']);
    assert.equal(text.stdout, '0/0 a=1\n0/1 b=2::3\n');
    const bad = await sluice(['produce', 'keyed', '--key-separator', '::'], 'no separator\n');
    assert.equal(bad.code, 1);
    assert.match(bad.stderr, /a line has no key separator "::": no separator/);
  });

  it('dumps segments and indexes', async () => {
    const directory = join(home, 'data', 'keyed-0');
    const segment = readdirSync(directory).find((name) => name.endsWith('.log'))!;
    const { stdout } = await sluice(['log', 'dump', join(directory, segment), '--records', '--json']);
    const entries = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    for (const entry of entries) assert.equal(mismatch(entry, JSON_OUTPUT['log dump']!.shape), undefined);
    for (const file of readdirSync(directory)) {
      const dumped = await sluice(['log', 'dump', join(directory, file), '--json']);
      for (const line of dumped.stdout.split('\n').filter(Boolean)) {
        assert.equal(mismatch(JSON.parse(line), JSON_OUTPUT['log dump']!.shape), undefined, `${file}: ${line}`);
      }
    }
    assert.equal(entries[0].type, 'batch');
    assert.equal(entries[0].valid, true);
    assert.deepEqual(
      entries.filter(({ type }) => type === 'record').map(({ key }) => key),
      ['a', 'b', 'a'],
    );
  });

  it('shows where option values come from, and names an invalid option', async () => {
    writeFileSync(join(home, 'server.properties'), 'log.retention.hours=24\n');
    const rows = (await command.json('config explain', [
      'config',
      '--changed',
      '--config',
      'server.properties',
      '--set',
      'num.partitions=7',
    ])) as {
      readonly name: string;
      readonly value: string;
      readonly source: string;
    }[];
    const sourceOf = (name: string) => rows.find((row) => row.name === name)?.source;
    assert.equal(sourceOf('log.retention.hours'), 'file');
    assert.equal(sourceOf('num.partitions'), 'flag');
    const bad = await sluice(['config', '--set', 'num.partitions=none']);
    assert.equal(bad.code, 1);
    assert.match(bad.stderr, /num\.partitions=none: invalid value; allowed: .*integer/);
    assert.match((await sluice(['config', '--set', 'num.partition=3'])).stderr, /did you mean num\.partitions\?/);
  });

  it('explains an unreachable broker, a port in use and a directory in use', async () => {
    const port = await unusedPort();
    const absent = await sluice(['topics', 'list', '--brokers', `localhost:${port}`]);
    assert.equal(absent.code, 3);
    assert.match(absent.stderr, /error: .*\n(.*\n)*try: /);
    const [, usedPort] = address.split(':');
    const busy = await sluice(['start', '--port', usedPort!, '--data-dir', join(home, 'other')]);
    assert.equal(busy.code, 1);
    assert.match(busy.stderr, new RegExp(`port ${usedPort}|${usedPort}`));
    const locked = await sluice(['start', '--port', String(port), '--data-dir', join(home, 'data')]);
    assert.equal(locked.code, 1);
    assert.match(locked.stderr, /in use by process/);
  });

  it('shuts down cleanly on a double Ctrl-C, and still has its records after a restart', async () => {
    const exit = ended(broker!);
    broker!.kill('SIGINT');
    broker!.kill('SIGINT');
    assert.equal(await exit, 0);
    const dataDirectory = join(home, 'data');
    assert.ok(disk.exists(join(dataDirectory, '.kafka_cleanshutdown')));
    await using restarted = await startTestBroker({ dataDirectory });
    const brokers = `127.0.0.1:${restarted.port}`;
    const { stdout } = await sluice(['consume', 'keyed', '--brokers', brokers, '--from-beginning', '--max', '1']);
    assert.equal(stdout, '1\n');
  });
});
