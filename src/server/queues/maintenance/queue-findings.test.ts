import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QUEUE_FEATURE } from '../../../common/config-names/queues.ts';
import { QueueFindings } from './queue-findings.ts';

const NOW_MS = 1000;

/** The log has three segments of 100 bytes, and the oldest unfinished job is in the second. */
async function findingsOf({
  retentionBytes = 100,
  totalBytes = 1000,
  usableBytes = 500,
  dueMs = 0,
  features = [QUEUE_FEATURE],
}): Promise<string[]> {
  const log = {
    size: 300,
    config: { retentionMs: -1, retentionBytes, deletePolicy: true },
    maintenance: { segmentSummaries: () => [10, 20, 30].map((nextOffset) => ({ nextOffset, sizeBytes: 100 })) },
  };
  const table = { startOffset: 15, count: () => 1, row: () => ({ timeMs: dueMs }) };
  const ledger = {
    source: { topic: 'jobs', partition: 0, state: { replicas: [1] }, log },
    tables: () => [['jobs', table]],
  };
  const findings = new QueueFindings({
    clock: { wallMs: () => NOW_MS },
    image: () => ({ brokers: new Map([[1, { features }]]) }),
    ledgers: { loaded: () => [ledger] },
    logs: { directoryOf: () => '/data', volume: async () => ({ totalBytes, usableBytes }) },
  } as never);
  await findings.inspect();
  return Array.from(findings.problems(), ({ kind }) => `${kind.severity} ${kind.check}`);
}

test('a backlog past retention is a warning, or an error if the disk is nearly full', async () => {
  assert.deepEqual(await findingsOf({ retentionBytes: 101 }), []);
  assert.deepEqual(await findingsOf({}), ['warning queue-backlog']);
  assert.deepEqual(await findingsOf({ usableBytes: 150 }), ['error queue-backlog']);
});

test('a delayed job is reported only if it retains a significant amount of data', async () => {
  assert.deepEqual(await findingsOf({ dueMs: NOW_MS + 1, totalBytes: 1e6 }), []);
  assert.deepEqual(await findingsOf({ dueMs: NOW_MS + 1 }), ['warning queue-backlog']);
});

test('a replica on a broker without queue support is an error', async () => {
  assert.deepEqual(await findingsOf({ retentionBytes: -1, features: [] }), ['error queue-replicas']);
});
