import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { baseOffset } from '../../../common/records/batch.ts';
import type { MirroredTopic } from '../../config/mirrors.ts';
import { Partition } from '../../replication/partition.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import type { LogConfig, QueueConfig } from '../../storage/base/log-config.ts';
import {
  buildRecords,
  finishCommit,
  newLog,
  testDependencies,
  withDirectory,
} from '../../storage/log/log.test-support.ts';
import type { MirrorContext, PartitionReport, TopicChange } from '../parts.ts';
import { FakeSource } from './fake-source.test-support.ts';
import { readLocal, sealAgain } from './local-log.ts';
import { MirrorFetcherManager } from './mirror-fetcher-manager.ts';

const MAX_STEPS = 50_000;
const DAY_MS = 86_400_000;

class Site {
  readonly source = new FakeSource();
  readonly clock = new SimulatedClock();
  readonly partition: Partition;
  mirror = {
    name: 'm',
    id: 'id',
    revision: 1,
    sourceClusterId: 'source',
    isPaused: false,
    maxBytesPerSecond: null as number | null,
  };
  state: MirroredTopic = { mirror: 'm', mirrorId: 'id', sourceTopicId: this.source.topicId, phase: 'mirroring' };
  fetcherManager: MirrorFetcherManager | undefined;

  constructor(directory: string) {
    // The log does real I/O, so only its date is simulated.
    const clock = { ...systemClock, wallMs: () => this.clock.wallMs() };
    const log = newLog(directory, { policy: { mirrorId: 'id' } }, testDependencies({ clock }));
    const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
    this.partition = new Partition({ topicId: 'local', log, brokerId: 1, state, minInSyncReplicas: 1 }, SOLE_REPLICA);
  }

  /** Behaves like a new leader, which has no in-memory state. */
  async lead(): Promise<void> {
    await this.fetcherManager?.close();
    const { clock } = this;
    const store = {
      definition: () => this.mirror,
      login: () => ({}),
      topic: () => ({ id: 'local', state: this.state }),
      topicsOf: () => [],
      changeTopics: async (_: unknown, [change]: TopicChange[]) => {
        this.state = change!.state!;
        this.change({});
      },
    };
    const context = {
      clock,
      logger: silentLogger,
      store,
      image: () => ({ brokers: new Map() }),
      openSource: () => this.source.open(clock),
    };
    this.fetcherManager = new MirrorFetcherManager(context as unknown as MirrorContext);
    this.fetcherManager.onPartitionChanged(this.partition);
  }

  change(state: Partial<MirroredTopic>): void {
    this.state = { ...this.state, ...state };
    this.fetcherManager!.onMetadataUpdate();
  }

  revise(change: Partial<Site['mirror']>): void {
    this.mirror = { ...this.mirror, ...change, revision: this.mirror.revision + 1 };
    this.fetcherManager!.onMetadataUpdate();
  }

  configure(config: Partial<LogConfig>): void {
    this.partition.log.setConfig({ ...this.partition.log.config, ...config });
  }

  async until(expected: Partial<PartitionReport>): Promise<PartitionReport> {
    for (let step = 0; ; step++) {
      this.clock.advance(20);
      this.clock.endTurn();
      // Simulated time must not pass during a real fsync.
      await finishCommit(this.partition.log);
      const report = [...this.fetcherManager!.reports('m')][0]!;
      if (Object.entries(expected).every(([key, value]) => report[key as keyof PartitionReport] === value))
        return report;
      if (step === MAX_STEPS) assert.fail(JSON.stringify(report));
    }
  }

  /** Writes one batch per value. */
  async copy(...values: string[]): Promise<void> {
    for (const value of values) this.source.write([value]);
    await this.until({ state: 'mirroring', endOffset: this.source.end, lagRecords: 0 });
  }

  get findings(): string[] {
    return [...this.fetcherManager!.problems()].map(({ kind }) => kind.check);
  }
}

function scenario(title: string, run: (site: Site, source: FakeSource) => Promise<void>): void {
  it(title, () =>
    withDirectory(async (directory) => {
      const site = new Site(directory);
      await site.lead();
      try {
        await run(site, site.source);
      } finally {
        await site.fetcherManager!.close();
        await site.partition.log.close();
      }
    }),
  );
}

