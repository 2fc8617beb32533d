/** Creates the quorum of several controllers (KRaft), and finds the cluster of a node whose directories are new. */
import { hostname } from 'node:os';
import { SluiceError } from '../base/errors.ts';
import { newUuid, type Uuid, ZERO_UUID } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { ControllerChoice } from '../config/controller-quorum.ts';
import { advertisedControllerListeners } from '../config/listeners.ts';
import { metadataLogDirectory } from '../metadata/quorums/metadata-log.ts';
import { readQuorumState } from '../metadata/quorums/quorum-state.ts';
import { askNode, type NodeAnswer } from '../metadata/quorums/raft/ask-node.ts';
import { type FoundCluster, findCluster } from '../metadata/quorums/raft/cluster-founding.ts';
import { RaftQuorum } from '../metadata/quorums/raft/raft-quorum.ts';
import type { RaftOptions } from '../metadata/quorums/raft/raft-state.ts';
import type { Endpoint, Voter, VoterSet } from '../metadata/quorums/raft/voters.ts';
import { readMetaProperties, writeMetaProperties } from '../storage/directories/meta-properties.ts';
import { logDirectories } from './log-options.ts';
import { onlyVoter, startGrowing } from './quorum-growth.ts';
import { endpointsOf } from './served-endpoints.ts';
import {
  bootstrapRecords,
  closeWithBroker,
  type QuorumContext,
  type QuorumDependencies,
  registrarThrough,
  type StartedQuorum,
} from './started-quorum.ts';

type QuorumChoice = ControllerChoice & { readonly kind: 'quorum' };

const DEFAULT_LISTENER = 'CONTROLLER';

/** `awaitsMetadata` is true if the first metadata comes from another quorum. */
export function createRaftQuorumOf(
  choice: QuorumChoice,
  context: QuorumContext & { readonly awaitsMetadata?: boolean },
  dependencies: QuorumDependencies,
): RaftQuorum {
  const { config, brokerId, brokerEpoch, awaitsMetadata, onFailure } = context;
  const listener = listenerOf(config);
  const voters = votersOf(choice, listener);
  return new RaftQuorum(
    {
      directory: metadataDirectory(config),
      nodeId: brokerId,
      configuredVoters: voters,
      bootstrapRecords: bootstrapRecords(config),
      awaitsMetadata,
      brokerEpoch,
      raft: raftOptions(choice, config, { listener, endpoints: ownEndpoints(choice, config, brokerId, voters) }),
      segmentBytes: config.get('metadata.log.segment.bytes'),
      segmentMs: config.get('metadata.log.segment.ms'),
      snapshotAfterBytes: config.get('metadata.log.max.record.bytes.between.snapshots'),
      snapshotAfterMs: config.get('metadata.log.max.snapshot.interval.ms'),
      fetchMaxBytes: config.get('controller.quorum.fetch.max.bytes'),
      fetchSnapshotMaxBytes: config.get('controller.quorum.fetch.snapshot.max.bytes'),
      onFailure,
    },
    dependencies,
  );
}

function listenerOf(config: BrokerConfig): string {
  return config.get('controller.listener.names')[0]?.toUpperCase() ?? DEFAULT_LISTENER;
}

export function createRaftQuorum(
  choice: QuorumChoice,
  context: QuorumContext,
  dependencies: QuorumDependencies,
): StartedQuorum {
  const voters = votersOf(choice, listenerOf(context.config));
  const quorum = createRaftQuorumOf(choice, context, dependencies);
  let isCancelled = false;
  context.onCancel(() => {
    isCancelled = true;
  });
  closeWithBroker(quorum, context);
  const join = async (): Promise<void> => {
    const found = await clusterOf(choice, voters, { ...context, isCancelled: () => isCancelled }, dependencies);
    const claimed = context.claimLogs(found.clusterId);
    const identity = {
      nodeId: context.brokerId,
      clusterId: claimed.clusterId,
      directoryId: directoryIdOf(context, claimed, dependencies),
      isRestoring: found.hasRecords && choice.isController,
      isJoining: found.hasRecords && choice.isController && voters.length > 0,
    };
    const only = choice.isController ? onlyVoterOf(found, voters, context, dependencies) : undefined;
    if (only === undefined) return quorum.start(identity);
    const growing = { ...identity, voters: [only] };
    if (only.id !== context.brokerId) return quorum.start(growing);
    const others = nodesOf(choice, voters).filter(({ id }) => id !== context.brokerId);
    const askOthers = async (): Promise<NodeAnswer[]> => {
      const answers = await Promise.all(
        others.map(({ endpoints }) => askNode(endpoints[0]!, dependencies.controllers)),
      );
      return answers.filter((answer) => answer !== undefined);
    };
    return startGrowing(quorum, growing, { logger: dependencies.logger, askOthers });
  };
  return {
    quorum,
    listensAsController: choice.isController,
    usesHeartbeats: () => true,
    registrar: registrarThrough(quorum),
    join,
  };
}

