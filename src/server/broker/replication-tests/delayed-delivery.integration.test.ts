import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type BatchHeader, buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { COPIES_SEQUENCE } from '../../../common/records/delivery-time.ts';
import { readRecords } from '../../../common/records/reader.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { passedOverIn } from '../../queues/delay/delayed-records.ts';
import { visitBatches } from '../../queues/delay/visit-batches.ts';
import { ReplicationCluster, TOPIC_ID } from './replication-cluster.test-support.ts';

const DAY_MS = 86_400_000;
type Job = readonly [value: string, dueMs?: number | string];

function start(configs = {}, seed = 1): Promise<ReplicationCluster> {
  return ReplicationCluster.create({ seed, configs: { 'sluice.delayed.delivery.enable': 'true', ...configs } });
}

function leaderOf(cluster: ReplicationCluster) {
  return cluster.partition(cluster.state().leader);
}

function add(cluster: ReplicationCluster, jobs: readonly Job[], header: BatchHeader = {}) {
  const records = jobs.map(([value, dueMs]) => ({
    key: Buffer.from('key'),
    value: Buffer.from(value),
    timestamp: cluster.clock.wallMs(),
    headers: [
      { key: 'trace', value: Buffer.from('t') },
      ...(dueMs === undefined ? [] : [{ key: 'sluice-deliver-at', value: Buffer.from(String(dueMs)) }]),
    ],
  }));
  return leaderOf(cluster).append(buildBatch({ ...header, records }), { origin: 'client' }, -1);
}

/** What a share group gets from the leader's log. */
function delivered(cluster: ReplicationCluster) {
  const { log } = leaderOf(cluster);
  const found: { value: string; key: string; timestamp: number; headers: Record<string, string> }[] = [];
  for (let from = log.startOffset; from < log.highWatermark;) {
    from = visitBatches(leaderOf(cluster), { from, upTo: log.highWatermark, skipsAborted: true }, (bytes, at) => {
      const skipped = passedOverIn(bytes, at);
      for (const { offset, key, value, timestamp, headers } of readRecords(bytes, at)) {
        if (headers.length === 0) continue;
        if (skipped.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)) continue;
        const texts = Object.fromEntries(headers.map((each) => [each.key, String(each.value)]));
        found.push({ value: String(value), key: String(key), timestamp, headers: texts });
      }
      return true;
    });
  }
  return found;
}

const values = (cluster: ReplicationCluster) => delivered(cluster).map(({ value }) => value);
const pass = (cluster: ReplicationCluster, ms: number) => cluster.run(ms, 20);

function waiting(cluster: ReplicationCluster) {
  return cluster.nodes.get(cluster.state().leader)!.delayedDelivery.waiting(leaderOf(cluster));
}

