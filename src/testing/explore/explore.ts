/** `explore` for tests in this process. */

import { callback, checked } from '../../client/base/arguments.ts';
import { testCluster } from '../test-cluster.ts';
import { type Exploration, runExploration } from './exploration.ts';
import { type ExploreOptions, splitOptions } from './explore-options.ts';
import type { ExploredTest } from './explored-test.ts';
import { SYNTAXES } from './report/syntax.ts';
import { withoutReset } from './run.ts';

/**
 * Runs a test without faults, then once per fault point: a redelivery, a lost response, a rebalance, a lagging partition,
 * a failed send or proxied call, a zombie or a service crash. Rejects with the first test error that a replay confirms,
 * annotated with what happened and how to replay it. Prints its progress and coverage to standard error.
 *
 * ```ts
 * await explore({ topics: ['orders'] }, async (cluster) => { ... });
 * ```
 */
export async function explore(options: ExploreOptions, test: ExploredTest): Promise<Exploration> {
  const [ofCluster, ofSearch] = splitOptions(options);
  checked('test', test, callback);
  return runExploration(ofCluster, ofSearch, {
    isTerminal: process.stderr.isTTY === true && !process.env['CI'],
    syntax: SYNTAXES.javascript,
    write: (text) => void process.stderr.write(text),
    warn: (message) => console.warn(`WARNING: ${message}`),
    withTest: (perform) => perform((cluster, run) => test(withoutReset(testCluster(cluster)), run)),
  });
}
