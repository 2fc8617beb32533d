/**
 * Loads the metadata image from the znodes. An earlier controller may have left changes unfinished: topics marked for
 * deletion, partitions without a state, or configs of deleted topics. The image reflects the completed changes, and
 * `repairs` are the writes that complete them in ZooKeeper. For unreadable znodes, see znode-recovery.ts.
 *
 * Only the controller may load the image, because only it can be sure that no other broker is writing the znodes.
 */
import { pushAll } from '../../../../../common/base/collections/push-all.ts';
import { SluiceError } from '../../../../../common/base/errors.ts';
import { Semaphore } from '../../../../../common/base/scheduling/semaphore.ts';
import type { BrokerId, LeaderEpoch } from '../../../../../common/base/units.ts';
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { failedWith } from '../../../../zookeeper/errors.ts';
import type { Operation, Stat, Watcher, ZooKeeper } from '../../../../zookeeper/zookeeper.ts';
import { RESOURCE_TYPE } from '../../../config-resource.ts';
import {
  type BrokerImage,
  configsOf,
  emptyImage,
  LEADER_RECOVERY,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
} from '../../../image.ts';
import { applyRecords } from '../../../image-builder.ts';
import { brokerRecord, partitionRecord } from '../../../image-records.ts';
import { decodeRecord, type MetadataRecord, newRecord } from '../../../records.ts';
import {
  FEATURES,
  type FeatureLevels,
  featuresData,
  readFeatures,
  readSluiceFeatures,
  sluiceFeaturesData,
} from './features-znode.ts';
import { corruptZnode } from './json-fields.ts';
import { type LoadedSecurity, loadSecurity } from './load-security.ts';
import { planDeletion, planTopicDeletion } from './plan-deletions.ts';
import { changeFeatures, firstOffset } from './plan-writes.ts';
import { securityZnodes, znodeChanges } from './security-znodes.ts';
import {
  checkRecord,
  configsWithoutRetention,
  type KnownMetadata,
  readOrRecover,
  type UnreadableZnode,
  ZnodeRecovery,
} from './znode-recovery.ts';
import { ZnodeVersions } from './znode-versions.ts';
import {
  type Assignment,
  CONFIG_FOLDERS,
  checkTopicName,
  configData,
  configPath,
  configResource,
  DELETED_TOPICS,
  deletedTopicPath,
  KNOWN_BROKERS,
  knownBrokerData,
  NO_DATA,
  PRODUCER_IDS,
  partitionPath,
  partitionsPath,
  producerIdsData,
  readConfig,
  readKnownBroker,
  readNextProducerId,
  readState,
  readTopic,
  SECURITY_RECORDS,
  SLUICE_FEATURES,
  stateData,
  statePath,
  TOPICS,
  topicData,
  topicPath,
} from './znodes.ts';

export interface LoadOptions {
  readonly clusterId: string;
  /** The epoch of the controller that loads the image. */
  readonly epoch: LeaderEpoch;
  /** Generates IDs for topics that Kafka before 2.8 created without one. */
  readonly newId: () => Uuid;
  readonly nowMs: number;
  /** Used to restore unreadable znodes. */
  readonly known?: KnownMetadata;
  /** Called when another client changes an unreadable znode that was not restored. */
  readonly onRepaired?: Watcher;
}

export interface LoadedImage {
  readonly image: MetadataImage;
  /** The writes, in order. The operations in each list must be applied atomically. */
  readonly repairs: readonly (readonly Operation[])[];
  readonly versions: ZnodeVersions;
  readonly unreadable: readonly UnreadableZnode[];
  /** Topics that are left out of the image, with the reason. Their znodes still exist. */
  readonly unreadableTopics: ReadonlyMap<string, string>;
}

interface Znode {
  readonly data: Buffer;
  readonly stat: Stat;
}

const MAX_PARALLEL_READS = 500;

