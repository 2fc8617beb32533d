/** The tests of docs/guides/testing.md in Vitest, Jest and node:test, and examples/billing, in a project that has installed the package. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { findBlocks } from '../harness/manual/blocks.ts';
import { assertShape } from '../harness/manual/shape.ts';
import { copyDependencies, unpack, writeTarballs } from '../harness/system/packages.ts';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { runProgram } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const tools = join(clientsDirectory, 'formats', 'node_modules');
const TOOLS = [
  ...['vitest', 'jest', 'typescript', '@types'].map((name) => [name, join(tools, name)] as const),
  ['kafkajs', join(clientsDirectory, 'node', 'node_modules', 'kafkajs')] as const,
];
const missing = TOOLS.find(([, path]) => !existsSync(path));
const project = makeTemporaryDirectory('sluice-runners');
const GUIDE = ['guides/testing.md'];

/** Leaves a group with lag, and a running consumer. */
const LEAVE_TRACES = `
  await client.producer().sendAll(['a', 'b', 'c'].map((value) => ({ topic: 'orders', value })));
  await client.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  client.consumer({ groupId: 'open', topics: ['orders'] }).run(async () => {}).catch(() => {});`;
const REPORT =
  /Topics:\s+orders-0: end offset 3, leader \d\s+Groups:\s+billing: classic, Empty, 0 members\s+orders-0: committed 1, lag 2\s.*?Warnings:/gs;

before(async () => {
  if (missing !== undefined) return;
  await unpack((await writeTarballs(join(project, 'tarballs'))).full, project, 'sluice');
  copyDependencies(project);
  for (const [name, path] of TOOLS) {
    rmSync(join(project, 'node_modules', name), { recursive: true, force: true });
    symlinkSync(path, join(project, 'node_modules', name), 'dir');
  }
  writeFileSync(join(project, 'package.json'), '{}');
});
after(() => rmSync(project, { recursive: true, force: true }));

function hasTools(context: TestContext): boolean {
  return requireToolchain(context, missing ? { reason: `${missing[1]} is missing` } : { value: true }) !== undefined;
}

/** The first block of the guide with this mark that has `text`. */
function block(mark: string, text = ''): string {
  return findBlocks(GUIDE, mark).find(({ code }) => code.includes(text))!.code;
}

/** Rejects if the program does not end by itself. */
async function node(parameters: readonly string[], workingDirectory = project, variables: readonly string[] = []) {
  // With NODE_TEST_CONTEXT, node:test would report to this runner.
  const command = [
    '-u',
    'NODE_TEST_CONTEXT',
    '-u',
    'FORCE_COLOR',
    'NO_COLOR=1',
    ...variables,
    process.execPath,
    ...parameters,
  ];
  const { exitCode, stdout, stderr } = await runProgram('env', command, { workingDirectory, timeoutMs: 300_000 });
  return { exitCode, output: `${stdout}${stderr}` };
}

const vitest = (folder: string, parameters: readonly string[], variables?: readonly string[]) =>
  node([join(tools, 'vitest', 'vitest.mjs'), 'run', '--testTimeout=30000', ...parameters], folder, variables);

async function assertTypes(...files: string[]): Promise<void> {
  const options =
    '--noEmit --strict --skipLibCheck --allowImportingTsExtensions --target es2022 --module nodenext --types node';
  const { exitCode, output } = await node([join(tools, 'typescript', 'bin', 'tsc'), ...options.split(' '), ...files]);
  assert.equal(exitCode, 0, output);
}

test('Vitest gives each test an empty cluster, and prints the cluster state after a failure or a timeout', async (context) => {
  if (!hasTools(context)) return;
  const more = `
    import { beforeEach, describe } from 'vitest';
    test.concurrent.for([1, 2, 3])('is alone %i', async (number, { cluster, client }) => {
      await client.producer().send({ topic: 'orders', value: String(number) });
      expect(cluster.brokers).toHaveLength(3);
      expect(await cluster.records('orders')).toMatchObject([{ value: String(number) }]);
    });
    test('fails', async ({ client }) => { ${LEAVE_TRACES}
      expect(1).toBe(2);
    });
    describe('with a hook', () => {
      beforeEach<ClusterFixtures>(async ({ client }) => { ${LEAVE_TRACES}
      }, 30_000);
      test('hangs', { timeout: 10 }, () => new Promise(() => {}));
    });
    test.fails('is expected to fail', ({ cluster }) => expect(cluster.brokers).toEqual([]));`;
  writeFileSync(join(project, 'fixtures.test.mts'), block('ts vitest', 'clusterFixtures') + more);
  await assertTypes('fixtures.test.mts');
  const { output } = await vitest(project, ['fixtures.test.mts']);
  assert.match(output, /Tests +2 failed \| 4 passed \| 1 expected fail/);
  assert.deepEqual(output.match(/The cluster of .*/g), ['The cluster of "fails":', 'The cluster of "hangs":']);
  assert.equal(output.match(REPORT)?.length, 2, output);
  assert.doesNotMatch(output, /Unhandled|close timed out/);
});

