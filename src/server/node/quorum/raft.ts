/** Joins a KRaft quorum: as its only voter, as one of several, or as an observer. */

import { join } from 'node:path';
import { assert } from '../../../common/base/assert.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { newUuid, type Uuid } from '../../../common/base/uuid.ts';
import { firstCredentials } from '../../broker/authentication/first-users.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';
import { activationRecords } from '../../controller/activation.ts';
import { metadataLogDirectory } from '../../metadata/quorums/metadata-log.ts';
import { askNode } from '../../metadata/quorums/raft/ask-node.ts';
import type { Peer } from '../../metadata/quorums/raft/messages.ts';
import { RaftQuorum } from '../../metadata/quorums/raft/raft-quorum.ts';
import {
  createStoredLog,
  JOINING_FILE,
  readDirectoryId,
  setMarker,
  storeDirectoryId,
} from '../../metadata/quorums/raft/stored-log.ts';
import type { Voter, VoterSet } from '../../metadata/quorums/raft/voters.ts';
import { controllerUnreachable, type DecidedIdentity, findIdentity } from '../identity/find-identity.ts';
import { type DirectoryState, decideIdentity, isAlone } from '../identity/identity.ts';
import type { QuorumSettings } from '../identity/node-settings.ts';
import { rejectRunningTwin } from '../identity/running-twin.ts';
import type { NodeContext } from '../node-context.ts';
import { startGrowing } from './growth.ts';
import { bootstrapRecords, type NodeQuorum, registerThrough } from './node-quorum.ts';

export function raftQuorum(settings: QuorumSettings, node: NodeContext): NodeQuorum {
  const quorum = createRaftQuorum(settings, node, { awaitsMetadata: false });
  node.lifecycle.closeOnCancelOrStop(quorum);
  return {
    quorum,
    join: (listen) =>
      joinRaft({ quorum, settings, states: node.directories.lock({ withMetadata: true }), listen }, node),
    isController: settings.node.isController,
    isSoleVoter: () => quorum.isSoleVoter,
    usesHeartbeats: () => true,
    resign: (reason) => quorum.resign(reason),
    registrar: ({ controller, gateway }) => ({
      // A sole voter has all metadata, so its broker needs no heartbeat to be unfenced.
      register: (registration) =>
        quorum.isSoleVoter
          ? controller.registerBroker({ ...registration, unfenced: true })
          : registerThrough(gateway)(registration),
      needsHeartbeats: true,
    }),
  };
}

/** `awaitsMetadata` is true if the first metadata comes from ZooKeeper. */
export function createRaftQuorum(
  settings: QuorumSettings,
  node: NodeContext,
  { awaitsMetadata }: { readonly awaitsMetadata: boolean },
): RaftQuorum {
  const { staticConfig: config, nodeId, directories } = node;
  return new RaftQuorum(
    {
      directory: directories.metadataPath,
      nodeId,
      configuredVoters: settings.voters,
      bootstrapRecords: bootstrapRecords(config),
      activationRecords: (image) => activationRecords(image, config),
      firstCredentials: () => firstCredentials(config, node.random),
      awaitsMetadata,
      brokerEpoch: node.brokerEpoch,
      raft: {
        listener: settings.listener,
        endpoints: settings.self.endpoints,
        isController: settings.node.isController,
        isNamedVoter: settings.node.voters.includes(nodeId),
        bootstrapServers: settings.bootstrapServers,
        joinsAutomatically: config.get('controller.quorum.auto.join.enable'),
        electionTimeoutMs: config.get('controller.quorum.election.timeout.ms'),
        electionBackoffMaxMs: config.get('controller.quorum.election.backoff.max.ms'),
        fetchTimeoutMs: config.get('controller.quorum.fetch.timeout.ms'),
        requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
        retryBackoffMs: config.get('controller.quorum.retry.backoff.ms'),
      },
      segmentBytes: config.get('metadata.log.segment.bytes'),
      segmentMs: config.get('metadata.log.segment.ms'),
      snapshotAfterBytes: config.get('metadata.log.max.record.bytes.between.snapshots'),
      snapshotAfterMs: config.get('metadata.log.max.snapshot.interval.ms'),
      fetchMaxBytes: config.get('controller.quorum.fetch.max.bytes'),
      fetchSnapshotMaxBytes: config.get('controller.quorum.fetch.snapshot.max.bytes'),
      onFailure: node.fail,
    },
    {
      clock: node.clock,
      logger: node.logger,
      random: node.random,
      fileSystem: node.fileSystem,
      controllers: node.nodes.controllers,
      // A log directory's reserved space exists for the metadata log, which may therefore use all of it.
      diskSpace: {
        isFull: false,
        isAvailable: () => true,
        take: () => false,
        noteFull: () => node.logs.noteFull(directories.metadataPath),
      },
    },
  );
}