describe('delayed delivery', () => {
  it('delivers each record at its delivery time, with its key and headers', async () => {
    const cluster = await start();
    const nowMs = cluster.clock.wallMs();
    const weeks = nowMs + 21 * DAY_MS;
    add(cluster, [['weeks', weeks], ['soon', new Date(nowMs + 500).toISOString()], ['plain'], ['late', nowMs - 5000]]);
    await cluster.run(490);
    assert.deepEqual(values(cluster), ['plain', 'late']);
    await cluster.run(50);
    const { key, headers } = delivered(cluster)[2]!;
    assert.deepEqual(
      [key, headers.trace, headers['sluice-delayed-until'], headers['sluice-delayed-offset']],
      ['key', 't', String(nowMs + 500), '1'],
    );
    assert.deepEqual(waiting(cluster), { count: 1, indexedTo: 6, nextDueMs: weeks, problem: undefined });
    cluster.clock.jumpWall(21 * DAY_MS);
    await pass(cluster, 1200);
    assert.deepEqual(values(cluster), ['plain', 'late', 'soon', 'weeks']);
  });

  it('rejects malformed or far-future delivery times, and client batches forged as broker-delivered records', async () => {
    const cluster = await start();
    const nowMs = cluster.clock.wallMs();
    const wrong = [
      '',
      'soon',
      '-1',
      '1.7e12',
      '60000',
      nowMs / 1000,
      '2024-01-01T08:00',
      '2024-02-30T08:00Z',
      '2024-01-01',
    ];
    for (const time of [...wrong, nowMs + 367 * DAY_MS]) {
      const outcome = add(cluster, [['fine'], ['wrong', time]]);
      assert.ok(!outcome.ok && outcome.errorCode === ErrorCode.INVALID_RECORD, String(time));
      assert.match(outcome.message, /sluice-deliver-at (must be text|is more than 366 days)/);
      assert.deepEqual(
        outcome.recordErrors?.map(({ index }) => index),
        [1],
      );
    }
    assert.equal(add(cluster, [['forged']], { baseSequence: COPIES_SEQUENCE }).ok, false);
  });

  it('waits for the end of a transaction, and never delivers an aborted one', async () => {
    const cluster = await start();
    const nowMs = cluster.clock.wallMs();
    add(cluster, [['before', nowMs + 100]]);
    for (const [producerId, value] of ['aborted', 'committed'].entries()) {
      add(cluster, [[value, nowMs]], { producerId, producerEpoch: 0, baseSequence: 0, transactional: true });
    }
    await pass(cluster, 500);
    assert.deepEqual(values(cluster), ['before']);
    for (const producerId of [0, 1]) {
      const marker = { producerId, producerEpoch: 0, committed: producerId === 1, coordinatorEpoch: 0 };
      assert.ok(leaderOf(cluster).append(buildMarker(marker, nowMs), { origin: 'coordinator' }, -1).ok);
    }
    await pass(cluster, 500);
    assert.deepEqual(values(cluster), ['before', 'committed']);
    assert.equal(waiting(cluster).count, 0);
  });

  it('delivers no record twice or early after the clock is set back', async () => {
    const cluster = await start();
    const nowMs = cluster.clock.wallMs();
    add(cluster, [
      ['first', nowMs + 3000],
      ['never', nowMs + 9 * DAY_MS],
    ]);
    cluster.clock.jumpWall(DAY_MS);
    await pass(cluster, 1200);
    cluster.clock.jumpWall(-DAY_MS);
    add(cluster, [['second', nowMs + 3000]]);
    await pass(cluster, 1500);
    assert.deepEqual(values(cluster), ['first']);
    cluster.controller.elect(TOPIC_ID, 0, 2);
    await pass(cluster, 1500);
    assert.deepEqual(values(cluster), ['first', 'second']);
  });

  for (const retention of [{ 'retention.ms': '1000' }, { 'retention.bytes': '1' }]) {
    it(`retains a delayed record on all replicas past ${Object.keys(retention)}, but only until it is delivered`, async () => {
      const cluster = await start({ ...retention, 'internal.segment.bytes': '130' });
      const applyRetention = async () => {
        await pass(cluster, 1500);
        for (const id of cluster.brokerIds) cluster.log(id).maintenance.applyRetention(cluster.clock.wallMs());
        return cluster.brokerIds.map((id) => cluster.log(id).startOffset);
      };
      for (const job of [['old'], ['kept', cluster.clock.wallMs() + DAY_MS], ['later']] as const) {
        add(cluster, [job]);
        await pass(cluster, 40);
      }
      assert.deepEqual(await applyRetention(), [1, 1, 1]);
      await cluster.stop(2);
      await cluster.start(2);
      assert.equal(cluster.log(2).maintenance.applyRetention(cluster.clock.wallMs()), 0);
      await cluster.until(() => cluster.state().isr.includes(2), 'the broker is in sync');
      cluster.controller.elect(TOPIC_ID, 0, 2);
      cluster.clock.jumpWall(DAY_MS);
      await pass(cluster, 2000);
      assert.deepEqual(values(cluster), ['later', 'kept']);
      assert.ok((await applyRetention()).every((offset) => offset >= 3));
    });
  }

  it('delivers a record whose copy exceeds max.message.bytes', async () => {
    const cluster = await start({ 'max.message.bytes': '300', 'compression.type': 'producer' });
    const nowMs = cluster.clock.wallMs();
    assert.ok(add(cluster, [['a'.repeat(50_000), nowMs]], { codec: CODECS.gzip }).ok);
    await pass(cluster, 200);
    assert.deepEqual(values(cluster), ['a'.repeat(50_000)]);
  });

  it('does not deliver delayed records that DeleteRecords has removed', async () => {
    const cluster = await start();
    const dueMs = cluster.clock.wallMs() + 2000;
    add(cluster, [
      ['deleted', dueMs],
      ['kept', dueMs],
    ]);
    await pass(cluster, 100);
    await cluster.finish(leaderOf(cluster).commits.deleteRecords(1, 1000));
    await pass(cluster, 2200);
    assert.deepEqual(values(cluster), ['kept']);
  });

  it('rebuilds its index when an unclean election has replaced the log', async () => {
    const cluster = await start({ 'min.insync.replicas': '1' });
    cluster.kill(3);
    cluster.controller.fence(3);
    await pass(cluster, 100);
    add(cluster, [['lost', cluster.clock.wallMs()]]);
    await pass(cluster, 1500);
    for (const id of [1, 2]) cluster.isolate(id);
    await cluster.start(3);
    cluster.controller.change(TOPIC_ID, 0, { isr: [3], election: 'unclean' });
    await pass(cluster, 100);
    const dueMs = cluster.clock.wallMs() + DAY_MS;
    add(cluster, [
      ['a', dueMs],
      ['b', dueMs],
      ['c', dueMs],
    ]);
    cluster.heal();
    await cluster.until(() => cluster.state().isr.includes(1), 'the former leader is in sync');
    cluster.controller.elect(TOPIC_ID, 0, 1);
    cluster.clock.jumpWall(DAY_MS);
    await pass(cluster, 2000);
    assert.deepEqual(values(cluster), ['a', 'b', 'c']);
  });

  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 1); seed++) {
    it(`delivers each record once and never early while leaders are killed (seed ${seed})`, async () => {
      const cluster = await start({ 'min.insync.replicas': '2' }, seed);
      const below = (limit: number) => Math.floor(cluster.random.fraction() * limit);
      const dueTimes = new Map<string, number>();
      for (let kill = 0; kill < 4; kill++) {
        const nowMs = cluster.clock.wallMs();
        // The second half is due together, and needs several appends.
        for (let batch = 0; batch < 20; batch++) {
          const jobs = Array.from({ length: 10 }, (_, index) => {
            const value = `${kill}.${batch}.${index}`.padEnd(batch < 10 ? 20 : 12_000);
            return [value, nowMs + (batch < 10 ? below(4000) - 200 : 300)] as const;
          });
          assert.ok(add(cluster, jobs).ok);
          for (const [value, dueMs] of jobs) dueTimes.set(value, dueMs);
        }
        await cluster.run(295);
        await cluster.run(below(25), 1);
        const { leader } = cluster.state();
        cluster.kill(leader);
        cluster.controller.fence(leader);
        await pass(cluster, 200);
        await cluster.start(leader);
        await cluster.until(() => cluster.state().isr.length === 3, 'all replicas are in sync');
        await pass(cluster, 100);
      }
      await pass(cluster, 5000);
      const found = delivered(cluster);
      assert.deepEqual(
        found.map(({ value }) => value.trim()).sort(),
        [...dueTimes.keys()].map((value) => value.trim()).sort(),
      );
      for (const { value, timestamp } of found) assert.ok(timestamp >= dueTimes.get(value)!, value.trim());
    });
  }
});