test('the Jest setup snippet prints the cluster state after a failure, and leaves no open handle', async (context) => {
  if (!hasTools(context)) return;
  const more = `clusterTest('fails', async ({ client }) => { ${LEAVE_TRACES}
    expect(1).toBe(2);
  });`;
  writeFileSync(join(project, 'jest.test.js'), block('js jest', 'clusterTest') + more);
  const jest = join(tools, 'jest', 'bin', 'jest.js');
  const cache = `--cacheDirectory=${join(project, 'cache')}`;
  const { output } = await node([jest, cache, '--detectOpenHandles', '--testTimeout=30000', 'jest.test.js']);
  assert.match(output, /Tests: +1 failed, 1 passed/);
  assert.equal(output.match(/Topics:/g)?.length, 1, output);
  assert.equal(output.match(REPORT)?.length, 1, output);
  assert.doesNotMatch(output, /open handle|did not exit|torn down/);
});

test('the node:test setup snippet prints the cluster state after a failure', async (context) => {
  if (!hasTools(context)) return;
  const more = `test('fails', async (context) => {
    const { client } = await setUp(context); ${LEAVE_TRACES}
    assert.equal(1, 2);
  });`;
  writeFileSync(join(project, 'node.test.mjs'), block('js', 'function setUp') + more);
  const { output } = await node(['--test-reporter=tap', 'node.test.mjs']);
  assert.match(output, /# pass 1\n# fail 1\n/);
  assert.equal(output.match(/Topics:/g)?.length, 1, output);
  assert.equal(output.match(REPORT)?.length, 1, output);
});

for (const [client, program] of [
  ["Sluice's client", block('js', '// billing.test.mjs')],
  ['KafkaJS', block('js', 'new Kafka').replace("'sluice/kafkajs'", "'kafkajs'")],
] as const) {
  test(`with ${client}, the redelivery test fails only if the handler charges twice`, async (context) => {
    if (!hasTools(context)) return;
    const run = (code: string) => {
      writeFileSync(join(project, 'repeated.test.mjs'), code);
      return node(['--test', '--test-reporter=spec', 'repeated.test.mjs']);
    };
    const correct = await run(program);
    assert.equal(correct.exitCode, 0, correct.output);
    const faulty = await run(program.replace(/.*charged\.includes.*\n/, ''));
    assertShape(faulty.output, block('text', 'a repeated order'));
  });
}

describe('examples/billing', () => {
  const folder = join(project, 'billing');
  const forBothClients = <T>(items: readonly T[]): T[] => [...items, ...items];

  /** What `explore` says about each test's failure, or else its first line, or `passed`, by file. */
  async function outcomes(service: string): Promise<Record<string, string[]>> {
    const file = join(project, `${service}.json`);
    const { output } = await vitest(folder, ['--reporter=json', `--outputFile=${file}`], [`SERVICE=${service}`]);
    assert.doesNotMatch(output, /Unhandled|close timed out/);
    const files: { name: string; assertionResults: { status: string; failureMessages: string[] }[] }[] = JSON.parse(
      readFileSync(file, 'utf8'),
    ).testResults;
    return Object.fromEntries(
      files.map(({ name, assertionResults }) => [
        basename(name, '.test.ts'),
        assertionResults.map(
          ({ status, failureMessages: [text = status] }) =>
            /The test fails after (.*)\./.exec(text)?.[1] ?? text.split('\n')[0]!,
        ),
      ]),
    );
  }

  before(() => {
    const filter = (path: string) => basename(path) !== 'node_modules';
    cpSync(join(projectRoot, 'examples', 'billing'), folder, { recursive: true, filter });
  });

  test('passes the type check', async (context) => {
    if (!hasTools(context)) return;
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
    await assertTypes(...files.map((name) => join(folder, name)));
  });

  test('the happy-path tests pass, and the fault injection tests find each bug with both clients', async (context) => {
    if (!hasTools(context)) return;
    const { plain, bugs, search } = await outcomes('src');
    assert.deepEqual(plain, forBothClients(['passed', 'passed']));
    assert.deepEqual(
      bugs!.map((line) => /length of \d but got \+?\d|instead of rejecting/.exec(line)?.[0] ?? line),
      forBothClients(['length of 2 but got 3', 'length of 1 but got +0', 'instead of rejecting']),
    );
    assert.deepEqual(
      search,
      forBothClients([
        'orders-0 offset 0 was delivered twice to group billing',
        'the service died before it wrote shipments-0 offset 0',
        'the service died before it wrote orders-0 offset 0',
      ]),
    );
  });

  test('all tests pass once the bugs are fixed', async (context) => {
    if (!hasTools(context)) return;
    const passed = (count: number) => Array<string>(count).fill('passed');
    assert.deepEqual(await outcomes('corrected'), { plain: passed(4), bugs: passed(6), search: passed(6) });
  });
});