describe('the copier', () => {
  scenario('starts mid-batch, fills gaps, and continues after elections on both clusters', async (site, source) => {
    source.end = 10;
    source.write(['a', 'b']);
    source.start = 11;
    source.end += 5;
    await site.copy('c'.repeat(700_000), 'd'.repeat(700_000));
    source.elect();
    await site.lead();
    await site.copy('e');
    assert.equal(site.partition.startOffset, 11);
    assert.deepEqual(
      site.partition.log.producers.active().map(({ producerId }) => producerId),
      [2 ** 52 + 7],
    );
    assert.deepEqual(site.findings, []);
  });

  for (const values of [[], ['x'], ['x', 'y']]) {
    scenario(`stops if ${values.length} records replace a mirrored one, even after resume`, async (site, source) => {
      await site.copy('a', 'b');
      source.elect(1);
      if (values.length > 0) source.write(values);
      await site.lead();
      await site.until({ state: 'failed' });
      site.change({ stopped: {} });
      await site.until({ state: 'failed', endOffset: 2 });
      assert.deepEqual([site.state.stopped, site.findings], [{ diverged: [0] }, ['mirror-stopped']]);
    });
  }

  scenario('uses leader epochs to detect a truncation hidden by compaction', async (site, source) => {
    await site.copy('a', 'b');
    source.elect(1);
    source.end = 2;
    source.write(['y']);
    assert.match((await site.until({ state: 'failed', endOffset: 2 })).reason!, /truncated to offset 1/);
  });

  scenario('trusts the epochs if compaction has removed the last copied batch', async (site, source) => {
    source.elect();
    await site.copy('a', 'b');
    source.batches.pop();
    source.elect();
    await site.lead();
    await site.copy('c');
    assert.deepEqual(site.findings, []);
  });

  for (const side of ['source', 'copy']) {
    scenario(`continues with a new leader if all records have expired only in the ${side}`, async (site, source) => {
      source.elect();
      await site.copy('a', 'b');
      source.elect();
      site.clock.jumpWall(8 * DAY_MS);
      if (side === 'source') source.start = 2;
      else assert.equal(site.partition.log.maintenance.applyRetention(site.clock.wallMs()), 1);
      await site.lead();
      await site.copy();
      await site.copy('c');
      assert.deepEqual(site.findings, []);
    });
  }

  for (const days of [0, 2]) {
    scenario(
      `reports whether old mirrored records may be missing tombstones after ${days} days`,
      async (site, source) => {
        site.configure({ compactPolicy: true });
        site.clock.jumpWall(100 * DAY_MS);
        site.change({ createdAt: site.clock.wallMs() });
        await site.copy('a');
        await site.lead();
        site.clock.jumpWall(days * DAY_MS);
        source.end += 5;
        await site.copy('b');
        assert.deepEqual(site.findings, days === 0 ? [] : ['mirror-gaps']);
      },
    );
  }

  scenario('keeps the records of a queue for as long as the source does', async (site, source) => {
    const { log } = site.partition;
    site.configure({ queue: {} as QueueConfig, policy: { mirrorId: 'id', retentionHolds: ['jobs'] } });
    await site.copy('a', 'b');
    log.maintenance.roll();
    assert.equal(log.maintenance.applyRetention(site.clock.wallMs() + 8 * DAY_MS), 0);
    source.start = 2;
    await site.copy('c');
    log.maintenance.applyRetention(site.clock.wallMs() + 8 * DAY_MS);
    assert.equal(log.startOffset, 2);
  });

  scenario('rejects a transaction whose producer ID the log cannot represent', async (site, source) => {
    source.write(['a'], { transactional: true, producerId: 2 ** 60 });
    assert.match((await site.until({ state: 'failed', endOffset: 0 })).reason!, /producer ID/);
  });

  scenario(
    'revalidates the source log after a pause, but not after every change to the mirror',
    async (site, source) => {
      await site.copy('a');
      site.revise({});
      assert.equal([...site.fetcherManager!.reports('m')][0]!.isChecked, true);
      site.revise({ isPaused: true });
      Object.assign(source, { batches: [], end: 0 });
      source.write(['x']);
      source.write(['y']);
      site.revise({ isPaused: false });
      await site.until({ state: 'failed', endOffset: 1 });
    },
  );

  scenario(
    'stops until resumed if the source may have diverged at offsets that have expired locally',
    async (site, source) => {
      await site.copy('a', 'b');
      site.clock.jumpWall(8 * DAY_MS);
      site.partition.log.maintenance.applyRetention(site.clock.wallMs());
      source.elect(1);
      source.write(['x'], { timestamp: site.clock.wallMs() });
      await site.lead();
      await site.until({ state: 'failed' });
      assert.deepEqual(site.state.stopped, { unverified: [0] });
      site.change({ stopped: {} });
      await site.copy('c');
    },
  );

  for (const values of [['x'], ['x', 'y']]) {
    scenario(
      `stops until resume if ${values.length} replacement records expired before the mirror saw them`,
      async (site, source) => {
        await site.copy('a', 'b');
        source.elect(1);
        source.write(values);
        source.start = source.end;
        site.clock.jumpWall(8 * DAY_MS);
        await site.until({ state: 'failed', endOffset: 2 });
        assert.deepEqual(site.state.stopped, { unverified: [0] });
        site.change({ stopped: {} });
        await site.copy('c');
      },
    );
  }

  scenario(
    'writes its first batch at the truncation offset, even if the source has a gap there',
    async (site, source) => {
      site.configure({ compactPolicy: true });
      site.change({ savedEpochs: [0] });
      source.end = 10;
      await site.copy('a');
      assert.equal(baseOffset(await readLocal(site.partition, 0), 0), 0);
    },
  );

  scenario('stores a gap, and aborts the transactions that were open before it', async (site, source) => {
    source.write(['a'], { transactional: true, producerId: 3 });
    await site.copy();
    Object.assign(source, { start: 9, end: 9, stable: undefined });
    await site.copy('b');
    assert.deepEqual([site.state.gaps, site.findings], [[{ partition: 0, from: 1, to: 9 }], ['mirror-gaps']]);
    assert.equal(site.partition.lastStableOffset, 10);
  });

  scenario('clears a recorded offset gap once the log start offset passes it', async (site, source) => {
    await site.copy('a');
    Object.assign(source, { start: 9, end: 9 });
    await site.copy('b');
    site.partition.log.maintenance.advanceStartOffset(8);
    assert.deepEqual(site.findings, ['mirror-gaps']);
    site.partition.log.maintenance.advanceStartOffset(9);
    await site.copy('c');
    assert.deepEqual([site.state.gaps, site.findings], [undefined, []]);
  });

  scenario('stops if compaction has removed a transaction marker', async (site, source) => {
    source.write(['a'], { transactional: true, producerId: 3 });
    await site.copy();
    Object.assign(source, { end: 2, stable: undefined });
    source.write(['b']);
    await site.until({ state: 'failed' });
    assert.deepEqual(site.state.stopped, { 'markers-lost': [0] });
  });

  for (const id of ['clusterId', 'topicId'] as const) {
    scenario(`copies nothing from a source with another ${id}`, async (site, source) => {
      await site.copy('a');
      source[id] = 'AAAAAAAAAAAAAAAAAAAACA';
      source.elect();
      source.write(['b']);
      assert.equal((await site.until({ state: 'failed' })).endOffset, 1);
    });
  }

  scenario(
    'appends nothing in the stopping phase, and aborts transactions in the sealing phase',
    async (site, source) => {
      const spec = { transactional: true, producerId: 3, producerEpoch: 0, baseSequence: 0 };
      // As in a failback: the first transaction started on this cluster, and a producer on the source has the same ID.
      site.partition.log.appender.appendAsFollower(buildRecords({ ...spec, values: ['a'] }));
      source.write(['a'], { ...spec, producerId: 2 ** 52 + 3 });
      source.write(['b'], spec);
      await site.copy();
      site.change({ phase: 'stopping' });
      source.write(['late']);
      const { openTransactions } = await site.until({ isSettled: true, isChecked: true, endOffset: 2 });
      assert.deepEqual(
        openTransactions.map(({ firstOffset }) => firstOffset),
        [0, 1],
      );
      site.change({ phase: 'sealing' });
      await site.until({ isSettled: true });
      assert.equal(site.partition.lastStableOffset, 4);
    },
  );

  scenario('aborts a mirrored transaction whose marker was lost in an election', async (site, source) => {
    source.write(['a'], { transactional: true });
    await site.copy();
    assert.deepEqual([sealAgain(site.partition), sealAgain(site.partition)], [false, true]);
    await finishCommit(site.partition.log);
    assert.equal(site.partition.lastStableOffset, 2);
  });

  scenario('honors its throttle', async (site) => {
    site.mirror.maxBytesPerSecond = 1000;
    const beganMs = site.clock.monotonicMs();
    await site.copy(...Array.from({ length: 4 }, () => 'x'.repeat(930)));
    assert.ok(site.clock.monotonicMs() - beganMs >= 3000);
  });
});
