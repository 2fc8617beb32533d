/** The features of a broker. The broker calls them in the order of the list, and closes them in the opposite order. */

import { QUEUE_FEATURE } from '../../common/config-names/queues.ts';
import { sluiceDefineQueue } from '../../common/protocol/apis/sluice-define-queue.ts';
import { sluiceMove } from '../../common/protocol/apis/sluice-move.ts';
import { Balancer } from '../balancer/balancer.ts';
import { localLoad } from '../balancer/local-load.ts';
import { OffsetEviction } from '../broker/admission/admission.ts';
import type { RunningCoordinator } from '../broker/coordinators.ts';
import type { Feature } from '../broker/features/feature.ts';
import { ProblemMonitor } from '../broker/features/problem-monitor.ts';
import type { FrameHandler } from '../broker/requests/internal-requests.ts';
import { beginTable } from '../broker/requests/queue-offsets.ts';
import { ShareSessions } from '../broker/requests/share-sessions.ts';
import { scheduleUserOf } from '../broker/schedule-users.ts';
import type { BrokerServices, FeatureServices } from '../broker/services.ts';
import { TIER_FEATURE } from '../config/remote-log-topic.ts';
import { registryAddress } from '../config/schema-registry.ts';
import { cachedShareGroupSettings } from '../config/share-group-settings.ts';
import type { CreateTopics } from '../controller/internal-topics.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../metadata/image.ts';
import { BrokerDeadLetters } from '../queues/dead-letters/broker-dead-letters.ts';
import { DelayedDelivery } from '../queues/delay/delayed-delivery.ts';
import { Permits } from '../queues/delivery/permits.ts';
import { JobLedgers } from '../queues/jobs/job-ledgers.ts';
import { DelayedCopies } from '../queues/maintenance/delayed-copies.ts';
import { IdleGroups } from '../queues/maintenance/idle-groups.ts';
import { QueueFindings } from '../queues/maintenance/queue-findings.ts';
import { LostStates } from '../queues/share/lost-states.ts';
import { SharePartitions } from '../queues/share-partitions.ts';
import { RegistryEndpoint } from '../registry/validation/registry-endpoint.ts';
import { TopicSchemas } from '../registry/validation/topic-schemas.ts';
import type { AlterPartition } from '../replication/leader/isr-proposals.ts';
import type { Replicas } from '../replication/replicas.ts';
import type { Replication } from '../replication/replication.ts';
import { MarkedConfigs } from '../state/marked-configs.ts';
import { MissingStore } from '../tier/missing-store.ts';
import { createAutomaticBackups } from './backups/automatic-backups.ts';
import { BrokerIdentitySource } from './broker-identity.ts';
import { createTier } from './create-tier.ts';
import type { QueueMetrics } from './http/metrics/queue-metrics.ts';
import { createLimitFeature } from './limit-feature.ts';
import { createLinkFeature } from './links.ts';
import { createLogFeature } from './log-feature.ts';
import { watchLostRecords } from './lost-records.ts';
import { createMirrors } from './mirrors.ts';
import type { NodeContext } from './node-context.ts';
import { PayloadWorkers } from './payload-workers.ts';
import { createSchemas } from './schemas.ts';
import { createCatalog } from './tier-catalog.ts';

/** The core services that features are built on. */
export interface Core extends Omit<BrokerServices, keyof FeatureServices> {
  readonly replicas: Replicas;
  readonly replication: Replication;
  readonly image: () => MetadataImage;
  readonly createTopics: CreateTopics;
  readonly alterPartition: AlterPartition;
  /** Handles a request of this process, without access control. */
  readonly handleLocal: FrameHandler;
  /** Not available before `createFeatures` has returned. */
  readonly services: () => BrokerServices;
}

export function createFeatures(node: NodeContext, core: Core): FeatureServices {
  const tier = createTiering(node, core);
  const queues = createQueues(node, core);
  const registry = createRegistry(node, core);
  const balancer = createBalancer(node, core);
  const mirrors = createMirrors(node, core);
  const features: Feature[] = [
    createLogFeature(node, core),
    createLimitFeature(node.rejections, core),
    createLinkFeature(node, core.quorum),
    ...tier.features,
    ...queues.features,
    ...core.coordinators.map(({ coordinator }) => featureOf(coordinator)),
    new OffsetEviction(core),
    ...registry.features,
    balancer,
    mirrors,
    watchLostRecords(() => node.logs.all(), core.image),
    ...createAutomaticBackups(node, core, tier.services.tier),
  ];
  for (const feature of features) {
    core.replicas.addListener(feature);
    node.lifecycle.onStop(() => feature.close?.());
  }
  const problems = new ProblemMonitor(features, node);
  return { features, problems, balancer, mirrors, ...tier.services, ...queues.services, ...registry.services };
}

function featureOf(coordinator: RunningCoordinator): Feature {
  return {
    start: () => coordinator.start(),
    onMetadataUpdate: (delta, image) => coordinator.onMetadataUpdate(delta, image),
    onLogsCreated: () => coordinator.loadPartitions(),
    problems: () => coordinator.problems(),
    stopServing: () => coordinator.close(),
  };
}

