import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { emptyImage } from '../metadata/image.ts';
import {
  appendEach,
  FIRST_TIMESTAMP,
  newLog,
  testDependencies,
  withDirectory,
} from '../storage/log/log.test-support.ts';
import { openLog } from '../storage/log/open-log.ts';
import { configAtLoad } from './create-log-manager.ts';

test('a log whose topic the metadata lacks keeps its old records, and its start in the tier', () =>
  withDirectory(async (directory) => {
    const written = newLog(directory);
    written.truncateFullyAndStartAt(10, 3);
    appendEach(written, ['old']);
    await written.close();
    for (const [overrides, start] of [
      [{ 'sluice.remote.storage.url': 'file:///bucket' }, 3],
      [{}, 10],
    ] as const) {
      const config = configAtLoad('t', loadBrokerConfig({ overrides }), emptyImage('c'));
      const log = await openLog({ directory, topic: 't', partition: 0, config, startOffset: 3 }, testDependencies());
      assert.deepEqual([log.applyRetention(2 * FIRST_TIMESTAMP), log.startOffset], [0, start]);
      await log.close();
    }
  }));