export interface RaftJoin {
  readonly quorum: RaftQuorum;
  readonly settings: QuorumSettings;
  /** The states of the locked directories. */
  readonly states: readonly DirectoryState[];
  /** Opens the controller listeners, if they are not open yet. */
  readonly listen: () => Promise<void>;
}

/** Throws SluiceError INVALID_CONFIG if the node has found a different cluster from the configured one. */
function clusterIdFor({ clusterId }: DecidedIdentity, { staticConfig, random }: NodeContext): string {
  const configured = staticConfig.get('sluice.cluster.id');
  if (configured === null) return clusterId ?? newUuid(random);
  if (clusterId === undefined || clusterId === configured) return configured;
  const message = `sluice.cluster.id=${configured}: the data or the controllers of this node belong to cluster ${clusterId}`;
  throw new SluiceError('INVALID_CONFIG', message, {
    remedy: 'Correct the id (CLUSTER_ID in a container), the data directory, or the addresses of the controllers.',
  });
}

/**
 * Resolves when the node has the metadata. A node with a log starts listening only after loading it, so that no other
 * node mistakes it for an empty one.
 */
export async function joinRaft(joining: RaftJoin, node: NodeContext): Promise<void> {
  const { quorum, settings, listen } = joining;
  const { nodeId, lifecycle, nodes, logger } = node;
  const deadlineMs = node.clock.monotonicMs() + maxWaitMs(settings, node);
  const identity = await identify(joining, node, deadlineMs);
  lifecycle.check();
  const clusterId = clusterIdFor(identity, node);
  const { loggedVoters: logged, epoch } = homeOf(joining).metadataLog ?? {};
  if (
    identity.kind === 'join' &&
    settings.node.isController &&
    (logged ?? settings.voters).some(({ id }) => id !== nodeId)
  ) {
    await rejectRunningTwin({ clusterId, nodeId }, twinAddresses(settings, logged ?? []), nodes.controllers);
    lifecycle.check();
  }
  const onlyVoter = identity.kind === 'found' ? undefined : identity.onlyVoter;
  const voters = onlyVoter === undefined ? settings.voters : [voterWithId(onlyVoter, settings)];
  const start = async (): Promise<void> => {
    lifecycle.check();
    prepareDirectories(joining, node, { identity, clusterId, voters });
    const directoryId = votingDirectoryId(joining, node, node.directories.assignMetadata(clusterId));
    await quorum.open({ clusterId, directoryId, voters });
    await listen();
    await untilComplete(joining, node, deadlineMs);
  };
  const leadsAlone = settings.node.isController && logged?.length === 1 && logged[0]!.id === nodeId;
  if (onlyVoter !== nodeId && !leadsAlone) return start();
  const askOthers = () => Promise.all(peersOf(settings).map((peer) => askNode(peer, nodes.controllers)));
  return startGrowing(
    quorum,
    { clusterId, nodeId, loggedEpoch: leadsAlone ? epoch : undefined, start, askOthers },
    logger,
  );
}

function identify(
  { settings, states, listen }: RaftJoin,
  node: NodeContext,
  deadlineMs: number,
): Promise<DecidedIdentity> {
  const { clock, logger, lifecycle, nodes } = node;
  return findIdentity(
    {
      nodeId: node.nodeId,
      peers: peersOf(settings),
      decide: (answers) => decideIdentity(settings.node, states, answers),
      announceEmpty: listen,
      beforePause: (unreachable) => {
        lifecycle.check();
        if (clock.monotonicMs() < deadlineMs) return;
        throw controllerUnreachable(settings.onlyController!, maxWaitMs(settings, node), unreachable.join('; '));
      },
    },
    { clock, logger, ask: (address) => askNode(address, nodes.controllers) },
  );
}

/** As in Kafka, a broker gives up if its only controller does not respond. Several controllers are expected to return. */
function maxWaitMs({ onlyController }: QuorumSettings, { staticConfig }: NodeContext): number {
  return onlyController === undefined
    ? Number.POSITIVE_INFINITY
    : staticConfig.get('initial.broker.registration.timeout.ms');
}

function untilComplete({ quorum, settings }: RaftJoin, node: NodeContext, deadlineMs: number): Promise<void> {
  const { onlyController } = settings;
  if (onlyController === undefined || settings.node.zooKeeper !== undefined) return quorum.untilComplete();
  return new Promise((resolve, reject) => {
    const timer = node.clock.after(Math.max(0, deadlineMs - node.clock.monotonicMs()), () => {
      reject(controllerUnreachable(onlyController, maxWaitMs(settings, node), quorum.describeWait()));
    });
    quorum
      .untilComplete()
      .then(resolve, reject)
      .finally(() => timer.cancel());
  });
}

