import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { MessagePort } from 'node:worker_threads';
import { until } from '../../../common/base/until.test-support.ts';
import { workerFileThreads } from './worker-file-threads.ts';

const CALL = { kind: 'volume', path: tmpdir() } as const;

/** Starts two calls with one worker, and holds the first message to that worker and to the one that starts next. */
async function holdCalls(context) {
  const threads = new workerFileThreads!.constructor();
  await threads.run(CALL);
  const { postMessage } = MessagePort.prototype;
  const held: (() => void)[] = [];
  const { mock } = context.mock.method(MessagePort.prototype, 'postMessage', function (this: MessagePort, ...parts) {
    const deliver = () => postMessage.apply(this, parts);
    if (parts[0]?.kind === undefined) deliver();
    else held.push(deliver);
  });
  context.after(() => {
    mock.restore();
    for (const deliver of held) deliver();
  });
  const done: string[] = [];
  for (const name of ['first', 'second']) void threads.run(CALL).then(() => done.push(name));
  await until(() => held.length === 2);
  mock.restore();
  return { held, done };
}

test('a queued call takes a worker that becomes free while another is starting', async (context) => {
  const { held, done } = await holdCalls(context);
  held.shift()!();
  await until(() => done.length === 2);
  assert.deepEqual(done, ['first', 'second']);
});

test('a queued call takes a new worker if the running call hangs', async (context) => {
  const { held, done } = await holdCalls(context);
  held.pop()!();
  await until(() => done.length === 1);
  assert.deepEqual(done, ['second']);
});

test('the first call that the event loop waits for also starts a worker for the fsync that follows', async (context) => {
  const threads = new workerFileThreads!.constructor();
  const { mock } = context.mock.method(MessagePort.prototype, 'postMessage');
  for (let count = 0; count < 2; count++) await new Promise((resolve) => threads.start(CALL, resolve));
  await threads.run(CALL);
  const kinds = mock.calls.flatMap(({ arguments: [message] }) => message?.kind ?? []);
  assert.deepEqual(kinds, ['ping', 'volume', 'volume', 'volume']);
});
