/** Registers and unregisters brokers, and fences, unfences and shuts them down. */

import { pushAll } from '../../common/base/collections/push-all.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { isReservedUuid, type Uuid } from '../../common/base/uuid.ts';
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../common/protocol/apis/controller-registration.ts';
import { ErrorCode, errorMessage } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { BrokerReference, BrokerRegistration } from '../metadata/broker-registration.ts';
import { type BrokerImage, type MetadataImage, UNASSIGNED_DIRECTORY } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { MIN_METADATA_VERSION_LEVEL, supports } from '../metadata/metadata-version.ts';
import { KRAFT_VERSION_FEATURE, SUPPORTED_KRAFT_VERSIONS } from '../metadata/quorums/raft/leadership.ts';
import {
  GROUP_VERSION_FEATURE,
  GROUP_VERSION_LEVEL,
  METADATA_VERSION_FEATURE,
  METADATA_VERSION_LEVEL,
  type MetadataRecord,
  newRecord,
  SHARE_VERSION_FEATURE,
  SHARE_VERSION_LEVEL,
  STREAMS_VERSION_FEATURE,
  STREAMS_VERSION_LEVEL,
  TRANSACTION_VERSION_FEATURE,
  TRANSACTION_VERSION_LEVEL,
} from '../metadata/records.ts';
import type { Steps } from '../system/scheduling/steps.ts';
import { type ApiError, apiError, levelTooLow } from './api-error.ts';
import { allPartitions, electionRecords, electionRecordsInSteps, restartRecords } from './elections.ts';
import { directoryOf, isKnownDirectory } from './log-directories.ts';
import { checkServesMirrors } from './mirrors.ts';
import { ELR_FEATURE, keepsEligibleLeaders } from './partition-rules.ts';
import type { Decision } from './pending-image.ts';

export interface Registered {
  readonly brokerEpoch: number;
}

/**
 * The feature levels that this version of Sluice supports. The order of the first three distinguishes Sluice
 * controllers from Kafka's.
 */
export const SUPPORTED_FEATURES = [
  { name: ELR_FEATURE, minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: GROUP_VERSION_FEATURE, minSupportedVersion: 0, maxSupportedVersion: GROUP_VERSION_LEVEL },
  {
    name: METADATA_VERSION_FEATURE,
    minSupportedVersion: MIN_METADATA_VERSION_LEVEL,
    maxSupportedVersion: METADATA_VERSION_LEVEL,
  },
  { name: SHARE_VERSION_FEATURE, minSupportedVersion: 0, maxSupportedVersion: SHARE_VERSION_LEVEL },
  { name: STREAMS_VERSION_FEATURE, minSupportedVersion: 0, maxSupportedVersion: STREAMS_VERSION_LEVEL },
  { name: TRANSACTION_VERSION_FEATURE, minSupportedVersion: 0, maxSupportedVersion: TRANSACTION_VERSION_LEVEL },
];

/**
 * The features that a node registers with: `SUPPORTED_FEATURES`, `kraft.version`, and any finalized features that only
 * Kafka knows. A node must list every finalized level to join a Kafka cluster. An operator can downgrade the unknown
 * features but not upgrade them.
 */
export function supportedFeatures(image: MetadataImage): typeof SUPPORTED_FEATURES {
  const unknown = [...image.features].filter(([name]) => !SUPPORTED_FEATURES.some((own) => own.name === name));
  const { min, max } = SUPPORTED_KRAFT_VERSIONS;
  return [
    ...SUPPORTED_FEATURES,
    ...unknown.map(([name, level]) => ({ name, minSupportedVersion: 0, maxSupportedVersion: level })),
    { name: KRAFT_VERSION_FEATURE, minSupportedVersion: min, maxSupportedVersion: max },
  ];
}

const UNFENCE = -1;
const FENCE = 1;

export interface RegistrationOptions {
  /**
   * The broker epoch from ZooKeeper. Defaults to the record's offset. Either way, it increases with each registration.
   */
  readonly brokerEpoch?: number;
  /** Whether the registered incarnation has sent a heartbeat recently. */
  readonly hasSession?: boolean;
  /** Whether the connection that carried those heartbeats is still open. */
  readonly isConnected?: boolean;
}

/**
 * Registers a broker. A new incarnation replaces the previous one, which leaves the in-sync replicas and its
 * leaderships. The same incarnation only updates its endpoints.
 */
