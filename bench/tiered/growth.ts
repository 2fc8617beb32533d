/** Measures the memory of a broker and the time to add a replica, for one number of remote segments. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { Client } from '../../src/index.ts';
import { flushPageCache } from '../harness/page-cache.ts';
import { residentMebibytes } from '../harness/process-usage.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';
import { MEBIBYTE, TIERED, untilOnlyRemote, WAIT, write } from './topics.ts';

const NEW_BROKERS = 5;

export interface Growth {
  readonly memoryMebibytes: number;
  /** For each new broker, from the reassignment to its end. */
  readonly syncMs: readonly number[];
}

/** Segments have 1 MiB. `settings` name an empty store. */
export async function measureGrowth(home: string, settings: Record<string, string>, segments: number): Promise<Growth> {
  const first = { dataDirectory: join(home, `data-${segments}`), settings: { ...settings, 'node.id': '1' } };
  const topic = 'history';
  const writer = await startWithoutFsync(first);
  const brokers = [writer];
  try {
    const { port, bootstrap } = writer;
    await using client = new Client({ brokers: bootstrap });
    const admin = client.admin();
    await admin.createTopic({ name: topic, partitions: 1, configs: { ...TIERED, 'segment.bytes': String(MEBIBYTE) } });
    await write(writer, home, { topic, mebibytes: segments + 1 });
    await untilOnlyRemote(writer, topic, segments);
    // After a restart, the memory shows what the segments need, and not what the writes have left behind.
    await writer.stop();
    const leader = await startWithoutFsync({ ...first, port });
    brokers.push(leader);
    await eventually(async () => {
      assert.equal((await admin.describeTieredStorage()).partitions[0]?.remoteSegments, segments);
    }, WAIT);
    const memoryMebibytes = residentMebibytes(leader.child.pid!).now;
    const assign = async (replicas: number[]): Promise<void> => {
      await admin.reassignPartitions([{ topic, partition: 0, replicas }]);
      await eventually(async () => assert.deepEqual(await admin.ongoingReassignments(), []), { ...WAIT, pauseMs: 3 });
    };
    const syncMs: number[] = [];
    for (let id = 2; id < 2 + NEW_BROKERS; id++) {
      const joining = {
        'node.id': String(id),
        'process.roles': 'broker',
        'controller.quorum.voters': `1@${bootstrap}`,
      };
      const follower = await startWithoutFsync({ settings: { ...settings, ...joining } });
      brokers.push(follower);
      await follower.ready;
      await flushPageCache();
      const startedMs = performance.now();
      await assign([1, id]);
      syncMs.push(performance.now() - startedMs);
      await assign([1]);
      await follower.stop();
    }
    return { memoryMebibytes, syncMs };
  } finally {
    for (const broker of brokers.reverse()) await broker.remove();
  }
}
