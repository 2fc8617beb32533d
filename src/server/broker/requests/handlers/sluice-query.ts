/**
 * SluiceQuery (21324), versions 0-10: data that the web console, CLI and balancer need from a broker and that Kafka's
 * APIs do not provide.
 */

import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import {
  LINK_PROBE_BYTES,
  type ReportedProblem,
  type SluiceQueryResponse,
  sluiceQuery,
} from '../../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { REJECTED_RECORDS } from '../../../system/rejections.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { nodeVersions } from '../node-versions.ts';
import { onCluster, type RequiredPermission } from '../required-permissions.ts';
import { tierReport } from '../tier-report.ts';

/** The response has a value for each name and each client. */
const MAX_METRIC_NAMES = 100;
const MAX_OUTLINES = 100;
const RELAYED_REQUEST = { connectionClass: 'monitoring', timeoutMs: 1500 } as const;
const LINK_ECHO = Buffer.alloc(LINK_PROBE_BYTES);

/**
 * Tickets need no permission, because they only prove an address. Nor does the version, because ApiVersions reveals
 * nearly as much.
 */
const PERMISSIONS: readonly RequiredPermission[] = [
  // The sample consists of what DescribeLogDirs and ListOffsets return.
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsConsoleSample'] === true }),
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsBytesRead'] === true }),
  onCluster(Operation.describe, { appliesTo: (request) => (request['hiddenReplicasOf'] as number) >= 0 }),
  onCluster(Operation.describeConfigs, { appliesTo: (request) => request['clientMetrics'] !== null }),
  onCluster(Operation.clusterAction, { appliesTo: (request) => request['wantsLoad'] === true }),
  // Like DescribeLogDirs and ListPartitionReassignments, it names partitions of all topics.
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsBalancer'] === true }),
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsTier'] === true }),
  onCluster(Operation.describe, { appliesTo: (request) => request['tierQuestion'] !== null }),
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsProblems'] === true }),
  onCluster(Operation.clusterAction, { appliesTo: (request) => request['catalogFile'] !== null }),
  onCluster(Operation.clusterAction, { appliesTo: (request) => request['linkProbe'] !== null }),
  // Like DescribeQuorum, it names the voters.
  onCluster(Operation.describe, { appliesTo: (request) => request['wantsControllerVersions'] === true }),
  // Like ListOffsets, an outline has only offsets.
  {
    operation: Operation.describe,
    resourceType: ResourceType.topic,
    name: 'outlineTopic',
    appliesTo: (request) => request['outlineTopic'] !== null,
  },
];

type MayDescribe = (topic: string) => boolean;

export const handleSluiceQuery = (services: BrokerServices) =>
  handler(
    sluiceQuery,
    PERMISSIONS,
    async (request, { connection, access }): Promise<SluiceQueryResponse> => {
      const versions = request.wantsVersion ? await nodeVersions(services, request.wantsControllerVersions) : null;
      if (!services.rolesOf(connection.listenerName).broker) return { nodeVersions: versions };
      const { wantsConsoleSample, clientMetrics, addressTicket, wantsLoad, wantsBalancer, wantsPreview } = request;
      const { catalogFile, tierQuestion, wantsProblems, outlineTopic, wantsBytesRead, hiddenReplicasOf } = request;
      const isAboutTier = request.wantsTier || catalogFile !== null || tierQuestion !== null;
      const isAboutLogs = isAboutTier || outlineTopic !== null;
      // These are not handled while the broker serves no clients, because its ACLs may be out of date.
      if (
        (wantsConsoleSample ||
          wantsBytesRead ||
          hiddenReplicasOf >= 0 ||
          clientMetrics !== null ||
          wantsLoad ||
          wantsBalancer ||
          isAboutLogs ||
          wantsProblems) &&
        !services.servingGate.isOpen
      ) {
        return { errorCode: ErrorCode.BROKER_NOT_AVAILABLE };
      }
      const { linkProbe } = request;
      if (linkProbe?.hasReceivedEcho) services.replicas.reachability.recordProbe(linkProbe.brokerId);
      const tickets = services.addressTickets;
      const mayDescribe: MayDescribe = (topic) => access.has(Operation.describe, ResourceType.topic, topic);
      return {
        linkEcho: linkProbe && LINK_ECHO,
        nodeVersions: versions,
        consoleSample: wantsConsoleSample ? (services.consoleSample() ?? null) : null,
        bytesRead: wantsBytesRead ? bytesReadOf(services) : null,
        hiddenReplicas: hiddenReplicasOf < 0 ? -1 : countHiddenReplicas(hiddenReplicasOf, mayDescribe, services),
        ...(clientMetrics && clientsWith(clientMetrics, services)),
        ...(outlineTopic !== null && (await outlinesOf(outlineTopic, request.outlinePartitions ?? [], services))),
        disks: wantsLoad ? await services.balancer.localLoad() : null,
        balancer: wantsBalancer ? await services.balancer.report({ wantsPreview }) : null,
        schemaRegistryUrl: request.wantsSchemaRegistry
          ? (services.registry.endpoint.urlFor(connection.listenerName, connection.remoteAddress) ?? null)
          : null,
        tier: request.wantsTier ? tierReport(services.tierStats(), request.tierTopics, services.clock.wallMs()) : null,
        catalogChunk:
          catalogFile && (services.tier?.context.catalog.readFile(catalogFile.partition, catalogFile.position) ?? null),
        ...(tierQuestion && (await services.tier?.watch.verify(tierQuestion))),
        problems: wantsProblems ? await problemsOf(request.problemsOf, mayDescribe, services) : null,
        ticketAddress:
          addressTicket &&
          (addressTicket.isFromBroker
            ? tickets.redeem(addressTicket.secret)
            : await tickets.accept(connection, addressTicket)),
      };
    },
    {
      skipsServingGate: true,
      onlyForSluice: true,
    },
  );

