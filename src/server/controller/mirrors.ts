/** Stores mirror state. A definition's revision fences requests that are based on an earlier revision. */
import type { SluiceAlterMirrorRequest } from '../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ConfigChange } from '../config/alter.ts';
import {
  isRunning,
  MAX_MIRRORED_PARTITIONS,
  MAX_MIRRORS,
  MAX_STORED_BYTES,
  MIRROR_CONFIG,
  MIRROR_KEY_PREFIX,
  MIRROR_NAME,
  type MirroredTopic,
  mirrorKey,
  ORIGIN_CONFIG,
  PRIVATE_LOG_KEY,
  parseStored,
  servesMirrors,
} from '../config/mirrors.ts';
import type { BrokerRegistration } from '../metadata/broker-registration.ts';
import { type MetadataImage, RESOURCE_TYPE, topicConfigsOf } from '../metadata/image.ts';
import { mirrorNames, mirrorOf, storedDefaults, whyNoMirrors } from '../metadata/mirrors.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { topicPolicy } from '../state/topic-policy.ts';
import { type ApiError, apiError } from './api-error.ts';
import type { Decision } from './pending-image.ts';

/** The maximum size of a string in a metadata record. */
const MAX_VALUE_BYTES = 32767;

export function alterMirror(image: MetadataImage, request: SluiceAlterMirrorRequest): Decision<ApiError | undefined> {
  if (request.keys[0]?.name === PRIVATE_LOG_KEY) {
    const mark = { resourceType: RESOURCE_TYPE.BROKER, resourceName: '', name: PRIVATE_LOG_KEY, value: 'true' };
    return { records: [newRecord('config', mark)], result: undefined };
  }
  const rejection =
    checkRevision(image, request) ??
    checkKeys(image, request) ??
    checkSizes(image, request) ??
    checkTopics(image, request);
  if (rejection !== undefined) return { records: [], result: rejection };
  const records: MetadataRecord[] = request.keys.map(({ name, value }) =>
    newRecord('config', { resourceType: RESOURCE_TYPE.BROKER, resourceName: '', name, value }),
  );
  for (const { topicId, state, origin, beginsEpoch } of request.topics) {
    const { name: resourceName, partitions } = image.topics.byId.get(topicId)!;
    for (const [name, value] of Object.entries({ [ORIGIN_CONFIG]: origin, [MIRROR_CONFIG]: state })) {
      if (value === (topicConfigsOf(image, resourceName).get(name) ?? null)) continue;
      records.push(newRecord('config', { resourceType: RESOURCE_TYPE.TOPIC, resourceName, name, value }));
    }
    if (!beginsEpoch) continue;
    for (const [partitionId, { leader }] of partitions.entries())
      records.push(newRecord('partitionChange', { topicId, partitionId, leader }));
  }
  return { records, result: undefined };
}

function checkRevision(
  image: MetadataImage,
  { mirror, mirrorId, revision, keys }: SluiceAlterMirrorRequest,
): ApiError | undefined {
  const stored = mirrorOf(image, mirror);
  if (stored?.id === mirrorId && stored.revision === revision) return undefined;
  const isNew =
    stored === undefined && revision === 0 && keys.some(({ name }) => name === mirrorKey(mirror, 'definition'));
  if (!isNew) return apiError(ErrorCode.INVALID_UPDATE_VERSION, `the mirror ${mirror} has changed`);
  const why =
    mirrorNames(image).length < MAX_MIRRORS ? whyNoMirrors(image) : `a cluster has at most ${MAX_MIRRORS} mirrors`;
  return why === undefined ? undefined : apiError(ErrorCode.POLICY_VIOLATION, why);
}

function checkKeys(image: MetadataImage, { mirror, mirrorId, keys }: SluiceAlterMirrorRequest): ApiError | undefined {
  if (!MIRROR_NAME.test(mirror) || keys.some(({ name }) => !name.startsWith(`${MIRROR_KEY_PREFIX}${mirror}.`))) {
    return apiError(ErrorCode.INVALID_REQUEST, 'the keys do not belong to the mirror');
  }
  if (!keys.some(({ name, value }) => name === mirrorKey(mirror, 'definition') && value === null)) return undefined;
  const topic = image.topics.byName.keys().find((name) => stateOf(image, name)?.mirrorId === mirrorId);
  return topic === undefined ? undefined : apiError(ErrorCode.POLICY_VIOLATION, `${mirror} still mirrors ${topic}`);
}

