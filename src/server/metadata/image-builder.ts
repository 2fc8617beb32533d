/** Applies metadata records to an image. The result is the next image and the delta between the two. */

import { assert, unreachable } from '../../common/base/assert.ts';
import type { BrokerId, LeaderEpoch, Offset, ProducerId } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import type {
  BrokerRegistrationChangeRecord,
  ConfigRecord,
  PartitionChangeRecord,
  PartitionRecord,
  RegisterBrokerRecord,
} from '../../common/protocol/state/metadata-records.ts';
import { runAtOnce, type Steps } from '../system/scheduling/steps.ts';
import { configKey, RESOURCE_TYPE, resourceOfConfigKey } from './config-resource.ts';
import type { MetadataDelta, TopicChange } from './delta.ts';
import type { BrokerImage, ControllerImage, LayeredImage, MetadataImage, PartitionImage, TopicImage } from './image.ts';
import { configBytes, topicBytes } from './image-memory.ts';
import { ELR_FEATURE, recordAtLevel, supports, writtenLevel } from './metadata-version.ts';
import { metricName } from './metric-name.ts';
import { endsStep, GROUP_VERSION_FEATURE, METADATA_VERSION_FEATURE, type MetadataRecord } from './records.ts';
import { isSecurityRecord, SecurityImageBuilder } from './security-image.ts';

/** PartitionChangeRecord.leader if the leader does not change. */
const SAME_LEADER = -2;
/** PartitionChangeRecord.leaderRecoveryState if the state does not change. */
const SAME_RECOVERY_STATE = -1;

/** A topic that has changed. `partitions` may be modified until the image is finished. */
interface ChangedTopic extends TopicImage {
  readonly previous: TopicImage | undefined;
  readonly partitions: PartitionImage[];
  readonly changed: Set<number>;
}

interface AppliedRecords {
  readonly image: MetadataImage;
  readonly delta: MetadataDelta;
}

/**
 * Applies records to an image. `offset` and `epoch` are those of the last record. A record that contradicts the image,
 * such as a partition of an unknown topic, fails an assertion: either the controller has a bug or the log is corrupt.
 */
export function applyRecords(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  offset: Offset,
  epoch: LeaderEpoch,
): AppliedRecords {
  return runAtOnce(applyRecordsInSteps(image, records, offset, epoch));
}

export function* applyRecordsInSteps(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  offset: Offset,
  epoch: LeaderEpoch,
): Steps<AppliedRecords> {
  const builder = new ImageBuilder(image as LayeredImage);
  for (let at = 0; at < records.length; at++) {
    if (endsStep(at)) yield;
    builder.apply(builder.allowedPart(records[at]!));
  }
  return builder.finish(offset, epoch);
}

class ImageBuilder {
  readonly #from: LayeredImage;
  readonly #topics = new Map<Uuid, ChangedTopic>();
  readonly #names = new Map<string, Uuid | undefined>();
  readonly #deleted: TopicImage[] = [];
  readonly #configs = new Map<string, Map<string, string>>();
  readonly #removedConfigs = new Set<string>();
  #brokers: Map<BrokerId, BrokerImage> | undefined;
  readonly #changedBrokers = new Set<BrokerId>();
  #controllers: Map<BrokerId, ControllerImage> | undefined;
  #replicaCounts: Map<BrokerId, number> | undefined;
  #features: Map<string, number> | undefined;
  #hasDirectoryIds: boolean;
  #nextProducerId: ProducerId | undefined;
  readonly #security: SecurityImageBuilder;

  constructor(from: LayeredImage) {
    this.#from = from;
    this.#security = new SecurityImageBuilder(from.security);
    this.#hasDirectoryIds = supports(from, 'directoryIds');
  }

