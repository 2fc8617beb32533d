/**
 * Compares `sluice produce --format csv` with the same records as JSON lines, for an export and for a spreadsheet, and
 * measures its memory with a quarter of the records.
 *
 * usage: npm run bench -- csv-import [--records N] [--rounds N]
 *   --records  default 500000
 *   --rounds   default 3
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { MAIN } from '../../test/harness/sluice/sluice-process.ts';
import { endedChildrenCpuSeconds, residentMebibytes } from '../harness/process-usage.ts';
import { goal, machine, median, table } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

const { values: flags } = parseArgs({
  options: { records: { type: 'string', default: '500000' }, rounds: { type: 'string', default: '3' } },
});
const records = Number(flags.records);
const MEMORY_SAMPLE_MS = 20;
const INPUTS = {
  'spreadsheet.csv': ['--format', 'csv', '--key-column', 'id'],
  'spreadsheet.jsonl': ['--format', 'json'],
  'export.csv': ['--format', 'csv'],
  'export.jsonl': ['--format', 'json'],
  'quarter.csv': ['--format', 'csv', '--key-column', 'id'],
};
const MEASURES = ['seconds', 'cpuSeconds', 'peakMebibytes'] as const;
type Run = Record<(typeof MEASURES)[number], number>;

const home = makeTemporaryDirectory('sluice-bench-csv');
const broker = await startWithoutFsync();
try {
  await writeInputs();
  const runs = new Map(Object.keys(INPUTS).map((name): [string, Run[]] => [name, []]));
  for (let round = 0; round < Number(flags.rounds); round++) {
    for (const [name, options] of Object.entries(INPUTS))
      runs.get(name)!.push(await sluice('produce', 'target', name, ...options));
  }
  const of = (name: string, measure: keyof Run): number => median(runs.get(name)!.map((run) => run[measure]));
  const rows = [...runs.keys()].map((name) => [name, ...MEASURES.map((measure) => of(name, measure).toFixed(2))]);
  const goals = ['spreadsheet', 'export'].map((name) =>
    goal(
      `${name}: time of CSV to JSON lines`,
      of(`${name}.csv`, 'seconds') / of(`${name}.jsonl`, 'seconds'),
      'at most',
      2,
    ),
  );
  const growth = of('spreadsheet.csv', 'peakMebibytes') / of('quarter.csv', 'peakMebibytes');
  goals.push(goal('memory with four times the records', growth, 'at most', 1.5));
  console.log(`${machine()}; ${records} records`);
  console.log(table(['file', 'seconds', 'CPU seconds', 'peak MiB'], rows));
  console.log(table(['measure', 'result', 'goal', 'met'], goals));
} finally {
  await broker.remove();
  rmSync(home, { recursive: true, force: true });
}

async function writeInputs(): Promise<void> {
  const orders = Array.from({ length: records }, (_, index) => ({
    id: String(9_007_199_254_740_993_001n + BigInt(index)),
    customer: `C${index % 5000}`,
    total: `${index % 300}.90`,
    note: index % 5 === 0 ? 'upstairs,\nring "twice"' : 'front door',
  }));
  const cell = (text: string): string => (text.includes(',') ? `"${text.replaceAll('"', '""')}"` : text);
  const rows = [Object.keys(orders[0]!).join(), ...orders.map((order) => Object.values(order).map(cell).join())];
  writeFileSync(join(home, 'spreadsheet.csv'), rows.join('\r\n'));
  writeFileSync(join(home, 'quarter.csv'), rows.slice(0, records / 4).join('\r\n'));
  const lines = orders.map((value) => JSON.stringify({ key: value.id, value }));
  writeFileSync(join(home, 'spreadsheet.jsonl'), lines.join('\n'));
  for (const topic of ['source', 'target']) await sluice('topics', 'create', topic);
  await sluice('produce', 'source', 'spreadsheet.jsonl', '--format', 'json');
  await sluice('consume', 'source', '--offset', ':end', '--format', 'csv', '--output', 'export.csv');
  await sluice('consume', 'source', '--offset', ':end', '--json', '--output', 'export.jsonl');
}

async function sluice(...args: string[]): Promise<Run> {
  const [startedMs, cpuBefore] = [performance.now(), endedChildrenCpuSeconds()];
  const child = spawn(process.execPath, [MAIN, ...args, '--brokers', broker.bootstrap], { cwd: home, stdio: 'ignore' });
  let peakMebibytes = 0;
  const sampler = setInterval(() => {
    // A process that has just exited reports no memory.
    peakMebibytes = residentMebibytes(child.pid!).peak || peakMebibytes;
  }, MEMORY_SAMPLE_MS);
  const [code] = await once(child, 'exit');
  clearInterval(sampler);
  assert.equal(code, 0, `sluice ${args.join(' ')}`);
  const seconds = (performance.now() - startedMs) / 1000;
  return { seconds, cpuSeconds: endedChildrenCpuSeconds() - cpuBefore, peakMebibytes };
}