/** See `onlyVoter`. */
function onlyVoterOf(
  found: FoundCluster,
  configured: VoterSet,
  { config, brokerId }: QuorumContext,
  { fileSystem }: QuorumDependencies,
): Voter | undefined {
  const directory = metadataLogDirectory(metadataDirectory(config));
  const known = found.voters ?? readQuorumState(directory, fileSystem)?.voters;
  const endpoints = endpointsForControllers(config);
  const own = { id: brokerId, directoryId: ZERO_UUID, endpoints, kraftVersions: { min: 0, max: 0 } };
  return onlyVoter(known, configured, own);
}

function votersOf({ voters }: QuorumChoice, listener: string): VoterSet {
  return voters
    .map(({ id, host, port }) => ({
      id,
      directoryId: ZERO_UUID,
      endpoints: [{ name: listener, host, port }],
      kraftVersions: { min: 0, max: 0 },
    }))
    .sort((left, right) => left.id - right.id);
}

/** `controller.quorum.voters` has the address at which the others reach this controller. */
function ownEndpoints(
  { isController }: QuorumChoice,
  config: BrokerConfig,
  nodeId: number,
  voters: VoterSet,
): readonly Endpoint[] {
  const own = voters.find(({ id }) => id === nodeId);
  if (own !== undefined) return own.endpoints;
  return isController ? endpointsForControllers(config) : [];
}

function endpointsForControllers(config: BrokerConfig): readonly Endpoint[] {
  return endpointsOf(advertisedControllerListeners(config, hostname())).map(({ listener, host, port }) => {
    return { name: listener, host, port };
  });
}

function raftOptions(
  { servers, isController }: QuorumChoice,
  config: BrokerConfig,
  own: Pick<RaftOptions, 'listener' | 'endpoints'>,
): Omit<RaftOptions, 'self'> {
  return {
    ...own,
    isController,
    bootstrapServers: servers,
    joinsAutomatically: config.get('controller.quorum.auto.join.enable'),
    electionTimeoutMs: config.get('controller.quorum.election.timeout.ms'),
    electionBackoffMaxMs: config.get('controller.quorum.election.backoff.max.ms'),
    fetchTimeoutMs: config.get('controller.quorum.fetch.timeout.ms'),
    requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
    retryBackoffMs: config.get('controller.quorum.retry.backoff.ms'),
  };
}

export function metadataDirectory(config: BrokerConfig): string {
  return config.get('metadata.log.dir') ?? logDirectories(config)[0]!;
}

/** A node that has run before or was formatted reads the cluster id from disk. A new node asks the controllers. */
async function clusterOf(
  choice: QuorumChoice,
  voters: VoterSet,
  context: QuorumContext & { readonly isCancelled: () => boolean },
  { clock, logger, random, controllers }: QuorumDependencies,
): Promise<FoundCluster> {
  const { brokerId: nodeId, knownClusterId, isCancelled } = context;
  const clusterId = knownClusterId();
  if (clusterId !== undefined) return { clusterId, hasRecords: false };
  return findCluster(
    { nodeId, voters: nodesOf(choice, voters), mayFound: choice.isController && voters.length > 0 },
    {
      clock,
      logger,
      isCancelled,
      newClusterId: () => newUuid(random),
      ask: ({ endpoints }) => askNode(endpoints[0]!, controllers),
    },
  );
}

/** The nodes that know the cluster. Those of `controller.quorum.bootstrap.servers` have no id yet. */
function nodesOf({ servers }: QuorumChoice, voters: VoterSet): VoterSet {
  if (voters.length > 0) return voters;
  return servers.map(({ host, port }, index) => {
    const endpoints = [{ name: DEFAULT_LISTENER, host, port }];
    return { id: -1 - index, directoryId: ZERO_UUID, endpoints, kraftVersions: { min: 0, max: 0 } };
  });
}

/** The metadata log can have a directory of its own, which then has its own id. */
export function directoryIdOf(
  { config, brokerId }: QuorumContext,
  { clusterId, directoryId }: { readonly clusterId: string; readonly directoryId: Uuid | undefined },
  { fileSystem, random }: QuorumDependencies,
): Uuid {
  const directory = config.get('metadata.log.dir');
  if (directory === null || directory === logDirectories(config)[0]) {
    if (directoryId !== undefined) return directoryId;
    throw new SluiceError('NO_LOG_DIRECTORY', 'the directory of the metadata log has failed');
  }
  const known = readMetaProperties(directory, fileSystem);
  if (known?.directoryId !== undefined) return known.directoryId;
  const created = newUuid(random);
  fileSystem.makeDirectory(directory);
  writeMetaProperties(directory, { clusterId, nodeId: brokerId, directoryId: created }, fileSystem);
  return created;
}
