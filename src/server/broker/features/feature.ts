import type { Family } from '../../http/metrics/exposition.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { BrokerImage, MetadataImage } from '../../metadata/image.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Problem } from '../../system/problem.ts';

/**
 * Something that a broker runs above its partitions. `node/features.ts` lists them all. The members are in the order of a
 * broker's life. Creating a feature does no I/O, and a node that is only a controller never starts it.
 */
export interface Feature {
  /** The broker has the metadata and its listeners, but has not loaded its logs. An error refuses the start. */
  open?(image: MetadataImage): void | Promise<void>;
  onLogsLoaded?(): void;
  /** Other nodes find it in the broker's registration. */
  readonly advertised?: BrokerImage['features'];
  /** A replica is new, or has another state, config or log. No request has seen that yet. The first calls precede `start`. */
  onPartitionChanged?(partition: Partition): void;
  /** The replica has left this broker, or its disk has failed. */
  onPartitionRemoved?(partition: Partition): void;
  /** The replicas have applied the metadata for the first time. Clients wait for it, so slow work must only begin here. */
  start?(): void;
  /** The replicas have applied the change already. */
  onMetadataUpdate?(delta: MetadataDelta, image: MetadataImage): void;
  /** Logs that could not be created before exist now. No change of the metadata announces that. */
  onLogsCreated?(): void;
  /** Looks for problems that its own work does not show. It runs once a minute, and before `sluice doctor` gets a response. */
  inspect?(): Promise<void>;
  /** What it cannot do at the moment. It is called every second, and reads only memory. */
  problems?(): Iterable<Problem>;
  metrics?(): Promise<readonly Family[]>;
  /** The controlled shutdown begins next, so the broker still leads its partitions. It must end soon, and not reject. */
  prepareStop?(): Promise<void>;
  /** The listeners close next. It ends the waits of requests, which would delay them. */
  stopServing?(): void;
  /** Also called if the feature has not started. */
  close?(): void | Promise<void>;
}
