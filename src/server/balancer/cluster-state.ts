/** Combines the metadata and the measurements into the planner's input. */
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import { ATTACHMENT_CONFIG } from '../config/attachment.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { TIER_FEATURE } from '../config/remote-log-topic.ts';
import { isReassigning } from '../controller/reassignments.ts';
import { withHost } from '../controller/replica-hosts.ts';
import { runningCopies } from '../metadata/balancer-reassignments.ts';
import { isActiveBroker, type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import type { BrokerState, ClusterState, PartitionState } from './cluster-model.ts';
import type { LoadMeter } from './load-meter.ts';
import type { BalancerSettings } from './settings.ts';
import type { Stall } from './stalled-reassignments.ts';

export interface Observations {
  readonly image: MetadataImage;
  readonly config: BrokerConfig;
  readonly settings: BalancerSettings;
  readonly meter: LoadMeter;
  readonly stalls: readonly Stall[];
  /** How long an inactive broker has been offline. */
  readonly awayMs: (id: BrokerId) => number;
  readonly isResting: (partition: string) => boolean;
}

/** Yields between steps, for `TurnBudget.run`. */
export function* clusterStateOf(observations: Observations): Generator<void, ClusterState> {
  const { image, settings, meter, stalls, isResting } = observations;
  const partitions: PartitionState[] = [];
  const ids = new Set([...image.brokers.keys()].filter((id) => isActiveBroker(image, id)));
  const storeless = [...ids].filter((id) => !hasStore(image, id));
  const hasTierStalled = stalls.some(({ topic }) => needsStore(image, topic));
  let reassignments = 0;
  for (const { name: topic, partitions: states } of image.topics.byName.values()) {
    const isTiered = needsStore(image, topic);
    const ofTopic = stalls.filter((stall) => stall.topic === topic);
    const hasSimilarStalled = isTiered ? hasTierStalled : ofTopic.length > 0;
    for (const [partition, state] of states.entries()) {
      yield;
      const { isr, leader, addingReplicas: adding, removingReplicas: removing } = state;
      const name = partitionName(topic, partition);
      const sizes = isr.flatMap((id) => meter.brokers.get(id)?.replicas.get(name)?.bytes ?? []);
      const rates = meter.perSecond(name);
      for (const id of state.replicas) ids.add(id);
      if (isReassigning(state)) reassignments++;
      const own = ofTopic.filter((stall) => stall.name === name);
      // If not even the leader reports an object store, the broker registrations carry no information about stores.
      const unfit = isTiered && hasStore(image, leader) ? storeless : [];
      partitions.push({
        topic,
        partition,
        name,
        replicas: state.replicas.filter((id) => !removing.includes(id)),
        isr,
        leader,
        adding,
        removing,
        moves: settings.excludedTopics.has(topic) ? 'never' : isResting(name) ? 'for repairs' : 'freely',
        unfitTargets: [...unfit, ...own.filter(({ isRecent }) => isRecent).map(({ to }) => to)],
        stallRisk: Number(hasSimilarStalled) + own.length,
        bytes: sizes.length === 0 ? undefined : Math.max(...sizes),
        bytesInPerSecond: rates.bytesIn,
        bytesOutPerSecond: rates.bytesOut,
        requestsPerSecond: rates.requests,
      });
    }
  }
  const brokers: BrokerState[] = [];
  for (const id of [...ids].sort((a, b) => a - b)) {
    yield;
    brokers.push(brokerStateOf(id, observations));
  }
  const wait = reassignments > runningCopies(image).length ? 'a manual reassignment is in progress' : undefined;
  return { brokers, partitions, wait };
}

function needsStore(image: MetadataImage, topic: string): boolean {
  const configs = topicConfigsOf(image, topic);
  return configs.get('remote.storage.enable')?.trim().toLowerCase() === 'true' || configs.has(ATTACHMENT_CONFIG);
}

function hasStore(image: MetadataImage, id: BrokerId): boolean {
  return image.brokers.get(id)?.features.some(({ name }) => name === TIER_FEATURE.name) === true;
}

function brokerStateOf(id: BrokerId, { image, config, settings, meter, stalls, awayMs }: Observations): BrokerState {
  const broker = image.brokers.get(id);
  const isActive = isActiveBroker(image, id);
  const disks = (isActive ? meter.brokers.get(id) : undefined)?.disks.map((disk) => ({
    totalBytes: disk.totalBytes,
    usedBytes: disk.totalBytes - disk.usableBytes,
    isCordoned: disk.isCordoned,
    partitions: new Set(disk.replicas.map(({ topic, partition }) => partitionName(topic, partition))),
  }));
  return {
    id,
    rack: broker?.rack ?? null,
    host: broker?.endpoints[0]?.host ?? `broker ${id}`,
    isHostExclusive: broker !== undefined && withHost(broker, config).host !== undefined,
    isExcluded: settings.excludedBrokers.has(id) || disks?.every(({ isCordoned }) => isCordoned) === true,
    awayMs: isActive ? undefined : awayMs(id),
    disks,
    recentStalls: stalls.filter(({ to, isRecent }) => to === id && isRecent).length,
  };
}
