import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { closeWithBroker } from './started-quorum.ts';

test('the shutdown of a broker reports that a cancelled start could not close the quorum', async () => {
  const failures = [new Error('ENOSPC')];
  const close = async () => {
    if (failures.length > 0) throw failures.pop();
  };
  const stops: (() => Promise<void>)[] = [];
  closeWithBroker({ close }, { onCancel: (cancel) => cancel(), onStop: (stop) => void stops.push(stop) });
  await nextTurn();
  await assert.rejects(stops[0]!(), /ENOSPC/);
});