function createTiering(node: NodeContext, core: Core) {
  const source = new BrokerIdentitySource(node, core.image);
  const identity = () => source.current();
  const tier = createTier(node, { ...core, identity, createCatalog: () => createCatalog(node, core) });
  const feature = tier ?? new MissingStore(node.nodeId, node.staticConfig);
  const tierStats = () => feature.stats();
  const metrics = async () =>
    (await import('./http/metrics/tier-metrics.ts')).tierFamilies(tierStats(), node.clock.wallMs());
  const onLogsLoaded = (): void => {
    node.logs.setTierMark(tier !== undefined);
    if (tier !== undefined) source.onLogsLoaded();
  };
  const start = () => source.start();
  const advertised = tier === undefined ? [] : [TIER_FEATURE];
  return { services: { tier, tierStats }, features: [{ metrics, onLogsLoaded, start, advertised }, feature] };
}

function createQueues(node: NodeContext, core: Core) {
  const { clock, config, random, logger } = node;
  const { replicas, image, stateLimits, shareStates } = core;
  const deadLetters = new BrokerDeadLetters({ ...core, random, logger, brokers: node.nodes.brokers });
  const delays = new DelayedDelivery(node);
  const sessions = new ShareSessions({
    clock,
    maxSessions: () => config().get('group.share.max.share.sessions'),
    memory: stateLimits.shareSessions,
  });
  const groupConfigs = (groupId: string) => configsOf(image(), RESOURCE_TYPE.GROUP, groupId);
  const settingsOf = (groupId: string) => cachedShareGroupSettings(config(), groupConfigs(groupId));
  const ledgers = new JobLedgers({
    clock,
    logger: node.logger,
    settingsOf,
    memory: stateLimits.jobTables,
    states: shareStates,
    scheduleUserOf: (owner, topic) => scheduleUserOf(core, owner, topic),
    hasOffsetReset: (groupId) => groupConfigs(groupId).has('share.auto.offset.reset'),
  });
  const permits = new Permits({ clock, random, image, replicas, ledgers, settingsOf, brokers: node.nodes.brokers });
  const partitions = new SharePartitions({
    clock,
    logger,
    ledgers,
    permits,
    replicas,
    memory: stateLimits.sharePartitions,
    windowLimit: stateLimits.shareWindows,
    states: shareStates,
    deadLetters,
    settingsOf,
  });
  const copies = new DelayedCopies({
    clock,
    image,
    ledgers,
    define: (request) => core.controllerGateway.request(sluiceDefineQueue, request),
  });
  ledgers.onLoaded = (ledger) => {
    partitions.resumeDeadLetters(ledger);
    copies.watch();
  };
  let metrics: QueueMetrics | undefined;
  const feature: Feature = {
    metrics: async () => {
      const { QueueMetrics } = await import('./http/metrics/queue-metrics.ts');
      metrics ??= new QueueMetrics(core.services());
      return metrics.read();
    },
    advertised: [QUEUE_FEATURE],
    onPartitionChanged: (source) => partitions.onPartitionChanged(source),
    onMetadataUpdate: () => partitions.wakeQueues(),
    problems: () => [...partitions.problems(), ...deadLetters.problems()],
    prepareStop: () => partitions.copyProgress(),
    stopServing: () => {
      partitions.close();
      shareStates.stopRetries();
    },
    close: () => deadLetters.close(),
  };
  return {
    services: { queues: { sessions, partitions, permits, ledgers, delays } },
    features: [
      delays,
      copies,
      new LostStates(core),
      new MarkedConfigs(),
      new IdleGroups({ ...core, beginTable: (partition) => beginTable(core.services(), partition) }),
      new QueueFindings({ ...core, ledgers }),
      feature,
      ledgers,
    ],
  };
}

function createRegistry(node: NodeContext, core: Core) {
  const { nodeId, staticConfig, config, clock, logger } = node;
  const { image } = core;
  const workers = new PayloadWorkers(clock, logger);
  const { store, coordinator } = createSchemas(node, core);
  const topics = new TopicSchemas({ clock, config, image, store: () => store, checkInWorker: workers.check });
  const endpoint = new RegistryEndpoint(nodeId, staticConfig, { image });
  const feature: Feature = {
    // A broker without a registry loads none of its code.
    open: async () => {
      const address = registryAddress(staticConfig);
      if (address === undefined) return;
      await (await import('./registry/registry-listener.ts')).openRegistryListener(address, node, core.services());
    },
    metrics: async () => (await import('./http/metrics/schema-metrics.ts')).schemaFamilies(core.services()),
    close: () => workers.close(),
  };
  return {
    services: { registry: { store, coordinator, endpoint }, topicSchemas: topics },
    features: [featureOf(coordinator), store, feature],
  };
}

function createBalancer(
  { nodeId: brokerId, brokerEpoch, config, clock, logger, auditLog, logs, nodes }: NodeContext,
  { image, replicas, controllerGateway }: Core,
): Balancer {
  const actor = { user: null, host: 'itself', listener: 'itself', clientId: 'balancer' };
  return new Balancer(
    { brokerId },
    {
      clock,
      logger,
      config,
      image,
      brokers: nodes.brokers,
      localLoad: () => localLoad(logs, replicas, config()),
      sendMoves: (moves) => controllerGateway.request(sluiceMove, { brokerId, brokerEpoch: brokerEpoch(), moves }),
      audit: (resourceName, details) => {
        const event = { action: 'Balance', outcome: 'done', resourceType: 'topic', resourceName } as const;
        auditLog.record(actor, { ...event, details: () => details });
      },
    },
  );
}
