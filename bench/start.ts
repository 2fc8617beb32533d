/**
 * Measures the time from the start of a broker on a new directory to its first acknowledged record, in turns with the run of an
 * empty Node program.
 *
 * usage: node dist/bench/start.js [ROUNDS]
 */
import { execFileSync } from 'node:child_process';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { firstAcknowledgement } from './first-record.ts';
import { median } from './results.ts';

// Node reads these certificates before it runs a program. That adds the same time to both, and would improve the ratio.
delete process.env['NODE_EXTRA_CA_CERTS'];

const emptyMs: number[] = [];
const brokerMs: number[] = [];
for (let round = 0; round < Number(process.argv[2] ?? 11); round++) {
  const startedMs = performance.now();
  execFileSync(process.execPath, ['-e', '']);
  emptyMs.push(performance.now() - startedMs);
  const broker = await startSluice({ waitUntilReady: false });
  try {
    brokerMs.push((await firstAcknowledgement(broker.port)) - broker.startedAt);
  } finally {
    await broker.remove();
  }
}
const [empty, broker] = [median(emptyMs), median(brokerMs)];
console.log(
  `first record after ${broker.toFixed(0)} ms, empty program ${empty.toFixed(0)} ms: ${(broker / empty).toFixed(1)} times`,
);
