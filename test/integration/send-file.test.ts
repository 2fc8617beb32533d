/** Traces a broker's system calls: the kernel sends fetched records from file to socket, and the broker never reads them. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { libc } from '../../src/base/libc.ts';
import { until } from '../../src/base/until.test-support.ts';
import { batchOf, fetchFrom, produceTo, readAll } from '../harness/protocol/partition-io.ts';
import { startBrokerProcess } from '../harness/sluice/sluice-process.ts';
import { makeTopic } from '../harness/sluice/test-broker.ts';

const directory = mkdtempSync(join(tmpdir(), 'sluice-trace-'));
after(() => rmSync(directory, { recursive: true, force: true }));

const CALLS = 'sendfile,read,readv,pread64,preadv,write,writev,sendto,sendmsg';
const BATCHES = 10;
const VALUE_BYTES = 500_000;
const strace = spawnSync('strace', ['-V']).status === 0;

test('a fetch sends records by sendfile alone', {
  skip: libc === undefined ? 'koffi is not available' : !strace && 'strace is not installed',
}, async (context) => {
  // The console would load its code from files during the trace.
  const config = { 'sluice.http.listener': 'none' };
  const broker = await startBrokerProcess(join(directory, 'data'), { settings: config });
  context.after(() => broker.kill());
  const connection = broker.connect();
  await makeTopic(connection, 'traced');
  const target = { topic: 'traced' };
  for (let batch = 0; batch < BATCHES; batch++) {
    const value = createHash('sha256').update(`${batch}`).digest('hex').padEnd(VALUE_BYTES, '.');
    assert.equal((await produceTo(connection, target, batchOf([value]))).baseOffset, batch);
  }
  await fetchFrom(connection, target, 0);
  const trace = join(directory, 'trace');
  const tracer = spawn('strace', ['-f', '-qq', '-p', String(broker.child.pid), '-o', trace, '-e', `trace=${CALLS}`], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  await waitUntilTraced(trace, async () => {
    await fetchFrom(connection, target, BATCHES);
  });
  const values = await readAll(connection, target);
  assert.equal(values.length, BATCHES);
  connection.close();
  const ended = new Promise((resolve) => tracer.once('exit', resolve));
  tracer.kill('SIGINT');
  await ended;
  const total = BATCHES * VALUE_BYTES;
  const { bySendfile, written, read } = countTraced(readFileSync(trace, 'latin1'));
  assert.ok(bySendfile >= total * 0.99, `${bySendfile} of ${total} bytes by sendfile`);
  assert.ok(written <= total / 100, `${written} bytes were written`);
  assert.ok(read <= total / 100, `${read} bytes were read`);
});

/** strace is attached once a system call appears in its output, so `makeCalls` is repeated until one does. */
async function waitUntilTraced(trace: string, makeCalls: () => Promise<void>): Promise<void> {
  await until(
    async () => {
      await makeCalls();
      return spawnSync('test', ['-s', trace]).status === 0;
    },
    'strace attaches',
    { pauseMs: 50 },
  );
}

/** Counts bytes by kind of call. If strace splits a call into two lines, the second one has the result. */
function countTraced(trace: string): { bySendfile: number; written: number; read: number } {
  const counts = { bySendfile: 0, written: 0, read: 0 };
  for (const line of trace.split('\n')) {
    const call = /^(?:\d+\s+)?(?:<\.\.\. )?(\w+)[( ].*=\s+(\d+)\s*$/.exec(line);
    if (call === null) continue;
    const count = Number(call[2]);
    if (call[1] === 'sendfile') counts.bySendfile += count;
    else if (/^(write|writev|sendto|sendmsg)$/.test(call[1]!)) counts.written += count;
    else counts.read += count;
  }
  return counts;
}