/** Rejects with a ZooKeeperError, or SluiceError CORRUPT_METADATA. */
export async function loadImage(zooKeeper: ZooKeeper, options: LoadOptions): Promise<LoadedImage> {
  return new ImageLoader(zooKeeper, options).load();
}

class ImageLoader {
  readonly #zooKeeper: ZooKeeper;
  readonly #options: LoadOptions;
  readonly #recovery: ZnodeRecovery;
  readonly #repairs: Operation[][] = [];
  readonly #versions = new ZnodeVersions();
  readonly #reads = new Semaphore(MAX_PARALLEL_READS);

  constructor(zooKeeper: ZooKeeper, options: LoadOptions) {
    this.#zooKeeper = zooKeeper;
    this.#options = options;
    this.#recovery = new ZnodeRecovery(options.known);
  }

  async load(): Promise<LoadedImage> {
    const { clusterId, epoch } = this.#options;
    const [features, sluiceFeatures, brokers, producerIds, earlier, security, deleted, names] = await Promise.all([
      this.#data(FEATURES),
      this.#data(SLUICE_FEATURES),
      this.#brokers(),
      this.#data(PRODUCER_IDS),
      this.#recordsOfFirstRelease(),
      this.#security(),
      this.#children(DELETED_TOPICS),
      this.#children(TOPICS),
    ]);
    const deletedTopics = new Set(deleted);
    const topicNames = names.filter((name) => !deletedTopics.has(name)).sort();
    const topics = await Promise.all(topicNames.map((name) => this.#topic(name, brokers)));
    const configs = await this.#configs(new Set(topicNames), deletedTopics);
    for (const name of deleted) await this.#completeDeletion(name);
    const records: MetadataRecord[] = [];
    for (const [name, featureLevel] of this.#features(features, sluiceFeatures?.data ?? NO_DATA)) {
      records.push(newRecord('featureLevel', { name, featureLevel }));
    }
    for (const broker of brokers.values()) records.push(brokerRecord(broker));
    for (const { topicRecords } of this.#withUniqueIds(topics)) pushAll(records, topicRecords);
    pushAll(records, configs);
    const nextProducerId = this.#nextProducerId(producerIds);
    if (nextProducerId > 0) records.push(newRecord('producerIds', { brokerId: -1, nextProducerId }));
    pushAll(records, earlier);
    pushAll(records, security.records);
    const { image } = applyRecords(emptyImage(clusterId), records, firstOffset(epoch), epoch);
    await this.#completeSecurity(image, security);
    const { unreadable, unreadableTopics } = this.#recovery;
    return { image, repairs: this.#repairs, versions: this.#versions, unreadable, unreadableTopics };
  }

  #features(znode: Znode | undefined, own: Buffer): FeatureLevels {
    if (znode === undefined) return new Map();
    const levels = this.#featureLevels(znode, own);
    const isWritten = znode.data.equals(featuresData(levels)) && own.equals(sluiceFeaturesData(levels));
    if (levels.size > 0 && !isWritten) this.#repairs.push([...changeFeatures(levels)]);
    return levels;
  }

  #featureLevels(znode: Znode, own: Buffer): FeatureLevels {
    const levels = (): FeatureLevels => {
      const features = readFeatures(znode.data, own);
      for (const [name, featureLevel] of features)
        checkRecord(FEATURES, newRecord('featureLevel', { name, featureLevel }));
      return features;
    };
    return readOrRecover(levels, (error) => {
      const known = this.#recovery.image?.features ?? readSluiceFeatures(own);
      const consequence = known === undefined ? 'the features are reset to the defaults of a new cluster' : RESTORED;
      this.#recovery.report(error, znode.data, { znode: FEATURES, consequence });
      return known ?? new Map();
    });
  }

  /**
   * If no block is known, producer IDs resume from a value derived from the clock. Those IDs cannot have been
   * allocated, because a block of 1000 IDs lasts at least a millisecond.
   */
  #nextProducerId(znode: Znode | undefined): number {
    if (znode === undefined) return 0;
    const next = (): number => {
      const nextProducerId = readNextProducerId(znode.data);
      const known = this.#recovery.image?.producerIds.next ?? 0;
      if (nextProducerId < known) throw corruptZnode(PRODUCER_IDS, `ids below ${known} were already allocated`);
      checkRecord(PRODUCER_IDS, newRecord('producerIds', { brokerId: -1, nextProducerId }));
      return nextProducerId;
    };
    return readOrRecover(next, (error) => {
      const start = Math.max(
        this.#recovery.image?.producerIds.next ?? 0,
        this.#options.nowMs * MAX_PRODUCER_IDS_PER_MS,
      );
      const consequence = `producer ids continue from ${start}`;
      this.#recovery.report(error, znode.data, { znode: PRODUCER_IDS, consequence });
      this.#restore(PRODUCER_IDS, producerIdsData({ brokerId: -1, start, next: start }));
      return start;
    });
  }

  #restore(path: string, data: Buffer): void {
    this.#repairs.push([{ kind: 'setData', path, data }]);
  }

