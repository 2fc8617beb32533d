/** Patterns, units, aliases, questions and notes of the command line. command-rules.test.ts has the rules for all commands. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { startCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { type RunOptions, SluiceCommand } from '../../harness/sluice/sluice-command.ts';

let cluster: TestCluster;
let command: SluiceCommand;
const run = (line: string, options?: RunOptions) => command.run(line.split(' '), options);
const output = (line: string, input = '') => command.output(line.split(' '), { input });
const listed = async (line: string, field = 'name'): Promise<unknown[]> =>
  JSON.parse(await output(`${line} --json`)).map((row: Record<string, unknown>) => row[field]);

before(async () => {
  cluster = await startCluster({ topics: ['orders'] });
  command = new SluiceCommand({ brokers: cluster.bootstrapServers });
  await output('produce orders', 'a\nb\nc\n');
});
after(() => cluster.close());

it('topic patterns require --regex and --yes, match whole names, and skip topics that begin with _', async () => {
  await output('topic create tmp-a tmp-b my-tmp-c _tmp-d');
  assert.deepEqual(await listed('topic ls -r tmp-.*'), ['tmp-a', 'tmp-b']);
  assert.match((await run('topics delete tmp-*')).stderr, /add --regex/);
  assert.equal((await run('topics delete -r tmp)|(x')).code, 2);
  assert.match((await run('topics delete -r tmp-a temp-.*')).stderr, /no topic matches temp-\.\*; nothing was changed/);
  await output('produce tmp-a', 'kept\n');
  for (const line of ['topics delete -r tmp-.*', 'topics delete-records -r tmp-.* --before end'])
    assert.match((await run(line)).stderr, /needs --yes; nothing was changed/);
  assert.equal(await output('consume tmp-a --from-beginning --exit'), 'kept\n');
  assert.deepEqual(await listed('topics delete-records -r .*tmp-[ad] --before end --yes', 'startOffset'), [1]);
  assert.deepEqual(await listed('topic rm -r .*tmp-.* --yes'), ['my-tmp-c', 'tmp-a', 'tmp-b']);
  assert.deepEqual(await listed('topics list'), ['_tmp-d', 'orders']);
});

it('a * in a group name is taken literally, and the group list shows the lag', async () => {
  await output('groups reset-offsets a* --topic orders --to-earliest --execute');
  await output('groups reset-offsets ab --topic orders --to-offset 2 --execute');
  assert.deepEqual(await listed('group ls -r a.', 'lag'), [3, 1]);
  await output('groups delete a*');
  assert.deepEqual(await listed('groups list -r a.', 'group'), ['ab']);
});

it('groups reset-offsets reports that a misspelt group does not exist, and suggests the closest name', async () => {
  await output('groups reset-offsets billing --topic orders --to-latest --execute');
  const all = await run('groups reset-offsets biling --all-topics --to-earliest --execute');
  assert.match(all.stderr, /no group biling, so there is nothing to reset\. Did you mean billing\?/);
  assert.match((await run('groups reset-offsets biling --topic orders --to-earliest')).stderr, /the reset creates it/);
  assert.match((await run('config alter group biling --set consumer.session.timeout.ms=50s')).stderr, /Did you mean/);
});

it('a confirmation prompt accepts y, treats Ctrl-D as no, and is skipped when the output is captured', async () => {
  for (const id of ['x', 'y', 'z']) await output(`groups reset-offsets ${id} --topic orders --to-latest --execute`);
  const terminal = ['stdin', 'stderr'] as const;
  assert.match((await run('groups delete x', { terminal })).stderr, /cancelled/);
  assert.equal((await run('groups delete x', { terminal, input: 'y\n' })).code, 0);
  assert.equal((await run('groups delete y --yes', { terminal })).stderr, '');
  assert.equal((await run('groups delete z', { terminal: ['stdin'] })).stderr, '');
  assert.deepEqual(await listed('groups list -r [xyz]'), []);
});

it('config values accept duration and size units', async () => {
  await output('topics create sized -p 2 -r 1 --config retention.ms=7d --config retention.bytes=1GiB');
  const configs = await output('config describe topic sized');
  assert.match(configs, /retention\.ms +604800000/);
  assert.match(configs, /retention\.bytes +1073741824/);
});

it('consume tells a terminal user that it is waiting at the end of the log', async () => {
  const onError = (text: string): void => {
    if (text.includes('Waiting')) void cluster.produce('orders', [{ value: 'new' }]);
  };
  const { stdout, stderr } = await run('consume orders --max 1', { terminal: ['stderr'], onError });
  assert.match(stderr, /At the end of the log.*--from-beginning/);
  assert.equal(stdout, 'new\n');
});

it('sluice version prints the same output as --version', async () => {
  assert.equal(await output('version'), await output('--version'));
});
