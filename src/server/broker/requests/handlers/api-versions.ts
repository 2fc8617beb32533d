/** ApiVersions (18), versions 0-5: the APIs and features that this broker supports. `dispatch.ts` handles unsupported versions. */

import { SOFTWARE } from '../../../../client/cluster/api-versions.ts';
import {
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  apiVersions,
} from '../../../../common/protocol/apis/api-versions.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { NODE_SOFTWARE } from '../../../connections/nodes/node-connection.ts';
import { supportedFeatures } from '../../../controller/registration.ts';
import { KRAFT_VERSION_FEATURE } from '../../../metadata/quorums/raft/leadership.ts';
import { CLIENT_SOFTWARE } from '../../client-metrics/client-metrics.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

/** Valid client software names and versions (KIP-511). */
const SOFTWARE_PATTERN = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
/** The client does not expect a particular broker. */
const ANY_NODE = -1;

/** A Sluice node, a Sluice client, or any other client. */
export type PeerKind = 'node' | 'client' | 'other';

/** The broker handles this request even before it serves clients, because other brokers use it to check that it is alive. */
export const handleApiVersions = (
  services: BrokerServices,
  supportedApis: (listener: string, peer: PeerKind) => ApiVersionsResponse['apiKeys'],
) =>
  handler(
    apiVersions,
    'none',
    (request, context): ApiVersionsResponse => {
      if (!isValid(request, context.header.apiVersion)) return errorResponse(ErrorCode.INVALID_REQUEST);
      if (isForOtherBroker(request, services)) return errorResponse(ErrorCode.REBOOTSTRAP_REQUIRED);
      const { clientSoftwareName: name, clientSoftwareVersion: version } = request;
      if (name !== '' && name !== NODE_SOFTWARE.clientSoftwareName)
        context.connection.state.set(CLIENT_SOFTWARE, { name, version });
      const image = services.quorum.image();
      return {
        apiKeys: supportedApis(context.connection.listenerName, kindOf(name)),
        supportedFeatures: featuresFor(services, context.header.apiVersion),
        ...(kindOf(name) === 'node' && { clusterId: image.clusterId }),
        ...(kindOf(name) === 'client' && {
          maxRequestBytes: context.connection.maxRequestBytes,
          commitsIfAbsent: true,
        }),
        finalizedFeaturesEpoch: image.offset,
        finalizedFeatures: finalizedFeatures(services).map(([name, level]) => ({
          name,
          maxVersionLevel: level,
          minVersionLevel: level,
        })),
      };
    },
    { skipsServingGate: true, beforeAuthentication: true },
  );

function kindOf(software: string): PeerKind {
  if (software === NODE_SOFTWARE.clientSoftwareName) return 'node';
  return software === SOFTWARE.clientSoftwareName ? 'client' : 'other';
}

/** In older versions, the fields for the software name and the expected broker have their defaults. */
function isValid(request: ApiVersionsRequest, apiVersion: number): boolean {
  const { clientSoftwareName, clientSoftwareVersion, clusterId, nodeId } = request;
  if ((clusterId === null) !== (nodeId === ANY_NODE)) return false;
  if (apiVersion < apiVersions.since.softwareName) return true;
  return SOFTWARE_PATTERN.test(clientSoftwareName) && SOFTWARE_PATTERN.test(clientSoftwareVersion);
}

/**
 * A client sends the id of the broker that it expects (KIP-1242). If another broker uses the address now, the client must fetch the
 * list of brokers again.
 */
function isForOtherBroker({ clusterId, nodeId }: ApiVersionsRequest, services: BrokerServices): boolean {
  return clusterId !== null && (clusterId !== services.quorum.image().clusterId || nodeId !== services.brokerId);
}

/** `kraft.version` is a feature of the quorum, and not in the image. Level 0 is not listed, as in Kafka. */
function finalizedFeatures({ quorum }: BrokerServices): (readonly [string, number])[] {
  const features = [...quorum.image().features];
  const kraftVersion = quorum.peers?.()?.kraftVersion ?? 0;
  return kraftVersion === 0 ? features : [...features, [KRAFT_VERSION_FEATURE, kraftVersion]];
}

function featuresFor({ quorum }: BrokerServices, apiVersion: number): ApiVersionsResponse['supportedFeatures'] {
  const features = supportedFeatures(quorum.image())
    .filter(({ name }) => name !== KRAFT_VERSION_FEATURE || quorum.peers !== undefined)
    .map(({ name, minSupportedVersion: minVersion, maxSupportedVersion: maxVersion }) => ({
      name,
      minVersion,
      maxVersion,
    }));
  return features.filter(({ minVersion }) => minVersion > 0 || apiVersion >= apiVersions.since.featureLevel0);
}

function errorResponse(errorCode: ErrorCode): ApiVersionsResponse {
  return { errorCode, apiKeys: [] };
}