export function registerBroker(
  image: MetadataImage,
  registration: BrokerRegistration,
  config: BrokerConfig,
  options: RegistrationOptions = {},
): Decision<Registered | ApiError> {
  // A broker that has registered in ZooKeeper cannot be rejected.
  const unsafe = options.brokerEpoch === undefined ? checkServesMirrors(image, registration) : undefined;
  const invalid = checkRegistration(image, registration) ?? unsafe ?? checkIncarnation(image, registration, options);
  if (invalid !== undefined) return { records: [], result: invalid };
  const { brokerId, incarnationId, unfenced } = registration;
  const existing = image.brokers.get(brokerId);
  const requestedEpoch = options.brokerEpoch;
  if (existing?.incarnationId === incarnationId && (requestedEpoch ?? existing.epoch) === existing.epoch) {
    const record = registerRecord(registration, { brokerEpoch: existing.epoch, existing });
    const elections = unfenced ? electionRecords(after(image, [record]), { added: brokerId }, config) : [];
    return { records: [record, ...elections], result: { brokerEpoch: existing.epoch } };
  }
  const brokerEpoch = requestedEpoch ?? Math.max(image.offset + 1, (existing?.epoch ?? -1) + 1);
  const record = registerRecord(registration, { brokerEpoch, existing: undefined });
  const records = lostDirectoryRecords(image, registration);
  const before = after(image, records);
  if (unfenced && !losesEligibility(image, registration)) {
    records.push(record);
    pushAll(records, restartRecords(after(before, [record]), brokerId, config));
    return { records, result: { brokerEpoch } };
  }
  // The registration is the last record. If it is not written, the broker registers again, and all changes are
  // repeated.
  pushAll(records, departureRecords(before, registration, config));
  records.push(record);
  if (unfenced) pushAll(records, electionRecords(after(image, records), { added: brokerId }, config));
  return { records, result: { brokerEpoch } };
}

function after(image: MetadataImage, records: readonly MetadataRecord[]): MetadataImage {
  return records.length === 0 ? image : applyRecords(image, records, image.offset + records.length, image.epoch).image;
}

/**
 * A replica whose directory was never reported may be in one that its broker has lost. It is assigned such a directory,
 * so that it is not assumed to have its records. Replicas that predate directory IDs are reassigned only if all
 * directories are missing.
 */
function lostDirectoryRecords(
  image: MetadataImage,
  { brokerId, logDirs }: Pick<BrokerRegistration, 'brokerId' | 'logDirs'>,
): MetadataRecord[] {
  const formerDirs = image.brokers.get(brokerId)?.logDirs ?? [];
  const missing = formerDirs.filter((directory) => !logDirs.includes(directory));
  if (missing.length === 0) return [];
  const mayBeMissing = (directory: Uuid): boolean =>
    missing.length === formerDirs.length ? !isKnownDirectory(directory) : directory === UNASSIGNED_DIRECTORY;
  const records: MetadataRecord[] = [];
  for (const { topic, partitionId, partition } of allPartitions(image)) {
    const { replicas } = partition;
    if (!replicas.includes(brokerId) || !mayBeMissing(directoryOf(partition, brokerId))) continue;
    const directories = replicas.map((id) => (id === brokerId ? missing[0]! : directoryOf(partition, id)));
    records.push(newRecord('partitionChange', { topicId: topic.id, partitionId, directories }));
  }
  return records;
}

/**
 * Whether the broker may have lost records in an unclean shutdown (KIP-966). A broker whose session expired while it
 * was running has lost none, even if the controller missed some of its registrations.
 */
function losesEligibility(image: MetadataImage, registration: BrokerRegistration): boolean {
  const { brokerId, incarnationId, previousBrokerEpoch } = registration;
  const known = image.brokers.get(brokerId);
  if (!keepsEligibleLeaders(image) || image.brokers.size <= 1) return false;
  return known?.incarnationId !== incarnationId && known?.epoch !== previousBrokerEpoch;
}

/** Removes the previous incarnation from the in-sync replicas and leaderships. */
function departureRecords(
  image: MetadataImage,
  registration: BrokerRegistration,
  config: BrokerConfig,
): MetadataRecord[] {
  const { brokerId, logDirs } = registration;
  const move = losesEligibility(image, registration) ? { unclean: brokerId, logDirs } : { removed: brokerId };
  return electionRecords(image, move, config);
}

/**
 * Rejects a second broker with the same ID. A broker that shares a log directory with the registered incarnation counts
 * as its restart, but only if the old connection is closed. Otherwise it may be running on a copy of the directory.
 */
