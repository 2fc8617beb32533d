/**
 * Sets the finalized feature levels of the cluster. All brokers and controllers must support a level. Features that only
 * Kafka supports can only be removed.
 */
import { pushAll } from '../../common/base/collections/push-all.ts';
import {
  type UpdateFeaturesRequest,
  type UpdateFeaturesResponse,
  updateFeatures as updateFeaturesApi,
} from '../../common/protocol/apis/update-features.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { BrokerImage, MetadataImage } from '../metadata/image.ts';
import { differsInRecords, minLevelOf, requirementOf } from '../metadata/metadata-version.ts';
import { KRAFT_VERSION_FEATURE } from '../metadata/quorums/raft/leadership.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord, newRecord } from '../metadata/records.ts';
import type { ApiError } from './api-error.ts';
import { minInSyncRecords } from './eligible-leaders.ts';
import { ELR_FEATURE } from './partition-rules.ts';
import type { Decision } from './pending-image.ts';
import { SUPPORTED_FEATURES } from './registration.ts';

/** Values of `upgradeType`. They say whether a level may be lower than the current one. */
const UPGRADE = 1;
const UNSAFE_DOWNGRADE = 3;

type Update = UpdateFeaturesRequest['featureUpdates'][number];

/**
 * Applies the updates atomically. Version 0 has a separate field to allow downgrades, which is ignored, as in Kafka. A
 * `kraft.version` update is only validated here, because the voters store that level. `kraftVersion` is undefined in
 * ZooKeeper mode.
 */
export function updateFeatures(
  image: MetadataImage,
  { featureUpdates, validateOnly }: UpdateFeaturesRequest,
  apiVersion: number,
  config: BrokerConfig,
  kraftVersion?: number,
): Decision<UpdateFeaturesResponse> {
  const records: MetadataRecord[] = [];
  const updates = new Map(featureUpdates.map((update) => [update.feature, update]));
  for (const update of updates.values()) {
    const isOfQuorum = update.feature === KRAFT_VERSION_FEATURE;
    const problem = isOfQuorum
      ? quorumProblem(update, kraftVersion)
      : (problemOf(image, update) ?? unmetDependency(image, update, updates));
    if (problem !== undefined) {
      const { feature, maxVersionLevel } = update;
      const errorMessage = `No feature was updated: ${feature} cannot be set to level ${maxVersionLevel}. ${problem}`;
      return {
        records: [],
        result: updateFeaturesErrorResponse({ errorCode: ErrorCode.INVALID_UPDATE_VERSION, errorMessage }),
      };
    }
    if (isOfQuorum) continue;
    if (update.feature === ELR_FEATURE && update.maxVersionLevel > 0) pushAll(records, minInSyncRecords(image, config));
    records.push(newRecord('featureLevel', { name: update.feature, featureLevel: update.maxVersionLevel }));
  }
  const results = apiVersion >= updateFeaturesApi.since.noResults ? [] : [...updates.keys()].map(accepted);
  return {
    records: validateOnly ? [] : records,
    result: { errorCode: ErrorCode.NONE, errorMessage: null, results },
  };
}

export function updateFeaturesErrorResponse(error: ApiError): UpdateFeaturesResponse {
  return { ...error, results: [] };
}

function accepted(feature: string): UpdateFeaturesResponse['results'][number] {
  // Kafka's tools expect the name of the error code.
  return { feature, errorCode: ErrorCode.NONE, errorMessage: 'NONE' };
}

function problemOf(image: MetadataImage, { feature, maxVersionLevel: level, upgradeType }: Update): string | undefined {
  if (upgradeType < UPGRADE || upgradeType > UNSAFE_DOWNGRADE) return `Unknown upgrade type ${upgradeType}.`;
  if (level < 0) return 'A feature level cannot be negative.';
  const finalized = image.features.get(feature);
  const unsupported = unsupportedBy(image, feature, level);
  if (unsupported !== undefined) return unsupported;
  if (finalized === undefined && !SUPPORTED_FEATURES.some(({ name }) => name === feature))
    return 'The feature is unknown.';
  const current = finalized ?? 0;
  if (level > current && upgradeType !== UPGRADE) return `It is at level ${current}, so this is not a downgrade.`;
  if (level >= current) return undefined;
  if (upgradeType === UPGRADE) return `It is at level ${current}, so this is a downgrade and must be requested as one.`;
  if (feature === METADATA_VERSION_FEATURE && differsInRecords(level, current)) {
    return 'The metadata log may contain records that the lower level does not support.';
  }
  return undefined;
}

function quorumProblem(
  { maxVersionLevel: level, upgradeType }: Update,
  current: number | undefined,
): string | undefined {
  if (level === (current ?? 0)) return undefined;
  if (current === undefined) return 'The cluster does not use a KRaft controller quorum.';
  if (level < current) return `It cannot be lowered from ${current}.`;
  return upgradeType === UPGRADE ? undefined : `It is at level ${current}, so this is not a downgrade.`;
}

/** A request can raise `metadata.version` together with a feature that needs it. */
function unmetDependency(
  image: MetadataImage,
  { feature, maxVersionLevel }: Update,
  updates: ReadonlyMap<string, Update>,
): string | undefined {
  if (feature !== ELR_FEATURE || maxVersionLevel === 0) return undefined;
  const level = updates.get(METADATA_VERSION_FEATURE)?.maxVersionLevel ?? image.features.get(METADATA_VERSION_FEATURE);
  if (level === undefined || level >= minLevelOf('eligibleLeaders')) return undefined;
  return `It needs ${requirementOf('eligibleLeaders')} or higher.`;
}

function unsupportedBy(image: MetadataImage, feature: string, level: number): string | undefined {
  const nodes: [string, BrokerImage['features']][] = [['The controller', SUPPORTED_FEATURES]];
  for (const { id, features } of image.brokers.values()) nodes.push([`Broker ${id}`, features]);
  for (const [id, { features }] of image.controllers) nodes.push([`Controller ${id}`, features]);
  for (const [node, features] of nodes) {
    const known = features.find(({ name }) => name === feature);
    const [from, to] = [known?.minSupportedVersion ?? 0, known?.maxSupportedVersion ?? 0];
    if (level < from || level > to) {
      return known === undefined
        ? `${node} does not support this feature.`
        : `${node} supports levels ${from} to ${to} only.`;
    }
  }
  return undefined;
}
