/** Rebuilds a single node's topics from its logs, which record their names, IDs, partitions and leader epochs. */

import { pushAll } from '../../common/base/collections/push-all.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { BrokerId, LeaderEpoch } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { BrokerConfig } from '../../server/config/broker-config.ts';
import { internalTopicSettings } from '../../server/config/system-topics.ts';
import {
  EPOCH_GAP,
  type MetadataImage,
  NO_LEADER,
  RESOURCE_TYPE,
  UNASSIGNED_DIRECTORY,
} from '../../server/metadata/image.ts';
import { applyRecords } from '../../server/metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../../server/metadata/records.ts';
import { LEADER_EPOCH_FILE, readEpochs } from '../../server/storage/formats.ts';
import { cannotRepair, type RepairDependencies, type StoppedNode } from './stopped-node.ts';
import { type StoredLog, totalBytes } from './stored-logs.ts';
import { isChosen, mayBeShortened, type StrayChoices } from './stray-plan.ts';

export interface RebuiltTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: number;
  readonly logs: readonly StoredLog[];
  readonly isTiered: boolean;
}

/** A higher partition number in a directory name is treated as a mistake. */
const MAX_PARTITIONS = 200_000;
/** The original configs are unknown, and the default retention could delete the records right after startup. */
const KEEP_ALL_RECORDS = { 'retention.ms': '-1', 'retention.bytes': '-1' };
const TIERED = { ...KEEP_ALL_RECORDS, 'remote.storage.enable': 'true' };

/**
 * Finds topics that have logs but are missing from the image. If several share a name, the largest is chosen. It
 * replaces an existing topic of that name only if that topic has no records or `replace` is set.
 */
export function findLostTopics(
  logs: readonly StoredLog[],
  image: MetadataImage,
  choices: StrayChoices,
  tieredIds: ReadonlySet<Uuid>,
): RebuiltTopic[] {
  const byId = Map.groupBy(logs, ({ topicId }) => topicId);
  const lost = new Map<string, RebuiltTopic>();
  for (const [id, ofTopic] of byId) {
    if (id === undefined || image.topics.byId.has(id) || !ofTopic.some((log) => isChosen(choices, log))) continue;
    const name = ofTopic.find((log) => !mayBeShortened(log))?.topic;
    if (name === undefined) continue;
    const successor = image.topics.byName.get(name);
    if (successor !== undefined) {
      const hasRecords = byId.get(successor.id)?.some(({ isBlank }) => !isBlank) === true;
      if (ofTopic.every(({ isBlank }) => isBlank) || (hasRecords && !choices.replace)) continue;
    }
    const rival = lost.get(name);
    if (rival !== undefined && totalBytes(rival.logs) >= totalBytes(ofTopic)) continue;
    const partitions = ofTopic.reduce((count, { partition }) => Math.max(count, partition + 1), 0);
    if (partitions > MAX_PARTITIONS) {
      throw cannotRepair(`topic ${name} would have ${partitions} partitions`, 'Check the names of its directories.');
    }
    lost.set(name, { name, id, partitions, logs: ofTopic, isTiered: tieredIds.has(id) });
  }
  return [...lost.values()];
}

export function withTopics(
  image: MetadataImage,
  topics: readonly RebuiltTopic[],
  { nodeId, config }: StoppedNode,
  { fileSystem, clock }: RepairDependencies,
): MetadataImage {
  // Producer IDs in the logs must not be reused. The current time is a safe upper bound: no node has allocated one ID
  // per millisecond since 1970.
  const nextProducerId = Math.max(image.producerIds.next, Math.floor(clock.wallMs()));
  const records: MetadataRecord[] = [newRecord('producerIds', { brokerId: -1, nextProducerId })];
  for (const topic of topics) {
    const successor = image.topics.byName.get(topic.name);
    if (successor !== undefined) records.push(newRecord('removeTopic', { topicId: successor.id }));
    // The leader epoch checkpoint may lag behind the log.
    const leaderEpoch = topic.logs.reduce((max, log) => Math.max(max, lastEpochOf(log, fileSystem)), 0) + EPOCH_GAP;
    pushAll(records, topicRecords(topic, { nodeId, leaderEpoch }, config));
  }
  return applyRecords(image, records, image.offset, image.epoch).image;
}

function topicRecords(
  { name, id: topicId, partitions, isTiered }: RebuiltTopic,
  { nodeId, leaderEpoch }: { readonly nodeId: BrokerId; readonly leaderEpoch: LeaderEpoch },
  config: BrokerConfig,
): MetadataRecord[] {
  const configs = Object.entries(
    internalTopicSettings(name, config)?.configs ?? (isTiered ? TIERED : KEEP_ALL_RECORDS),
  );
  return [
    newRecord('topic', { name, topicId }),
    ...configs.map(([key, value]) => {
      return newRecord('config', { resourceType: RESOURCE_TYPE.TOPIC, resourceName: name, name: key, value });
    }),
    ...Array.from({ length: partitions }, (_, partitionId) =>
      newRecord('partition', {
        topicId,
        partitionId,
        replicas: [nodeId],
        isr: [nodeId],
        removingReplicas: [],
        addingReplicas: [],
        leader: NO_LEADER,
        leaderEpoch,
        partitionEpoch: 0,
        directories: [UNASSIGNED_DIRECTORY],
      }),
    ),
  ];
}

function lastEpochOf({ directory, name }: StoredLog, fileSystem: FileSystem): LeaderEpoch {
  try {
    return readEpochs(`${directory}/${name}/${LEADER_EPOCH_FILE}`, fileSystem).at(-1)?.epoch ?? 0;
  } catch (error) {
    if (error instanceof SluiceError && error.code === 'CORRUPT_CHECKPOINT') return 0;
    throw error;
  }
}
