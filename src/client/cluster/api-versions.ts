/**
 * The API versions that a broker supports. The client requests them once per connection and then uses the highest
 * common ones.
 */
import { SLUICE_VERSION } from '../../common/base/version.ts';
import type { Channel } from '../../common/network/channel.ts';
import { commonVersion } from '../../common/network/common-version.ts';
import { apiVersions } from '../../common/protocol/apis/api-versions.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Api } from '../../common/protocol/schema.ts';
import type { VersionRange } from '../../common/protocol/versions.ts';
import { brokerError } from '../base/errors.ts';

/** Name of this client in ApiVersions requests. */
export const SOFTWARE = { clientSoftwareName: 'sluice', clientSoftwareVersion: SLUICE_VERSION } as const;

/**
 * ApiVersions versions to try on a new connection: v3 for Kafka 2.4 and later, then v0, which every broker supports.
 */
export const HANDSHAKE_VERSIONS = [3, 0] as const;

/**
 * Shorter than the request timeout: a broker that does not answer the handshake is hung, and another may be available.
 */
export const HANDSHAKE_TIMEOUT_MS = 4000;

const METADATA_KEY = 3;
const BROKER_REGISTRATION_KEY = 62;

/** A feature at the level that is active in the cluster, such as `transaction.version`. */
export interface FinalizedFeature {
  readonly name: string;
  readonly level: number;
}

/** Levels of a feature that a broker supports. */
export interface SupportedFeature extends VersionRange {
  readonly name: string;
}

export class BrokerVersions {
  readonly ranges: ReadonlyMap<number, VersionRange>;
  readonly features: readonly FinalizedFeature[];
  readonly supportedFeatures: readonly SupportedFeature[];
  /** The broker's request limit. Infinity if the broker does not announce it, as Apache Kafka does not. */
  readonly maxRequestBytes: number;
  /** Whether the broker honors `ifAbsent` in OffsetCommit. */
  readonly commitsIfAbsent: boolean;

  constructor(
    ranges: ReadonlyMap<number, VersionRange>,
    features: readonly FinalizedFeature[],
    supportedFeatures: readonly SupportedFeature[] = [],
    { maxRequestBytes = -1, commitsIfAbsent = false } = {},
  ) {
    this.ranges = ranges;
    this.features = features;
    this.supportedFeatures = supportedFeatures;
    this.maxRequestBytes = maxRequestBytes > 0 ? maxRequestBytes : Infinity;
    this.commitsIfAbsent = commitsIfAbsent;
  }

  /**
   * The highest version of an API that both the client and the broker support, up to `atMost`. Throws a SluiceError
   * UNSUPPORTED_VERSION if there is none.
   */
  choose(api: Api, atMost: number = Infinity): number {
    return commonVersion(api, this.ranges.get(api.key), atMost);
  }

  /** Whether these are the versions of a controller listener, which serves other nodes and no clients. */
  get isController(): boolean {
    return !this.ranges.has(METADATA_KEY) && this.ranges.has(BROKER_REGISTRATION_KEY);
  }

  serves(api: Api): boolean {
    const range = this.ranges.get(api.key);
    return range !== undefined && range.from <= api.request.versions.to && range.to >= api.request.versions.from;
  }
}

/** Requests the broker's versions with the given version of ApiVersions. */
export async function requestApiVersions(channel: Channel, version: number): Promise<BrokerVersions> {
  const response = await channel.request(apiVersions, version, SOFTWARE, { timeoutMs: HANDSHAKE_TIMEOUT_MS });
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, 'the version handshake');
  const ranges = new Map<number, VersionRange>();
  for (const { apiKey, minVersion, maxVersion } of response.apiKeys)
    ranges.set(apiKey, { from: minVersion, to: maxVersion });
  const features = response.finalizedFeatures.map(({ name, maxVersionLevel }) => ({ name, level: maxVersionLevel }));
  const supported = response.supportedFeatures.map(({ name, minVersion: from, maxVersion: to }) => ({
    name,
    from,
    to,
  }));
  return new BrokerVersions(ranges, features, supported, response);
}
