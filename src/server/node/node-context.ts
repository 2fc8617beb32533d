import type { Clock } from '../../common/base/clock.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import type { Random } from '../../common/base/random.ts';
import type { BrokerId, ProducerId } from '../../common/base/units.ts';
import type { Transport } from '../../common/network/transport.ts';
import type { AuditLog } from '../broker/audit/audit-log.ts';
import type { ClusterNodes } from '../broker/membership/cluster-nodes.ts';
import type { BrokerServices } from '../broker/services.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { TierLocation } from '../config/tiered-storage.ts';
import type { ObjectStore } from '../object-store/object-store.ts';
import type { LogManager } from '../storage/logs.ts';
import type { Rejections } from '../system/rejections.ts';
import type { MountGuard } from './identity/mount-guard.ts';
import type { NodeDirectories } from './identity/node-directories.ts';
import type { Lifecycle } from './lifecycle.ts';

/** What the quorum and both roles of a node share. */
export interface NodeContext {
  readonly nodeId: BrokerId;
  /** The configuration at startup. */
  readonly staticConfig: BrokerConfig;
  /** The current configuration, including dynamic values. */
  readonly config: () => BrokerConfig;
  readonly dynamicConfigProblem: BrokerServices['dynamicConfigProblem'];
  /** -1 until the broker has registered. */
  readonly brokerEpoch: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly auditLog: AuditLog;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  /** Other threads see the same files. */
  readonly hasRealDisk: boolean;
  readonly firstProducerId: ProducerId;
  /** See `ClusterMembership.silentMs`. */
  readonly heartbeatSilentMs: () => number;
  readonly rejections: Rejections;
  readonly transport: Transport;
  /** Overrides the configured object store. */
  readonly openObjectStore: ((location: TierLocation) => ObjectStore) | undefined;
  readonly lifecycle: Lifecycle;
  readonly nodes: ClusterNodes;
  readonly logs: LogManager;
  readonly directories: NodeDirectories;
  readonly mounts: MountGuard;
  readonly consoleSample: BrokerServices['consoleSample'];
  /** Stops the node, because it cannot continue safely. */
  readonly fail: (error: Error) => void;
}
