/**
 * `explore` finds the bugs of services that use PostgreSQL and HTTP through `run.proxy`, and passes their fixed versions.
 * A quick run gives each handler one client and process layout. A thorough run tries all four, with 10 replays each.
 */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { atDepth } from '../../src/common/base/random-tests.test-support.ts';
import { POINT_TYPES } from '../../src/testing/faults/point.ts';
import { type ExploredTest, explore, type Stoppable } from '../../src/testing/index.ts';
import { clientsDirectory, codePath } from '../harness/system/paths.ts';
import { findPostgres, type Postgres, startPostgres } from '../harness/system/postgres.ts';
import { endWithThisProcess } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const SERVICE = join(clientsDirectory, 'node', 'explored-service.js');
const pg = createRequire(SERVICE)('pg');
const { startService } = await import(pathToFileURL(SERVICE).href);

const OPTIONS = {
  topics: ['orders', 'invoices'],
  include: ['fail-request', 'disconnect-request', 'lose-request-response'],
};
const REPLAYS = atDepth({ quick: 2, thorough: 10 });
const LAYOUTS = [
  { client: 'KafkaJS', isChild: false },
  { client: 'Sluice', isChild: true },
  { client: 'Sluice', isChild: false },
  { client: 'KafkaJS', isChild: true },
] as const;

type Effect = 'ledger' | 'charges' | 'invoices';

