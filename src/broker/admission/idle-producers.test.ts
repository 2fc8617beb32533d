import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logger.ts';
import { SimulatedClock } from '../../base/simulated-clock.test-support.ts';
import { StateLimit } from '../../base/state-limits.ts';
import { buildRecords, newLog, withDirectory } from '../../storage/log/log.test-support.ts';
import { Log } from '../../storage/log/log.ts';
import { watchIdleProducers } from './idle-producers.ts';
import { PRODUCER_BYTES } from './producer-refusal.ts';

function start(directory: string, maxProducers: number) {
  const clock = new SimulatedClock();
  const log = newLog(directory);
  const limit = new StateLimit(maxProducers * PRODUCER_BYTES, { clock, logger: silentLogger });
  watchIdleProducers(limit, { logs: { all: () => [log] }, clock });
  const send = (producerId: number, baseSequence = 0): void => {
    const bytes = buildRecords({ values: ['a'], producerId, producerEpoch: 0, baseSequence });
    assert.ok(log.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'client' }).ok);
  };
  const knownAfter = (minutes: number, highWatermark = log.endOffset): number[] => {
    log.updateHighWatermark(highWatermark);
    for (let minute = 0; minute < minutes; minute++) clock.advance(60_000);
    return log.activeProducers().map(({ producerId }) => producerId);
  };
  return { log, send, knownAfter };
}

test('the producers that were idle for the longest time make room, and can continue', () =>
  withDirectory(async (directory) => {
    const { log, send, knownAfter } = start(directory, 4);
    send(1);
    knownAfter(1);
    send(2);
    assert.deepEqual(knownAfter(60), [1, 2]);
    send(3);
    assert.deepEqual(knownAfter(1), [2, 3]);
    send(1, 1);
    await log.close();
  }));

test('producers stay if they are recent, retry, use transactions or wait for a commit', () =>
  withDirectory(async (directory) => {
    const { log, send, knownAfter } = start(directory, 0);
    log.updateHighWatermark(0);
    for (const producerId of [1, 2, 3, 4, 5]) send(producerId);
    const { entries } = Log.partsOf(log).producers;
    entries.get(3)!.coordinatorEpoch = 0;
    entries.get(4)!.transactionStart = 3;
    assert.deepEqual(knownAfter(15, 4), [1, 2, 3, 4, 5]);
    send(2);
    assert.deepEqual(knownAfter(1, 4), [2, 3, 4, 5]);
    await log.close();
  }));

test('a log that has forgotten many producers rolls once, so that a recovery does not load them', () =>
  withDirectory(async (directory) => {
    const { log, send, knownAfter } = start(directory, 0);
    for (let producerId = 0; producerId < 500; producerId++) send(producerId);
    knownAfter(16);
    send(500);
    send(501);
    assert.deepEqual(Log.partsOf(log).snapshots.readLatest(), { offset: 500, entries: [] });
    await log.close();
  }));
