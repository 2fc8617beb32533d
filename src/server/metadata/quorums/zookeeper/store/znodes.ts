/**
 * The znode paths and JSON formats of Kafka 3 in ZooKeeper mode (kafka.zk.ZkData), so that Kafka's tools can read them.
 * Anything else is stored in extra fields, which Kafka ignores, or under /sluice.
 */
import { SluiceError } from '../../../../../common/base/errors.ts';
import type { BrokerId, LeaderEpoch } from '../../../../../common/base/units.ts';
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { SECURITY_PROTOCOL_IDS } from '../../../../config/listeners.ts';
import type { BrokerRegistration } from '../../../broker-registration.ts';
import { RESOURCE_TYPE } from '../../../config-resource.ts';
import {
  type BrokerEndpoint,
  type BrokerImage,
  LEADER_RECOVERY,
  NO_LEADER,
  type PartitionImage,
} from '../../../image.ts';
import { corruptZnode, JsonFields } from './json-fields.ts';

export const CONTROLLER = '/controller';
export const CONTROLLER_EPOCH = '/controller_epoch';
export const CLUSTER_ID = '/cluster/id';
export const BROKER_IDS = '/brokers/ids';
export const TOPICS = '/brokers/topics';
export const DELETED_TOPICS = '/admin/delete_topics';
export const PRODUCER_IDS = '/latest_producer_id_block';
/** All brokers that are registered with the controller, live or not. */
export const KNOWN_BROKERS = '/sluice/brokers';
/** ACLs, SCRAM credentials, client quotas and delegation tokens of the first release, which stored them as records. */
export const SECURITY_RECORDS = '/sluice/carried';
/** Every controller write bumps this znode's version, and checks the version left by the previous write. */
export const COMMIT = '/sluice/commit';
export const SLUICE_FEATURES = '/sluice/features';

/** Created by the first broker. Parents come before their children. */
export const PERSISTENT_PATHS: readonly string[] = [
  '/consumers',
  '/cluster',
  '/brokers',
  BROKER_IDS,
  TOPICS,
  '/brokers/seqid',
  '/config',
  '/config/changes',
  '/config/topics',
  '/config/clients',
  '/config/users',
  '/config/brokers',
  '/config/ips',
  '/config/groups',
  '/config/client-metrics',
  '/admin',
  DELETED_TOPICS,
  '/isr_change_notification',
  PRODUCER_IDS,
  '/log_dir_event_notification',
  '/sluice',
  KNOWN_BROKERS,
  SECURITY_RECORDS,
  COMMIT,
  SLUICE_FEATURES,
];

export function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

/** A znode that only has children. */
export const NO_DATA = Buffer.alloc(0);

// Controller

export interface ControllerZnode {
  readonly brokerId: BrokerId;
  /**
   * Shared by all restarts of a broker, and different for another broker with the same id. Empty if the broker does not
   * know its own.
   */
  readonly identity: string | undefined;
}

export function controllerData({ brokerId, identity }: ControllerZnode, nowMs: number): Buffer {
  return json({
    version: 2,
    brokerid: brokerId,
    timestamp: String(nowMs),
    kraftControllerEpoch: -1,
    identity: identity ?? '',
  });
}

/** The broker ID in /controller once the metadata has been migrated to KRaft. No broker replaces that znode. */
export const MIGRATED = -1;

/** Releases that predate the migration wait for this controller and change nothing. */
export function migratedData(nowMs: number): Buffer {
  return controllerData({ brokerId: MIGRATED, identity: 'kraft' }, nowMs);
}

/** `isKafka` is true if the znode has the fields of Kafka since 3.4 without those that Sluice adds. */
export function readController(data: Buffer): ControllerZnode & { readonly isKafka: boolean } {
  const fields = JsonFields.parse(CONTROLLER, data);
  const identity = fields.textOr('identity', undefined);
  const isKafka = identity === undefined && fields.has('kraftControllerEpoch');
  return { brokerId: fields.number('brokerid'), identity, isKafka };
}

export function controllerEpochData(epoch: LeaderEpoch): Buffer {
  return Buffer.from(String(epoch));
}

export function readControllerEpoch(data: Buffer): LeaderEpoch {
  const epoch = Number(data.toString());
  if (!Number.isSafeInteger(epoch) || data.length === 0) throw corruptZnode(CONTROLLER_EPOCH, 'it is not a number');
  return epoch;
}

// Cluster

export function clusterIdData(clusterId: string): Buffer {
  return json({ version: '1', id: clusterId });
}

export function readClusterId(data: Buffer): string {
  const id = JsonFields.parse(CLUSTER_ID, data).text('id');
  if (id === '') throw corruptZnode(CLUSTER_ID, 'it has no id');
  return id;
}

