/**
 * Translates an image change into znode operations.
 *
 * A change that fits in one multi is atomic. A larger one is split into several, but only at points where the
 * intermediate state is valid: a topic exists once its own znode does, and ceases to exist once it is marked for
 * deletion. If the controller stops midway, the next one completes the change (load-image.ts).
 */
import { pushAll } from '../../../../../common/base/collections/push-all.ts';
import { sameItems } from '../../../../../common/base/collections/values.ts';
import { SluiceError } from '../../../../../common/base/errors.ts';
import type { LeaderEpoch, Offset } from '../../../../../common/base/units.ts';
import type { Operation } from '../../../../zookeeper/zookeeper.ts';
import type { MetadataDelta, TopicChange } from '../../../delta.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE, type TopicImage } from '../../../image.ts';
import { FEATURES, type FeatureLevels, featuresData, sluiceFeaturesData } from './features-znode.ts';
import { securityZnodes, znodeChanges } from './security-znodes.ts';
import {
  configData,
  configPath,
  deletedTopicPath,
  knownBrokerData,
  knownBrokerPath,
  NO_DATA,
  PRODUCER_IDS,
  partitionPath,
  partitionsPath,
  producerIdsData,
  SLUICE_FEATURES,
  stateData,
  statePath,
  topicData,
  topicPath,
} from './znodes.ts';

export interface MultiLimits {
  /** Maximum operations in one multi. A server handles no other request while it applies a multi. */
  readonly operations: number;
  /** Maximum size of one multi. It is well below the jute.maxbuffer of the servers, which add their own headers. */
  readonly bytes: number;
}

export const DEFAULT_LIMITS: MultiLimits = { operations: 1000, bytes: 524_288 };
/** Topics with more partitions are created and deleted in several steps, even if they would fit into one multi. */
const MAX_ATOMIC_PARTITIONS = 100;
/** Size of an operation without its path and data: kind, lengths, access control list. */
const OPERATION_OVERHEAD_BYTES = 64;

/** Operations that must be in the same multi. */
type OperationGroup = readonly Operation[];

export interface PlannedChange {
  readonly before: MetadataImage;
  readonly after: MetadataImage;
  readonly delta: MetadataDelta;
}

/**
 * The operations of each multi, in order. There is at least one multi, which may be empty. Throws SluiceError
 * METADATA_WRITE_FAILED if a group that must stay together exceeds the limits.
 */
export function planWrites(change: PlannedChange, epoch: LeaderEpoch, limits = DEFAULT_LIMITS): Operation[][] {
  return packIntoMultis(groupsOf(change, epoch), limits);
}

/** Packs groups into as few multis as possible. */
export function packIntoMultis(groups: Iterable<OperationGroup>, limits: MultiLimits): Operation[][] {
  const multis: Operation[][] = [];
  let multi: Operation[] = [];
  let bytes = 0;
  for (const group of groups) {
    const size = group.reduce((total, operation) => total + sizeOf(operation), 0);
    if (size > limits.bytes || group.length > limits.operations) throw tooLarge(group, size, limits);
    if (multi.length > 0 && (bytes + size > limits.bytes || multi.length + group.length > limits.operations)) {
      multis.push(multi);
      multi = [];
      bytes = 0;
    }
    pushAll(multi, group);
    bytes += size;
  }
  if (multi.length > 0 || multis.length === 0) multis.push(multi);
  return multis;
}

function sizeOf(operation: Operation): number {
  const data = 'data' in operation ? operation.data.length : 0;
  return operation.path.length + data + OPERATION_OVERHEAD_BYTES;
}

function tooLarge(group: OperationGroup, bytes: number, limits: MultiLimits): SluiceError {
  const size = `a write to ${group[0]!.path} needs ${bytes} bytes and ${group.length} operations`;
  return new SluiceError(
    'METADATA_WRITE_FAILED',
    `${size}, but a ZooKeeper write is limited to ${limits.bytes} bytes and ${limits.operations} operations`,
    { remedy: 'Use several topics with fewer partitions each.' },
  );
}

function* groupsOf({ before, after, delta }: PlannedChange, epoch: LeaderEpoch): Generator<OperationGroup> {
  const deleted = new Set(delta.deletedTopics.map(({ name }) => name));
  const created = new Set(delta.createdTopics.map(({ name }) => name));
  for (const topic of delta.deletedTopics) {
    const hasConfigs = configsOf(before, RESOURCE_TYPE.TOPIC, topic.name).size > 0;
    yield* deleteTopic(topic.name, topic.partitions.length, hasConfigs);
  }
  for (const topic of delta.createdTopics) yield* createTopic(topic, after, epoch);
  for (const change of delta.changedTopics) yield* changeTopic(change, epoch);
  for (const { resourceType, resourceName } of delta.changedConfigs) {
    // The creation or deletion of a topic includes its configs.
    const isTopic = resourceType === RESOURCE_TYPE.TOPIC;
    if (isTopic && (created.has(resourceName) || deleted.has(resourceName))) continue;
    yield* changeConfig({ before, after }, resourceType, resourceName);
  }
  if (delta.producerIdsChanged) {
    const block = { brokerId: -1, start: before.producerIds.next, next: after.producerIds.next };
    yield [{ kind: 'setData', path: PRODUCER_IDS, data: producerIdsData(block) }];
  }
  if (delta.featuresChanged) yield changeFeatures(after.features);
  if (after.security !== before.security) {
    yield* znodeChanges(securityZnodes(before.security), securityZnodes(after.security));
  }
  for (const id of delta.changedBrokers) yield* changeBroker({ before, after }, id);
}