  async #brokers(): Promise<Map<BrokerId, BrokerImage>> {
    const names = await this.#children(KNOWN_BROKERS);
    const brokers = await Promise.all(names.map((name) => this.#broker(name)));
    const known = brokers.filter((broker) => broker !== undefined).sort((left, right) => left.id - right.id);
    return new Map(known.map((broker) => [broker.id, broker]));
  }

  async #broker(name: string): Promise<BrokerImage | undefined> {
    const path = `${KNOWN_BROKERS}/${name}`;
    const znode = await this.#data(path);
    if (znode === undefined) return undefined;
    const read = (): BrokerImage => {
      const broker = readKnownBroker(path, znode.data);
      if (String(broker.id) !== name) throw corruptZnode(path, `it contains the id of broker ${broker.id}`);
      checkRecord(path, brokerRecord(broker));
      return broker;
    };
    const result = readOrRecover<BrokerImage | SluiceError>(read, (error) => error);
    if (!(result instanceof SluiceError)) return result;
    const known = this.#recovery.image?.brokers.get(Number(name));
    const consequence = known === undefined ? 'the broker is unknown until it registers again' : RESTORED;
    this.#recovery.report(result, znode.data, { znode: path, consequence });
    if (known !== undefined) this.#restore(path, knownBrokerData(known));
    else this.#repairs.push([...(await planDeletion(this.#zooKeeper, path))]);
    return known;
  }

