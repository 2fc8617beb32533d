import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FetchConnection } from './busy-followers.ts';

const BATCH_BYTES = 200_000;

/** The window after forty responses that fill it. */
function windowOn(link: { readonly roundTripMs: number; readonly bytesPerMs: number }): number {
  const connection = new FetchConnection(2);
  // The link was fast at first.
  connection.recordResponse(100, 0);
  let nowMs = 1;
  let bytes = 0;
  for (let round = 0; round < 40; round++) {
    bytes = Math.floor(connection.recordRequest(500, nowMs) / BATCH_BYTES) * BATCH_BYTES;
    connection.recordResponse(bytes, nowMs);
    nowMs += link.roundTripMs + bytes / link.bytesPerMs;
  }
  return bytes;
}

test('the window of a distant follower grows', () => {
  for (const roundTripMs of [300, 600]) assert.ok(windowOn({ roundTripMs, bytesPerMs: 100_000 }) > 5_000_000);
});

test('the queue before a slow link does not widen the window', () => {
  assert.ok(windowOn({ roundTripMs: 1, bytesPerMs: 500 }) < 1_000_000);
});
