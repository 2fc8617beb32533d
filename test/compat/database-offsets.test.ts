/** examples/totals, which docs/guides/database-offsets.md shows, run verbatim as child processes with a real PostgreSQL server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startCluster } from '../../src/testing/index.ts';
import { findBlocks } from '../harness/manual/blocks.ts';
import { builtPath, clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { findPostgres, type Postgres, startPostgres } from '../harness/system/postgres.ts';
import { endWithThisProcess, runProgram } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const EXAMPLE = join(projectRoot, 'examples', 'totals');
const TIMEOUT_MS = 600_000;
const read = (name: string): string => readFileSync(join(EXAMPLE, name), 'utf8');
const programs = findPostgres();
const project = makeTemporaryDirectory('sluice-totals');
let postgres: Postgres;
let schemas = 0;

before(async () => {
  if (programs.value === undefined) return;
  for (const name of ['schema.sql', 'totals.mjs', 'totals.test.mjs']) cpSync(join(EXAMPLE, name), join(project, name));
  mkdirSync(join(project, 'node_modules'));
  const packages = { sluice: builtPath('..'), pg: join(clientsDirectory, 'node', 'node_modules', 'pg') };
  for (const [name, path] of Object.entries(packages)) symlinkSync(path, join(project, 'node_modules', name), 'dir');
  postgres = await startPostgres(programs.value);
});
after(async () => {
  await postgres?.stop();
  rmSync(project, { recursive: true });
});

async function setUp(context: TestContext, { brokers = 1, partitions = 1 } = {}) {
  const cluster = await startCluster({ brokers });
  const admin = cluster.client().admin();
  await admin.createTopic({ name: 'payments', partitions });
  const schema = `totals${++schemas}`;
  const options = `-c search_path=${schema}`;
  const database = new (createRequire(join(project, 'totals.mjs'))('pg').Pool)({ ...postgres.settings, options });
  context.after(() => Promise.all([database.end(), cluster.close()]));
  await database.query(`CREATE SCHEMA ${schema}; ${read('schema.sql')}`);
  const start = (UNTIL = 'forever', source = read('totals.mjs')) => {
    const env = { ...postgres.environment, PGOPTIONS: options, PGAPPNAME: schema, BROKERS: cluster.bootstrapServers };
    const child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
      cwd: project,
      env: { ...env, UNTIL },
    });
    endWithThisProcess(child);
    context.after(() => child.kill('SIGKILL'));
    const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code], stderr]) => ({ code, stderr }));
    return { ended, signal: (name: NodeJS.Signals) => child.kill(name) };
  };
  const number = async (sql: string) => Number(Object.values((await database.query(sql)).rows[0])[0]);
  const until = async (isMet) => {
    while (!(await isMet())) await sleep(100, undefined, { signal: context.signal });
  };
  const pay = (...amounts: unknown[]) =>
    cluster.produce(
      'payments',
      amounts.map((cents) => ({ value: JSON.stringify({ account: 'ada', cents }) })),
    );
  /** Interrupts an instance after it has advanced an offset, and before it has written the results. */
  const signalInTransaction = async (instance, signal: NodeJS.Signals) => {
    const blocker = await database.connect();
    await blocker.query('BEGIN; LOCK totals');
    const waiting = `SELECT count(*) FROM pg_stat_activity WHERE application_name = '${schema}' AND wait_event_type = 'Lock'`;
    const running = await instance();
    await until(() => number(waiting));
    running.signal(signal);
    blocker.release(true);
  };
  const total = () => number('SELECT sum(cents) FROM totals');
  const rejected = () => number('SELECT count(*) FROM rejected');
  return { cluster, admin, database, start, until, pay, signalInTransaction, total, rejected };
}

test('the guide shows the example', () => {
  const shown = (mark: string) => findBlocks(['guides/database-offsets.md'], mark)[0]!.code;
  assert.deepEqual([shown('sql'), shown('js postgres')], [read('schema.sql'), read('totals.mjs')]);
});

