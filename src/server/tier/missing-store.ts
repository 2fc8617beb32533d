/**
 * Stands in for tiered storage on a broker with no object store configured. The broker may be assigned tiered replicas
 * at runtime, and retains all of their records.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import type { ArchivedPartition } from '../replication/partition-roles.ts';
import type { Problem, ProblemKind } from '../system/problem.ts';
import { TierCounters, type TierStats } from './tier-stats.ts';

const NO_STORE: ProblemKind = {
  check: 'tier-store',
  severity: 'warning',
  summary: 'This broker cannot upload or read the remote segments of tiered and attached topics',
  remedy: 'Set sluice.remote.storage.url, and restart the broker.',
};
const FAILURE = { message: 'no object store is configured', remedy: NO_STORE.remedy };

export class MissingStore {
  readonly #brokerId: BrokerId;
  readonly #config: BrokerConfig;
  readonly #affected = new Set<ArchivedPartition>();

  constructor(brokerId: BrokerId, config: BrokerConfig) {
    this.#brokerId = brokerId;
    this.#config = config;
  }

  /** Fails startup if the broker hosts partitions whose older records it would be unable to serve. */
  open(image: MetadataImage): void {
    for (const { name, partitions } of image.topics.byName.values()) {
      const config = resolveTopicConfig(this.#config, topicConfigsOf(image, name));
      if (!config.get('remote.storage.enable') && config.get('sluice.attachment') === null) continue;
      if (!partitions.some((partition) => partition?.replicas.includes(this.#brokerId))) continue;
      throw new SluiceError(
        'INVALID_CONFIG',
        `topic ${name} uses tiered storage, but this broker has no object store configured`,
        {
          remedy:
            'Set sluice.remote.storage.url. Remove this setting only when no topic is attached or has remote.storage.enable set.',
        },
      );
    }
  }

  onPartitionChanged(partition: ArchivedPartition): void {
    if (partition.log.isAttached || partition.log.config.tier !== undefined) this.#affected.add(partition);
    else this.#affected.delete(partition);
  }

  onPartitionRemoved(partition: ArchivedPartition): void {
    this.#affected.delete(partition);
  }

  *problems(): Iterable<Problem> {
    for (const { topic, partition } of this.#affected) {
      yield { kind: NO_STORE, subject: partitionName(topic, partition), failure: FAILURE };
    }
  }

  /** Undefined unless the broker has replicas of tiered topics. */
  stats(): TierStats | undefined {
    const blockedFollowers = [...this.#affected].filter(({ log }) => log.config.tier !== undefined).map(() => FAILURE);
    if (blockedFollowers.length === 0) return undefined;
    const noCache = { cacheBytes: 0, maxCacheBytes: 0, isCacheDiskFull: false };
    const noObjects = { partitions: [], foreignObject: null, lostLogs: [] };
    return { url: '', ...noCache, ...noObjects, counters: new TierCounters(), blockedFollowers };
  }
}
