/**
 * `sluice/testing/vitest`: fixtures that give each test a cluster and a client.
 *
 * This module does not import Vitest, so it works with your project's Vitest version and alongside your own fixtures.
 */

import '../common/base/process/require-node.ts';
import type { Client } from '../client/public/client.ts';
import type { TestClusterOptions } from './cluster-options.ts';
import { startCluster, type TestCluster } from './test-cluster.ts';

export interface ClusterFixtures {
  /** A cluster dedicated to this test. It starts with only the configured topics and no records. */
  cluster: TestCluster;
  /** A client for `cluster` that authenticates as the first user in `users`. */
  client: Client;
}

/** The part of Vitest's context that the fixtures read. */
interface TestContext {
  readonly task: { readonly name: string; readonly fails?: boolean; readonly result?: { readonly state: string } };
}

type Fixture<Context, Value> = (context: Context, use: (value: Value) => Promise<void>) => Promise<void>;

export interface ClusterFixtureDefinitions {
  cluster: Fixture<TestContext, TestCluster>;
  client: Fixture<Pick<ClusterFixtures, 'cluster'>, Client>;
}

/**
 * Creates fixtures that start a new cluster for each test that uses `cluster` or `client`. If the test fails,
 * `cluster.report()` is printed.
 *
 * ```ts
 * import { test as base } from 'vitest';
 * const test = base.extend<ClusterFixtures>(clusterFixtures({ topics: ['orders'] }));
 * test('sends an order', async ({ cluster, client }) => { ... });
 * ```
 */
export function clusterFixtures(options: TestClusterOptions = {}): ClusterFixtureDefinitions {
  // Vitest finds a fixture's dependencies by parsing its first parameter, which must be destructured.
  return {
    cluster: async ({ task }, use) => {
      // Use a new cluster instead of resetting a shared one, so that clients left open by an earlier test cannot reach
      // it.
      const cluster = await startCluster(options);
      try {
        await use(cluster);
        if (task.result?.state === 'fail' && task.fails !== true) {
          console.error(`The cluster of "${task.name}":\n${await cluster.report()}`);
        }
      } finally {
        await cluster.close();
      }
    },
    client: async ({ cluster }, use) => {
      await use(cluster.client());
    },
  };
}
