import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { until } from '../../../common/base/until.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { HIGH_WATERMARK_FILE } from '../base/log-files.ts';
import { appendEach, JumpingClock, testDependencies, withDirectory } from '../log/log.test-support.ts';
import { LogManager } from './log-manager.ts';

const T0 = { topic: 't', partition: 0 };

test('a recreated log clears the checkpointed high watermark of its predecessor without waiting for the next checkpoint', () =>
  withDirectory(async (path) => {
    const open = async () => {
      const options = { directories: [path], nodeId: 1, configOf: () => testLogConfig };
      const manager = new LogManager(options, testDependencies({ clock: new JumpingClock() }));
      await manager.open();
      return manager;
    };
    const stored = () => /^t 0 (\d+)$/m.exec(readFileSync(`${path}/${HIGH_WATERMARK_FILE}`, 'utf8'))?.[1];
    const first = await open();
    const log = first.getOrCreate(T0, 'ckhF3xLEQsqTd6aJf9KTaQ', testLogConfig);
    appendEach(log, ['a', 'b']);
    log.updateHighWatermark(2);
    await first.close();
    assert.equal(stored(), '2');

    const second = await open();
    second.delete(T0);
    second.getOrCreate(T0, 'b3RoZXItdG9waWMtaWQtMQ', testLogConfig);
    await until(() => stored() === '0').finally(() => second.close());
  }));