  /** Records that the first release stored. Their znodes are deleted after their content is written to the new ones. */
  async #recordsOfFirstRelease(): Promise<MetadataRecord[]> {
    const names = [...(await this.#children(SECURITY_RECORDS))].sort();
    const znodes = await Promise.all(names.map((name) => this.#data(`${SECURITY_RECORDS}/${name}`)));
    return znodes.flatMap((znode, index) => {
      if (znode === undefined) return [];
      return readOrRecover(
        () => [decodeRecord(znode.data)],
        (error) => {
          const details = { znode: `${SECURITY_RECORDS}/${names[index]}`, consequence: 'the record is dropped' };
          this.#recovery.report(error, znode.data, details);
          return [];
        },
      );
    });
  }

  async #security(): Promise<LoadedSecurity> {
    return loadSecurity({
      recovery: this.#recovery,
      children: (path) => this.#children(path),
      data: (path) => this.#data(path),
      watchForRepair: (path) => this.#watchForRepair(path),
      newId: this.#options.newId,
    });
  }

  /** Adds the ids of ACLs that Kafka has written, deletes empty znodes, and restores unreadable ones. */
  async #completeSecurity({ security }: MetadataImage, { found, unreadable }: LoadedSecurity): Promise<void> {
    const complete = new Map([...securityZnodes(security)].filter(([path]) => !unreadable.has(path)));
    const stored = new Map([...found].filter(([path]) => !unreadable.has(path)));
    for (const repair of znodeChanges(stored, complete)) this.#repairs.push([...repair]);
    for (const name of await this.#children(SECURITY_RECORDS)) {
      this.#repairs.push([...(await planDeletion(this.#zooKeeper, `${SECURITY_RECORDS}/${name}`))]);
    }
  }

  /** Undefined if the replicas of the topic are unknown. */
  async #topic(name: string, brokers: ReadonlyMap<BrokerId, BrokerImage>): Promise<LoadedTopic | undefined> {
    const path = topicPath(name);
    const znode = await this.#data(path);
    // The topic was deleted after its name was read.
    if (znode === undefined) return undefined;
    const stored = readOrRecover<StoredTopic | undefined>(
      () => {
        checkTopicName(name);
        const topic = readTopic(name, znode.data);
        if (topic.partitions.length === 0) throw corruptZnode(path, 'it has no partitions');
        return topic;
      },
      (error) => this.#recoverTopic(name, error, znode),
    );
    if (stored === undefined) {
      await this.#watchForRepair(path);
      return undefined;
    }
    const { topicId, partitions, coordinatorEpochs } = stored;
    const id = topicId ?? this.#options.newId();
    if (topicId === undefined) this.#restore(path, topicData(id, partitions));
    const states = await Promise.all(
      partitions.map((assignment, partition) => this.#state({ name, id, partition }, assignment)),
    );
    if (states.includes(undefined)) await this.#completePartitions({ id, name }, partitions, states, brokers);
    const topicRecords = [
      newRecord('topic', { name, topicId: id, coordinatorEpochs }),
      ...states.map((state, partition) => partitionRecord(id, partition, state!)),
    ];
    return { id, name, topicRecords, znode };
  }

  #recoverTopic(name: string, error: SluiceError, { data }: Znode): StoredTopic | undefined {
    const path = topicPath(name);
    const known = this.#recovery.image?.topics.byName.get(name);
    if (known === undefined) {
      this.#recovery.omitTopic(name, error, data, path);
      return undefined;
    }
    this.#recovery.report(error, data, { znode: path, consequence: RESTORED });
    this.#restore(path, topicData(known.id, known.partitions, known.coordinatorEpochs));
    return { topicId: known.id, partitions: known.partitions, coordinatorEpochs: known.coordinatorEpochs };
  }

