/** Builds tiered storage, and refuses a start without it if the broker has tiered partitions. */

import { SluiceError } from '../base/errors.ts';
import { availableCores } from '../base/process/cores.ts';
import { tierLocation } from '../config/tiered-storage.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import { openObjectStore } from '../object-store/open-object-store.ts';
import type { Replicas } from '../replication/replicas.ts';
import { TransferThreads } from '../storage/remote/transfer-threads.ts';
import type { Catalog } from '../tier/catalog/catalog.ts';
import { Tier } from '../tier/tier.ts';
import type { NodeContext } from './node-context.ts';

export interface TierParts {
  readonly image: () => MetadataImage;
  readonly replicas: Replicas;
  readonly createCatalog: () => Catalog;
}

/** Undefined without a store. It does no I/O, so a store in trouble delays no start. */
export function createTier(context: NodeContext, { image, replicas, createCatalog }: TierParts): Tier | undefined {
  const { nodeId: brokerId, staticConfig, config, clock, random, logger, fileSystem, lifecycle } = context;
  const location = tierLocation(staticConfig);
  const roles = staticConfig.get('process.roles') ?? [];
  if (location === undefined || (roles.length > 0 && !roles.includes('broker'))) return undefined;
  const hasObjects = (): boolean => tier.hasObjects();
  const store =
    context.openObjectStore?.(location) ?? openObjectStore(location.url, { ...location, clock, random, hasObjects });
  const openStore = (url: string) =>
    context.openObjectStore?.({ ...location, url }) ?? openObjectStore(url, { ...location, clock, random });
  const isReal = context.openObjectStore === undefined && context.hasRealDisk;
  const createThreads = () =>
    isReal ? new TransferThreads(location, { cores: availableCores(), hasObjects, clock, logger }) : undefined;
  const catalog = createCatalog();
  const tier: Tier = new Tier({
    brokerId,
    store,
    openStore,
    uploadThreads: createThreads(),
    downloadThreads: createThreads(),
    catalog,
    logDirectories: () => context.logs.onlineDirectories,
    config,
    image,
    clock,
    random,
    logger,
    fileSystem,
  });
  replicas.observer = tier;
  lifecycle.onStop(() => tier.close());
  return tier;
}

/** Without its store, a broker could not serve the older records of these partitions. */
export function refuseTieredTopics({ nodeId, staticConfig }: NodeContext, image: MetadataImage): void {
  if (tierLocation(staticConfig) !== undefined) return;
  for (const { name, partitions } of image.topics.byName.values()) {
    const config = resolveTopicConfig(staticConfig, topicConfigsOf(image, name));
    if (!config.get('remote.storage.enable') && config.get('sluice.attachment') === null) continue;
    if (!partitions.some((partition) => partition?.replicas.includes(nodeId))) continue;
    throw new SluiceError('INVALID_CONFIG', `the topic ${name} uses tiered storage, but this broker has no store`, {
      remedy: 'Set sluice.remote.storage.url. Remove it only after no topic has remote.storage.enable or is attached.',
    });
  }
}
