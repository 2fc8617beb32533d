/** Opens what `capture-features.ts` has written. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client } from 'sluice';
import { systemClock } from '../../src/common/base/clock.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SCHEMA_REGISTRY, startTestBroker } from '../harness/sluice/test-broker.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { restoreTree } from './file-tree.ts';

/** Of the delayed job. */
export const DELAY_MS = 3_600_000;

export function featureOptions(root: string): Record<string, string> {
  return {
    ...SCHEMA_REGISTRY,
    'sluice.remote.storage.url': `file://${join(root, 'bucket')}`,
    'remote.log.manager.task.interval.ms': '50',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
    'log.index.size.max.bytes': '4096',
    'log.retention.ms': '-1',
    // Clients have today's date, and the broker that of the capture.
    'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
    'super.users': 'User:ANONYMOUS',
  };
}

/**
 * Starts a broker beside the bucket and the backups of a release, with its data unless `isEmpty`. The broker's clock begins
 * `laterMs` after the capture, so that today's date plays no part.
 */
export async function openFeatures(context: TestContext, commit: string, { isEmpty = false, laterMs = 0 } = {}) {
  const root = makeTemporaryDirectory('sluice-released');
  restoreTree(join(projectRoot, 'test/released', commit, 'features.json.gz'), root);
  const shiftMs = Number(readFileSync(join(root, 'captured-at'), 'utf8')) + laterMs - systemClock.wallMs();
  const broker = await startTestBroker({
    dataDirectory: join(root, isEmpty ? 'new' : 'data'),
    config: featureOptions(root),
    clock: { ...systemClock, wallMs: () => systemClock.wallMs() + shiftMs },
  });
  const brokers = `127.0.0.1:${broker.port}`;
  const client = new Client({ brokers });
  context.after(async () => {
    await client.close();
    await broker.close();
    rmSync(root, { recursive: true, force: true });
  });
  return { root, brokers, client, bucket: `file://${join(root, 'bucket')}`, registry: broker.schemaRegistryUrl! };
}
