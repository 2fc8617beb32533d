/** Converts an image to records, in the order of Kafka's snapshots. */

import { resourceOfConfigKey } from './config-resource.ts';
import type { BrokerImage, MetadataImage, PartitionImage, TopicImage } from './image.ts';
import { recordAtLevel, supports, writtenLevel } from './metadata-version.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord, newRecord } from './records.ts';
import { securityRecords } from './security-image.ts';

/** The records have the versions that the `metadata.version` of the image allows. */
export function* recordsOf(image: MetadataImage): Generator<MetadataRecord> {
  const level = writtenLevel(image);
  for (const record of newestRecordsOf(image)) yield recordAtLevel(record, level);
}

/** The metadata version comes first, because it determines the versions of the other records. */
function* newestRecordsOf(image: MetadataImage): Generator<MetadataRecord> {
  const features = [...image.features].sort(([left], [right]) => rank(left) - rank(right));
  for (const [name, featureLevel] of features) yield newRecord('featureLevel', { name, featureLevel });
  for (const broker of image.brokers.values()) yield brokerRecord(broker);
  const controllers = supports(image, 'controllerRegistration') ? image.controllers.values() : [];
  for (const { endPoints, features: supported, ...controller } of controllers) {
    yield newRecord('registerController', { ...controller, endPoints: [...endPoints], features: [...supported] });
  }
  for (const topic of image.topics.byId.values()) yield* topicRecords(topic);
  for (const [key, configs] of image.configs) {
    for (const [name, value] of configs) yield newRecord('config', { ...resourceOfConfigKey(key), name, value });
  }
  if (image.producerIds.next > 0) {
    yield newRecord('producerIds', { brokerId: -1, nextProducerId: image.producerIds.next });
  }
  yield* securityRecords(image.security);
}

function rank(feature: string): number {
  return feature === METADATA_VERSION_FEATURE ? 0 : 1;
}

/** The complete registration of a broker. */
export function brokerRecord(broker: BrokerImage): MetadataRecord {
  return newRecord('registerBroker', {
    brokerId: broker.id,
    brokerEpoch: broker.epoch,
    incarnationId: broker.incarnationId,
    endPoints: [...broker.endpoints],
    features: [...broker.features],
    rack: broker.rack,
    fenced: broker.fenced,
    inControlledShutdown: broker.inControlledShutdown,
    logDirs: [...broker.logDirs],
    cordonedLogDirs: broker.cordonedLogDirs.length === 0 ? null : [...broker.cordonedLogDirs],
  });
}

function* topicRecords(topic: TopicImage): Generator<MetadataRecord> {
  yield newRecord('topic', { name: topic.name, topicId: topic.id, coordinatorEpochs: topic.coordinatorEpochs });
  for (const [partitionId, partition] of topic.partitions.entries()) {
    yield partitionRecord(topic.id, partitionId, partition);
  }
}

/** The complete state of a partition. */
export function partitionRecord(topicId: string, partitionId: number, partition: PartitionImage): MetadataRecord {
  const { eligibleLeaderReplicas, lastKnownElr } = partition;
  // The fields are listed one by one, because copying a partition with object spread is slow.
  return newRecord('partition', {
    partitionId,
    topicId,
    replicas: partition.replicas,
    isr: partition.isr,
    removingReplicas: partition.removingReplicas,
    addingReplicas: partition.addingReplicas,
    leader: partition.leader,
    leaderRecoveryState: partition.leaderRecoveryState,
    leaderEpoch: partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch,
    directories: partition.directories,
    eligibleLeaderReplicas: eligibleLeaderReplicas.length === 0 ? null : eligibleLeaderReplicas,
    lastKnownElr: lastKnownElr.length === 0 ? null : lastKnownElr,
  });
}
