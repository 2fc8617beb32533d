/** `sluice produce`, `consume` and `profile`. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, it } from 'node:test';
import { crc32 } from 'node:zlib';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const FIRST_MS = Date.UTC(2026, 4, 1, 12);
const MINUTE_MS = 60_000;

let broker: InProcessNode;
let connection: TestConnection;
let home = '';
let sluice: SluiceCommand;

/** Input for ten records in each of two partitions, a minute apart, with the keys `even` and `odd`. */
function inputLines(): string {
  const lines = Array.from({ length: 20 }, (_, at) => {
    const [partition, offset] = [at % 2, Math.floor(at / 2)];
    const timestamp = FIRST_MS + offset * MINUTE_MS;
    return { partition, timestamp, key: offset % 2 === 0 ? 'even' : 'odd', value: `${partition}-${offset}` };
  });
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('');
}

async function values(...args: readonly string[]): Promise<string[]> {
  return (await sluice.output(['consume', 'orders', ...args])).split('\n').filter(Boolean).sort();
}

const numbers = (partition: number, from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => `${partition}-${from + at}`);

before(async () => {
  home = makeTemporaryDirectory('sluice-records');
  broker = await startTestBroker({ config: { 'group.initial.rebalance.delay.ms': '0' } });
  connection = broker.connect();
  const brokers = `127.0.0.1:${broker.port}`;
  sluice = new SluiceCommand({ brokers, cwd: home, configHome: join(home, 'config') });
  await makeTopic(connection, 'orders', { partitions: 2 });
  await sluice.output(['produce', 'orders', '--format', 'json', '--keep-partitions'], { input: inputLines() });
});

after(async () => {
  connection.close();
  await broker.close();
  rmSync(home, { recursive: true, force: true });
});

