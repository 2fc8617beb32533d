import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DURABLE_LOADS } from '../../../bench/broker/durable-loads.ts';
import { fsyncing, KAFKA } from '../../../bench/broker/load.ts';
import { renderTables } from '../../../bench/broker/tables.ts';

test('the summary of fsync compares like with like, and then the two defaults', () => {
  const measured = (label: string, count: number, syncMs?: number) => ({
    label,
    windows: [{ count, seconds: 1, cpu: { user: 1, system: 0 }, syncMs }],
  });
  const [sluice, kafka] = [measured('Sluice', 1000), measured(KAFKA, 500)];
  const [safeSluice, safeKafka] = [measured(fsyncing('Sluice'), 400, 0.2), measured(fsyncing(KAFKA), 100, 0.4)];
  const pairs = [
    [sluice, kafka],
    [safeSluice, safeKafka],
    [safeSluice, kafka],
  ];
  const row = renderTables([{ load: DURABLE_LOADS[0]!, pairs }])
    .split('\n')
    .at(-1)!;
  assert.equal(
    row.replaceAll(' (one round)', ''),
    '| one synchronous sender | 4.00 | 0.250 | 2.00 | 0.500 | 0.800 | 0.300 |',
  );
});
