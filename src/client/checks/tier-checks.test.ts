import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TieredBrokerDescription, TieredPartitionDescription } from '../admin/tiered-storage.ts';
import { Findings } from './findings.ts';
import { judgeTier } from './tier-checks.ts';

const MINUTE_MS = 60_000;

function judge(
  partition: Partial<TieredPartitionDescription>,
  broker: Partial<TieredBrokerDescription> = {},
): string[] {
  const findings = new Findings();
  const idle = { topic: 'orders', partition: 0, leader: 1, waitingBytes: 2048, waitingMs: 0, uploadError: null };
  const healthy = { broker: 1, lastErrorAgeMs: null, corruptObjectAgeMs: null, foreignObject: null, lostLogs: [] };
  const brokers = [{ ...healthy, ...broker } as TieredBrokerDescription];
  const partitions = [{ ...idle, ...partition } as TieredPartitionDescription];
  judgeTier({ brokers, partitions, unavailableBrokers: [] }, findings);
  return findings.all.map(({ severity, check }) => `${severity} ${check}`);
}

test('uploads that are slow without an error are a warning after 15 minutes', () => {
  assert.deepEqual(judge({ waitingMs: 14 * MINUTE_MS }), ['ok tier-uploads']);
  assert.deepEqual(judge({ waitingMs: 16 * MINUTE_MS }), ['warning tier-uploads']);
});

test('errors and corrupt objects of long ago are no finding', () => {
  assert.deepEqual(judge({}, { lastError: '503', lastErrorAgeMs: MINUTE_MS }), ['note tier-store']);
  assert.deepEqual(judge({}, { lastError: '503', lastErrorAgeMs: 6 * MINUTE_MS }), ['ok tier-uploads']);
  assert.deepEqual(judge({}, { corruptObject: 'a', corruptObjectAgeMs: 60 * MINUTE_MS }), ['error tier-corrupt']);
  assert.deepEqual(judge({}, { corruptObject: 'a', corruptObjectAgeMs: 1500 * MINUTE_MS }), ['ok tier-uploads']);
});
