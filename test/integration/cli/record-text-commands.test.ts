/** `produce` and `consume` neither destroy nor misread data silently, and handle text in any script. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const home = makeTemporaryDirectory('sluice-surprises');
const ORDER = String.raw`{"orderId":4711,"total":99,"이름":"김민수","user-id":5,"city":"\uc11c\uc6b8","error":"user == null"}`;
let cluster: TestCluster;
let sluice: SluiceCommand;

before(async () => {
  cluster = await startCluster({ topics: ['empty'], config: { 'auto.create.topics.enable': true } });
  sluice = new SluiceCommand({ brokers: cluster.bootstrapServers, cwd: home });
  await sluice.output(['produce', 'orders'], { input: `${ORDER}\n` });
});

after(async () => {
  await cluster.close();
  rmSync(home, { recursive: true, force: true });
});

const read = (topic: string) => sluice.output(['consume', topic, '--offset', ':end']);

describe('consume --output', () => {
  const path = join(home, 'out');
  const temporaryFiles = () => readdirSync(home).filter((name) => name.endsWith('.tmp'));

  it('leaves an existing file unchanged if the command fails or finds no topic', async () => {
    writeFileSync(path, 'precious');
    for (const line of [
      'missing -e',
      'orders -p 9 -e',
      'orders --offset nonsense',
      'orders --idle soon',
      'nothing.* --regex -e',
      'missing --group g --idle 300ms',
      'nothing.* --regex --group g --idle 300ms',
    ]) {
      await sluice.run(['consume', ...line.split(' '), '-O', path]);
      assert.equal(readFileSync(path, 'utf8'), 'precious', line);
    }
    await sluice.run(['consume', 'missing', '-e', '-O', 'new']);
    assert.equal(existsSync(join(home, 'new')), false);
  });

  it('overwrites an existing file on success, even if no records were consumed', async () => {
    for (const [line, content] of [
      ['orders -o start', `${ORDER}\n`],
      ['empty', ''],
      ['empty --group g', ''],
    ] as const) {
      writeFileSync(path, 'earlier '.repeat(100));
      await sluice.output(['consume', ...line.split(' '), '-e', '-O', path]);
      assert.equal(readFileSync(path, 'utf8'), content, line);
    }
  });

  it('keeps the last export if a bounded read fails after some records, unless it commits them', async () => {
    await cluster.produce('blocked', [{ value: 'before' }]);
    const [opened, finished] = [Promise.withResolvers(), Promise.withResolvers()];
    const producer = cluster.client().producer({ transactionalId: 'blocked' });
    const transaction = producer.transaction(async (each) => {
      opened.resolve(await each.send({ topic: 'blocked', value: 'open' }));
      await finished.promise;
    });
    await opened.promise;
    const reads = [
      ['-o start -e', 'precious'],
      ['-o :end', 'precious'],
      ['-e --group looks --no-commit', 'precious'],
      ['-e --group commits', 'before\n'],
    ].map(async ([line, content], index) => {
      writeFileSync(`${path}${index}`, 'precious');
      const { stderr } = await sluice.run(['consume', 'blocked', ...line.split(' '), '-O', `${path}${index}`]);
      assert.match(stderr, /the open transaction blocked/);
      assert.equal(/is unchanged/.test(stderr), content === 'precious', line);
      assert.equal(readFileSync(`${path}${index}`, 'utf8'), content, line);
    });
    await Promise.all(reads).finally(finished.resolve);
    await transaction;
    assert.deepEqual(temporaryFiles(), []);
  });

  it('keeps the last export and fails if a signal stops the read before its end', async (context) => {
    await cluster.produce('slow', [{ value: 'a' }]);
    writeFileSync(path, 'precious');
    const fault = cluster.addFault({ requests: 'Fetch', topic: 'slow', error: 'NOT_LEADER_OR_FOLLOWER' });
    const reading = sluice.begin(['consume', 'slow', '-o', 'start', '-e', '-O', path]);
    while (fault.hits === 0) await sleep(20, undefined, { signal: context.signal });
    reading.signal('SIGTERM');
    const { code, stderr } = await reading.ended;
    assert.match(stderr, /is unchanged, because the read is incomplete/);
    assert.notEqual(code, 0);
    assert.equal(readFileSync(path, 'utf8'), 'precious');
  });

  it('keeps the permissions and the links of the file that it replaces', async () => {
    for (const link of [symlinkSync, linkSync]) {
      const other = join(home, link.name);
      writeFileSync(path, 'earlier '.repeat(100));
      chmodSync(path, 0o640);
      link(path, other);
      await sluice.output(['consume', 'orders', '-o', ':end', '-O', other]);
      assert.deepEqual([readFileSync(path, 'utf8'), statSync(path).mode & 0o777], [`${ORDER}\n`, 0o640]);
      rmSync(other);
    }
    assert.deepEqual(temporaryFiles(), []);
  });

  it('fills an empty file that the calling program has open', async () => {
    await using file = await open(path, 'w+');
    await sluice.output(['consume', 'orders', '-o', ':end', '-O', path]);
    assert.equal(await file.readFile('utf8'), `${ORDER}\n`);
    assert.deepEqual(temporaryFiles(), []);
  });

  it('does not replace the file behind a descriptor, such as /dev/stdout', {
    skip: process.platform !== 'linux' && 'needs /proc',
  }, async () => {
    await using file = await open(path, 'w+');
    await file.write('earlier', 0);
    await sluice.output(['consume', 'orders', '-o', ':end', '-O', `/proc/${process.pid}/fd/${file.fd}`]);
    assert.equal(await file.readFile('utf8'), `${ORDER}\n`);
  });

  it('commits nothing if the file cannot be written', async () => {
    const args = ['consume', 'orders', '--group', 'export', '-o', 'start', '-e'];
    assert.match((await sluice.run([...args, '-O', 'none/out'])).stderr, /cannot write none\/out/);
    assert.equal(await sluice.output(args), `${ORDER}\n`);
  });
});

it('consume warns once if hex or base64 output cannot distinguish null from empty', async () => {
  const input = '{"key":"a","value":""}\n{"key":"a","value":null}\n{"key":null,"value":"x"}\n';
  await sluice.output(['produce', 'nulls', '-f', 'json'], { input });
  for (const [format, expected] of [
    ['%k{base64} %v{base64}', ['offset 1 of nulls-0 has a null value']],
    ['%k{hex} %v{json}', ['offset 2 of nulls-0 has a null key']],
    ['%S %v{hex}', null],
  ] as const) {
    const { stderr } = await sluice.run(['consume', 'nulls', '-o', ':end', '-f', format]);
    assert.deepEqual(stderr.match(/offset .* has a null \w+/g), expected, format);
  }
});

describe('produce', () => {
  it('suggests --encoding once for lines that are not UTF-8', async () => {
    const input = Buffer.from('610a8c630a8c630a', 'hex');
    const { stderr } = await sluice.run(['produce', 'legacy'], { input });
    assert.deepEqual(stderr.match(/line \d+: this is not UTF-8/g), ['line 2: this is not UTF-8']);
    assert.doesNotMatch((await sluice.run(['produce', 'legacy', '--encoding', 'cp949'], { input })).stderr, /UTF-8/);
  });

  it('rejects a format that --whole would ignore', async () => {
    const { code, stderr } = await sluice.run(['produce', 'whole', '-w', '-f', '%v{base64}'], { input: 'YQ==' });
    assert.notEqual(code, 0);
    assert.match(stderr, /--format.* cannot be combined with --whole/);
  });

  it('decodes legacy encodings completely', async () => {
    for (const [encoding, hex, text] of [
      ['euc-kr', '8c63b9e6b0a2c7cf', '똠방각하'],
      ['CP949', '8c63', '똠'],
      ['cp932', '8740955c', '①表'],
      ['windows-1252', '80e9', '€é'],
    ] as const) {
      await sluice.output(['produce', encoding, '--encoding', encoding], { input: Buffer.from(`${hex}0a`, 'hex') });
      assert.equal(await read(encoding), `${text}\n`);
    }
    const cut = await sluice.run(['produce', 'cut', '--encoding', 'cp949'], { input: Buffer.from('8c0a', 'hex') });
    assert.match(cut.stderr, /the input is not euc-kr.*nothing was sent/);
  });
});

describe('a search', () => {
  const search = (...args: string[]) => sluice.run(['consume', 'orders', '--offset', ':end', ...args]);

  it('finds fields and text in any writing system', async () => {
    for (const line of [
      'value.이름 == "김민수"',
      '이름 == "김민수"',
      '이름.startsWith("김")',
      'has(이름)',
      '서울',
      'city == "서울"',
    ])
      assert.equal((await search('--search', line)).stdout, `${ORDER}\n`, line);
  });

  it('with no matches explains how it was interpreted, and suggests a working query', async () => {
    for (const line of [
      'total>97',
      'orderId=4711',
      'user-id == 5',
      '이름:김민수',
      'orderid == 4711',
      'value.user-id == 5',
      'user == null',
    ]) {
      const { stdout, stderr } = await search('--search', line);
      assert.equal(stdout, '');
      assert.match(
        stderr,
        /^note: searched 1 record for one where the (condition|key, the value or a header contains)/,
        line,
      );
      const [, meant, option] = /did you mean (.*)|use --search '(.*)'/.exec(stderr) ?? [];
      assert.equal((await search('--search', (meant ?? option)!)).stdout, `${ORDER}\n`, stderr);
    }
  });

  it('without matches also explains how --search terms, --filter and --grep were interpreted', async () => {
    for (const [args, note] of [
      [
        ['--search', 'key=ann header:trace=7'],
        /key is exactly the text "ann".*header has the text "trace".*"7" in its value/,
      ],
      [
        ['--filter', 'weight > 1'],
        /condition value.weight > 1 is true\n.*no field value.weight.*the fields are value.orderId/,
      ],
      [['--grep', 'ORDER'], /regular expression \/ORDER\/ \(case-sensitive\)/],
      [['--grep', 'order', '--invert-match'], /it is not true that/],
    ] as const) {
      assert.match((await search(...args)).stderr, note);
    }
    assert.match((await sluice.run(['consume', 'orders', '-e', '--search', '4711'])).stderr, /add --from-beginning/);
    assert.equal((await sluice.run(['consume', 'empty', '-e', '--from-beginning'])).stderr, '0 records\n');
  });

  it('names the missing option if the options select no records', async () => {
    await sluice.output('consume orders -e -g finished --from-beginning'.split(' '));
    for (const [line, note] of [
      ['consume orders -e -g finished --from-beginning', /committed offsets override/],
      ['consume orders -e', /add --from-beginning/],
      ['consume orders -o 1:1', /excludes UNTIL/],
      ['consume orders -n 0', /omit --max/],
      ['consume orders -e -g newcomers -o end', /no committed offsets.*without --offset/],
      ['perf consume orders -o end', /--offset start, or --records/],
    ] as const) {
      const { code, stderr } = await sluice.run(line.split(' '));
      assert.equal(code, 0, stderr);
      assert.match(stderr, note);
    }
  });
});

describe('a terminal', () => {
  it('shows JSON escapes as characters, while pipes get the stored bytes', async () => {
    const shown = async (...args: string[]) =>
      (await sluice.run(['consume', 'orders', '-o', ':end', ...args], { terminal: ['stdout'] })).stdout;
    assert.match(await shown(), /"city":"서울"/);
    assert.equal(await shown('-f', '%S'), String(Buffer.byteLength(ORDER)));
    assert.equal(await shown('--no-decode'), `${ORDER}\n`);
    assert.equal(await read('orders'), `${ORDER}\n`);
  });

  it('aligns wide characters in tables', async () => {
    for (const group of ['주문처리팀', 'cafe\u0301'])
      await sluice.output(['groups', 'reset-offsets', group, '--topic', 'orders', '--to-earliest', '--execute']);
    const table = await sluice.output(['groups', 'list']);
    for (const start of ['GROUP       TYPE', '주문처리팀  classic', 'cafe\u0301        classic'])
      assert.ok(table.includes(start), table);
  });
});
