import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderCharts } from '../../../bench/broker/charts.ts';
import { DURABLE_LOADS } from '../../../bench/broker/durable-loads.ts';
import { light } from '../../../bench/broker/everyday-loads.ts';
import { fsyncing, KAFKA } from '../../../bench/broker/load.ts';
import { renderTables } from '../../../bench/broker/tables.ts';

const side = (label: string, cpuSeconds: number, p99Ms: number, isFlat = true) => ({
  label,
  warmUp: { seconds: 1, isFlat, costs: [] },
  windows: [{ count: 1000, seconds: 1, cpu: { user: cpuSeconds, system: 0 }, p99Ms }],
});

test('chart bars are drawn to scale, and a peer that was not warmed up is marked', () => {
  const charts = renderCharts([{ load: light, pairs: [[side('Sluice', 1, 60), side(KAFKA, 4, 30, false)]] }]);
  assert.deepEqual(Object.keys(charts), ['bench-three-nodes.svg']);
  const chart = charts['bench-three-nodes.svg']!;
  const widths = Array.from(chart.matchAll(/<rect x[^>]*width="([\d.]+)"/g), ([, width]) => Number(width));
  assert.deepEqual(widths.slice(-4), [90, 360, 360, 180]);
  assert.match(chart, />steady-state workload \*<.*>CPU, µs per record \(lower is better\)<.*>1,000<.*>4,000</s);
});

test('a run without Kafka draws no chart', () => {
  assert.deepEqual(renderCharts([{ load: light, pairs: [[side('Sluice', 1, 60)]] }]), {});
});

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