function checkIncarnation(
  image: MetadataImage,
  { brokerId, incarnationId, logDirs }: BrokerRegistration,
  { brokerEpoch, hasSession = false, isConnected = false }: RegistrationOptions,
): ApiError | undefined {
  const existing = image.brokers.get(brokerId);
  if (existing === undefined) return undefined;
  if (brokerEpoch !== undefined) {
    if (brokerEpoch >= existing.epoch) return undefined;
    return apiError(ErrorCode.STALE_BROKER_EPOCH, errorMessage(ErrorCode.STALE_BROKER_EPOCH));
  }
  const isSuccessor = !isConnected && existing.logDirs.some((directory) => logDirs.includes(directory));
  if (!hasSession || isSuccessor || existing.incarnationId === incarnationId) return undefined;
  const why = `Another broker is registered with id ${brokerId}. After a restart, wait for the old session to expire.`;
  return apiError(ErrorCode.DUPLICATE_BROKER_REGISTRATION, why);
}

function registerRecord(
  registration: BrokerRegistration,
  { brokerEpoch, existing }: { readonly brokerEpoch: number; readonly existing: BrokerImage | undefined },
): MetadataRecord {
  const { brokerId, incarnationId, endpoints, rack, logDirs, features, unfenced } = registration;
  return newRecord('registerBroker', {
    brokerId,
    brokerEpoch,
    incarnationId,
    endPoints: endpoints,
    features: features === undefined || features.length === 0 ? SUPPORTED_FEATURES : features,
    rack,
    fenced: unfenced ? false : (existing?.fenced ?? true),
    inControlledShutdown: existing?.inControlledShutdown ?? false,
    logDirs,
  });
}

function checkRegistration(image: MetadataImage, registration: BrokerRegistration): ApiError | undefined {
  const { brokerId, clusterId, logDirs } = registration;
  if (clusterId !== image.clusterId) {
    const why = `The broker belongs to cluster ${clusterId}, but this is cluster ${image.clusterId}.`;
    return apiError(ErrorCode.INCONSISTENT_CLUSTER_ID, why);
  }
  if (logDirs.length === 0 && supports(image, 'directoryIds')) {
    return apiError(ErrorCode.INVALID_REGISTRATION, 'The registration has no log directories.');
  }
  if (new Set(logDirs).size !== logDirs.length || logDirs.some(isReservedUuid)) {
    return apiError(
      ErrorCode.INVALID_REGISTRATION,
      'The ids of log directories must be unique and must not be reserved ids.',
    );
  }
  const unsupported = checkFeatures(image, registration);
  if (unsupported !== undefined) return unsupported;
  for (const other of image.brokers.values()) {
    const taken = other.id === brokerId ? undefined : logDirs.find((directory) => other.logDirs.includes(directory));
    if (taken !== undefined) {
      return apiError(ErrorCode.INVALID_REGISTRATION, `Broker ${other.id} is registered with directory ${taken}.`);
    }
  }
  return undefined;
}

/** A broker must support the finalized feature levels. Nothing is known about features that it does not list. */
function checkFeatures(image: MetadataImage, { features }: BrokerRegistration): ApiError | undefined {
  for (const { name, minSupportedVersion, maxSupportedVersion } of features ?? []) {
    const level = image.features.get(name) ?? 0;
    // Every broker supports level 0, which means that the feature is off.
    if (level === 0 || (level >= minSupportedVersion && level <= maxSupportedVersion)) continue;
    const why = `The cluster is at level ${level} of ${name}; the broker supports ${minSupportedVersion} to ${maxSupportedVersion}.`;
    return apiError(ErrorCode.UNSUPPORTED_VERSION, why);
  }
  return undefined;
}

/** Removes the registration of a broker. Replicas that are assigned to it stay assigned. */
export function unregisterBroker(
  image: MetadataImage,
  brokerId: BrokerId,
  config: BrokerConfig,
): Decision<ApiError | undefined> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) {
    const why = `Broker ID ${brokerId} is not currently registered`;
    return { records: [], result: apiError(ErrorCode.BROKER_ID_NOT_REGISTERED, why) };
  }
  // If the broker returns, the recorded directories tell whether it still has its records.
  const records = lostDirectoryRecords(image, { brokerId, logDirs: [] });
  pushAll(records, electionRecords(after(image, records), { unclean: brokerId }, config));
  records.push(newRecord('unregisterBroker', { brokerId, brokerEpoch: broker.epoch }));
  return { records, result: undefined };
}