/**
 * Creates the metadata log, if needed, before writing the directories' identity. A directory that has an identity but
 * no log has therefore lost it.
 */
function prepareDirectories(
  joining: RaftJoin,
  { directories, fileSystem, logger }: NodeContext,
  {
    identity,
    clusterId,
    voters,
  }: { readonly identity: DecidedIdentity; readonly clusterId: string; readonly voters: VoterSet },
): void {
  const { settings, states } = joining;
  const { metadataLog } = homeOf(joining);
  const directory = metadataLogDirectory(directories.metadataPath);
  const isJoining = identity.kind !== 'found' && identity.asksToVote;
  const isRestoring = identity.kind === 'restore';
  const isSingle = isAlone(settings.node) && settings.node.isBroker && settings.node.zooKeeper === undefined;
  if (identity.clusterId === undefined && !isSingle)
    logger.info('Bootstrapping a new cluster', { clusterId, controllers: settings.node.voters });
  if (isRestoring)
    logger.info('This controller has no metadata and will not vote until it has caught up with the others', {
      clusterId,
    });
  directories.inMetadataDirectory(() => {
    if (identity.kind === 'join' && metadataLog !== undefined) {
      if (isJoining) setMarker(join(directory, JOINING_FILE), true, fileSystem);
      return;
    }
    // A single node needs no such order: until its broker has started, it has nothing to lose.
    if (isSingle) return;
    assert(metadataLog?.hasRecords !== true, 'a new quorum state never replaces the vote of a log with records');
    const epoch = isRestoring ? identity.epoch : 0;
    createStoredLog(directory, { epoch, voters: voters.map(({ id }) => id), isRestoring, isJoining }, fileSystem);
  });
  for (const { path, isForMetadata, metadataLog: other } of states) {
    if (isForMetadata || other === undefined) continue;
    logger.warn('Ignoring a metadata log outside the metadata directory', {
      path: metadataLogDirectory(path),
      used: directory,
    });
  }
  directories.assignLogs(clusterId);
}

/** A log that was moved to another directory still has all that the voter has acknowledged, so it keeps its vote. */
function votingDirectoryId(joining: RaftJoin, { nodeId, directories, fileSystem }: NodeContext, ownId: Uuid): Uuid {
  const { settings, states } = joining;
  const voterId = homeOf(joining).metadataLog?.loggedVoters?.find(({ id }) => id === nodeId)?.directoryId;
  if (!settings.node.isController || (voterId === undefined && isAlone(settings.node))) return ownId;
  const directory = metadataLogDirectory(directories.metadataPath);
  return directories.inMetadataDirectory(() => {
    // Kafka and earlier releases do not store the id with the log.
    const former = states.find(({ properties, metadataLog }) => properties?.directoryId === voterId && !metadataLog);
    const isJoining = fileSystem.exists(join(directory, JOINING_FILE));
    const keptId = readDirectoryId(directory, fileSystem) ?? (isJoining ? undefined : former?.properties?.directoryId);
    const id = voterId !== undefined && keptId === voterId ? voterId : ownId;
    storeDirectoryId(directory, id, fileSystem);
    return id;
  });
}

function homeOf({ states }: RaftJoin): DirectoryState {
  return states.find(({ isForMetadata }) => isForMetadata)!;
}

function voterWithId(id: number, { voters, self }: QuorumSettings): Voter {
  return voters.find((voter) => voter.id === id) ?? self;
}

/**
 * The addresses where this voter may already be running. After an address change, the bootstrap servers have the new
 * one before the log does.
 */
function twinAddresses(settings: QuorumSettings, logged: VoterSet): Address[] {
  const { self } = settings;
  const own = [self, ...logged].flatMap(({ id, endpoints }) => (id === self.id ? endpoints.slice(0, 1) : []));
  if (logged.length === 0) return own;
  const known = new Set(logged.flatMap(({ endpoints }) => endpoints.map(formatEndpoint)));
  return [...own, ...settings.bootstrapServers.filter((address) => !known.has(formatEndpoint(address)))];
}

/** The other nodes that may know the cluster. */
function peersOf({ voters, bootstrapServers, self }: QuorumSettings): Peer[] {
  if (voters.length > 0) {
    return voters.flatMap(({ id, endpoints: [first] }) =>
      id === self.id ? [] : [{ id, host: first!.host, port: first!.port }],
    );
  }
  return bootstrapServers
    .filter(({ host, port }) => !self.endpoints.some((own) => own.host === host && own.port === port))
    .map((address) => ({ id: undefined, ...address }));
}