describe('sluice consume', () => {
  it('reads ranges given as absolute offsets, relative offsets or timestamps', async () => {
    const inBoth = (from: number, to: number) => [...numbers(0, from, to), ...numbers(1, from, to)];
    for (const [offset, expected] of [
      ['start:', inBoth(0, 10)],
      [':3', inBoth(0, 3)],
      ['7:', inBoth(7, 10)],
      ['4:6', inBoth(4, 6)],
      ['-2:', inBoth(8, 10)],
      ['+2:+4', inBoth(2, 4)],
      ['+8:end', inBoth(8, 10)],
      ['@2026-05-01T12:03:00Z:@2026-05-01T12:05', inBoth(3, 5)],
      [`@${FIRST_MS + 8 * MINUTE_MS}:`, inBoth(8, 10)],
      ['end:', []],
      ['6:2', []],
    ] as const) {
      assert.deepEqual(await values('--offset', offset), [...expected].sort(), offset);
    }
    assert.deepEqual(await values('-o', '8', '-p', '1', '-e'), numbers(1, 8, 10));
    assert.equal((await values('-o', 'start', '-p', '0-1', '-n', '1')).length, 1);
    assert.equal((await values('-o', '5', '--idle', '200ms')).length, 10);
  });

  it('prints only records that --search finds', async () => {
    const search = (...args: string[]) => values('-o', 'start', '-e', '--search', ...args);
    assert.deepEqual(await search('1-8'), ['1-8']);
    assert.deepEqual(await search('key=odd value:1- offset > 6'), ['1-7', '1-9']);
    assert.deepEqual(await search('offset > 8', '--filter', 'partition == 1'), ['1-9']);
    assert.deepEqual(await search('key=od'), []);
  });

  it('prints only records that match --grep', async () => {
    const all = ['--from-beginning', '--exit'];
    assert.deepEqual(await values(...all, '--grep-value', '^1-[89]'), numbers(1, 8, 10));
    assert.equal((await values(...all, '--grep-key', 'odd')).length, 10);
    assert.equal((await values(...all, '--grep', 'odd|-0')).length, 12);
    assert.equal((await values(...all, '--grep', 'odd|-0', '--invert-match')).length, 8);
    assert.deepEqual(await values('-o', 'start', '--grep-key', 'odd', '-n', '1', '-p', '1'), ['1-1']);
  });

  it('prints records in the given format, to a file if requested', async () => {
    const text = await values('-o', '3:4', '-f', '%i %t[%p]@%o %k %S %T{iso}\\n');
    assert.deepEqual(
      text.map((line) => line.slice(2)).sort(),
      [0, 1].map((partition) => `orders[${partition}]@3 odd 3 2026-05-01T12:03:00.000Z`),
    );
    assert.equal(await sluice.output(['consume', 'orders', '-o', ':1', '-p', '0', '-O', 'out.txt']), '');
    assert.equal(readFileSync(join(home, 'out.txt'), 'utf8'), '0-0\n');
    const lines = await sluice.json<{ value: string }[]>('consume', ['consume', 'orders', '-o', ':1', '-p', '1']);
    assert.deepEqual(
      lines.map(({ value }) => value),
      ['1-0'],
    );
  });

  it('reads all topics that match a pattern', async () => {
    await makeTopic(connection, 'orders-eu');
    await sluice.output(['produce', 'orders-eu'], { input: 'x\n' });
    const read = async (pattern: string) =>
      (await sluice.output(['consume', pattern, '-r', '-o', 'start', '-e'])).split('\n').filter(Boolean).length;
    assert.equal(await read('orders'), 20);
    assert.equal(await read('orders.*'), 21);
    const none = await sluice.run(['consume', 'none.*', '-r']);
    assert.equal(none.code, 1);
    assert.match(none.stderr, /no topic matches/);
  });

  for (const protocol of ['classic', 'consumer']) {
    it(`resumes from its group's committed offsets (${protocol} protocol)`, async () => {
      const group = ['consume', 'orders', '--group', `g-${protocol}`, '--group-protocol', protocol, '-f', '%p-%o\\n'];
      const first = (await sluice.output([...group, '-o', 'start', '-n', '7'])).split('\n').filter(Boolean);
      const uncommitted = (await sluice.output([...group, '-e', '--no-commit'])).split('\n').filter(Boolean);
      const rest = (await sluice.output([...group, '-e'])).split('\n').filter(Boolean);
      assert.equal(first.length, 7);
      assert.deepEqual(uncommitted.sort(), [...rest].sort());
      assert.deepEqual([...first, ...rest].sort(), [...numbers(0, 0, 10), ...numbers(1, 0, 10)].sort());
      assert.equal(await sluice.output([...group, '--exit']), '', 'everything was committed');
    });
  }

  it('does not wait for a missing topic with --exit, whether it is in a group or not', async () => {
    for (const group of [[], ['--group', 'g-missing']]) {
      const { code, stderr } = await sluice.run(['consume', 'nowhere', '--exit', ...group]);
      assert.equal(code, 1);
      assert.match(stderr, /^error: topic nowhere: /);
    }
  });

  it('warns if records were deleted before its group read them', async () => {
    await makeTopic(connection, 'expired');
    await sluice.output(['produce', 'expired'], { input: 'a\nb\nc\n' });
    const group = ['consume', 'expired', '--group', 'late', '--offset', 'start'];
    assert.equal(await sluice.output([...group, '--max', '1']), 'a\n');
    await sluice.output(['topics', 'delete-records', 'expired', '--before', '2', '--yes']);
    const { stdout, stderr } = await sluice.run([...group, '--exit']);
    assert.equal(stdout, 'c\n');
    assert.match(stderr, /^expired-0: offset 1 is not in the log any more; reading continues at offset 2$/m);
  });

  it('commits and leaves its group on SIGINT', async () => {
    const consume = sluice.begin(['consume', 'orders', '-g', 'stopped', '-o', 'start']);
    let lines = 0;
    for await (const _ of createInterface({ input: consume.stdout })) if (++lines === 20) consume.signal('SIGINT');
    assert.equal((await consume.ended).code, 0);
    const rows = await sluice.json<{ lag: number; consumerId: string | null }[]>('groups describe', [
      'groups',
      'describe',
      'stopped',
    ]);
    assert.deepEqual(
      rows.map(({ lag, consumerId }) => [lag, consumerId]),
      [
        [0, null],
        [0, null],
      ],
    );
  });

  it('rejects invalid options before it connects', async () => {
    for (const [args, message] of [
      [['--offset', 'soon'], /--offset soon: expected start, end, a number/],
      [['--offset', '1', '--from-beginning'], /either --offset or --from-beginning/],
      [['--partition', '3-1'], /--partition 3-1: expected numbers and ranges/],
      [['--grep', '('], /--grep \(/],
      [['--max', '-1'], /--max -1/],
      [['--idle', '5'], /--idle 5: expected a unit, as in 5ms or 5s/],
      [['--format', '%q'], /unknown token %q/],
      [['--group', 'g', '--offset', '5'], /--offset 5: cannot be used with --group/],
      [['--group', 'g', '--partition', '0'], /--partition cannot be combined with --group/],
      [['--isolation', 'none'], /Allowed choices are read_uncommitted, read_committed/],
      [['--form', 'json'], /unknown option '--form'/],
    ] as const) {
      const { code, stdout, stderr } = await sluice.run(['consume', 'orders', '-b', 'localhost:1', ...args]);
      assert.equal(code, 2, args.join(' '));
      assert.equal(stdout, '');
      assert.match(stderr, message);
    }
    const { code, stderr } = await sluice.run(['consume', 'orders', '-p', '7', '-e']);
    assert.equal(code, 1);
    assert.match(stderr, /orders has no partition 7\ntry: Its partitions are 0 to 1/);
  });
});

describe('sluice produce', () => {
  const read = async (topic: string, format: string) =>
    (await sluice.output(['consume', topic, '-o', 'start', '-e', '-f', format])).split('\n').filter(Boolean);

  it('takes keys, headers and values from the input or the options', async () => {
    await makeTopic(connection, 'shaped');
    const produce = (args: readonly string[], input: string) =>
      sluice.output(['produce', 'shaped', ...args], { input });
    await produce(['-K', '\\t', '-H', 'h=1'], 'a\tb\n');
    await produce(['-f', '[%k] %v;'], '[c] d\ne;[f] g;');
    await produce(['-D', '\\0', '-k', 'fixed'], 'x\0y');
    await produce(['-Z', '-K', ':', '-z', 'zstd', '--acks', '1'], 'gone:\n');
    assert.deepEqual(await read('shaped', '%o %k{json} %v{json} %h\\n'), [
      '0 "a" "b" h=1',
      '1 "c" "d\\ne" ',
      '2 "f" "g" ',
      '3 "fixed" "x" ',
      '4 "fixed" "y" ',
      '5 "gone" null ',
    ]);
  });

  it('sends files line by line or whole', async () => {
    await makeTopic(connection, 'files');
    writeFileSync(join(home, 'one'), 'a\nb\n');
    writeFileSync(join(home, 'two'), 'c');
    await sluice.output(['produce', 'files', 'one', '-', 'two'], { input: 'in\n' });
    await sluice.output(['produce', 'files', '--whole', 'one', 'two']);
    assert.deepEqual(await read('files', '%v{json}\\n'), ['"a"', '"b"', '"in"', '"c"', '"a\\nb\\n"', '"c"']);
    for (const [args, message] of [
      [['produce', 'files', 'three'], /cannot read three: the file does not exist/],
      [['produce', 'files', '.'], /cannot read \.: it is a directory/],
      [['produce', 'files', '--whole', '.'], /cannot read \.: it is a directory/],
      [['consume', 'files', '-o', 'start', '-e', '-O', '.'], /cannot write \.: it is a directory/],
    ] as const) {
      const failed = await sluice.run(args);
      assert.equal(failed.code, 1);
      assert.match(failed.stderr, message);
    }
  });

  it('prints partition and offset of each record with --report', async () => {
    await makeTopic(connection, 'reported', { partitions: 2 });
    const args = ['produce', 'reported', '--report', '--partitioner', 'round-robin'];
    const lines = await sluice.output(args, { input: '1\n2\n3\n' });
    const reports = lines
      .split('\n')
      .filter(Boolean)
      .map((line) => line.split('\t').slice(0, 3).join(' '));
    assert.deepEqual(reports, ['reported 0 0', 'reported 1 0', 'reported 0 1']);
    const reported = await sluice.json<{ offset: number }[]>('produce --report', args, { input: '4\n' });
    assert.deepEqual(
      reported.map(({ offset }) => offset),
      [2],
    );
    const summary = await sluice.json<{ records: number }>('produce', ['produce', 'reported'], { input: '5\n6\n' });
    assert.equal(summary.records, 2);
  });

  it('copies a topic as JSON, with binary data, tombstones, headers and timestamps', async () => {
    await makeTopic(connection, 'from');
    await makeTopic(connection, 'to');
    const input = [
      { key: { base64: '/wD+' }, value: { base64: 'gA==' }, timestamp: FIRST_MS, headers: [{ key: 'h', value: null }] },
      { key: null, value: null, timestamp: FIRST_MS + 1, headers: [] },
    ].map((line) => `${JSON.stringify(line)}\n`);
    await sluice.output(['produce', 'from', '-f', 'json'], { input: input.join('') });
    const copied = await sluice.output(['consume', 'from', '-o', ':', '--json']);
    await sluice.output(['produce', 'to', '-f', 'json'], { input: copied });
    const format = '%o %T %k{hex} %v{hex} %S %h{json}\\n';
    assert.deepEqual(await read('to', format), await read('from', format));
    assert.match((await read('to', format))[0]!, / ff00fe 80 1 \[\{"key":"h","value":null\}\]$/);
  });

  it('reads files with a byte order mark, CRLF, UTF-16 or another encoding', async () => {
    await makeTopic(connection, 'saved');
    const produce = async (bytes: Buffer, ...args: readonly string[]): Promise<void> => {
      writeFileSync(join(home, 'saved.txt'), bytes);
      await sluice.output(['produce', 'saved', 'saved.txt', ...args]);
    };
    await produce(Buffer.from('\ufeffk1:Grüße\r\nk2:b\r\n\r\n'), '-K', ':');
    await produce(Buffer.from('\ufeffk3:Grüße\r\n', 'utf16le'), '-K', ':');
    await produce(Buffer.from('k4:Grüße\n', 'latin1'), '-K', ':', '--encoding', 'windows-1252');
    await produce(Buffer.from('\ufeff{"key":"k5","value":1.10}\r\n \n'), '-f', 'json');
    await produce(Buffer.from('\ufeffwhole\r\n'), '--whole', '-k', 'k6');
    await produce(Buffer.from('raw\r\n'), '-D', '\\n', '-k', 'k7');
    assert.deepEqual(await read('saved', '%k %v{json}\\n'), [
      'k1 "Grüße"',
      'k2 "b"',
      'k3 "Grüße"',
      'k4 "Grüße"',
      'k5 "1.10"',
      'k6 "\ufeffwhole\\r\\n"',
      'k7 "raw\\r"',
    ]);
  });

  it('reports the line number of invalid input and how many records were sent before it', async () => {
    await makeTopic(connection, 'partly');
    const produced = await sluice.run(['produce', 'partly', '-K', ':'], { input: 'a:1\n\nb:2\nwithout\nc:3\n' });
    assert.equal(produced.code, 1);
    assert.match(produced.stderr, /line 4: a line has no key separator ":": without \(2 records sent\)/);
    assert.match(produced.stderr, /Then resume from line 4: the earlier lines were already sent/);
    writeFileSync(join(home, 'partly.json'), '{"value":"x"}\n{"value":"y","partition":9}\n');
    const lines = await sluice.run(['produce', 'partly', 'partly.json', '-f', 'json', '--keep-partitions', '--report']);
    assert.equal(lines.code, 1);
    assert.match(lines.stderr, /\(1 record sent/);
    assert.match(lines.stdout, /^partly\t0\t2\t/);
    assert.deepEqual(await read('partly', '%v\\n'), ['1', '2', 'x']);
  });

  it('reports on Ctrl-C how many records were sent, even while waiting for input', async () => {
    await makeTopic(connection, 'interrupted');
    const pipe = join(home, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const writer = openSync(pipe, 'r+');
    for (const path of ['-', pipe]) {
      const child = sluice.start(['produce', 'interrupted', path, '--report']);
      if (path === '-') child.stdin!.write('a\nb\nhalf a li');
      else writeSync(writer, 'c\nd\nhalf a li');
      let errors = '';
      child.stderr!.on('data', (chunk: Buffer) => (errors += chunk));
      const closed = once(child, 'close');
      let reported = 0;
      for await (const _ of createInterface({ input: child.stdout! })) if (++reported === 2) child.kill('SIGINT');
      assert.deepEqual(await closed, [null, 'SIGINT'], errors);
      assert.match(errors, /interrupted: the rest of the input was not sent \(2 records sent\)/);
    }
    closeSync(writer);
    assert.deepEqual(await read('interrupted', '%v\\n'), ['a', 'b', 'c', 'd']);
  });

  it('explains what is wrong with the input', async () => {
    for (const [args, input, message] of [
      [['-f', 'json'], '{"key":1}\n', /not an object with a "value"/],
      [['-K', ':'], 'none\n', /a line has no key separator ":": none/],
      [['-K', '::'], 'k\0:\0:\0v\0\n\0', /NUL bytes.*--encoding utf-16le/s],
      [['-f', '%p %v\\n'], '0\0 \0v\0\n\0', /NUL bytes.*--encoding utf-16le/s],
      [['-p', '9'], 'x\n', /orders-9/],
    ] as const) {
      const { code, stderr } = await sluice.run(['produce', 'orders', ...args], { input });
      assert.equal(code, 1, stderr);
      assert.match(stderr, message);
    }
  });
});

describe('sluice produce with auto.create.topics.enable=false', () => {
  let strict: InProcessNode;
  let strictSluice: SluiceCommand;

  before(async () => {
    strict = await startTestBroker({ config: { 'auto.create.topics.enable': 'false' } });
    strictSluice = new SluiceCommand({ brokers: `127.0.0.1:${strict.port}` });
  });

  after(() => strict.close());

  it('reports a missing topic and how to create it', async () => {
    const produced = await strictSluice.run(['produce', 'oders', '--json', '--timeout', '1s'], { input: 'x\n' });
    const measured = await strictSluice.run(['perf', 'produce', 'oders', '-n', '1', '--timeout', '500ms']);
    assert.deepEqual([produced.code, measured.code], [1, 1]);
    const { error } = JSON.parse(produced.stderr) as { error: { code: string; remedy: string } };
    assert.equal(error.code, 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.match(error.remedy, /sluice topics create oders/);
    assert.match(measured.stderr, /there is no topic oders/);
  });

  it('does not need the topic argument to exist if each line names its own topic', async () => {
    await strictSluice.output(['topics', 'create', 'named']);
    await strictSluice.output(['produce', 'oders', '-f', '%t %v\n'], { input: 'named x\n' });
    assert.equal(await strictSluice.output(['consume', 'named', '-o', ':']), 'x\n');
  });
});

describe('sluice profile', () => {
  it('stores cluster addresses, and uses the current profile if no brokers are given', async () => {
    const brokers = `127.0.0.1:${broker.port}`;
    const environment = { SLUICE_BROKERS: undefined };
    const profile = <T>(verb: string, ...args: readonly string[]) =>
      sluice.json<T>(`profile ${verb}`, ['profile', verb, ...args], { environment });
    const here = { name: 'here', brokers, user: null, commandConfig: null };
    assert.deepEqual(await profile('create', 'here', '-b', brokers), [{ ...here, current: true }]);
    await profile('create', 'nowhere', '-b', 'localhost:1');
    assert.match(await sluice.output(['topics', 'list'], { environment }), /orders/);
    assert.equal((await sluice.run(['topics', 'list', '--profile', 'nowhere'], { environment })).code, 3);
    await profile('use', 'nowhere');
    assert.equal((await sluice.run(['topics', 'list'], { environment })).code, 3);
    assert.match(await sluice.output(['topics', 'list', '--profile', 'here'], { environment }), /orders/);
    await profile('delete', 'nowhere');
    assert.deepEqual(await profile('list'), [{ ...here, current: false }]);
    const unknown = await sluice.run(['topics', 'list', '--profile', 'nowhere', '--json'], { environment });
    assert.equal(unknown.code, 2);
    const { error } = JSON.parse(unknown.stderr) as { error: { code: string; remedy: string } };
    assert.equal(error.code, 'UNKNOWN_PROFILE');
    assert.match(error.remedy, /Choose from here/);
    assert.equal((await sluice.run(['profile', 'create', 'bad', '-b', '::'], { environment })).code, 2);
    assert.deepEqual(await profile('create', 'later', '-b', brokers), [{ ...here, name: 'later', current: true }]);
    await profile('delete', 'later');
  });
});

describe('the command line', () => {
  it('accepts connection options before the command', async () => {
    const unreachable = new SluiceCommand({ brokers: 'localhost:1' });
    assert.match(await unreachable.output(['--brokers', `127.0.0.1:${broker.port}`, 'topics', 'list']), /orders/);
    assert.equal((await unreachable.run(['--timeout', '1s', 'topics', 'list'])).code, 3);
  });

  it('exits with 2 for invalid arguments and refers to the help', async () => {
    for (const [args, message] of [
      [[], /Usage: sluice/],
      [['topics'], /Usage: sluice topics/],
      [['topics', 'creat'], /Did you mean create\?/],
      [['topics', 'create'], /missing required argument 'names'[\s\S]*try: sluice topics create --help/],
      [['consume', 'orders', '--brokers', '::'], /"::" is not a valid broker address/],
      [['groups', 'list', '--timeout', 'long'], /--timeout long: expected a duration/],
    ] as const) {
      const { code, stderr } = await sluice.run(args);
      assert.equal(code, 2, args.join(' '));
      assert.match(stderr, message);
    }
    for (const args of [['--help'], ['help', 'topics'], ['topics', 'create', '--help']]) {
      assert.equal((await sluice.run(args)).code, 0, args.join(' '));
    }
    const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')) as { version: string };
    assert.equal(await sluice.output(['--version']), `${version}\n`);
  });
});

it('produce has the partitioners of the client library', async () => {
  const keys = Array.from({ length: 20 }, (_, at) => `customer-${at}`);
  const input = keys.map((key) => `${key}:\n`).join('');
  await makeTopic(connection, 'customers', { partitions: 10 });
  const partitionsWith = async (...flags: string[]) => {
    const report = await sluice.output(['produce', 'customers', '-K', ':', '-Z', '--report', ...flags], { input });
    return report
      .trimEnd()
      .split('\n')
      .map((line) => Number(line.split('\t')[1]));
  };
  const byChecksum = keys.map((key) => crc32(key) % 10);
  for (const name of ['consistent', 'consistent-random'])
    assert.deepEqual(await partitionsWith('--partitioner', name), byChecksum);
  assert.deepEqual(await partitionsWith('--partitioner', 'murmur2-random'), await partitionsWith());
  assert.notDeepEqual(await partitionsWith(), byChecksum);
});
