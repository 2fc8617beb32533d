/** Describes and changes the feature levels of a cluster. */
import { SluiceError } from '../../common/base/errors.ts';
import { apiVersions } from '../../common/protocol/apis/api-versions.ts';
import { updateFeatures as updateFeaturesApi } from '../../common/protocol/apis/update-features.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import { SOFTWARE } from '../cluster/api-versions.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { CallSettings, ChangeSettings } from './topics.ts';
import { withController } from './with-controller.ts';

export interface Feature {
  readonly name: string;
  /** 0 if the feature is disabled. */
  readonly level: number;
  /** Levels that the broker supports. */
  readonly supported: { readonly from: number; readonly to: number };
}

/** All brokers report the same finalized levels, but their supported ranges can differ during an upgrade. */
export async function describeFeatures(cluster: Cluster, settings: CallSettings = {}): Promise<Feature[]> {
  // Resend ApiVersions: the handshake uses a version below 4, which omits features whose minimum level is 0.
  const response = await cluster.call('any', apiVersions, SOFTWARE, settings);
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, 'the features');
  const levels = new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
  return response.supportedFeatures
    .map(({ name, minVersion: from, maxVersion: to }) => ({
      name,
      level: levels.get(name) ?? 0,
      supported: { from, to },
    }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** A `safe-downgrade` is rejected if it would lose metadata. An `unsafe-downgrade` is not. */
export const FEATURE_CHANGES = { upgrade: 1, 'safe-downgrade': 2, 'unsafe-downgrade': 3 } as const;

export interface FeatureUpdate {
  readonly name: string;
  /** 0 disables the feature. */
  readonly level: number;
  readonly change: keyof typeof FEATURE_CHANGES;
}

/** Updates the features atomically. Rejects with the broker's error. */
export function updateFeatures(
  cluster: Cluster,
  updates: readonly FeatureUpdate[],
  settings: ChangeSettings = {},
): Promise<void> {
  const validateOnly = settings.validateOnly ?? false;
  return withController(cluster, settings, async (connection) => {
    const isFirstVersion = connection.versions.choose(updateFeaturesApi) === 0;
    if (isFirstVersion && validateOnly) {
      throw new SluiceError('UNSUPPORTED_VERSION', 'the broker does not support validateOnly for features', {
        remedy: 'Omit validateOnly, or upgrade the broker to Kafka 3.3 or later.',
      });
    }
    const body = {
      timeoutMs: cluster.options.connection.requestTimeoutMs,
      featureUpdates: updates.map(({ name, level, change }) => ({
        feature: name,
        maxVersionLevel: level,
        // Each version has only one of these fields.
        ...(isFirstVersion ? { allowDowngrade: change !== 'upgrade' } : { upgradeType: FEATURE_CHANGES[change] }),
      })),
      validateOnly,
    };
    const response = await connection.request(updateFeaturesApi, body);
    if (response.errorCode !== ErrorCode.NONE) {
      throw brokerError(response.errorCode, 'changing features', response.errorMessage);
    }
    const rejected = response.results.find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (rejected !== undefined)
      throw brokerError(rejected.errorCode, `feature ${rejected.feature}`, rejected.errorMessage);
  });
}
