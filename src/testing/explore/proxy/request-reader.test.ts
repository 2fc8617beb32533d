import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atDepth, freshSeed } from '../../../common/base/random-tests.test-support.ts';
import { EquivalentRequests } from '../faults/equivalent-requests.ts';
import { RequestReader } from './request-reader.ts';
import { summarizeHttp, summarizeSql } from './summaries.ts';

const PARAMETERS = { seed: freshSeed, numRuns: atDepth({ quick: 100, thorough: 2000 }) };

function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}\0\0\0\0${body}`, 'latin1');
  bytes.writeUInt32BE(4 + body.length, type.length);
  return bytes;
}

const STARTUP = message('', '\0\x03\0\0user\0shop\0\0');
const SSL_REQUEST = message('', '\x04\xd2\x16\x2f');
const SESSION = Buffer.concat([
  message('p', 'SCRAM-SHA-256\0nonce'),
  message('Q', 'BEGIN\0'),
  message('P', 'credit\0INSERT INTO ledger VALUES ($1)\0\0\0'),
  message('B', `\0credit\0${'x'.repeat(20_000)}`),
  message('S', ''),
  message('B', '\0credit\0y'),
  message('Q', 'COMMIT\0'),
  message('X', ''),
]);

function readAll(reader: RequestReader, chunks: readonly Buffer[]) {
  const segments = chunks.flatMap((chunk) => reader.read(chunk));
  return {
    bytes: Buffer.concat(segments.map(({ bytes }) => bytes)),
    summaries: segments.flatMap(({ request }) => request?.summary ?? []),
  };
}

test('finds the statements of a PostgreSQL session regardless of chunk boundaries', async () => {
  const insert = 'INSERT INTO ledger VALUES (?)';
  const ends = fc.uniqueArray(fc.oneof(fc.nat(150), fc.nat(SESSION.length)));
  const property = fc.property(ends, (drawn) => {
    const cuts = [0, ...drawn.sort((left, right) => left - right)];
    const chunks = cuts.map((from, index) => SESSION.subarray(from, cuts[index + 1]));
    assert.deepEqual(readAll(new RequestReader(), [STARTUP, ...chunks]), {
      bytes: Buffer.concat([STARTUP, SESSION]),
      summaries: ['BEGIN', insert, insert, `COMMIT after ${insert}`],
    });
  });
  await fc.assert(property, PARAMETERS);
});

test('malformed bytes pass unchanged, except for an incomplete message at the end', async () => {
  const property = fc.property(fc.array(fc.uint8Array()), (drawn) => {
    const chunks = [STARTUP, ...drawn.map((each) => Buffer.from(each))];
    const { bytes } = readAll(new RequestReader(), chunks);
    assert.deepEqual(bytes, Buffer.concat(chunks).subarray(0, bytes.length));
  });
  await fc.assert(property, PARAMETERS);
});

test('with TLS or an unknown protocol, a request is a write after a response', () => {
  for (const [answer, summaries] of [
    ['S', ['request']],
    ['N', ['BEGIN']],
  ] as const) {
    const reader = new RequestReader();
    reader.read(SSL_REQUEST);
    reader.onResponse(Buffer.from(answer));
    assert.deepEqual(readAll(reader, [STARTUP, message('Q', 'BEGIN\0')]).summaries, summaries);
  }
});

test('summaries leave out what differs between runs', () => {
  for (const [sql, summary] of [
    [`UPDATE "run_a7".stock\n  SET note = 'it''s', n = 12 -- trace 9f`, 'UPDATE stock SET note = ?, n = ?'],
    ['/* id=ab */ INSERT INTO ledger_x_93f VALUES ($1, $2), ($3, $4)', 'INSERT INTO ledger_? VALUES (?)'],
  ] as const) {
    assert.equal(summarizeSql(sql), summary);
  }
  assert.equal(summarizeHttp('PUT', '/v1/orders/7f3a/charge?at=5'), 'PUT /v1/orders/*/charge');
});

test('only the error of a damaged statement becomes a deadlock, regardless of chunk boundaries', () => {
  const [row, other] = [message('D', 'sluice_injected_failure'), message('E', 'C23505\0\0')];
  const responses = Buffer.concat([row, other, message('E', 'Mnear "sluice_injected_failure"\0\0'), row]);
  const deadlock = message('E', 'SERROR\0VERROR\0C40P01\0Mdeadlock detected (injected by explore)\0\0');
  for (let cut = 0; cut < responses.length; cut++) {
    const reader = new RequestReader();
    reader.read(STARTUP);
    const damaged = reader.damage(reader.read(message('Q', 'DELETE FROM carts\0'))[0]!);
    assert.deepEqual(damaged, message('Q', 'sluice_injected_failure DELETE FROM carts\0'));
    const received = [responses.subarray(0, cut), responses.subarray(cut)].map((chunk) => reader.onResponse(chunk));
    assert.deepEqual(Buffer.concat(received), Buffer.concat([row, other, deadlock, row]));
  }
});

test('a crash is redundant only within a transaction, and only if nothing durable follows before the next statement', () => {
  const redundantIn = (...steps: string[]) => {
    const [reader, equivalents] = [new RequestReader(), new EquivalentRequests()];
    reader.read(STARTUP);
    for (const summary of steps) {
      if (summary === 'a Kafka write') equivalents.onEffect();
      else
        equivalents.onRequest(
          { proxy: 1, summary, occurrence: 1 },
          reader.read(message('Q', `${summary}\0`))[0]!.request!,
          false,
        );
    }
    const { coveredBy, sessionPoints } = equivalents.redundancies;
    const redundant = new Set([...coveredBy.keys(), ...sessionPoints]);
    return steps.filter((summary) => redundant.has(`crash-before-request proxy-1#1 ${summary}`));
  };
  const [a, b, c] = ['a', 'b', 'c'].map((table) => `DELETE FROM ${table}`);
  assert.deepEqual(redundantIn('BEGIN', a, b, c, 'COMMIT'), ['BEGIN', b, c]);
  assert.deepEqual(redundantIn('BEGIN', a, b, 'a Kafka write', c, 'COMMIT'), ['BEGIN', c]);
  assert.deepEqual(redundantIn('BEGIN', `${a}; COMMIT`, b, c, a), ['BEGIN']);
  assert.deepEqual(redundantIn('SET x = 1', `SET x = 1; ${a}`, b, c), ['SET x = 1']);
});

test('reads the text and binary integer parameters of a statement', () => {
  const reader = new RequestReader();
  reader.read(STARTUP);
  const [{ request }] = reader.read(message('B', '\0\0\0\x01\0\x01\0\x02\0\0\0\x04lamp\0\0\0\x04\0\0\x01\x02\0\0'));
  assert.equal(request.values, 'lamp 258');
});