  /**
   * Older Sluice releases wrote directory IDs at any metadata.version. At a level without them, snapshots and later
   * records cannot keep them up to date, so they are dropped from the image.
   */
  allowedPart(record: MetadataRecord): MetadataRecord {
    if (this.#hasDirectoryIds) return record;
    return recordAtLevel(record, writtenLevel({ features: this.#features ?? this.#from.features }));
  }

  apply(record: MetadataRecord): void {
    if (isSecurityRecord(record)) {
      this.#security.apply(record);
      return;
    }
    switch (record.kind) {
      case 'topic':
        this.#createTopic(record.value.name, record.value.topicId, record.value.coordinatorEpochs);
        break;
      case 'partition':
        this.#putPartition(record.value);
        break;
      case 'partitionChange':
        this.#changePartition(record.value);
        break;
      case 'removeTopic':
        this.#removeTopic(record.value.topicId);
        break;
      case 'config':
        this.#setConfig(record.value);
        break;
      case 'registerBroker':
        this.#putBroker(brokerOf(record.value));
        break;
      case 'unregisterBroker':
        this.#removeBroker(record.value.brokerId);
        break;
      case 'brokerRegistrationChange':
        this.#changeBroker(record.value);
        break;
      case 'fenceBroker':
      case 'unfenceBroker':
        this.#putBroker({ ...this.#broker(record.value.id), fenced: record.kind === 'fenceBroker' });
        break;
      case 'registerController':
      case 'unregisterController':
        this.#changeController(record);
        break;
      case 'featureLevel':
        this.#setFeature(record.value.name, record.value.featureLevel);
        break;
      case 'producerIds':
        this.#nextProducerId = record.value.nextProducerId;
        break;
      case 'clearElr':
        this.#clearEligibleLeaders(record.value.topicName);
        break;
      case 'opaque':
      case 'noOp':
        break;
      case 'beginTransaction':
      case 'endTransaction':
      case 'abortTransaction':
        assert(false, 'records that begin, end or abort a transaction never reach an image');
        break;
      default:
        unreachable(record, 'every kind of record is applied');
    }
  }

  #createTopic(name: string, id: Uuid, coordinatorEpochs: string): void {
    assert(this.#idOf(name) === undefined, `there is no other topic ${name}`);
    assert(this.#topicOf(id) === undefined, `topic id ${id} is new`);
    this.#topics.set(id, { id, name, coordinatorEpochs, previous: undefined, partitions: [], changed: new Set() });
    this.#names.set(name, id);
  }

  #putPartition(record: PartitionRecord): void {
    const topic = this.#changedTopic(record.topicId);
    const { partitionId } = record;
    assert(partitionId <= topic.partitions.length, `partitions of ${topic.name} are numbered without a gap`);
    this.#updateReplicaCounts(topic.partitions[partitionId]?.replicas ?? [], record.replicas);
    topic.partitions[partitionId] = partitionOf(record);
    topic.changed.add(partitionId);
  }

  #changePartition(record: PartitionChangeRecord): void {
    const topic = this.#changedTopic(record.topicId);
    const partition = topic.partitions[record.partitionId];
    assert(partition !== undefined, `${topic.name}-${record.partitionId} is there`);
    if (record.replicas !== null) this.#updateReplicaCounts(partition.replicas, record.replicas);
    topic.partitions[record.partitionId] = mergePartition(partition, record);
    topic.changed.add(record.partitionId);
  }

  #removeTopic(id: Uuid): void {
    const topic = this.#changedTopic(id);
    for (const { replicas } of topic.partitions) this.#updateReplicaCounts(replicas, []);
    if (topic.previous !== undefined) this.#deleted.push(topic.previous);
    this.#topics.set(id, { ...topic, partitions: [], changed: DELETED });
    this.#names.set(topic.name, undefined);
    const key = configKey(RESOURCE_TYPE.TOPIC, topic.name);
    this.#configs.delete(key);
    this.#removedConfigs.add(key);
  }

  /**
   * Clears the eligible leader replicas of one topic, or of all topics if the name is empty. Kafka bumps the partition
   * epoch for this. If no Kafka controller is registered, the record came from an earlier Sluice release, which does
   * not.
   */
  #clearEligibleLeaders(topicName: string): void {
    const only = topicName === '' ? undefined : this.#idOf(topicName);
    if (topicName !== '' && only === undefined) return;
    const ids = only === undefined ? [...this.#from.topics.byId.keys(), ...this.#topics.keys()] : [only];
    const raisesEpoch = (this.#controllers ?? this.#from.controllers).values().some(isKafkaController);
    for (const id of new Set(ids)) {
      if (this.#topicOf(id) === undefined) continue;
      const topic = this.#changedTopic(id);
      for (const [number, partition] of topic.partitions.entries()) {
        if (partition.eligibleLeaderReplicas.length === 0 && partition.lastKnownElr.length === 0) continue;
        const partitionEpoch = partition.partitionEpoch + (raisesEpoch ? 1 : 0);
        topic.partitions[number] = { ...partition, partitionEpoch, eligibleLeaderReplicas: [], lastKnownElr: [] };
        topic.changed.add(number);
      }
    }
  }

  #setConfig({ resourceType, resourceName, name, value }: Readonly<ConfigRecord>): void {
    const key = configKey(resourceType, resourceName);
    const configs = this.#configs.getOrInsertComputed(
      key,
      () => new Map(this.#removedConfigs.has(key) ? [] : this.#from.configs.get(key)),
    );
    if (value === null) configs.delete(name);
    else configs.set(name, value);
  }

  #putBroker(broker: BrokerImage): void {
    this.#brokers ??= new Map(this.#from.brokers);
    this.#brokers.set(broker.id, broker);
    this.#changedBrokers.add(broker.id);
  }

  #removeBroker(id: BrokerId): void {
    this.#broker(id);
    this.#brokers ??= new Map(this.#from.brokers);
    this.#brokers.delete(id);
    this.#changedBrokers.add(id);
  }

  #changeBroker(record: Readonly<BrokerRegistrationChangeRecord>): void {
    const broker = this.#broker(record.brokerId);
    // 1 fences, -1 unfences, 0 changes nothing. A controlled shutdown is never revoked.
    const fenced = record.fenced === 0 ? broker.fenced : record.fenced > 0;
    this.#putBroker({
      ...broker,
      fenced,
      inControlledShutdown: broker.inControlledShutdown || record.inControlledShutdown > 0,
      logDirs: record.logDirs.length > 0 ? record.logDirs : broker.logDirs,
      cordonedLogDirs: record.cordonedLogDirs ?? broker.cordonedLogDirs,
    });
  }

  #changeController(record: Extract<MetadataRecord, { kind: 'registerController' | 'unregisterController' }>): void {
    this.#controllers ??= new Map(this.#from.controllers);
    // Snapshots from earlier releases omit controllers, so the one being unregistered may be unknown.
    if (record.kind === 'unregisterController') this.#controllers.delete(record.value.controllerId);
    else this.#controllers.set(record.value.controllerId, record.value);
  }

  #setFeature(name: string, level: number): void {
    this.#features ??= new Map(this.#from.features);
    if (level === 0) this.#features.delete(name);
    else this.#features.set(name, level);
    this.#hasDirectoryIds = supports({ features: this.#features }, 'directoryIds');
  }

  #broker(id: BrokerId): BrokerImage {
    const broker = (this.#brokers ?? this.#from.brokers).get(id);
    assert(broker !== undefined, `broker ${id} is registered`);
    return broker;
  }

  #idOf(name: string): Uuid | undefined {
    return this.#names.has(name) ? this.#names.get(name) : this.#from.topics.byName.get(name)?.id;
  }

  #topicOf(id: Uuid): ChangedTopic | TopicImage | undefined {
    const draft = this.#topics.get(id);
    if (draft !== undefined) return draft.changed === DELETED ? undefined : draft;
    return this.#from.topics.byId.get(id);
  }

  #changedTopic(id: Uuid): ChangedTopic {
    const draft = this.#topics.get(id);
    assert(draft?.changed !== DELETED, `topic ${id} has not been deleted`);
    if (draft !== undefined) return draft;
    const previous = this.#from.topics.byId.get(id);
    assert(previous !== undefined, `topic ${id} is there`);
    const made = { ...previous, previous, partitions: [...previous.partitions], changed: new Set<number>() };
    this.#topics.set(id, made);
    return made;
  }

  #updateReplicaCounts(before: readonly BrokerId[], after: readonly BrokerId[]): void {
    this.#replicaCounts ??= new Map(this.#from.replicaCounts);
    for (const id of before) this.#replicaCounts.set(id, (this.#replicaCounts.get(id) ?? 0) - 1);
    for (const id of after) this.#replicaCounts.set(id, (this.#replicaCounts.get(id) ?? 0) + 1);
  }

  finish(offset: Offset, epoch: LeaderEpoch): { image: LayeredImage; delta: MetadataDelta } {
    const from = this.#from;
    const created: TopicImage[] = [];
    const changed: TopicChange[] = [];
    const byId = new Map<Uuid, TopicImage | undefined>();
    for (const { id, name, coordinatorEpochs, previous, partitions, changed: numbers } of this.#topics.values()) {
      if (numbers === DELETED) {
        byId.set(id, undefined);
        continue;
      }
      const topic: TopicImage = coordinatorEpochs
        ? { id, name, partitions, coordinatorEpochs }
        : { id, name, partitions };
      byId.set(id, topic);
      if (previous === undefined) created.push(topic);
      else changed.push({ previous, topic, partitions: [...numbers].sort((left, right) => left - right) });
    }
    const configs = this.#finishConfigs();
    let heapBytes = from.heapBytes + this.#security.addedBytes;
    for (const [id, topic] of byId) heapBytes += topicBytes(topic) - topicBytes(from.topics.byId.get(id));
    for (const [key, values] of configs)
      heapBytes += configBytes(key, values) - configBytes(key, from.configs.get(key));
    const image: LayeredImage = {
      offset,
      epoch,
      clusterId: from.clusterId,
      topics: this.#finishTopics(byId),
      brokers: this.#brokers ?? from.brokers,
      controllers: this.#controllers ?? from.controllers,
      configs: from.configs.with(configs),
      producerIds: this.#nextProducerId === undefined ? from.producerIds : { next: this.#nextProducerId },
      features: this.#features ?? from.features,
      security: this.#security.finish(),
      replicaCounts: this.#replicaCounts ?? from.replicaCounts,
      heapBytes,
    };
    const delta: MetadataDelta = {
      createdTopics: created,
      deletedTopics: this.#deleted,
      changedTopics: changed,
      changedBrokers: [...this.#changedBrokers],
      changedConfigs: [...this.#configs.keys()].map(resourceOfConfigKey),
      deletedScramCredentials: this.#security.deletedScramCredentials,
      producerIdsChanged: this.#nextProducerId !== undefined,
      featuresChanged: this.#features !== undefined,
    };
    return { image, delta };
  }

  #finishTopics(byId: ReadonlyMap<Uuid, TopicImage | undefined>): LayeredImage['topics'] {
    const byName = new Map<string, TopicImage | undefined>();
    const byMetricName = new Map<string, string | undefined>();
    for (const [name, id] of this.#names) {
      byName.set(name, id === undefined ? undefined : byId.get(id));
      const shared = metricName(name);
      if (shared !== undefined && (id !== undefined || !byMetricName.has(shared))) {
        byMetricName.set(shared, id === undefined ? undefined : name);
      }
    }
    for (const topic of byId.values()) {
      if (topic !== undefined) byName.set(topic.name, topic);
    }
    const { topics } = this.#from;
    return {
      byName: topics.byName.with(byName),
      byId: topics.byId.with(byId),
      byMetricName: topics.byMetricName.with(byMetricName),
    };
  }

  #finishConfigs(): Map<string, ReadonlyMap<string, string> | undefined> {
    const changes = new Map<string, ReadonlyMap<string, string> | undefined>();
    for (const key of this.#removedConfigs) changes.set(key, undefined);
    for (const [key, configs] of this.#configs) changes.set(key, configs.size === 0 ? undefined : configs);
    return changes;
  }
}

/** The `changed` set of a deleted topic. */
const DELETED = new Set<number>();

/** Every Sluice release registers these features first. Kafka uses hash table order, which is different. */
const FIRST_SLUICE_FEATURES = [ELR_FEATURE, GROUP_VERSION_FEATURE, METADATA_VERSION_FEATURE];

export function isKafkaController({ features }: ControllerImage): boolean {
  return FIRST_SLUICE_FEATURES.some((name, at) => features[at]?.name !== name);
}

function partitionOf(record: Readonly<PartitionRecord>): PartitionImage {
  return {
    replicas: record.replicas,
    isr: record.isr,
    removingReplicas: record.removingReplicas,
    addingReplicas: record.addingReplicas,
    leader: record.leader,
    leaderRecoveryState: record.leaderRecoveryState,
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
    directories: knownDirectories(record.directories),
    eligibleLeaderReplicas: record.eligibleLeaderReplicas ?? [],
    lastKnownElr: record.lastKnownElr ?? [],
  };
}

/** ZERO_UUID stands for an unknown directory. If all are unknown, the list is empty. */
function knownDirectories(directories: readonly Uuid[]): readonly Uuid[] {
  return directories.every((directory) => directory === ZERO_UUID) ? [] : directories;
}

/**
 * A record that sets the leader is an election and bumps the leader epoch, even if the leader stays the same. Every
 * record bumps the partition epoch.
 */
export function mergePartition(partition: PartitionImage, record: Readonly<PartitionChangeRecord>): PartitionImage {
  const elected = record.leader !== SAME_LEADER;
  return {
    replicas: record.replicas ?? partition.replicas,
    isr: record.isr ?? partition.isr,
    removingReplicas: record.removingReplicas ?? partition.removingReplicas,
    addingReplicas: record.addingReplicas ?? partition.addingReplicas,
    leader: elected ? record.leader : partition.leader,
    leaderRecoveryState:
      record.leaderRecoveryState === SAME_RECOVERY_STATE ? partition.leaderRecoveryState : record.leaderRecoveryState,
    leaderEpoch: elected ? partition.leaderEpoch + 1 : partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch + 1,
    directories: record.directories === null ? partition.directories : knownDirectories(record.directories),
    eligibleLeaderReplicas: record.eligibleLeaderReplicas ?? partition.eligibleLeaderReplicas,
    lastKnownElr: record.lastKnownElr ?? partition.lastKnownElr,
  };
}

function brokerOf(record: Readonly<RegisterBrokerRecord>): BrokerImage {
  return {
    id: record.brokerId,
    epoch: record.brokerEpoch,
    incarnationId: record.incarnationId,
    endpoints: record.endPoints,
    features: record.features,
    rack: record.rack,
    fenced: record.fenced,
    inControlledShutdown: record.inControlledShutdown,
    logDirs: record.logDirs,
    cordonedLogDirs: record.cordonedLogDirs ?? [],
  };
}
