/** `sluice/testing`: real brokers that run inside your test process. */

import '../common/base/process/require-node.ts';

export type {
  EmbeddedBrokerConfig,
  EmbeddedBrokerOptions,
  LimitedUser,
  TestClusterOptions,
  UserAcl,
} from './cluster-options.ts';
export type { ClientSettings } from './cluster-security.ts';
export { type EmbeddedBroker, startBroker } from './embedded.ts';
export type { Exploration } from './explore/exploration.ts';
export { explore } from './explore/explore.ts';
export type { ExploreOptions, SkippedPoints } from './explore/explore-options.ts';
export type { ExploredRun, ExploredTest, ProxyAddress, RunningService, Stoppable } from './explore/explored-test.ts';
export type { ExploredPoint, UnreachedPoint } from './explore/report/coverage.ts';
export type { Disturbance, DisturbanceAction, DisturbOptions } from './faults/disturb.ts';
export type { AddedFault, RequestFault } from './faults/fault.ts';
export type { PointType, ProxiedRequest } from './faults/point.ts';
export type { ProduceOptions, TestRecord } from './produce.ts';
export type { ReadOptions, WaitOptions } from './read-records.ts';
export { startCluster, type TestBroker, type TestClientOptions, type TestCluster } from './test-cluster.ts';
export type { GroupWaitOptions } from './wait-for-group.ts';
export type { QueueWaitOptions } from './wait-for-queue.ts';
