/** A connection to another node of the cluster, with the API versions that both sides support. */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Channel, ChannelRequestOptions } from '../../../common/network/channel.ts';
import { commonVersion } from '../../../common/network/common-version.ts';
import { apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { describeCluster } from '../../../common/protocol/apis/describe-cluster.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../../common/protocol/schema.ts';
import type { VersionRange } from '../../../common/protocol/versions.ts';

/** The body of a request, or a function that builds it for the agreed version. */
export type RequestBody<Req extends Fields> = EncodableFields<Req> | ((version: number) => EncodableFields<Req>);

/** The versions of an API that a node serves; undefined if it serves none. */
export type PeerVersions = (api: Api) => VersionRange | undefined;

export interface NodeConnection {
  readonly versions: PeerVersions;
  /** False after the connection has failed or was closed. */
  readonly open: boolean;
  /** Sends a request in the highest common version. Rejects like `Channel.request`, and with UNSUPPORTED_VERSION. */
  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    options?: ChannelRequestOptions,
  ): Promise<DecodedFields<Res>>;
  /** See `Channel.close`. */
  close(): Promise<void>;
  readonly upgrade?: Channel['upgrade'] | undefined;
}

/** How nodes introduce themselves. A broker lists the APIs between nodes for them on all its listeners. */
export const NODE_SOFTWARE = { clientSoftwareName: 'sluice-node', clientSoftwareVersion: '1' } as const;

/** All versions of Sluice, and Kafka since 2.4, serve it. */
const HANDSHAKE_VERSION = 3;
/** The endpoint type of DescribeCluster for controllers. */
const CONTROLLER_ENDPOINTS = 2;

/**
 * Asks the peer for its versions. Rejects like `Channel.request`, and with BROKER_UNREACHABLE if a cached address leads to
 * another cluster. `ownClusterId` is empty while this node does not belong to a cluster.
 */
export async function agreeOnVersions(channel: Channel, ownClusterId = ''): Promise<NodeConnection> {
  const { errorCode, apiKeys, clusterId } = await channel.request(apiVersions, HANDSHAKE_VERSION, NODE_SOFTWARE);
  if (errorCode !== ErrorCode.NONE) {
    const name = errorName(errorCode);
    throw new SluiceError(name, `it rejected ApiVersions: ${name}`);
  }
  const ranges = new Map(apiKeys.map((each) => [each.apiKey, { from: each.minVersion, to: each.maxVersion }]));
  const connection = withVersions(channel, (api) => ranges.get(api.key));
  if (channel.usesCachedAddress !== true || ownClusterId === '') return connection;
  // Forwarded requests, heartbeats and transaction markers carry no cluster ID, so another cluster would execute them.
  const peerClusterId = clusterId ?? (await describeClusterId(connection));
  if (peerClusterId === ownClusterId || peerClusterId === '') return connection;
  const reason = peerClusterId === undefined ? 'cannot be verified' : `belongs to cluster ${peerClusterId}`;
  throw new SluiceError('BROKER_UNREACHABLE', `the cached address of ${channel.host} ${reason}`, { retriable: true });
}

/**
 * For Kafka nodes. KIP-1242 is no substitute, because Kafka's controllers ignore it. Undefined if the peer does
 * not name its cluster.
 */
async function describeClusterId(connection: NodeConnection): Promise<string | undefined> {
  if (connection.versions(describeCluster) === undefined) return undefined;
  let response = await connection.request(describeCluster, {});
  if (response.errorCode === ErrorCode.MISMATCHED_ENDPOINT_TYPE)
    response = await connection.request(describeCluster, { endpointType: CONTROLLER_ENDPOINTS });
  return response.errorCode === ErrorCode.NONE ? response.clusterId : undefined;
}

export function withVersions(channel: Channel, versions: PeerVersions): NodeConnection {
  return {
    versions,
    get open() {
      return channel.open;
    },
    request: (api, body, options) => {
      try {
        const version = commonVersion(api, versions(api));
        return channel.request(api, version, typeof body === 'function' ? body(version) : body, options);
      } catch (error) {
        return Promise.reject(error);
      }
    },
    close: () => channel.close(),
    upgrade: channel.upgrade?.bind(channel),
  };
}