/** The block that was allocated to `brokerId`. `next` is the first id after it. */
export function producerIdsData(block: {
  readonly brokerId: BrokerId;
  readonly start: number;
  readonly next: number;
}): Buffer {
  const { brokerId, start, next } = block;
  return json({ version: 1, broker: brokerId, block_start: String(start), block_end: String(next - 1) });
}

/** The first producer id that was never allocated. */
export function readNextProducerId(data: Buffer): number {
  return data.length === 0 ? 0 : JsonFields.parse(PRODUCER_IDS, data).number('block_end') + 1;
}

export function commitData(epoch: LeaderEpoch, offset: number): Buffer {
  return json({ version: 1, controller_epoch: epoch, offset });
}

/** Epoch of the last controller that was a Sluice broker. Undefined if there was none or if it is unreadable. */
export function readCommitEpoch(data: Buffer): LeaderEpoch | undefined {
  return readCommitField(data, 'controller_epoch');
}

/** Offset of the last committed write. Undefined if there was none or if it is unreadable. */
export function readCommittedOffset(data: Buffer): number | undefined {
  return readCommitField(data, 'offset');
}

function readCommitField(data: Buffer, name: string): number | undefined {
  try {
    const value = JsonFields.parse(COMMIT, data).number(name);
    return value < 0 ? undefined : value;
  } catch (error) {
    if (error instanceof SluiceError) return undefined;
    throw error;
  }
}

// Topics

export function topicPath(topic: string): string {
  return `${TOPICS}/${topic}`;
}

export function partitionsPath(topic: string): string {
  return `${TOPICS}/${topic}/partitions`;
}

export function partitionPath(topic: string, partition: number): string {
  return `${TOPICS}/${topic}/partitions/${partition}`;
}

export function statePath(topic: string, partition: number): string {
  return `${TOPICS}/${topic}/partitions/${partition}/state`;
}

export function deletedTopicPath(topic: string): string {
  return `${DELETED_TOPICS}/${topic}`;
}

/** The replicas of a partition. Its state has the leader. */
export type Assignment = Pick<PartitionImage, 'replicas' | 'addingReplicas' | 'removingReplicas'>;

export function topicData(topicId: Uuid, partitions: readonly Assignment[], coordinatorEpochs?: string): Buffer {
  const listed = (
    pick: (partition: Assignment) => readonly BrokerId[],
    all: boolean,
  ): Record<string, readonly BrokerId[]> =>
    Object.fromEntries(
      partitions
        .map((partition, number) => [number, pick(partition)] as const)
        .filter(([, ids]) => all || ids.length > 0),
    );
  return json({
    version: 3,
    topic_id: topicId,
    coordinator_epochs: coordinatorEpochs,
    partitions: listed(({ replicas }) => replicas, true),
    adding_replicas: listed(({ addingReplicas }) => addingReplicas, false),
    removing_replicas: listed(({ removingReplicas }) => removingReplicas, false),
  });
}

/** Throws SluiceError CORRUPT_METADATA unless the name is a valid topic name. Brokers use it in directory names. */
export function checkTopicName(topic: string): void {
  if (!/^(?!\.{1,2}$)[a-zA-Z0-9._-]{1,249}$/.test(topic))
    throw corruptZnode(topicPath(topic), 'its name is not a valid topic name');
}

/** `topicId` is undefined if a Kafka before 2.8 created the topic. */
export function readTopic(
  topic: string,
  data: Buffer,
): { topicId: Uuid | undefined; partitions: readonly Assignment[]; coordinatorEpochs: string | undefined } {
  const path = topicPath(topic);
  const fields = JsonFields.parse(path, data);
  const replicas = fields.object('partitions');
  const adding = fields.object('adding_replicas');
  const removing = fields.object('removing_replicas');
  const partitions: Assignment[] = [];
  const count = replicas.names().length;
  for (let number = 0; number < count; number++) {
    const name = String(number);
    if (!replicas.has(name)) throw corruptZnode(path, `its partition ${number} is missing`);
    const ids = replicas.numbers(name);
    if (ids.length === 0) throw corruptZnode(path, `its partition ${number} has no replicas`);
    if (new Set(ids).size < ids.length) throw corruptZnode(path, `its partition ${number} has a duplicate replica`);
    partitions.push({
      replicas: ids,
      addingReplicas: adding.numbers(name),
      removingReplicas: removing.numbers(name),
    });
  }
  const coordinatorEpochs = fields.textOr('coordinator_epochs', undefined);
  return { topicId: fields.textOr('topic_id', undefined), partitions, coordinatorEpochs };
}

/**
 * The fields that Kafka reads, and additional ones. Kafka in ZooKeeper mode never writes an empty `isr`, and elects
 * leaders only from it. If no replica is in sync, `isr` therefore has the replicas that may lead next, and
 * `in_sync_replicas` is empty.
 */
