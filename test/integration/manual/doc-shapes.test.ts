import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandsOf } from '../../harness/manual/blocks.ts';
import { assertShape } from '../../harness/manual/shape.ts';

test('ids, times, sizes, rates and ports may differ from those in the manual', () => {
  assertShape(
    'note\n3 records (1.2 KiB) sent to localhost:40001 in 12 ms, 9 records/s\nid  -Vb0000000000000000_0Q at 2026-01-02 03:04:05',
    'id 2YPiZGPTQbubQAC-t1zPnA at 2025-12-31 23:59:59\n...\n3 records (12 B) ... localhost:9092 in 0.03 s, 117 records/s',
  );
});

test('different counts, different words and missing lines are rejected', () => {
  assert.throws(() => assertShape('0 records', '3 records'));
  assert.throws(() => assertShape('3 jobs', '3 records'));
  assert.throws(() => assertShape('a=1', 'a=1\na=1'));
});

test('a command may continue on the next line, and may show no output', () => {
  assert.deepEqual(commandsOf('$ a \\\n  --b\none\n\n$ c\n'), [
    { command: 'a \\\n  --b', output: 'one\n\n' },
    { command: 'c', output: '' },
  ]);
});
