import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType, controlKey, endTransactionValue } from '../../../common/records/control.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { buildRecords, FIRST_TIMESTAMP, testDependencies, withDirectory } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { LogManager } from './log-manager.ts';

const T0 = { topic: 't', partition: 0 };
const CONFIG = { ...testLogConfig, retentionMs: -1 };

async function open(path: string): Promise<LogManager> {
  const manager = new LogManager({ directories: [path], nodeId: 1, configOf: () => CONFIG }, testDependencies());
  await manager.open();
  return manager;
}

function abort(log: Log): void {
  const producer = { producerId: 1, producerEpoch: 0, transactional: true };
  const records = [{ key: controlKey(ControlType.ABORT), value: endTransactionValue(0), timestamp: FIRST_TIMESTAMP }];
  const batches = [buildRecords({ values: ['a'], ...producer }), buildBatch({ ...producer, control: true, records })];
  for (const bytes of batches)
    assert.ok(log.appender.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'coordinator' }).ok);
}

for (const [after, lost] of [
  ['a clean stop', /\.txnindex$/],
  ['a crash', /\.txnindex$|^\.kafka_cleanshutdown$/],
] as const) {
  test(`aborted records stay aborted if only the transaction indexes are lost after ${after}`, () =>
    withDirectory(async (path) => {
      const first = await open(path);
      const log = first.getOrCreate(T0, 'ckhF3xLEQsqTd6aJf9KTaQ', CONFIG);
      abort(log);
      log.maintenance.roll();
      abort(log);
      await first.close();
      for (const name of readdirSync(path, { recursive: true, encoding: 'utf8' }))
        if (lost.test(name)) rmSync(`${path}/${name}`);
      const second = await open(path);
      const aborted = Log.partsOf(second.get(T0)!).segments.abortedTransactions(0, 4);
      await second.close();
      assert.deepEqual(
        aborted.map(({ firstOffset }) => firstOffset),
        [0, 2],
      );
    }));
}