export function stateData(partition: PartitionImage, controllerEpoch: LeaderEpoch): Buffer {
  const { leader, leaderEpoch, isr, leaderRecoveryState, partitionEpoch } = partition;
  const { directories, eligibleLeaderReplicas, lastKnownElr } = partition;
  const electable = isr.length > 0 ? isr : nextLeaders(partition);
  return json({
    controller_epoch: controllerEpoch,
    leader,
    version: 1,
    leader_epoch: leaderEpoch,
    isr: electable,
    ...(electable.length === isr.length ? {} : { in_sync_replicas: isr }),
    ...(leaderRecoveryState === LEADER_RECOVERY.RECOVERED ? {} : { leader_recovery_state: leaderRecoveryState }),
    partition_epoch: partitionEpoch,
    ...(directories.length === 0 ? {} : { directories }),
    ...(eligibleLeaderReplicas.length === 0 ? {} : { eligible_leader_replicas: eligibleLeaderReplicas }),
    ...(lastKnownElr.length === 0 ? {} : { last_known_elr: lastKnownElr }),
  });
}

function nextLeaders({ replicas, eligibleLeaderReplicas, lastKnownElr }: PartitionImage): readonly BrokerId[] {
  const candidates = eligibleLeaderReplicas.length > 0 ? eligibleLeaderReplicas : lastKnownElr;
  return candidates.filter((id) => replicas.includes(id));
}

/** `version` is the version of the znode, which Kafka uses as the partition epoch. Sluice has a field for it. */
export function readState(
  path: string,
  data: Buffer,
  { assignment, version }: { readonly assignment: Assignment; readonly version: number },
): PartitionImage {
  const fields = JsonFields.parse(path, data);
  const isr = fields.numbers(fields.has('in_sync_replicas') ? 'in_sync_replicas' : 'isr');
  const leader = fields.number('leader');
  const unknown = [...isr, ...(leader === NO_LEADER ? [] : [leader])].find((id) => !assignment.replicas.includes(id));
  if (unknown !== undefined)
    throw corruptZnode(path, `broker ${unknown} is not one of the replicas ${assignment.replicas.join()}`);
  const leaderEpoch = fields.number('leader_epoch');
  const partitionEpoch = fields.numberOr('partition_epoch', version);
  if (leaderEpoch < 0 || partitionEpoch < 0) throw corruptZnode(path, 'it has a negative epoch');
  return {
    ...assignment,
    isr,
    leader,
    leaderRecoveryState: fields.numberOr('leader_recovery_state', LEADER_RECOVERY.RECOVERED),
    leaderEpoch,
    partitionEpoch,
    directories: fields.texts('directories'),
    eligibleLeaderReplicas: fields.numbers('eligible_leader_replicas'),
    lastKnownElr: fields.numbers('last_known_elr'),
  };
}

// Configs

/** The znode below /config for each type of resource that the image contains. */
export const CONFIG_FOLDERS: ReadonlyMap<number, string> = new Map([
  [RESOURCE_TYPE.TOPIC, 'topics'],
  [RESOURCE_TYPE.BROKER, 'brokers'],
  [RESOURCE_TYPE.GROUP, 'groups'],
  [RESOURCE_TYPE.CLIENT_METRICS, 'client-metrics'],
]);
/** The znode for the default configs of all brokers. In the image, the name of that resource is empty. */
const DEFAULT_ENTITY = '<default>';

/** Undefined for a type of resource that is not stored. */
export function configPath(resourceType: number, resourceName: string): string | undefined {
  const folder = CONFIG_FOLDERS.get(resourceType);
  if (folder === undefined) return undefined;
  return `/config/${folder}/${entityZnode(resourceName)}`;
}

/** The name of the znode for the configs of a resource, user or client. An empty name stands for the default. */
export function entityZnode(name: string): string {
  return name === '' ? DEFAULT_ENTITY : sanitize(name);
}

/** The name of the resource that a config znode belongs to. Undefined if the name of the znode is invalid. */
export function configResource(name: string): string | undefined {
  if (name === DEFAULT_ENTITY) return '';
  try {
    return decodeURIComponent(name);
  } catch {
    return undefined;
  }
}

