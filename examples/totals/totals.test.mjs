/** Injects every fault that `explore` knows. Needs PostgreSQL at PGHOST, PGPORT, PGUSER and PGPASSWORD. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import pg from 'pg';
import { explore } from 'sluice/testing';

const read = (name) => readFileSync(new URL(name, import.meta.url), 'utf8');
const RECIPE = read('totals.mjs');
/** Still stores the offset in the same transaction and seeks to it, but does not check the offset that it replaces. */
const NAIVE = RECIPE.replace('next_offset BETWEEN $3 AND $4', '$3::bigint <= $4::bigint');

const POSTGRES = { host: process.env.PGHOST ?? '127.0.0.1', port: Number(process.env.PGPORT ?? 5432) };
const database = new pg.Pool(POSTGRES);
after(() => database.end());

function startService(source, env) {
  const options = { cwd: import.meta.dirname, env: { ...process.env, ...env }, stdio: 'ignore' };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', source], options);
  const exited = once(child, 'exit');
  return { stop: () => (child.kill('SIGKILL') ? exited : undefined) };
}

function search(context, source, options) {
  return explore({ topics: ['payments'], signal: context.signal, ...options }, async (cluster, run) => {
    const schema = `run_${randomUUID().replaceAll('-', '')}`;
    await database.query(`CREATE SCHEMA ${schema} ${read('schema.sql').replaceAll(';', '')}`);
    context.after(() => database.query(`DROP SCHEMA ${schema} CASCADE`));
    const { host, port } = await run.proxy(POSTGRES);
    const env = {
      BROKERS: cluster.bootstrapServers,
      PGHOST: host,
      PGPORT: port,
      PGOPTIONS: `-c search_path=${schema}`,
    };
    await run.start(() => startService(source, env));

    await cluster.produce('payments', [{ value: '{"account":"ada","cents":5}' }, { value: 'poison' }]);
    await cluster.waitForGroup('totals');
    const rows = async (columns, table) => (await database.query(`SELECT ${columns} FROM ${schema}.${table}`)).rows;
    assert.deepEqual(await rows('*', 'totals'), [{ account: 'ada', cents: '5' }]);
    assert.deepEqual(await rows('record_offset', 'rejected'), [{ record_offset: '1' }]);
  });
}

describe('totals', { concurrency: true }, () => {
  test('the recipe counts or rejects each payment exactly once', async (context) => {
    const { tried } = await search(context, RECIPE);
    for (const type of ['crash-before-request', 'lose-request-response', 'rebalance', 'zombie'])
      assert.ok(
        tried.some((each) => each.type === type),
        type,
      );
  });

  for (const [type, event] of [
    ['lose-request-response', 'the response to COMMIT is lost'],
    ['zombie', 'a paused former owner continues'],
  ]) {
    test(`the naive version counts twice if ${event}`, async (context) => {
      const types = ['crash-before-request', 'fail-request', 'disconnect-request', 'lose-request-response', 'zombie'];
      const skip = { types: types.filter((each) => each !== type) };
      await assert.rejects(search(context, NAIVE, { skip }), { replay: new RegExp(`^${type} `) });
    });
  }
});