  /** Undefined if the partition has no state. */
  async #state({ name, id, partition }: PartitionId, assignment: Assignment): Promise<PartitionImage | undefined> {
    const path = statePath(name, partition);
    const znode = await this.#data(path);
    if (znode === undefined) return undefined;
    const { version } = znode.stat;
    const stored = readOrRecover<PartitionImage | SluiceError>(
      () => {
        const state = readState(path, znode.data, { assignment, version });
        checkRecord(path, partitionRecord(id, partition, state));
        return state;
      },
      (error) => error,
    );
    if (stored instanceof SluiceError) {
      const { state, isRestored } = this.#recoverState({ name, id, partition }, assignment, stored, znode);
      if (isRestored) this.#restore(path, stateData(state, this.#options.epoch));
      else await this.#watchForRepair(path);
      return state;
    }
    const corrected = this.#recovery.withHigherEpochs(id, partition, stored);
    if (corrected !== undefined) this.#restore(path, stateData(corrected, this.#options.epoch));
    return corrected ?? stored;
  }

  #recoverState({ name, id, partition }: PartitionId, assignment: Assignment, error: SluiceError, found?: Znode) {
    const znode = statePath(name, partition);
    const data = found?.data ?? NO_DATA;
    const known = this.#recovery.knownPartition(id, partition, assignment);
    if (known !== undefined) {
      this.#recovery.report(error, data, { znode, consequence: RESTORED });
      return { state: known, isRestored: true };
    }
    const consequence = `partition ${name}-${partition} has no leader`;
    const elect = `sluice cluster elect-leaders --unclean --topic ${name}:${partition}`;
    const correct = 'Correct the znode with zkCli, or elect any replica, which may lose records';
    this.#recovery.report(error, data, { znode, consequence, remedy: `${correct}: ${elect}` });
    const state = this.#recovery.offlinePartition(id, partition, assignment, found?.stat.version ?? 0);
    return { state, isRestored: false };
  }

  /** Adds the states that are missing because a controller did not complete the creation of the partitions. */
  async #completePartitions(
    { id, name }: Omit<PartitionId, 'partition'>,
    assignments: readonly Assignment[],
    states: (PartitionImage | undefined)[],
    brokers: ReadonlyMap<BrokerId, BrokerImage>,
  ): Promise<void> {
    const hasParent = await this.#exists(partitionsPath(name));
    if (!hasParent) this.#repairs.push([{ kind: 'create', path: partitionsPath(name), data: NO_DATA }]);
    const completed = assignments.map(async (assignment, partition) => {
      if (states[partition] !== undefined) return;
      const path = statePath(name, partition);
      // If brokers know the partition, its state existed and was deleted by another client.
      const state = this.#recovery.hadState(id, partition)
        ? this.#recoverState({ id, name, partition }, assignment, corruptZnode(path, 'it was deleted')).state
        : newState(assignment, brokers);
      states[partition] = state;
      const repair: Operation[] = [];
      const parentPath = partitionPath(name, partition);
      if (!hasParent || !(await this.#exists(parentPath)))
        repair.push({ kind: 'create', path: parentPath, data: NO_DATA });
      repair.push({ kind: 'create', path, data: stateData(state, this.#options.epoch) });
      this.#repairs.push(repair);
    });
    await Promise.all(completed);
  }

  async #configs(topics: ReadonlySet<string>, deletedTopics: ReadonlySet<string>): Promise<MetadataRecord[]> {
    const folders = [...CONFIG_FOLDERS].map(async ([resourceType, folder]) => {
      const names = [...(await this.#children(`/config/${folder}`))].sort();
      return (
        await Promise.all(names.map((name) => this.#config(resourceType, { folder, name, topics, deletedTopics })))
      ).flat();
    });
    return (await Promise.all(folders)).flat();
  }

  async #config(resourceType: number, { folder, name, topics, deletedTopics }: ConfigZnode): Promise<MetadataRecord[]> {
    const path = `/config/${folder}/${name}`;
    const resourceName = configResource(name);
    const isTopic = resourceType === RESOURCE_TYPE.TOPIC;
    // The deletion of the topic deletes its configs, too.
    if (isTopic && resourceName !== undefined && deletedTopics.has(resourceName)) return [];
    const isValidPath = resourceName !== undefined && configPath(resourceType, resourceName) === path;
    const isOrphan = isTopic && (resourceName === undefined || !topics.has(resourceName));
    const znode = isValidPath && !isOrphan ? await this.#data(path) : undefined;
    const configs =
      znode === undefined ? NO_CONFIGS : this.#readConfig(path, resourceType, resourceName ?? '', znode.data);
    if (configs.size === 0) this.#repairs.push(await planDeletion(this.#zooKeeper, path));
    return [...configs].map(([key, value]) =>
      newRecord('config', { resourceType, resourceName: resourceName ?? '', name: key, value }),
    );
  }

  #readConfig(path: string, resourceType: number, resourceName: string, data: Buffer): ReadonlyMap<string, string> {
    return readOrRecover(
      () => readConfig(path, data),
      (error) => {
        const { image } = this.#recovery;
        const configs =
          image === undefined ? configsWithoutRetention(resourceType) : configsOf(image, resourceType, resourceName);
        const consequence = image === undefined ? 'the configs are lost, and retention deletes nothing' : RESTORED;
        this.#recovery.report(error, data, {
          znode: path,
          consequence,
          ...(image === undefined ? { remedy: SET_AGAIN } : {}),
        });
        if (configs.size > 0) this.#restore(path, configData(configs));
        return configs;
      },
    );
  }

  /** Deletes what remains of a topic that is marked for deletion, and then the marker. */
  async #completeDeletion(name: string): Promise<void> {
    const operations = await planTopicDeletion(this.#zooKeeper, name);
    const markDeletion = await planDeletion(this.#zooKeeper, deletedTopicPath(name));
    for (const operation of [...operations, ...markDeletion]) this.#repairs.push([operation]);
  }

  /** If two topics have the same ID, it goes to the one that brokers know by that ID, or else to the older one. */
  #withUniqueIds(topics: readonly (LoadedTopic | undefined)[]): LoadedTopic[] {
    const known = this.#recovery.image?.topics.byId;
    const rank = ({ id, name, znode }: LoadedTopic): number => (known?.get(id)?.name === name ? 0 : znode.stat.czxid);
    const found = topics.filter((topic) => topic !== undefined).sort((left, right) => rank(left) - rank(right));
    const owners = new Map<Uuid, LoadedTopic>();
    for (const topic of found) {
      const { id, name, znode } = topic;
      const owner = owners.get(id);
      if (owner === undefined) owners.set(id, topic);
      else {
        const path = topicPath(name);
        this.#recovery.omitTopic(name, corruptZnode(path, `it has the id of topic ${owner.name}`), znode.data, path);
      }
    }
    return [...owners.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  /** Calls `onRepaired` when another client changes the znode. */
  async #watchForRepair(path: string): Promise<void> {
    const { onRepaired } = this.#options;
    if (onRepaired !== undefined) await this.#reads.run(() => this.#zooKeeper.exists(path, onRepaired));
  }

  /** Undefined if there is no such znode. */
  #data(path: string): Promise<Znode | undefined> {
    return this.#reads.run(async () => {
      try {
        const znode = await this.#zooKeeper.getData(path);
        this.#versions.set(path, znode.stat.version);
        return znode;
      } catch (error) {
        if (failedWith(error, 'NO_NODE')) return undefined;
        throw error;
      }
    });
  }

  #exists(path: string): Promise<boolean> {
    return this.#reads.run(async () => (await this.#zooKeeper.exists(path)) !== undefined);
  }

  #children(path: string): Promise<readonly string[]> {
    return this.#reads.run(async () => (await this.#zooKeeper.getChildren(path)).children);
  }
}