/** Percent-encodes characters that are not allowed in a znode name, as org.apache.kafka.common.utils.Sanitizer does. */
function sanitize(name: string): string {
  const odd = name === '.' || name === '..' ? /\./g : /[!'()*~]/g;
  return encodeURIComponent(name).replace(odd, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

export function configData(configs: ReadonlyMap<string, string>): Buffer {
  return json({ version: 1, config: Object.fromEntries(configs) });
}

export function readConfig(path: string, data: Buffer): Map<string, string> {
  if (data.length === 0) return new Map();
  const config = JsonFields.parse(path, data).require('config').object('config');
  return new Map(config.names().map((name) => [name, config.text(name)]));
}

// Brokers

export function brokerIdPath(id: BrokerId): string {
  return `${BROKER_IDS}/${id}`;
}

export function knownBrokerPath(id: BrokerId): string {
  return `${KNOWN_BROKERS}/${id}`;
}

const PROTOCOL_NAMES = new Map(Object.entries(SECURITY_PROTOCOL_IDS).map(([name, id]) => [id, name]));

/**
 * The registration of a live broker: version 5 of Kafka, and additional fields for the incarnation, the log directories
 * and the cluster.
 */
export function registrationData(registration: BrokerRegistration, nowMs: number): Buffer {
  const { endpoints, rack, features = [], incarnationId, logDirs, clusterId, previousBrokerEpoch } = registration;
  const plain = endpoints.find(({ securityProtocol }) => securityProtocol === SECURITY_PROTOCOL_IDS.PLAINTEXT);
  return json({
    features: Object.fromEntries(
      features.map(({ name, minSupportedVersion, maxSupportedVersion }) => [
        name,
        { min_version: minSupportedVersion, max_version: maxSupportedVersion },
      ]),
    ),
    listener_security_protocol_map: Object.fromEntries(
      endpoints.map(({ name, securityProtocol }) => [name, PROTOCOL_NAMES.get(securityProtocol) ?? 'PLAINTEXT']),
    ),
    endpoints: endpoints.map(({ name, host, port }) => `${name}://${host.includes(':') ? `[${host}]` : host}:${port}`),
    jmx_port: -1,
    ...(rack === null ? {} : { rack }),
    host: plain?.host ?? null,
    timestamp: String(nowMs),
    port: plain?.port ?? -1,
    version: 5,
    incarnation_id: incarnationId,
    log_dirs: logDirs,
    cluster_id: clusterId,
    ...(previousBrokerEpoch === undefined ? {} : { previous_broker_epoch: previousBrokerEpoch }),
  });
}

export function readRegistration(brokerId: BrokerId, data: Buffer): BrokerRegistration {
  const path = brokerIdPath(brokerId);
  const fields = JsonFields.parse(path, data);
  const protocols = fields.object('listener_security_protocol_map');
  const features = fields.object('features');
  return {
    brokerId,
    clusterId: fields.textOr('cluster_id', ''),
    incarnationId: fields.textOr('incarnation_id', ''),
    endpoints: fields.texts('endpoints').map((text) => readEndpoint(path, text, protocols)),
    rack: fields.textOr('rack', null),
    logDirs: fields.texts('log_dirs'),
    features: features.names().map((name) => ({
      name,
      minSupportedVersion: features.object(name).number('min_version'),
      maxSupportedVersion: features.object(name).number('max_version'),
    })),
    ...(fields.has('previous_broker_epoch') ? { previousBrokerEpoch: fields.number('previous_broker_epoch') } : {}),
    unfenced: true,
  };
}

function readEndpoint(path: string, text: string, protocols: JsonFields): BrokerEndpoint {
  const match = /^([^:]+):\/\/(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(text);
  if (match === null) throw corruptZnode(path, `${text} is not an endpoint`);
  const name = match[1]!;
  const protocol = protocols.textOr(name, name) as keyof typeof SECURITY_PROTOCOL_IDS;
  return {
    name,
    host: match[2] ?? match[3]!,
    port: Number(match[4]),
    securityProtocol: SECURITY_PROTOCOL_IDS[protocol] ?? SECURITY_PROTOCOL_IDS.PLAINTEXT,
  };
}

export function knownBrokerData(broker: BrokerImage): Buffer {
  return json({ version: 1, ...broker });
}

export function readKnownBroker(path: string, data: Buffer): BrokerImage {
  const fields = JsonFields.parse(path, data);
  return {
    id: fields.number('id'),
    epoch: fields.number('epoch'),
    incarnationId: fields.text('incarnationId'),
    endpoints: fields.objects('endpoints').map((endpoint) => ({
      name: endpoint.text('name'),
      host: endpoint.text('host'),
      port: endpoint.number('port'),
      securityProtocol: endpoint.number('securityProtocol'),
    })),
    features: fields.objects('features').map((feature) => ({
      name: feature.text('name'),
      minSupportedVersion: feature.number('minSupportedVersion'),
      maxSupportedVersion: feature.number('maxSupportedVersion'),
    })),
    rack: fields.textOr('rack', null),
    fenced: fields.bool('fenced'),
    inControlledShutdown: fields.bool('inControlledShutdown'),
    logDirs: fields.texts('logDirs'),
    cordonedLogDirs: fields.texts('cordonedLogDirs'),
  };
}
