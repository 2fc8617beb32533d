import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientSummary } from '../../api/api-types.ts';
import { busyRatio, consumerLimit, isConsumer, isProducer, producerLimit, sendTimeMs } from './client-limits.ts';

const NOTHING: ClientSummary = {
  clientId: 'a',
  instanceId: 'i',
  address: '10.0.0.1',
  software: null,
  version: null,
  measuredAt: null,
  producer: {
    recordsPerSecond: null,
    requestLatencyMs: null,
    queueTimeMs: null,
    throttleTimeMs: null,
    batchBytes: null,
    bufferAvailableBytes: null,
    retriesPerSecond: null,
    errorsPerSecond: null,
  },
  consumer: {
    recordsPerSecond: null,
    fetchLatencyMs: null,
    throttleTimeMs: null,
    fetchBytes: null,
    idleRatio: null,
    commitLatencyMs: null,
    maxLag: null,
  },
};

test('the bottleneck of a producer is its largest latency, unless its sends are failing', () => {
  const limit = (producer: Partial<ClientSummary['producer']>): string =>
    producerLimit({ ...NOTHING, producer: { ...NOTHING.producer, ...producer } });
  assert.match(limit({}), /^Unknown/);
  assert.match(limit({ queueTimeMs: 2, requestLatencyMs: 3 }), /^No bottleneck/);
  assert.match(limit({ queueTimeMs: 2, requestLatencyMs: 80 }), /^Brokers take 80 ms/);
  assert.match(limit({ queueTimeMs: 340, requestLatencyMs: 80 }), /^Records wait 340 ms/);
  assert.match(limit({ queueTimeMs: 340, throttleTimeMs: 1500 }), /^Throttled by a quota for 1.5 s/);
  assert.match(limit({ requestLatencyMs: 3, retriesPerSecond: 2 }), /^Sends are being retried \(2\/s\)/);
  assert.match(limit({ requestLatencyMs: 800, errorsPerSecond: 3 }), /^Sends are failing \(3\/s\)/);
});

test('the bottleneck of a consumer is a quota, its processing or the brokers, but never a lack of records', () => {
  const limit = (consumer: Partial<ClientSummary['consumer']>): string =>
    consumerLimit({ ...NOTHING, consumer: { ...NOTHING.consumer, ...consumer } });
  assert.match(limit({ fetchLatencyMs: 500 }), /^Unknown/);
  assert.match(limit({ fetchLatencyMs: 500, idleRatio: 0.9, maxLag: 0 }), /^No bottleneck/);
  const waiting = { fetchLatencyMs: 500, idleRatio: 0.9, maxLag: 7000 };
  assert.match(limit({ ...waiting, fetchBytes: 1e6, recordsPerSecond: 20 }), /^Brokers take 500 ms/);
  assert.match(limit({ ...waiting, fetchBytes: 0, recordsPerSecond: 0, commitLatencyMs: 20 }), /hung handler/);
  assert.match(limit({ ...waiting, fetchBytes: 300, recordsPerSecond: 5 }), /hung handler/);
  assert.match(limit({ ...waiting, fetchBytes: 300, recordsPerSecond: 5, maxLag: 7 }), /^No bottleneck/);
  assert.match(limit({ idleRatio: 0.04, maxLag: 7 }), /^Busy processing records 96 % of the time/);
  assert.match(limit({ idleRatio: 0.04, throttleTimeMs: 20 }), /^Throttled by a quota/);
  assert.match(limit({ idleRatio: 0.5, commitLatencyMs: 120 }), /^A commit takes 120 ms/);
});

test('clients without metrics are neither producers nor consumers', () => {
  assert.deepEqual(
    [isProducer(NOTHING), isConsumer(NOTHING), sendTimeMs(NOTHING), busyRatio(NOTHING)],
    [false, false, null, null],
  );
  const producer = { ...NOTHING, producer: { ...NOTHING.producer, queueTimeMs: 4, requestLatencyMs: 3 } };
  assert.deepEqual([isProducer(producer), sendTimeMs(producer)], [true, 7]);
});