/** A handler, where its work shows, and the replay string that must expose its bug. */
const HANDLERS: readonly (readonly [string, Effect, RegExp?])[] = [
  ['transaction', 'ledger'],
  ['mark, then work', 'ledger', /^crash-before-request proxy-1#1 INSERT INTO ledger VALUES \(\?, now\(\)\)$/],
  ['outbox', 'invoices'],
  ['work, then mark', 'ledger', /^crash-before-request proxy-1#1 INSERT INTO processed/],
  ['write without await', 'ledger', /^crash-before-request proxy-1#1 COMMIT after/],
  ['charge without a key', 'charges', /^crash-before-request proxy-1#1 INSERT INTO processed/],
  ['check without a lock', 'ledger', /^zombie proxy-1#1 COMMIT after/],
  ['send, then mark', 'invoices'],
  ['charge with a key', 'charges'],
  ['ignore a failed send', 'invoices', /^fail-send invoices-0@1$/],
  ['outbox that marks first', 'invoices', /^crash-before-write invoices-0@/],
  ['swallow a database error', 'ledger', /^fail-request proxy-1#1 (?!BEGIN)/],
];

const programs = findPostgres();
let postgres: Postgres | undefined;
let database: { query(sql: string): Promise<{ rows: { id: string }[] }>; end(): Promise<void> };

before(async () => {
  if (programs.value === undefined) return;
  postgres = await startPostgres(programs.value);
  database = new pg.Pool(postgres.settings);
});
after(async () => {
  await database?.end();
  await postgres?.stop();
});

async function startChild(settings: object): Promise<Stoppable> {
  const child = fork(SERVICE, [JSON.stringify(settings)], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    execArgv: [],
  });
  endWithThisProcess(child);
  const exited = once(child, 'exit');
  await Promise.race([once(child, 'message'), exited]);
  return { stop: () => (child.kill('SIGKILL') ? exited : undefined) };
}

/** A payment provider that honors idempotency keys. */
async function startPayments() {
  const charges: string[] = [];
  const keys = new Set<unknown>();
  const server = createServer(async (request, response) => {
    const id = await text(request).catch(() => '');
    const key = request.headers['idempotency-key'] ?? Symbol();
    if (id !== '' && !keys.has(key)) charges.push(id);
    keys.add(key);
    response.end('charged');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  return { charges, address, [Symbol.dispose]: () => void server.close() };
}

function handlesEachOrder(handler: string, effect: Effect, layout: (typeof LAYOUTS)[number]): ExploredTest {
  return async (cluster, run) => {
    // Names and values differ between runs, and replay strings must not.
    const schema = `run_${randomUUID().replaceAll('-', '')}`;
    const orders = [`1-${randomUUID()}`, `2-${randomUUID()}`];
    await database.query(`CREATE SCHEMA ${schema}
      CREATE TABLE processed (id text PRIMARY KEY)
      CREATE TABLE ledger (id text, at timestamptz)
      CREATE TABLE outbox (id text PRIMARY KEY, sent boolean DEFAULT false)`);
    using payments = await startPayments();
    const settings = {
      handler,
      client: layout.client,
      brokers: cluster.bootstrapServers.split(','),
      sluiceUrl: pathToFileURL(codePath('src/index.ts')).href,
      database: {
        ...postgres!.settings,
        ...(await run.proxy(postgres!.settings)),
        options: `-c search_path=${schema}`,
      },
      payments: await run.proxy(payments.address),
    };
    await run.start(() => (layout.isChild ? startChild(settings) : startService(settings)));
    await cluster.produce(
      'orders',
      orders.map((value) => ({ value })),
    );
    await cluster.waitForGroup('billing');
    const read = {
      ledger: async () => (await database.query(`SELECT id FROM ${schema}.ledger`)).rows.map(({ id }) => id),
      charges: async () => payments.charges,
      async invoices() {
        const unsent = () => database.query(`SELECT id FROM ${schema}.outbox WHERE NOT sent`);
        do await cluster.waitForGroup('billing');
        while ((await unsent()).rows.length > 0);
        return [...new Set((await cluster.records('invoices')).map(({ value }) => value))];
      },
    };
    assert.deepEqual((await read[effect]()).sort(), orders);
  };
}

describe('a service with PostgreSQL', { concurrency: 4 }, () => {
  for (const [handler, type, message] of [
    ['retry without a rollback', 'fail-request', /group billing has a lag/],
    ['swallow a connection error', 'disconnect-request', /the connection closed before/],
    ['slow check without a lock', 'zombie', /the service stalled/],
  ] as const) {
    test(`"${handler}" fails at ${type}`, async (context) => {
      if (requireToolchain(context, programs) === undefined) return;
      const replay = `${type} proxy-1#1 INSERT INTO ledger VALUES (?, now())`;
      const search = explore(
        { ...OPTIONS, replay, timeoutMs: 180_000 },
        handlesEachOrder(handler, 'ledger', LAYOUTS[3]),
      );
      await assert.rejects(search, { replay, message });
    });
  }

  test('equivalent points and connection checks are skipped, and do not count toward maxRuns', async (context) => {
    if (requireToolchain(context, programs) === undefined) return;
    const types = POINT_TYPES.filter((type) => type !== 'crash-before-request');
    const { tried, skipped } = await explore(
      { topics: OPTIONS.topics, skip: { types }, maxRuns: 2, signal: context.signal },
      // KafkaJS has no commit timer. A commit between two statements would give each of them its own run.
      handlesEachOrder('connection check, then transaction', 'ledger', LAYOUTS[0]),
    );
    const [mark, credit] = [
      'INSERT INTO processed VALUES (?) ON CONFLICT DO NOTHING',
      'INSERT INTO ledger VALUES (?, now())',
    ];
    const crashAt = (statement: string) => `crash-before-request proxy-1#1 ${statement}`;
    assert.deepEqual(tried.map(({ replay }) => replay).sort(), [crashAt(`COMMIT after ${credit}`), crashAt(mark)]);
    const reasonAt = (statement: string) => skipped.find(({ replay }) => replay === crashAt(statement))!.reason;
    for (const statement of ['BEGIN', credit]) assert.match(reasonAt(statement), /passed at an equivalent point/);
    assert.match(reasonAt('SHOW timezone'), /sets up or checks a connection/);
  });

  for (const [index, [handler, effect, expected]] of HANDLERS.entries()) {
    for (let turn = 0; turn < atDepth({ quick: 1, thorough: LAYOUTS.length }); turn++) {
      const layout = LAYOUTS[(index + turn) % LAYOUTS.length]!;
      const where = `${layout.client} in ${layout.isChild ? 'a child' : 'this'} process`;
      test(`"${handler}" ${expected ? 'fails' : 'passes'} with ${where}`, async (context) => {
        if (requireToolchain(context, programs) === undefined) return;
        const body = handlesEachOrder(handler, effect, layout);
        const options = { ...OPTIONS, signal: context.signal };
        if (expected === undefined) {
          const { tried, unreached } = await explore(options, body);
          assert.deepEqual(unreached, []);
          for (const type of ['crash-before-request', 'fail-request', 'lose-request-response', 'zombie'])
            assert.ok(tried.some((each) => each.type === type));
          return;
        }
        const error = await explore(options, body).then(
          () => assert.fail('explore has found nothing'),
          (caught) => caught,
        );
        assert.match(error.replay ?? '', expected, error);
        if (error.replay.includes('proxy-1#1'))
          assert.match(error.message, /was processing orders-0 offset [01] \(value/);
        for (let count = 0; count < REPLAYS; count++) {
          await assert.rejects(explore({ ...options, replay: error.replay }, body), { replay: error.replay });
        }
      });
    }
  }
});
