/** Moves the time of a test cluster. */

import type { RunningCluster } from './running-cluster.ts';

export function advanceTime(cluster: RunningCluster, ms: number): Promise<void> {
  cluster.checkOpen();
  return cluster.change(async () => cluster.clock.advance(ms));
}
