/** `sluice/testing`: real brokers in the process of a test. */

export type {
  EmbeddedBrokerConfig,
  EmbeddedBrokerOptions,
  LimitedUser,
  TestClusterOptions,
  UserAcl,
} from './cluster-options.ts';
export type { ClientSettings } from './cluster-security.ts';
export { type EmbeddedBroker, startBroker } from './embedded.ts';
export type { WaitOptions } from './read-records.ts';
export type { RequestFault } from './request-faults.ts';
export { startCluster, type TestBroker, type TestClientOptions, type TestCluster } from './test-cluster.ts';