describe('totals in PostgreSQL', { concurrency: true, timeout: TIMEOUT_MS }, () => {
  test('explore passes the recipe, and catches its naive version', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { exitCode, stdout, stderr } = await runProgram(
      process.execPath,
      ['--test-reporter=tap', 'totals.test.mjs'],
      {
        workingDirectory: project,
        environment: { ...postgres.environment, NODE_TEST_CONTEXT: undefined },
        timeoutMs: TIMEOUT_MS,
      },
    );
    assert.equal(exitCode, 0, `${stdout}${stderr}`);
    assert.match(String(stdout), /^# pass 3$/m);
  });

  test('the service stays exact under live traffic, with a frozen owner, a deploy and a broker failure', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const world = await setUp(context, { brokers: 3, partitions: 4 });
    const { cluster, start, until, total, rejected } = world;
    const producer = cluster.client().producer();
    const sent = { cents: 0, poison: 0 };
    let isSending = true;
    const traffic = (async () => {
      for (let count = 1; isSending && !context.signal.aborted; count++) {
        // PostgreSQL rejects the NUL character.
        const account = count % 20 === 0 ? '\0' : `account-${count % 7}`;
        await producer.send({ topic: 'payments', key: `${count}`, value: JSON.stringify({ account, cents: count }) });
        if (account === '\0') sent.poison++;
        else sent.cents += count;
        await sleep(100);
      }
    })();
    const progress = async () => {
      const { cents } = sent;
      await until(async () => (await total()) > cents);
    };
    const first = start();
    await progress();
    await world.signalInTransaction(() => first, 'SIGSTOP');
    const second = start();
    await progress();
    first.signal('SIGCONT');
    await cluster.waitForGroup('totals', { members: 2, timeoutMs: 60_000 });
    second.signal('SIGTERM');
    assert.equal((await second.ended).code, 0);
    await cluster.broker(2).kill();
    await progress();
    isSending = false;
    await traffic;
    await cluster.waitForGroup('totals', { timeoutMs: 60_000 });
    assert.deepEqual({ cents: await total(), poison: await rejected() }, sent);
  });

  test('a job stays exact after a crash, rejects a final poison record once, and commits its lag', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { admin, start, pay, signalInTransaction, total, rejected } = await setUp(context);
    await pay(1, 2, 'poison');
    await signalInTransaction(() => start('end'), 'SIGKILL');
    for (const amounts of [[], [], [4]]) {
      if (amounts.length > 0) await pay(...amounts);
      const { code, stderr } = await start('end').ended;
      assert.equal(code, 0, stderr);
    }
    const [{ offset }] = await admin.groupOffsets('totals');
    assert.deepEqual([await total(), await rejected(), offset], [7, 1, 4n]);
  });

  test('a job rejects an account that is too large for the index, and a payment that fails a CHECK', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { cluster, database, start, pay, total, rejected } = await setUp(context);
    await database.query('ALTER TABLE totals ADD CHECK (cents >= 0)');
    await cluster.produce('payments', [
      { value: JSON.stringify({ account: randomBytes(5000).toString('hex'), cents: 4 }) },
    ]);
    await pay(1, -8, 2);
    assert.deepEqual([(await start('end').ended).code, await total(), await rejected()], [0, 3, 2]);
  });

  test('the service rereads busy and idle partitions if the database loses its last transactions', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { cluster, database, start, until, total } = await setUp(context, { partitions: 2 });
    const pay = (partition: number, cents: number) =>
      cluster.produce('payments', [{ partition, value: JSON.stringify({ account: 'ada', cents }) }]);
    await pay(0, 1);
    await pay(0, 2);
    await pay(1, 8);
    start();
    await cluster.waitForGroup('totals', { timeoutMs: 60_000 });
    await database.query('UPDATE totals SET cents = 1; UPDATE offsets SET next_offset = next_offset - 1');
    await pay(0, 4);
    await until(async () => (await total()) >= 15);
    await cluster.waitForGroup('totals', { timeoutMs: 60_000 });
    assert.equal(await total(), 15);
    // No record follows this loss.
    await database.query('UPDATE totals SET cents = 7; UPDATE offsets SET next_offset = 0 WHERE partition = 1');
    await until(async () => (await total()) >= 15);
    assert.equal(await total(), 15);
  });

  test('a rejected payment keeps its key and reason, and the replay of the guide counts it once', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { cluster, database, start, total } = await setUp(context);
    await database.query('ALTER TABLE totals ADD CONSTRAINT small CHECK (cents < 10)');
    await cluster.produce('payments', [
      { key: 'big', value: JSON.stringify({ account: 'ada', cents: 50 }) },
      { key: 'binary', value: '\0' },
    ]);
    assert.equal((await start('end').ended).code, 0);
    const rows = async () =>
      (await database.query('SELECT key, reason FROM rejected ORDER BY record_offset')).rows
        .map(({ key, reason }) => `${key}: ${reason}`)
        .join('\n');
    assert.match(await rows(), /^big: .*"small"\nbinary: .+$/);
    await database.query('ALTER TABLE totals DROP CONSTRAINT small');
    const loop = findBlocks(['guides/database-offsets.md'], 'js postgres', 'Replay rejected payments')[0]!.code;
    const replay = read('totals.mjs').replace(/^.*consumer\.runBatches.*\n/m, () => loop);
    for (let runs = 0; runs < 2; runs++)
      assert.match((await start('end', replay).ended).stderr, /offset 1 of partition 0 stays/);
    assert.equal(await total(), 50);
    assert.match(await rows(), /^binary: .+$/);
  });

  test('a COMMIT that rolls back is retried, although the logic has swallowed the error', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { start, pay, total } = await setUp(context);
    await pay(1, 2);
    const swallows = `$&\n  if (!globalThis.hasFailed) return void (globalThis.hasFailed = await db.query('SELECT 1 / 0').catch(() => true));`;
    const { code } = await start('end', read('totals.mjs').replace(/^async function addToTotals.*/m, swallows)).ended;
    assert.deepEqual([code, await total()], [0, 3]);
  });

  test('the recipe stops after a restore, and continues after the steps of the runbook', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const { admin, database, start, until, pay, total } = await setUp(context);
    const assertStops = async (instance, reason: RegExp) => {
      const { code, stderr } = await instance.ended;
      assert.match(stderr, reason);
      assert.deepEqual([code, await total()], [1, 7]);
    };
    await pay(1, 2, 4);
    const running = start();
    await until(total);
    await admin.deleteTopics(['payments']);
    await admin.createTopic({ name: 'payments', partitions: 1 });
    await pay(1);
    await assertStops(running, /deleted and recreated|the topic's ID changed/);
    for (const mode of ['forever', 'end']) await assertStops(start(mode), /the topic's ID changed from \S+ to/);

    const [{ id }] = await admin.describeTopics(['payments']);
    await database.query('UPDATE offsets SET topic_id = $1', [id]);
    for (const mode of ['forever', 'end'])
      await assertStops(start(mode), /offset 3 of payments-0.*OFFSET_OUT_OF_RANGE/s);

    const repair = findBlocks(['runbooks/recovery.md'], 'sql')[0]!.code;
    await database.query(repair.replace('NEW_ID', id).replace('END_OFFSET', '1'));
    await pay(8);
    assert.deepEqual([(await start('end').ended).code, await total()], [0, 15]);
  });
});