function bytesReadOf({ replicas }: BrokerServices): SluiceQueryResponse['bytesRead'] {
  return [...replicas.statistics.topics].flatMap(([topic, { bytesOut }]) =>
    bytesOut > 0 ? { topic, bytes: bytesOut } : [],
  );
}

function countHiddenReplicas(id: BrokerId, mayDescribe: MayDescribe, { quorum }: BrokerServices): number {
  let count = 0;
  for (const { name, partitions } of quorum.image().topics.byName.values())
    if (!mayDescribe(name)) count += partitions.filter(({ replicas }) => replicas.includes(id)).length;
  return count;
}

/** A negative ID means this broker. Null if the other broker does not respond. */
async function problemsOf(
  id: BrokerId,
  mayDescribe: MayDescribe,
  { problems, nodes }: BrokerServices,
): Promise<readonly ReportedProblem[] | null> {
  if (id < 0) return await problems.inspect(mayDescribe);
  try {
    const relayed = await nodes.brokers.request(id, sluiceQuery, { wantsProblems: true }, RELAYED_REQUEST);
    // The other broker has applied this broker's permissions, not the client's.
    return relayed.problems?.filter(({ check }) => check !== REJECTED_RECORDS.check) ?? null;
  } catch (error) {
    if (error instanceof SluiceError) return null;
    throw error;
  }
}

async function outlinesOf(
  topic: string,
  partitions: readonly number[],
  { replicas }: BrokerServices,
): Promise<Pick<SluiceQueryResponse, 'errorCode' | 'outlines'>> {
  if (partitions.length > MAX_OUTLINES) return { errorCode: ErrorCode.INVALID_REQUEST };
  await replicas.untilOpen(
    partitions.map((partition) => ({ topic, partition })),
    'background',
  );
  const found = partitions.map((partition) => replicas.find(topic, partition));
  return { outlines: found.flatMap((each) => (typeof each === 'number' ? [] : (each.outline() ?? []))) };
}

function clientsWith(
  names: readonly string[],
  services: BrokerServices,
): Pick<SluiceQueryResponse, 'errorCode' | 'clients'> {
  if (names.length > MAX_METRIC_NAMES) return { errorCode: ErrorCode.INVALID_REQUEST };
  const clients = services.clientMetrics.clients().map((client) => {
    const { instanceId, clientId, address, software, measuredAt = -1, metrics } = client;
    const about = { software: software?.name ?? null, version: software?.version ?? null, measuredAt };
    return { instanceId, clientId, address, ...about, values: names.map((name) => metrics.get(name) ?? Number.NaN) };
  });
  return { clients };
}