/** Writes the levels both to Kafka's znode, /feature, and to Sluice's own, /sluice/features. */
export function changeFeatures(levels: FeatureLevels): OperationGroup {
  return [
    { kind: 'setData', path: FEATURES, data: featuresData(levels) },
    { kind: 'setData', path: SLUICE_FEATURES, data: sluiceFeaturesData(levels) },
  ];
}

function* changeBroker(images: Omit<PlannedChange, 'delta'>, id: number): Generator<OperationGroup> {
  const existed = images.before.brokers.has(id);
  const broker = images.after.brokers.get(id);
  const path = knownBrokerPath(id);
  if (broker === undefined) {
    if (existed) yield [{ kind: 'delete', path }];
  } else yield [{ kind: existed ? 'setData' : 'create', path, data: knownBrokerData(broker) }];
}

function* changeConfig(
  { before, after }: Omit<PlannedChange, 'delta'>,
  resourceType: number,
  resourceName: string,
): Generator<OperationGroup> {
  const path = configPath(resourceType, resourceName);
  if (path === undefined) return;
  const existed = configsOf(before, resourceType, resourceName).size > 0;
  const configs = configsOf(after, resourceType, resourceName);
  if (configs.size > 0) yield [{ kind: existed ? 'setData' : 'create', path, data: configData(configs) }];
  else if (existed) yield [{ kind: 'delete', path }];
}

function* createTopic(topic: TopicImage, after: MetadataImage, epoch: LeaderEpoch): Generator<OperationGroup> {
  const { name, id, partitions } = topic;
  const head: Operation[] = [
    { kind: 'create', path: topicPath(name), data: topicData(id, partitions, topic.coordinatorEpochs) },
    { kind: 'create', path: partitionsPath(name), data: NO_DATA },
  ];
  const configs = configsOf(after, RESOURCE_TYPE.TOPIC, name);
  if (configs.size > 0) {
    head.push({ kind: 'create', path: configPath(RESOURCE_TYPE.TOPIC, name)!, data: configData(configs) });
  }
  const states = partitions.map((_, partition) => createPartition(topic, partition, epoch));
  if (partitions.length <= MAX_ATOMIC_PARTITIONS) yield [...head, ...states.flat()];
  else {
    yield head;
    yield* states;
  }
}

function createPartition(topic: TopicImage, partition: number, epoch: LeaderEpoch): Operation[] {
  return [
    { kind: 'create', path: partitionPath(topic.name, partition), data: NO_DATA },
    {
      kind: 'create',
      path: statePath(topic.name, partition),
      data: stateData(topic.partitions[partition]!, epoch),
    },
  ];
}

/** Deletes the znodes of a topic, children first. `hasConfigs` is true if the topic has its own configs. */
export function* deleteTopic(name: string, partitions: number, hasConfigs: boolean): Generator<OperationGroup> {
  const leaves = Array.from({ length: partitions }, (_, partition): Operation[] => [
    { kind: 'delete', path: statePath(name, partition) },
    { kind: 'delete', path: partitionPath(name, partition) },
  ]);
  const root: Operation[] = [
    { kind: 'delete', path: partitionsPath(name) },
    { kind: 'delete', path: topicPath(name) },
  ];
  if (hasConfigs) root.push({ kind: 'delete', path: configPath(RESOURCE_TYPE.TOPIC, name)! });
  if (partitions <= MAX_ATOMIC_PARTITIONS) {
    yield [...leaves.flat(), ...root];
    return;
  }
  const markPath = deletedTopicPath(name);
  yield [{ kind: 'create', path: markPath, data: NO_DATA }];
  yield* leaves;
  yield [...root, { kind: 'delete', path: markPath }];
}

/**
 * The topic znode holds the replicas, and the partition znodes hold the leaders and ISRs. If both change and do not fit
 * in one multi, the write order keeps each ISR a subset of the replicas.
 */
function* changeTopic({ previous, topic, partitions }: TopicChange, epoch: LeaderEpoch): Generator<OperationGroup> {
  const previousCount = previous.partitions.length;
  const states = partitions.map((partition): Operation[] => {
    if (partition >= previousCount) return createPartition(topic, partition, epoch);
    const data = stateData(topic.partitions[partition]!, epoch);
    return [{ kind: 'setData', path: statePath(topic.name, partition), data }];
  });
  if (!partitions.some((partition) => isReassigned(previous, topic, partition))) {
    yield* states;
    return;
  }
  const data = topicData(topic.id, topic.partitions, topic.coordinatorEpochs);
  const head: Operation = { kind: 'setData', path: topicPath(topic.name), data };
  if (partitions.length <= MAX_ATOMIC_PARTITIONS) yield [head, ...states.flat()];
  else if (partitions.some((partition) => gainsReplicas(previous, topic, partition))) {
    yield [head];
    yield* states;
  } else {
    yield* states;
    yield [head];
  }
}

function isReassigned(previous: TopicImage, topic: TopicImage, partition: number): boolean {
  const before = previous.partitions[partition];
  const after = topic.partitions[partition]!;
  return (
    before === undefined ||
    !sameItems(before.replicas, after.replicas) ||
    !sameItems(before.addingReplicas, after.addingReplicas) ||
    !sameItems(before.removingReplicas, after.removingReplicas)
  );
}

function gainsReplicas(previous: TopicImage, topic: TopicImage, partition: number): boolean {
  const before = previous.partitions[partition]?.replicas ?? [];
  return topic.partitions[partition]!.replicas.some((id) => !before.includes(id));
}

/** The first offset of a controller epoch. It is higher than all offsets of earlier epochs. */
export function firstOffset(epoch: LeaderEpoch): Offset {
  return epoch * 2 ** 32;
}
