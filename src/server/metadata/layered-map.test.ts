import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { LayeredMap } from './layered-map.ts';

test('every version of a LayeredMap matches a plain Map with the same changes, even after later updates', async () => {
  const change = fc.tuple(fc.integer({ min: 0, max: 300 }), fc.option(fc.integer(), { nil: undefined }));
  await fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 40 }), { maxLength: 40 }), (batches) => {
      let layered = LayeredMap.empty<number, number>();
      const plain = new Map<number, number>();
      const versions: [LayeredMap<number, number>, [number, number][]][] = [];
      for (const batch of batches) {
        layered = layered.with(new Map(batch));
        for (const [key, value] of new Map(batch)) {
          if (value === undefined) plain.delete(key);
          else plain.set(key, value);
        }
        versions.push([layered, [...plain]]);
      }
      for (const [version, entries] of versions) {
        assert.equal(version.size, entries.length);
        assert.deepEqual([...version].sort(byKey), entries.sort(byKey));
        assert.deepEqual([...version.keys()].sort(), entries.map(([key]) => key).sort());
        for (const [key, value] of entries) assert.equal(version.get(key), value);
        assert.equal(version.has(1000), false);
      }
    }),
  );
});

test('500 single-key updates cost less than 50 copies of the map', () => {
  const size = 20_000;
  const entries = new Map(Array.from({ length: size }, (_, key) => [key, key]));
  let layered = LayeredMap.empty<number, number>().with(entries);
  const changesMicros = cpuMicros(() => {
    for (let key = 0; key < 500; key++) layered = layered.with(new Map([[key, -key]]));
  });
  let copied = 0;
  const copiesMicros = cpuMicros(() => {
    for (let round = 0; round < 50; round++) copied += new Map(entries).size;
  });
  assert.ok(changesMicros < copiesMicros, `${changesMicros} µs for the changes, ${copiesMicros} µs for the copies`);
  assert.equal(layered.size, size);
  assert.equal(copied, 50 * size);
});

function cpuMicros(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

function byKey(left: [number, number], right: [number, number]): number {
  return left[0] - right[0];
}
