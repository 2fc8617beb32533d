/**
 * A partition's directory has the name of its topic, so the file systems of brokers limit those names. A broker announces its limits
 * as supported features, like the option in replica-hosts.ts. They apply to all new topics, because a replica can move to any broker.
 */
import { partitionName } from '../../common/base/units.ts';
import { SYSTEM_TOPICS } from '../config/system-topics.ts';
import type { BrokerImage, MetadataImage } from '../metadata/image.ts';
import { isDeviceName } from '../system/files/file-names.ts';
import { METADATA_TOPIC_NAME } from './topic-names.ts';

const IGNORES_CASE = 'sluice.files.ignore.case';
const RESERVES_DEVICE_NAMES = 'sluice.files.reserve.device.names';

/** The features with which a broker advertises its file name restrictions when it registers. */
export function fileNameFeatures(rules: {
  readonly ignoresCase: boolean;
  readonly reservesDeviceNames: boolean;
}): BrokerImage['features'] {
  const names = [rules.ignoresCase && IGNORES_CASE, rules.reservesDeviceNames && RESERVES_DEVICE_NAMES];
  return names.flatMap((name) => (name === false ? [] : [{ name, minSupportedVersion: 0, maxSupportedVersion: 1 }]));
}

/** Why a broker could not store a new topic. `added` are the earlier topics of the same request. */
export function unstorableReason(image: MetadataImage, name: string, added: Iterable<string>): string | undefined {
  const windows = isDeviceName(partitionName(name, 0)) ? brokerWith(image, RESERVES_DEVICE_NAMES) : undefined;
  if (windows !== undefined) {
    return `Topic '${name}' cannot be stored: broker ${windows.id} runs on Windows, which reserves names that begin with '${name.split('.')[0]}.' for a device.`;
  }
  const broker = brokerWith(image, IGNORES_CASE);
  if (broker === undefined) return undefined;
  const folded = name.toLowerCase();
  const other = [...image.topics.byName.keys(), ...added, ...SYSTEM_TOPICS.keys(), METADATA_TOPIC_NAME].find(
    (each) => each.length === name.length && each !== name && each.toLowerCase() === folded,
  );
  if (other === undefined) return undefined;
  return `Topic '${name}' collides with topic '${other}': the names differ only in case, which the file system of broker ${broker.id} ignores.`;
}

function brokerWith(image: MetadataImage, feature: string): BrokerImage | undefined {
  return image.brokers.values().find(({ features }) => features.some(({ name }) => name === feature));
}
