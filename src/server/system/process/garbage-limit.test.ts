import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { fileBeside } from './installation.ts';

const MIB = 2 ** 20;

/** Runs `script` in a process of its own, because the limit changes V8's flags. `tick` runs the next check. */
function withLimit(limitMiB: number, script: string) {
  const program = `
    import v8 from 'node:v8';
    import { syncBuiltinESMExports } from 'node:module';
    import { pathToFileURL } from 'node:url';
    const [MIB, flags, timers, usage] = [2 ** 20, [], [], { young: 0, resident: 0, heap: 0, external: 0 }];
    const { setFlagsFromString } = v8;
    v8.setFlagsFromString = (flag) => flags.push(flag) && setFlagsFromString(flag);
    v8.getHeapSpaceStatistics = () => [{ space_name: 'old_space', space_size: 1e9 }, { space_name: 'new_space', space_size: usage.young }];
    v8.getHeapStatistics = () => ({ used_heap_size: usage.heap, external_memory: usage.external });
    process.memoryUsage.rss = () => usage.resident;
    syncBuiltinESMExports();
    const { limitGarbage } = await import(pathToFileURL(process.argv[1]));
    limitGarbage({ after: (ms, run, options) => timers.push({ ms, run, ...options }) });
    const tick = (changes) => Object.assign(usage, changes) && timers.at(-1).run();
    console.log(JSON.stringify(await (async () => { ${script} })()));`;
  const env = { ...process.env, SLUICE_BROKER_MEMORY_BYTES: String(limitMiB * MIB) };
  const file = fileBeside(import.meta.url, 'garbage-limit');
  return JSON.parse(
    execFileSync(process.execPath, ['--input-type=module', '-e', program, file], { env, encoding: 'utf8' }),
  );
}

test('checks come sooner as memory fills, and never keep the process alive', () => {
  const timers = withLimit(1280, 'tick({ resident: 668 * MIB }); tick({ resident: 1000 * MIB }); return timers;');
  assert.deepEqual(
    timers,
    [1000, 200, 80].map((ms) => ({ ms, keepsProcessAlive: false })),
  );
  assert.deepEqual(withLimit(Infinity, 'return timers;'), []);
});

test('the young generation stops growing at its share of the limit, until it has shrunk', () => {
  const script = 'return [7, 8, 9, 4].map((size) => (tick({ young: size * MIB }), flags.splice(0)));';
  assert.deepEqual(withLimit(256, script), [
    [],
    ['--semi-space-growth-factor=1'],
    [],
    ['--semi-space-growth-factor=2'],
  ]);
});

test('objects and buffers both count toward a forced collection', () => {
  const script = `
    const isCollected = [];
    for (const size of [8, 9, 17, 18]) {
      // V8 may collect on its own between turns, so the object stays reachable until the check.
      globalThis.held = {};
      const garbage = new WeakRef(globalThis.held);
      await new Promise(setImmediate);
      globalThis.held = undefined;
      tick({ resident: 200 * MIB, heap: size * MIB, external: size * MIB });
      isCollected.push(garbage.deref() === undefined);
    }
    return [isCollected, flags];`;
  assert.deepEqual(withLimit(256, script), [[false, true, false, true], ['--expose-gc']]);
});
