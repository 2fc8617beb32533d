/**
 * The finalized features, which are stored twice. /sluice/features holds the levels that this cluster uses. /feature
 * repeats them in Kafka's format, but with the status "disabled", because a Kafka broker in ZooKeeper mode supports
 * none of these features and exits if one is enabled. Kafka's controller clears /feature when it starts.
 */
import { SluiceError } from '../../../../../common/base/errors.ts';
import { JsonFields } from './json-fields.ts';
import { json, SLUICE_FEATURES } from './znodes.ts';

export const FEATURES = '/feature';

/** The version that every Kafka since 2.7 reads, and every release of Sluice. */
const KAFKA_VERSION = 1;
const DISABLED = 0;

export type FeatureLevels = ReadonlyMap<string, number>;

export function featuresData(levels: FeatureLevels): Buffer {
  const ranges = [...levels].map(([name, level]) => [name, { min_version_level: level, max_version_level: level }]);
  return json({ version: KAFKA_VERSION, status: DISABLED, features: Object.fromEntries(ranges) });
}

export function sluiceFeaturesData(levels: FeatureLevels): Buffer {
  return json({ version: 1, features: Object.fromEntries(levels) });
}

/**
 * The feature levels of the cluster. An earlier release of Sluice writes plain numbers to /feature and nothing to
 * /sluice/features, so its levels are then the newest. Throws SluiceError CORRUPT_METADATA if /feature is unreadable.
 */
export function readFeatures(shared: Buffer, own: Buffer): FeatureLevels {
  const features = JsonFields.parse(FEATURES, shared).require('features').object('features');
  const names = features.names();
  const isRange = (name: string): boolean => features.hasObject(name);
  const levels = new Map(
    names.map((name) => [
      name,
      isRange(name) ? features.object(name).number('max_version_level') : features.number(name),
    ]),
  );
  return names.every(isRange) ? (readSluiceFeatures(own) ?? levels) : levels;
}

/** Undefined if there are none yet, or if they are unreadable. */
export function readSluiceFeatures(own: Buffer): FeatureLevels | undefined {
  if (own.length === 0) return undefined;
  try {
    const features = JsonFields.parse(SLUICE_FEATURES, own).require('features').object('features');
    return new Map(features.names().map((name) => [name, features.number(name)]));
  } catch (error) {
    if (error instanceof SluiceError) return undefined;
    throw error;
  }
}
