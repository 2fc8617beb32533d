/** The service of docs/guides/consumer.md and the outbox relay of docs/guides/producer.md, run verbatim as child processes with a real PostgreSQL server. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { atDepth } from '../../src/common/base/random-tests.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { explore, startCluster } from '../../src/testing/index.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { builtPath, clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { unusedPort } from '../harness/system/ports.ts';
import { findPostgres, type Postgres, startPostgres } from '../harness/system/postgres.ts';
import { endWithThisProcess } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const block = (mark: string): string =>
  blocksOf('guides/consumer.md', 'Build a production service with PostgreSQL', mark)[0]!;
const programs = findPostgres();
const project = makeTemporaryDirectory('sluice-ledger');
const service = join(project, 'ledger.mjs');
let postgres: Postgres;
let database: { query(sql: string): Promise<{ rows: { id: string }[] }>; end(): Promise<void> };
let schemas = 0;

before(async () => {
  if (programs.value === undefined) return;
  const packages = {
    sluice: builtPath('..'),
    pg: join(clientsDirectory, 'node', 'node_modules', 'pg'),
    pino: join(projectRoot, 'node_modules', 'pino'),
  };
  mkdirSync(join(project, 'node_modules'));
  for (const [name, path] of Object.entries(packages)) symlinkSync(path, join(project, 'node_modules', name), 'dir');
  writeFileSync(service, block('js postgres'));
  postgres = await startPostgres(programs.value);
  database = new (createRequire(service)('pg').Pool)(postgres.settings).on('error', () => undefined);
});
after(async () => {
  await database?.end();
  await postgres?.stop();
  rmSync(project, { recursive: true });
});

async function createTable() {
  const schema = `run${++schemas}`;
  await database.query(`CREATE SCHEMA ${schema} ${block('sql')}`);
  const ids = async () => (await database.query(`SELECT id FROM ${schema}.payments`)).rows.map(({ id }) => id).sort();
  return { schema, ids };
}

async function startService(brokers: string, { host, port }: { host: string; port: number }, schema: string) {
  const { user, password } = postgres.settings;
  const env = {
    BROKERS: brokers,
    DATABASE_URL: `postgres://${user}:${password}@${host}:${port}/postgres`,
    PGOPTIONS: `-c search_path=${schema}`,
    PORT: String(await unusedPort()),
  };
  const child = spawn(process.execPath, [service], { env, stdio: 'ignore' });
  endWithThisProcess(child);
  const exited = once(child, 'exit');
  const health = () =>
    fetch(`http://127.0.0.1:${env.PORT}`).then(
      (response) => response.json(),
      () => undefined,
    );
  const untilHealth = async (isMet) => {
    while (child.exitCode === null && child.signalCode === null && !isMet(await health())) await sleep(50);
  };
  const end = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exited;
  };
  await untilHealth(Boolean);
  return { untilHealth, end, stop: () => end('SIGKILL') };
}

const payment = (id: string, cents: number) => ({ value: JSON.stringify({ id, cents }) });
const deadLettersOf = async (cluster) =>
  (await cluster.records('payments-failed')).map(({ value }) => JSON.parse(value).id).sort();

test('the service survives a PostgreSQL restart and a deploy under live traffic', {
  timeout: 180_000,
}, async (context) => {
  if (requireToolchain(context, programs) === undefined) return;
  await using cluster = await startCluster({ topics: ['payments-failed'] });
  await cluster.client().admin().createTopic({ name: 'payments', partitions: 4 });
  const { schema, ids } = await createTable();
  const start = () => startService(cluster.bootstrapServers, postgres.settings, schema);
  let instance = await start();
  let isSending = true;
  context.after(() => instance.stop());
  const [good, bad]: string[][] = [[], []];
  const producer = cluster.client().producer();
  const traffic = (async () => {
    for (let count = 1; isSending; count++) {
      (count % 50 === 0 ? bad : good).push(`p${count}`);
      await producer.send({ topic: 'payments', ...payment(`p${count}`, count % 50) });
      // Bounds the backlog, because each poison record in it costs several failed inserts.
      await sleep(5);
    }
  })();
  while ((await ids()).length < 100) await sleep(50, undefined, { signal: context.signal });
  await postgres.restart(async () => {
    await instance.untilHealth((health) => health?.state === 'retrying');
    assert.deepEqual(await instance.end('SIGTERM'), [0, null]);
    instance = await start();
    // Longer than the default retries last.
    await instance.untilHealth((health) => Number(/ECONNREFUSED.* for ([\d.]+) s/.exec(health?.reason)?.[1]) > 8);
  });
  await instance.untilHealth((health) => health?.ok);
  // A bad migration is an outage too.
  await database.query(
    `ALTER TABLE ${schema}.payments ADD extra int NOT NULL DEFAULT 0; ALTER TABLE ${schema}.payments ALTER extra DROP DEFAULT`,
  );
  await instance.untilHealth((health) => /not-null/.test(health?.reason));
  await database.query(`ALTER TABLE ${schema}.payments DROP extra`);
  isSending = false;
  await traffic;
  await cluster.waitForGroup('ledger', { timeoutMs: 60_000 });
  assert.deepEqual(await instance.end('SIGTERM'), [0, null]);
  assert.deepEqual([await ids(), await deadLettersOf(cluster)], [good.sort(), bad.sort()]);
});

test('the service passes fault injection with explore()', async (context) => {
  if (requireToolchain(context, programs) === undefined) return;
  const { tried } = await explore(
    {
      topics: ['payments', 'payments-failed'],
      include: ['fail-request', 'disconnect-request', 'lose-request-response'],
      maxRuns: atDepth({ quick: 1, thorough: 100 }),
      signal: context.signal,
    },
    async (cluster, run) => {
      const { schema, ids } = await createTable();
      const address = await run.proxy(postgres.settings);
      await run.start(() => startService(cluster.bootstrapServers, address, schema));
      await cluster.produce('payments', [payment('bad', 0), payment('good', 1)]);
      await cluster.waitForGroup('ledger');
      assert.deepEqual([await ids(), [...new Set(await deadLettersOf(cluster))]], [['good'], ['bad']]);
    },
  );
  assert.ok(tried.length > 0);
});

test('the outbox relay sends every row in order, even one that commits late, across a crash and a deploy', async (context) => {
  if (requireToolchain(context, programs) === undefined) return;
  const recipe = (mark: string) =>
    blocksOf('guides/producer.md', 'Publish database changes with a transactional outbox', mark)[0]!;
  writeFileSync(join(project, 'relay.mjs'), recipe('js postgres'));
  await database.query(recipe('sql'));
  await using cluster = await startCluster({ topics: ['order-events'] });
  const { user, password, host, port } = postgres.settings;
  const env = {
    BROKERS: cluster.bootstrapServers,
    DATABASE_URL: `postgres://${user}:${password}@${host}:${port}/postgres`,
  };
  const start = () => {
    const child = spawn(process.execPath, [join(project, 'relay.mjs')], { env, stdio: 'ignore' });
    endWithThisProcess(child);
    context.after(() => child.kill('SIGKILL'));
    const exited = once(child, 'exit');
    return (signal: NodeJS.Signals) => child.kill(signal) && exited;
  };
  const insert = (key: string, count: number) =>
    `INSERT INTO outbox (key, value) SELECT '${key}', n FROM generate_series(1, ${count}) n`;
  const untilEmpty = async () => {
    while ((await database.query('SELECT id FROM outbox')).rows.length > 0)
      await sleep(20, undefined, { signal: context.signal });
  };
  const late = await database.connect();
  try {
    await late.query(`BEGIN; ${insert('late', 1)}`);
    await database.query(insert('early', 3000));
    const endFirst = start();
    await cluster.waitForRecords('order-events', { timeoutMs: 60_000 });
    await endFirst('SIGKILL');
    const ends = [start(), start()];
    await untilEmpty();
    await late.query('COMMIT');
    await untilEmpty();
    // One of them may still be starting, without its signal handler.
    const exits = await Promise.all(ends.map((end) => end('SIGTERM')));
    assert.ok(
      exits.some(([code]) => code === 0),
      String(exits),
    );
  } finally {
    late.release();
  }
  const ids = new Set((await cluster.records('order-events')).map((each) => Number(each.header('event-id'))));
  assert.deepEqual([...ids], [...Array.from({ length: 3000 }, (_, index) => index + 2), 1]);
});