const NO_CONFIGS: ReadonlyMap<string, string> = new Map();
const MAX_PRODUCER_IDS_PER_MS = 1000;
const RESTORED = 'restored from the metadata that this broker has followed';
const SET_AGAIN = 'Set the configs again with sluice topics alter or another admin client.';

type StoredTopic = ReturnType<typeof readTopic>;

interface PartitionId {
  readonly name: string;
  readonly id: Uuid;
  readonly partition: number;
}

interface ConfigZnode {
  readonly folder: string;
  /** Name of the znode, which encodes the name of the resource. */
  readonly name: string;
  readonly topics: ReadonlySet<string>;
  /** Topics that are marked for deletion. */
  readonly deletedTopics: ReadonlySet<string>;
}

interface LoadedTopic {
  readonly id: Uuid;
  readonly name: string;
  readonly topicRecords: readonly MetadataRecord[];
  readonly znode: Znode;
}

/** The state of a partition that no broker has seen yet, so any of its replicas can lead it. */
function newState(assignment: Assignment, brokers: ReadonlyMap<BrokerId, BrokerImage>): PartitionImage {
  const live = assignment.replicas.filter((id) => {
    const broker = brokers.get(id);
    return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
  });
  return {
    ...assignment,
    isr: live.length > 0 ? live : assignment.replicas,
    leader: live[0] ?? NO_LEADER,
    leaderRecoveryState: LEADER_RECOVERY.RECOVERED,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: [],
    eligibleLeaderReplicas: [],
    lastKnownElr: [],
  };
}