export function registerController(
  image: MetadataImage,
  { listeners: endPoints, ...controller }: ControllerRegistrationRequest,
): Decision<ControllerRegistrationResponse> {
  if (!supports(image, 'controllerRegistration')) {
    return { records: [], result: levelTooLow('Controller registration', 'controllerRegistration') };
  }
  const records = [newRecord('registerController', { ...controller, endPoints })];
  return { records, result: { errorCode: ErrorCode.NONE, errorMessage: null } };
}

/** A controller that is still running will register again. */
export function unregisterController(
  image: MetadataImage,
  controllerId: BrokerId,
  { isActive }: { readonly isActive: boolean },
): Decision<ApiError | { readonly errorCode: number; readonly errorMessage: null }> {
  const reject = (errorCode: ErrorCode, why: string) => ({ records: [], result: apiError(errorCode, why) });
  if (isActive) {
    return reject(ErrorCode.INVALID_REQUEST, 'Controller cannot unregister itself while it is active.');
  }
  if (!supports(image, 'controllerUnregistration')) {
    return reject(
      ErrorCode.UNSUPPORTED_VERSION,
      'The current MetadataVersion is too old to support controller unregistration.',
    );
  }
  if (!image.controllers.has(controllerId)) {
    return reject(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, `Controller ID ${controllerId} is not currently registered.`);
  }
  const records = [newRecord('unregisterController', { controllerId })];
  return { records, result: { errorCode: ErrorCode.NONE, errorMessage: null } };
}

/** Lets the broker serve clients and lead partitions. */
export function* unfenceBroker(
  image: MetadataImage,
  { brokerId, brokerEpoch }: BrokerReference,
  config: BrokerConfig,
): Steps<Decision<ApiError | undefined>> {
  const stale = checkBrokerEpoch(image, brokerId, brokerEpoch);
  if (stale !== undefined) return { records: [], result: stale };
  if (!image.brokers.get(brokerId)!.fenced) return { records: [], result: undefined };
  const change = newRecord('brokerRegistrationChange', { brokerId, brokerEpoch, fenced: UNFENCE });
  const elections = yield* electionRecordsInSteps(image, { added: brokerId }, config);
  return { records: [change, ...elections], result: undefined };
}

/** Fences the broker and moves its leaderships to other replicas where possible. */
export function* fenceBroker(
  image: MetadataImage,
  { brokerId, brokerEpoch }: BrokerReference,
  config: BrokerConfig,
): Steps<Decision<ApiError | undefined>> {
  const stale = checkBrokerEpoch(image, brokerId, brokerEpoch);
  if (stale !== undefined) return { records: [], result: stale };
  if (image.brokers.get(brokerId)!.fenced) return { records: [], result: undefined };
  const change = newRecord('brokerRegistrationChange', { brokerId, brokerEpoch, fenced: FENCE });
  const elections = yield* electionRecordsInSteps(image, { removed: brokerId }, config);
  return { records: [...elections, change], result: undefined };
}

/** Moves the leaderships of a broker to others while it still serves clients. */
export function* beginControlledShutdown(
  image: MetadataImage,
  { brokerId, brokerEpoch }: BrokerReference,
  config: BrokerConfig,
): Steps<Decision<ApiError | undefined>> {
  const stale = checkBrokerEpoch(image, brokerId, brokerEpoch);
  if (stale !== undefined) return { records: [], result: stale };
  if (image.brokers.get(brokerId)!.inControlledShutdown) return { records: [], result: undefined };
  const change = newRecord('brokerRegistrationChange', { brokerId, brokerEpoch, inControlledShutdown: 1 });
  const elections = yield* electionRecordsInSteps(image, { removed: brokerId }, config);
  return { records: [change, ...elections], result: undefined };
}

/** An error if the broker is not registered with this epoch. */
export function checkBrokerEpoch(image: MetadataImage, brokerId: BrokerId, brokerEpoch: number): ApiError | undefined {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) {
    return apiError(ErrorCode.BROKER_ID_NOT_REGISTERED, errorMessage(ErrorCode.BROKER_ID_NOT_REGISTERED));
  }
  if (broker.epoch === brokerEpoch) return undefined;
  return apiError(ErrorCode.STALE_BROKER_EPOCH, errorMessage(ErrorCode.STALE_BROKER_EPOCH));
}
