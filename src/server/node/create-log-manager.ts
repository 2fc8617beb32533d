/** Builds the log manager. It asks the metadata which logs belong to this broker, and how they are configured. */

import type { BrokerId, TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { cleanerSettings, logManagerOptions } from '../broker/log-options.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { cordonedDirectories } from '../config/cordoned-directories.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../config/remote-log-topic.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { directoryOf, isOnlineDirectory } from '../controller/log-directories.ts';
import { type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import { supports } from '../metadata/metadata-version.ts';
import { replicaConfigOf } from '../replication/replica-config.ts';
import type { Replicas } from '../replication/replicas.ts';
import {
  type LateOpening,
  type Log,
  type LogConfig,
  LogManager,
  type LogManagerDependencies,
} from '../storage/logs.ts';
import { type WithoutSchedulers, withSchedulers } from '../storage/schedulers.ts';
import { disk } from '../system/files/disk.ts';
import { metadataDirectory } from './identity/node-directories.ts';
import { forgottenProducerIds, isStrayLog } from './identity/older-metadata.ts';

/** The parts of a broker that start after its log manager. */
export interface LogManagerContext {
  readonly brokerId: BrokerId;
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  /** Undefined until the services are created. */
  readonly replicas: () => Pick<Replicas, 'highWatermarkOf'> | undefined;
  readonly onMoved: (log: Log) => void;
  /** Also called if only one log of a directory has failed. */
  readonly onDirectoryFailure: () => void;
}

export function createLogManager(
  context: LogManagerContext,
  dependencies: WithoutSchedulers<LogManagerDependencies>,
): LogManager {
  const { brokerId, config, image, replicas, onMoved, onDirectoryFailure } = context;
  const awaits = new WeakMap<MetadataImage, boolean>();
  const logs: LogManager = new LogManager(
    {
      ...logManagerOptions(config(), brokerId),
      metadataDirectory: metadataDirectory(config()),
      get producerIdExpirationMs() {
        return config().get('producer.id.expiration.ms');
      },
      cordonedDirectories: () => cordonedDirectories(config()),
      awaitsDirectory: () => {
        if (!awaits.has(image())) awaits.set(image(), awaitsDirectory(brokerId, image()));
        return awaits.get(image())!;
      },
      // Neither a worker thread nor the real event loop's utilization would follow a simulated clock.
      ...(dependencies.fileSystem !== disk && { cleaningEngine: undefined, busyShare: () => 0 }),
      configOf: (topic, hasStoredStart) => configAtLoad(topic, config(), image(), hasStoredStart),
      lateOpening: () => lateOpening(brokerId, config(), image(), logs.previousBrokerEpoch),
      isStray: (log) => isStrayLog(log, brokerId, image()),
      isInMetadata: ({ topic, partition }) =>
        image().topics.byName.get(topic)?.partitions[partition]?.replicas.includes(brokerId) === true,
      assignedDirectory: (partition) => assignedDirectory(partition, brokerId, image()),
      onMoved,
      onDirectoryFailure,
      onLogFailure: onDirectoryFailure,
      canFailAlone: () => supports(image(), 'directoryIds'),
      // Before a partition uses its log, the checkpoint knows the high watermark better than the log.
      highWatermarkOf: (log) => {
        const hosted = replicas();
        return hosted === undefined ? logs.checkpointedHighWatermark(log) : hosted.highWatermarkOf(log);
      },
      moveBytesPerSecond: () => config().get('replica.alter.log.dirs.io.max.bytes.per.second') ?? undefined,
      cleaner: () => cleanerSettings(config()),
    },
    withSchedulers(dependencies),
  );
  return logs;
}

/** Replication needs the logs of replicated partitions immediately, so only sole replicas are opened lazily. */
function lateOpening(
  brokerId: BrokerId,
  config: BrokerConfig,
  image: MetadataImage,
  cleanEpoch: number,
): LateOpening | undefined {
  // Otherwise startup needs the topic IDs of all logs, to check whether the metadata is older than they are.
  const knowsLastRun = image.brokers.get(brokerId)?.epoch === cleanEpoch && !config.get('sluice.older.metadata.accept');
  if (!knowsLastRun) return undefined;
  const { producerIds } = image;
  return {
    topicIdOf: ({ topic, partition }) => {
      const known = image.topics.byName.get(topic);
      const replicas = known?.partitions[partition]?.replicas;
      return replicas?.length === 1 && replicas[0] === brokerId ? known?.id : undefined;
    },
    mustStayOpen: (log) => forgottenProducerIds([log], { producerIds }).length > 0,
  };
}

function awaitsDirectory(brokerId: BrokerId, image: MetadataImage): boolean {
  if ((image.brokers.get(brokerId)?.logDirs.length ?? 0) < 2) return false;
  return image.topics.byId
    .values()
    .some(({ partitions }) =>
      partitions.some((each) => each.leader < 0 && !isOnlineDirectory(image, brokerId, directoryOf(each, brokerId))),
    );
}

const UNTOUCHED_TIER = {
  localRetentionMs: -1,
  localRetentionBytes: -1,
  copyLagMs: 0,
  copyLagBytes: -1,
  isCopyDisabled: true,
};

/**
 * The config that a log uses while loading. Until the broker has registered, its metadata may be older than its logs.
 * The defaults must not delete or compact the records of an unknown topic, or advance the log start offset past tiered
 * records. The log gets its real config when its partition is created.
 */
export function configAtLoad(
  topic: string,
  config: BrokerConfig,
  image: MetadataImage,
  hasStoredStart = false,
): LogConfig {
  const { log } = replicaConfigOf(topic, resolveTopicConfig(config, topicConfigsOf(image, topic)));
  const mayHaveTieredTopics =
    image.topics.byName.has(REMOTE_LOG_METADATA_TOPIC) || config.get('sluice.older.metadata.accept');
  const isAssumed = mayHaveTieredTopics && hasStoredStart && log.policy.cleanup === undefined;
  const tier = config.get('sluice.remote.storage.url') ? { ...UNTOUCHED_TIER, isAssumed } : undefined;
  // The metadata may also predate the tiering of a topic. A tiered log's start offset is always in the checkpoint.
  const mayHaveBecomeTiered =
    hasStoredStart && tier !== undefined && log.tier === undefined && log.attachment === undefined;
  if (!image.topics.byName.has(topic)) return { ...log, deletePolicy: false, compactPolicy: false, tier };
  return mayHaveBecomeTiered && (isAssumed || !log.compactPolicy) ? { ...log, tier } : log;
}

function assignedDirectory(
  { topic, partition }: TopicPartition,
  brokerId: BrokerId,
  image: MetadataImage,
): Uuid | undefined {
  const known = image.topics.byName.get(topic)?.partitions[partition];
  return known?.directories[known.replicas.indexOf(brokerId)];
}
