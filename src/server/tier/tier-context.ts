import type { Clock } from '../../common/base/clock.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import type { Random } from '../../common/base/random.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { ObjectStore } from '../object-store/object-store.ts';
import type { Replicas } from '../replication/replicas.ts';
import type { BackupNeed } from '../storage/remote/store-notes.ts';
import type { TransferThreads } from '../storage/remote/transfer-threads.ts';
import type { Catalog } from './catalog/catalog.ts';
import type { CopyLimits } from './copy-limits.ts';
import type { ControllerChecks } from './removal/controller-checks.ts';
import type { TierCounters } from './tier-figures.ts';

export interface TierDependencies {
  readonly brokerId: BrokerId;
  readonly store: ObjectStore;
  /** Opens one of `sluice.remote.storage.attach.urls`. */
  readonly openStore?: (url: string) => ObjectStore;
  /** Undefined if the files or the store are passed in, as in the simulation. */
  readonly uploadThreads?: TransferThreads | undefined;
  /** Others than for uploads, because a write to a directory that hangs blocks its thread. */
  readonly downloadThreads?: TransferThreads | undefined;
  readonly catalog: Catalog;
  readonly replicas: Pick<Replicas, 'partitions' | 'unopened' | 'untilOpen'>;
  readonly controller: ControllerChecks;
  readonly identity: () => BrokerIdentity;
  readonly needsOfBackups: () => Promise<readonly BackupNeed[]>;
  /** Those that are online. */
  readonly logDirectories: () => readonly string[];
  /** The current configuration, including dynamic values. */
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  /** Whether the metadata log has the deletion of a topic, which may be from before this start. */
  readonly hasDeleted: (topicId: Uuid) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly fileSystem: FileSystem;
}

/** What all tiered partitions of a broker share. */
export interface TierContext extends TierDependencies {
  readonly counters: TierCounters;
  readonly copyLimits: CopyLimits;
  /** The ids of the segments that this broker is copying. The removal takes all other unfinished copies. */
  readonly runningCopies: Set<Uuid>;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
}

export interface BrokerIdentity {
  /** This start first, then earlier ones. */
  readonly incarnationIds: readonly string[];
  readonly directoryIds: readonly string[];
  /** The advertised host, and the path of the data with its identity in the file system and that of its volume. */
  readonly place: string;
  readonly startedAtMs: number;
  /**
   * Kafka and earlier releases leave no claim that would show a clone. `moved`: its host has changed or its files were copied, at
   * any time. `upgraded`: one of those has just run on the same host and files.
   */
  readonly origin: 'moved' | 'upgraded' | 'unknown';
}