function checkSizes(
  image: MetadataImage,
  { mirror, revision, keys, topics }: SluiceAlterMirrorRequest,
): ApiError | undefined {
  const bytesOf = (value: string | null | undefined): number => Buffer.byteLength(value ?? '');
  const values = [...keys.map(({ value }) => value), ...topics.flatMap(({ state, origin }) => [state, origin])];
  if (values.some((value) => bytesOf(value) > MAX_VALUE_BYTES)) {
    return apiError(
      ErrorCode.POLICY_VIOLATION,
      `the credentials, the settings and each list of a mirror are limited to ${MAX_VALUE_BYTES} bytes`,
    );
  }
  const stored = storedDefaults(image);
  // Updates to an existing definition are exempt from the limit, so that it never blocks a failover.
  const counted = keys.filter(({ name }) => revision === 0 || name !== mirrorKey(mirror, 'definition'));
  const added = counted.reduce((sum, { name, value }) => sum + bytesOf(value) - bytesOf(stored.get(name)), 0);
  if (added <= 0 || stored.values().reduce((sum, value) => sum + bytesOf(value), added) <= MAX_STORED_BYTES)
    return undefined;
  return apiError(
    ErrorCode.POLICY_VIOLATION,
    `the stored state of all mirrors is limited to ${MAX_STORED_BYTES} bytes in total`,
  );
}

function checkTopics(image: MetadataImage, { mirrorId, topics }: SluiceAlterMirrorRequest): ApiError | undefined {
  for (const { topicId, expected, state } of topics) {
    const topic = image.topics.byId.get(topicId);
    const current = topic && stateOf(image, topic.name);
    if (topic === undefined || (current ? JSON.stringify(current) : null) !== expected) {
      return apiError(ErrorCode.INVALID_UPDATE_VERSION, `the topic ${topic?.name ?? topicId} has changed`);
    }
    if (current?.mirrorId === mirrorId || (current === undefined && state === null)) continue;
    const { writeRejection, isOfOneCluster } = topicPolicy(topic.name, topicConfigsOf(image, topic.name));
    const why = isOfOneCluster
      ? 'its contents are specific to this cluster'
      : (writeRejection?.message ?? whyNotMirrored(image, topic.partitions.length));
    if (why !== undefined) return apiError(ErrorCode.POLICY_VIOLATION, `${topic.name} cannot be mirrored: ${why}`);
  }
  return undefined;
}

/**
 * Marks the configs that a client changes on a mirrored topic as local overrides. Otherwise the mirror would silently
 * revert them, a longer retention for example. `named` lists the configs that were set explicitly, which count even if
 * their value is unchanged. A deleted config follows the source again.
 */
export function withLocalConfigs(
  current: ReadonlyMap<string, string>,
  changes: readonly ConfigChange[],
  named: readonly string[] = [],
): readonly ConfigChange[] {
  const state = parseStored<MirroredTopic>(current.get(MIRROR_CONFIG));
  if (state === undefined) return changes;
  const others = changes.filter(({ name }) => name !== MIRROR_CONFIG);
  const names = new Set([...(state.localConfigs ?? []), ...named.filter((name) => !name.includes('.throttled.'))]);
  for (const { name, value } of others) {
    if (value === null) names.delete(name);
    else if (value !== current.get(name) && !name.includes('.throttled.')) names.add(name);
  }
  const value = JSON.stringify({ ...state, localConfigs: names.size === 0 ? undefined : [...names] });
  return value === current.get(MIRROR_CONFIG) ? others : [...others, { name: MIRROR_CONFIG, value }];
}

/** Validates the mirror config of a new topic. */
export function checkMirroredTopic(
  image: MetadataImage,
  configs: readonly ConfigChange[],
  partitions: number,
): ApiError | undefined {
  const config = configs.find(({ name }) => name === MIRROR_CONFIG);
  if (config === undefined) return undefined;
  const reject = (why: string): ApiError => apiError(ErrorCode.INVALID_CONFIG, `${MIRROR_CONFIG}: ${why}`);
  const state = parseStored<MirroredTopic>(config.value);
  const mirror = typeof state?.mirror === 'string' ? mirrorOf(image, state.mirror) : undefined;
  if (mirror === undefined || mirror.id !== state?.mirrorId || mirror.isFinished || state.phase !== 'mirroring') {
    return reject('only a running mirror can set this config');
  }
  // The set of topics must not change once a failover or cutover is past draining.
  if (isRunning(mirror.switch) && mirror.switch?.step !== 'draining')
    return reject(`the mirror ${mirror.name} has a failover or cutover in progress`);
  const why = whyNotMirrored(image, partitions);
  return why === undefined ? undefined : reject(why);
}

export function checkServesMirrors(image: MetadataImage, { features = [] }: BrokerRegistration): ApiError | undefined {
  if (servesMirrors({ features }) || mirrorNames(image).length === 0) return undefined;
  const topic = image.topics.byName.keys().find((name) => stateOf(image, name) !== undefined);
  if (topic === undefined) return undefined;
  return apiError(
    ErrorCode.UNSUPPORTED_VERSION,
    `The broker does not support mirroring and would let producers write to the mirrored topic ${topic}.`,
  );
}

function whyNotMirrored(image: MetadataImage, partitions: number): string | undefined {
  return partitions > MAX_MIRRORED_PARTITIONS
    ? `a mirrored topic has at most ${MAX_MIRRORED_PARTITIONS} partitions`
    : whyNoMirrors(image);
}

function stateOf(image: MetadataImage, topic: string): MirroredTopic | undefined {
  return parseStored(topicConfigsOf(image, topic).get(MIRROR_CONFIG));
}
