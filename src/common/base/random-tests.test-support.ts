/**
 * Seeds for randomized tests. `npm test` runs a few fixed seeds, and `npm run test:simulation` runs the same tests with
 * many more. With SLUICE_SEED=n, both start at seed n, which reproduces a failure.
 */
import * as fc from 'fast-check';
import { systemRandom } from './random.ts';

const configuredSeed = process.env['SLUICE_SEED'];

/** True if random tests run many seeds. `scripts/test-runner/run-tests.ts` sets this for the suites whose files share no process. */
export const isThorough = process.env['SLUICE_TEST_DEPTH'] === 'thorough';
export const firstSeed = Number(configuredSeed ?? 1);
/** Like `firstSeed`, but random in a thorough run without SLUICE_SEED. */
export const freshSeed = configuredSeed !== undefined || !isThorough ? firstSeed : systemRandom.below(2 ** 30);

/** The number of runs or steps of a random test in `npm test` and in `npm run test:simulation`. */
export interface Depth {
  readonly quick: number;
  readonly thorough: number;
}

/** CI time is limited, so `.ci/run` does only a fraction of a thorough run. */
const SHARE = Number(process.env['SLUICE_SEED_SHARE'] ?? 1);

export function atDepth({ quick, thorough }: Depth): number {
  return isThorough ? Math.max(quick, Math.ceil(SHARE * thorough)) : quick;
}

/** Calls `run` with each seed in turn. An error names the seed that reproduces it. */
export async function forEachSeed(
  count: Depth,
  run: (seed: number) => Promise<void> | void,
  first = firstSeed,
): Promise<void> {
  for (let seed = first; seed < first + atDepth(count); seed++) {
    try {
      await run(seed);
    } catch (error) {
      throw new Error(`SLUICE_SEED=${seed} repeats this`, { cause: error });
    }
  }
}

fc.configureGlobal({ seed: freshSeed, numRuns: atDepth({ quick: 100, thorough: 1000 }) });

export { fc };
