import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../clock.ts';
import { HttpClient } from './http-client.ts';

const RESPONSE_HEAD_RECEIVED = 'http.client.response.finish';

/** The server resets the connection once the client has read `response`. */
async function sendUntilReset(context: TestContext, response: string) {
  const server = createServer((socket) => {
    const reset = () => setImmediate(() => socket.resetAndDestroy());
    subscribe(RESPONSE_HEAD_RECEIVED, reset);
    socket.once('close', () => unsubscribe(RESPONSE_HEAD_RECEIVED, reset));
    socket.once('data', () => socket.write(response));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new HttpClient(systemClock);
  context.after(() => {
    client.close();
    server.close();
  });
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return client.send({ url, method: 'PUT', body: 'content', maxTextBytes: 100, signal: context.signal });
}

test('an error response is returned even if the server then resets the connection', async (context) => {
  const { status, text } = await sendUntilReset(context, 'HTTP/1.0 400 Bad Request\r\n\r\nUse TLS.');
  assert.deepEqual([status, text], [400, 'Use TLS.']);
});

test('an error response that is shorter than its declared length is rejected', async (context) => {
  for (const rest of ['content-length: 20\r\n\r\n<Error>', 'transfer-encoding: chunked\r\n\r\n7\r\n<Error>\r\n']) {
    await assert.rejects(sendUntilReset(context, `HTTP/1.1 404 Not Found\r\n${rest}`), { code: 'ECONNRESET' });
  }
});

test('a successful response that ends with a reset is rejected, because it may be truncated', async (context) => {
  await assert.rejects(sendUntilReset(context, 'HTTP/1.0 200 OK\r\n\r\npartial'), { code: 'ECONNRESET' });
});
