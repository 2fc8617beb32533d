/** Reads mirror state from the metadata image, for brokers and controllers. */
import {
  type CredentialSecrets,
  hasSecret,
  MIRROR_KEY_PREFIX,
  type MirrorDefinition,
  mirrorKey,
  parseStored,
  servesMirrors,
} from '../config/mirrors.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from './image.ts';

const SUFFIX = '.definition';

/** The cluster-wide broker defaults, including mirror secrets. */
export function storedDefaults(image: MetadataImage): ReadonlyMap<string, string> {
  return configsOf(image, RESOURCE_TYPE.BROKER, '');
}

export function mirrorNames(image: MetadataImage): string[] {
  return [...storedDefaults(image).keys()]
    .filter((key) => key.startsWith(MIRROR_KEY_PREFIX) && key.endsWith(SUFFIX))
    .map((key) => key.slice(MIRROR_KEY_PREFIX.length, -SUFFIX.length));
}

export function mirrorOf(image: MetadataImage, name: string): MirrorDefinition | undefined {
  return parseStored(storedDefaults(image).get(mirrorKey(name, 'definition')));
}

export function mirrorsWithSecrets(image: MetadataImage): string[] {
  const credentialsOf = (name: string) =>
    parseStored<CredentialSecrets>(storedDefaults(image).get(mirrorKey(name, 'secret')));
  return mirrorNames(image).filter((name) => hasSecret(credentialsOf(name) ?? {}));
}

/** Why mirrors cannot be used, if so. A broker without mirror support would let producers write to mirrored topics. */
export function whyNoMirrors(image: MetadataImage): string | undefined {
  const other = image.brokers.values().find((broker) => !servesMirrors(broker));
  return other && `broker ${other.id} is Apache Kafka or an older Sluice, and must be upgraded or unregistered`;
}
